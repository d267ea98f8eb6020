# shellcheck shell=bash
# Create, start, stop and delete the servers in $DIR. Sourced by pgraft_cluster.
# shellcheck disable=SC2004 # the keys of PORT and RAFT_PORT are names

declare -A NEW=()          # options of init: nodes, port, raft_port, tls
declare -a NEW_SETTINGS=() # settings for each postgresql.conf

port_number() { # port_number TEXT
	if [[ ! $1 =~ ^[0-9]{1,5}$ ]] || [ "$1" -lt 1 ] || [ "$1" -gt 65535 ]; then
		usage_error "invalid port: \"$1\"" 'Specify a port from 1 to 65535.'
	fi
}

# read_init_options COMMAND ARGUMENT…: parses the options of init into NEW and NEW_SETTINGS, and finds PostgreSQL
read_init_options() {
	local name=$1
	shift
	NEW=([nodes]=3 [port]=5433 [raft_port]=7001 [tls]=no)
	while [ $# -gt 0 ]; do
		case $1 in
			--tls)
				NEW[tls]=yes
				shift
				;;
			--failover)
				# The servers reach each other over TCP, with the password of the user postgres.
				NEW_SETTINGS+=(pgraft.failover=on "pgraft.replication_options=user=postgres passfile='$DIR/pgpass'")
				shift
				;;
			--nodes | --port | --raft-port | --set | --pg-config)
				[ $# -ge 2 ] || usage_error "$1 requires a value"
				case $1 in
					--nodes) NEW[nodes]=$2 ;;
					--port) NEW[port]=$2 ;;
					--raft-port) NEW[raft_port]=$2 ;;
					--set)
						[[ $2 =~ ^[A-Za-z_][A-Za-z0-9_.]*= && $2 != *$'\n'* ]] ||
							usage_error "invalid setting: \"$2\"" 'Specify NAME=VALUE.'
						NEW_SETTINGS+=("$2")
						;;
					--pg-config) PG_CONFIG=$2 ;;
				esac
				shift 2
				;;
			*) usage_error "invalid argument for $name: $1" ;;
		esac
	done
	if [[ ! ${NEW[nodes]} =~ ^[0-9]{1,2}$ ]] || [ "${NEW[nodes]}" -lt 1 ] || [ "${NEW[nodes]}" -gt 31 ]; then
		usage_error "invalid number of nodes: ${NEW[nodes]}" 'Specify 1 to 31 nodes.'
	fi
	port_number "${NEW[port]}"
	port_number "${NEW[raft_port]}"
	[ ! -e "$DIR/cluster.conf" ] ||
		usage_error "there is already a cluster in $DIR" 'Destroy it, or choose another --dir.'
	if [ -d "$DIR" ] && [ -n "$(ls -A "$DIR")" ]; then
		usage_error "$DIR is not empty" 'Choose another --dir.'
	fi

	PG_CONFIG=${PG_CONFIG:-$("$TOOL_DIR/find_pg_config" || true)}
	[ -n "$PG_CONFIG" ] || die "PostgreSQL with server headers not found" 'Specify its pg_config with --pg-config.'
	"$PG_CONFIG" --version >/dev/null 2>&1 ||
		usage_error "$PG_CONFIG is not a working pg_config" 'Specify the path of the program pg_config of your server.'
	BINDIR=$("$PG_CONFIG" --bindir)
	[ -f "$("$PG_CONFIG" --pkglibdir)/pgraft.so" ] ||
		die "pgraft is not installed in $("$PG_CONFIG" --version)" \
			"Run make install PG_CONFIG=$PG_CONFIG in the pgraft sources."
	RUN_USER=$(server_user) || die "could not create a user for the servers" 'Create one with useradd --system pgraft.'
}

# create_cluster MODE: creates the nodes. With "form", they form a cluster when they are started. With "wait", they wait
# until they are added to one.
create_cluster() {
	local mode=$1 node i port=${NEW[port]} raft_port=${NEW[raft_port]} members='' cluster_id
	# The servers' user must be able to enter the parent directories. Only that user can enter the directory itself.
	(umask 022 && mkdir -p "$(dirname "$DIR")")
	umask 077
	mkdir -p "$DIR"
	SOCKETS=$DIR/run
	mkdir "$SOCKETS"
	# The path of a socket is limited to 107 bytes.
	if [ ${#SOCKETS} -gt 88 ]; then
		rmdir "$SOCKETS"
		SOCKETS=$(mktemp -d /tmp/pgraft-run-XXXXXX)
	fi
	head -c 18 /dev/urandom | base64 >"$DIR/password"
	! has_failover || echo "*:*:*:postgres:$(<"$DIR/password")" >"$DIR/pgpass"
	[ "$(id -un)" = "$RUN_USER" ] || chown -R "$RUN_USER" "$DIR" "$SOCKETS"
	run test -x "$DIR" || die "the user $RUN_USER cannot enter $DIR" 'Choose another --dir.'

	# Two clusters must not have the same id.
	cluster_id=$(basename "$DIR" | tr -cd 'a-zA-Z0-9_.-' | head -c 60)-$(od -An -N3 -tx1 /dev/urandom | tr -d ' ')
	for ((i = 1; i <= NEW[nodes]; i++)); do
		node=n$i
		port=$(free_port "$port") || die "there is no free port from ${NEW[port]}" 'Specify another --port.'
		raft_port=$(free_port "$raft_port") ||
			die "there is no free port from ${NEW[raft_port]}" 'Specify another --raft-port.'
		NODES+=("$node")
		PORT[$node]=$port
		RAFT_PORT[$node]=$raft_port
		members+=${members:+,}$node=127.0.0.1:$raft_port
		port=$((port + 1))
		raft_port=$((raft_port + 1))
	done
	if [ "${NEW[tls]}" = yes ]; then
		sign authority
	fi
	for node in "${NODES[@]}"; do
		if [ "$mode" = form ]; then
			configure "$node" "$cluster_id" "pgraft.name=$node" "pgraft.initial_cluster=$members"
		else
			configure_new_node "$node" "$cluster_id"
		fi
	done
	save
	[ "$(id -un)" = "$RUN_USER" ] || chown -R "$RUN_USER" "$DIR"
	text_field dir "$DIR"
	text_field cluster_id "$cluster_id"
	list_field nodes "${NODES[@]}"
}

# configure NODE CLUSTER-ID SETTING…: creates a node with these settings and those that are the same on all nodes
configure() {
	local node=$1 cluster_id=$2
	local -a encrypted=()
	shift 2
	[ ! -d "$CERTIFICATES" ] || mapfile -t encrypted < <(tls_settings)
	create_node "$node" "pgraft.cluster_id=$cluster_id" "$@" \
		${encrypted[@]+"${encrypted[@]}"} ${NEW_SETTINGS[@]+"${NEW_SETTINGS[@]}"}
}

configure_new_node() { # configure_new_node NODE CLUSTER-ID: creates a node that waits until it is added to the cluster
	configure "$1" "$2" "pgraft.node_id=${1#n}" "pgraft.address=127.0.0.1" "pgraft.port=${RAFT_PORT[$1]}"
}

command_init() {
	read_init_options init "$@"
	create_cluster form
	say "created ${NEW[nodes]} nodes in $DIR (servers of $("$BINDIR/postgres" --version), user $RUN_USER)"
}

command_start() {
	local node deadline=$((SECONDS + 60)) name state hint
	choose_nodes "$@"
	local -a down=()
	for node in "${CHOSEN[@]}"; do
		postmaster_pid "$node" >/dev/null || down+=("$node")
	done
	if [ ${#down[@]} -gt 0 ]; then
		hint='Find the nodes that are down with pgraft_cluster status,'
		hint+=' and read their logs with pgraft_cluster logs NODE.'
		in_parallel start_node "${down[@]}" || die "not all nodes started" "$hint"
		say "started ${down[*]}"
	fi
	list_field started ${down[@]+"${down[@]}"}
	if [ $(($(running | wc -l) * 2)) -le ${#NODES[@]} ]; then
		say "there is no leader yet, because no majority is running"
		json_field leader null
		return
	fi
	if has_failover; then
		# The standbys receive the extension from the primary.
		find_node primary
		sql primary "$CREATE_EXTENSION" >/dev/null
	fi
	until name=$(leader); do
		[ "$SECONDS" -lt "$deadline" ] || no_leader "there was no leader within 60 seconds"
		sleep 0.2
	done
	for node in "${CHOSEN[@]}"; do
		until state=$(quick "$node" 'SELECT pgraft_get_worker_state()') &&
			[[ $state == RUNNING || $state == WAITING ]]; do
			[ "$state" != ERROR ] ||
				die "$node: $(quick "$node" 'SELECT message FROM pgraft_node_status()')" "Run pgraft_cluster doctor."
			[ "$SECONDS" -lt "$deadline" ] ||
				die "$node was not ready within 60 seconds" "See pgraft_cluster logs $node."
			sleep 0.1
		done
	done
	if has_failover; then
		find_node primary
		say "the primary is $NODE"
		text_field primary "$NODE"
	else
		say "the leader is $name"
	fi
	text_field leader "$name"
}

command_stop() {
	local mode=fast
	if [ "${1:-}" = --mode ]; then
		mode=${2:-}
		shift 2 || usage_error "--mode requires a value"
	fi
	case $mode in
		fast | immediate | smart) ;;
		*) usage_error "unknown mode: \"$mode\"" 'Use fast, immediate or smart.' ;;
	esac
	choose_nodes "$@"
	in_parallel "stop_$mode" "${CHOSEN[@]}" || die "not all nodes stopped" 'Try --mode immediate.'
	say "stopped ${CHOSEN[*]}"
	list_field stopped "${CHOSEN[@]}"
}

command_restart() {
	choose_nodes "$@"
	command_stop "$@"
	command_start "$@"
}

command_kill() {
	[ $# -gt 0 ] || usage_error "kill requires a node"
	local node pid
	choose_nodes "$@"
	for node in "${CHOSEN[@]}"; do
		pid=$(postmaster_pid "$node") || die "$node is not running" 'See pgraft_cluster status.'
		kill -9 "$pid"
		say "killed $node (postmaster $pid)"
	done
	list_field killed "${CHOSEN[@]}"
}

command_psql() {
	[ $# -ge 1 ] || usage_error "psql requires a node"
	find_node "$1"
	shift
	find_sockets "$NODE"
	run "${AT[@]}" "$@"
}

command_logs() {
	[ $# -ge 1 ] || usage_error "logs requires a node"
	find_node "$1"
	shift
	exec tail "$@" "$DIR/$NODE.log"
}

remove_all() {
	local node
	for node in "${NODES[@]}"; do
		stop_node "$node" immediate || true
	done
	[ "$SOCKETS" = "$DIR/run" ] || rm -rf "$SOCKETS"
	rm -rf "$DIR"
}

command_destroy() {
	local answer confirmed=''
	if [ "${1:-}" = --yes ]; then
		confirmed=yes
		shift
	fi
	check_argument_count 0 destroy "$@"
	if [ -z "$confirmed" ]; then
		[ -t 0 ] || usage_error "destroy needs a confirmation" 'Without a terminal, use --yes.'
		read -r -p "Delete the nodes ${NODES[*]} in $DIR and all their data? [y/N] " answer
		[[ $answer == [yY]* ]] || die "canceled; nothing was deleted" 'To confirm, answer y or use --yes.'
	fi
	remove_all
	say "destroyed the cluster in $DIR"
	list_field destroyed "${NODES[@]}"
}
