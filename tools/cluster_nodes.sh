# shellcheck shell=bash
# The cluster that pgraft_cluster manages: its configuration, its servers, and SQL queries on them. With --dir, the
# cluster is in $DIR; with --dsn, it is reached through a connection string. Sourced by pgraft_cluster.

declare -a NODES=() CHOSEN=()   # names, in the order of the ids
declare -a AT=()                # the command psql, with the server
declare -A PORT=() RAFT_PORT=() # by name
BINDIR='' RUN_USER='' SOCKETS='' NODE='' LABEL='' MEMBER='' REPLY=''
DSN='' PSQL='' ADVICE='' TIMEOUT=''
declare -a DSNS=()    # all --dsn options; DSN is the first
declare -A DSN_OF=()  # for doctor with --dsn, by node name
declare -A UNFENCE=() # by node name; see read_fenced
LOCAL=no              # whether DSN is the server of this machine, because the user has not specified another

save() {
	{
		echo "# Written by pgraft_cluster. To change a port, also change it in the postgresql.conf of the node."
		echo "bindir=$BINDIR"
		echo "user=$RUN_USER"
		echo "sockets=$SOCKETS"
		local node
		for node in "${NODES[@]}"; do
			echo "node=$node ${PORT[$node]} ${RAFT_PORT[$node]}"
		done
		[ ${#NEW_SETTINGS[@]} -eq 0 ] || printf 'setting=%s\n' "${NEW_SETTINGS[@]}"
	} >"$DIR/cluster.conf.new"
	mv "$DIR/cluster.conf.new" "$DIR/cluster.conf"
	[ "$(id -un)" = "$RUN_USER" ] || chown "$RUN_USER" "$DIR/cluster.conf"
}

load() {
	[ -f "$DIR/cluster.conf" ] || fail "$USAGE_ERROR" "there is no cluster in $DIR" \
		'Create one with pgraft_cluster init, or select another with --dir or --dsn.'
	local line value name port raft_port
	while IFS= read -r line; do
		value=${line#*=}
		case ${line%%=*} in
			bindir) BINDIR=$value ;;
			user) RUN_USER=$value ;;
			sockets) SOCKETS=$value ;;
			node)
				read -r name port raft_port <<<"$value"
				NODES+=("$name")
				PORT[$name]=$port
				RAFT_PORT[$name]=$raft_port
				;;
			# for nodes that are added later
			setting) NEW_SETTINGS+=("$value") ;;
		esac
	done <"$DIR/cluster.conf"
	if [ "$(id -un)" != "$RUN_USER" ] && [ "$(id -u)" -ne 0 ]; then
		fail "$USAGE_ERROR" "the cluster in $DIR belongs to $RUN_USER" "Run this command as $RUN_USER or as root."
	fi
}

READ_ONLY_HINT='There may be no primary. To use any server, remove target_session_attrs from the connection string.'
CREATE_EXTENSION='SET client_min_messages = warning; CREATE EXTENSION IF NOT EXISTS pgraft SCHEMA public'

find_psql() {
	PSQL=$(command -v psql) || PSQL=$("$("$TOOL_DIR/find_pg_config")" --bindir 2>/dev/null)/psql
	[ -x "$PSQL" ] || die "--dsn needs psql" "Install psql, for example with apt install postgresql-client."
}

# connect: connects to DSN and checks that the extension is there
connect() {
	local hint
	read_fenced dsn
	query dsn "SELECT 1 FROM pg_extension WHERE extname = 'pgraft'" ${UNFENCE[dsn]:+-c "${UNFENCE[dsn]}"}
	hint='Run CREATE EXTENSION pgraft on the primary, or select another database with --dsn.'
	hint+=' If there is no primary, run pgraft_cluster doctor.'
	[ -n "$REPLY" ] || die "the extension pgraft is not installed in this database" "$hint"
}

# find_node ARGUMENT: sets NODE and LABEL to the given node. The argument is a name or an id, or "primary" in a cluster
# with failover. With --dir, NODE is the name; with --dsn, it is the id. LABEL is for messages.
find_node() {
	local name=n${1#n} node deadline=$((SECONDS + 60))
	if [ -n "$DSN" ]; then
		find_member_id "$1"
		return
	fi
	if [ "$1" = primary ] && has_failover; then
		until name=$(quick primary 'SHOW cluster_name'); do
			[ "$SECONDS" -lt "$deadline" ] || die "there was no primary within 60 seconds" 'Run pgraft_cluster doctor.'
			sleep 0.1
		done
	fi
	for node in "${NODES[@]}"; do
		if [ "$node" = "$name" ]; then
			NODE=$name LABEL=$name
			return
		fi
	done
	usage_error "there is no node $1 in $DIR" "The nodes are ${NODES[*]}."
}

# find_member_id ARGUMENT: sets NODE to the id of the member with this name. A number is accepted even if it is not the
# id of a member: the node may have been removed already.
find_member_id() {
	query dsn "SELECT node_id FROM pgraft_members() WHERE name = $(literal "$1")"
	NODE=$REPLY LABEL=$1
	if [ -z "$NODE" ] && [[ $1 =~ ^n?([1-9][0-9]{0,6})$ ]]; then
		NODE=${BASH_REMATCH[1]} LABEL=n${BASH_REMATCH[1]}
	fi
	[ -n "$NODE" ] || usage_error "there is no member \"$1\"" 'Use a name or id from pgraft_cluster list.'
}

# check_argument_count COUNT COMMAND ARGUMENT…: reports an error if there are more than COUNT arguments
check_argument_count() {
	local count=$1 name=$2
	shift 2
	[ $# -le "$count" ] || usage_error "invalid argument for $name: ${*:$((count + 1))}"
}

# choose_nodes ARGUMENT…: sets CHOSEN to the given nodes, or without arguments to all nodes
choose_nodes() {
	local argument
	CHOSEN=()
	if [ $# -eq 0 ]; then
		CHOSEN=("${NODES[@]}")
	fi
	for argument in "$@"; do
		find_node "$argument"
		CHOSEN+=("$NODE")
	done
}

# ---- queries ---------------------------------------------------------------------------------

run() {
	# A server that inherits descriptor 3 would keep the output of this script open.
	as_user "$RUN_USER" "$@" 3>&-
}

literal() { # literal TEXT: prints an SQL literal
	local text=${1//\\/\\\\}
	printf "E'%s'" "${text//"'"/"''"}"
}

# has_failover: whether pgraft controls which server is the primary
has_failover() {
	[[ " ${NEW_SETTINGS[*]-} " == *" pgraft.failover=on "* ]]
}

# find_sockets NODE: sets AT to the command that connects to a server in $DIR. "primary" is the server that accepts
# writes.
find_sockets() {
	local node hosts=$SOCKETS ports=${PORT[$1]:-}
	AT=()
	if [ "$1" = primary ]; then
		hosts='' ports=''
		for node in "${NODES[@]}"; do
			hosts+=${hosts:+,}$SOCKETS
			ports+=${ports:+,}${PORT[$node]}
		done
		AT=(env PGTARGETSESSIONATTRS=primary)
	fi
	AT+=("$BINDIR/psql" -h "$hosts" -p "$ports" -U postgres -d postgres)
}

# Every session of this tool has these settings. The defaults are for applications, and the owner of a database can
# change them. The owner can also create functions, operators and views in all schemas except pg_catalog. So queries
# must name no other schema.
SESSION_SETTINGS=('search_path=pg_catalog,pg_temp' standard_conforming_strings=on array_nulls=on
	client_encoding=SQL_ASCII quote_all_identifiers=off exit_on_error=off statement_timeout=0 lock_timeout=0
	idle_session_timeout=0 default_transaction_read_only=off)
# As options, they also apply during the login, whose warnings can contain text from the owner. The user's options take
# precedence.
SESSION_OPTIONS="${SESSION_SETTINGS[*]/#/-c } -c role=none -c local_preload_libraries="
SESSION_OPTIONS+=" -c client_min_messages=error ${PGOPTIONS:-}"
# Options in a connection string replace PGOPTIONS, so each session also begins with these statements.
SESSION_START="$(printf 'SET %s; ' "${SESSION_SETTINGS[@]}")SET client_min_messages = notice;
	SET default_transaction_isolation = 'read committed'"

# session NODE PSQL-ARGUMENT…: runs psql. This is the only function that connects to a server, except the command psql.
session() {
	local node=$1 start=$SESSION_START
	local -a psql=(env -u LC_ALL LC_MESSAGES=C "PGCONNECT_TIMEOUT=${PGCONNECT_TIMEOUT:-5}" "PGOPTIONS=$SESSION_OPTIONS")
	shift
	if [ -n "$DSN" ]; then
		psql+=("$PSQL" -d "${DSN_OF[$node]:-$DSN}")
	else
		find_sockets "$node"
		psql+=("${AT[@]}")
	fi
	# With --dsn, RUN_USER is empty or the user of the server of this machine; see use_local_server
	[ -z "$RUN_USER" ] || psql=(run "${psql[@]}")
	# unless the operator has chosen a role
	[[ "$DSN ${PGOPTIONS:-}" =~ role(=|%3[Dd]) ]] || start+='; SET role = none'
	"${psql[@]}" -X -w -q -A -t -v ON_ERROR_STOP=1 -c "$start" "$@"
}

# printable: turns rows that end with a zero byte into lines. Names can contain any character, but must not add lines or
# control a terminal. With MULTILINE=yes, line breaks stay. An incomplete last character is replaced, because "read"
# would join two lines.
printable() {
	local breaks='s/\n/ /g'
	[ "${MULTILINE:-no}" = no ] || breaks=''
	LC_ALL=C sed -zE -e "$breaks" -e 's/[\x01-\x08\x0b-\x1f\x7f]|\xc2[\x80-\x9f]/?/g' \
		-e 's/([\xc2-\xff]|[\xe0-\xff][\x80-\xbf]|[\xf0-\xff][\x80-\xbf]{2})$/?/' | tr '\0' '\n'
}

# sql NODE STATEMENT [PSQL-ARGUMENT…]: prints one line for each row, with "|" between the columns. Put names in the last
# column.
sql() {
	session "$1" --record-separator-zero "${@:3}" -c "$2" </dev/null | printable
}

# quick NODE STATEMENT: like sql, with a time limit of 3 seconds and without error messages
quick() {
	sql "$1" "${UNFENCE[$1]:-}SET statement_timeout = '3s'; SET pgraft.command_timeout = '2s'; $2" 2>/dev/null
}

# Operators look for the cause of a problem in the server log, so it must not contain failed queries of this tool.
READ_FENCED='SET pgraft.fence_reads = off; SET log_min_messages = fatal; '

# read_fenced NODE: lets quick() read the catalog although the server is fenced, because there is no primary. Only
# superusers can do so. Functions of pgraft always work.
read_fenced() {
	if [ "$(quick "$1" 'SHOW is_superuser')" = on ] && [ "$(quick "$1" 'SHOW pgraft.failover')" = on ]; then
		UNFENCE[$1]=$READ_FENCED
	fi
}

# query NODE STATEMENT [PSQL-ARGUMENT…]: sets REPLY to the rows, or reports the error of the server and exits. Do not
# call this in $( ).
query() {
	local errors text status=0
	errors=$(mktemp)
	REPLY=$(sql "$@" -v VERBOSITY=verbose 2>"$errors") || status=$?
	text=$(MULTILINE=yes printable <"$errors")
	rm -f "$errors"
	[ "$status" -eq 0 ] || server_error "$text" "$status"
	# warnings
	[ -z "$text" ] || grep -v '^LOCATION:' <<<"$text" >&2 || true
}

# query_with_timeout NODE CALL SECONDS: like query, with the time limit of --timeout, or else SECONDS
query_with_timeout() {
	query "$1" "SET pgraft.command_timeout = '${TIMEOUT:-$3}s'; SELECT $2"
}

# leader: prints the name of the leader, or fails if there is none
leader() {
	local node
	for node in "${NODES[@]}"; do
		postmaster_pid "$node" >/dev/null || continue
		if [ "$(quick "$node" 'SELECT pgraft_is_leader()')" = t ]; then
			echo "$node"
			return
		fi
	done
	return 1
}

# find_leader: sets MEMBER to the leader. With --dsn, any server forwards membership changes to the leader.
find_leader() {
	MEMBER=dsn
	[ -n "$DSN" ] || MEMBER=$(leader) || no_leader
}

# find_member: sets MEMBER to the leader, or else to any running member
find_member() {
	local node
	MEMBER=dsn
	[ -z "$DSN" ] || return 0
	! MEMBER=$(leader) || return 0
	for node in $(running); do
		if [ "$(quick "$node" 'SELECT pgraft_get_worker_state()')" = RUNNING ]; then
			MEMBER=$node
			return
		fi
	done
	fail "$NOT_ACCEPTED" "no member in $DIR responds" 'Start the servers with pgraft_cluster start.'
}

# ---- servers in $DIR -------------------------------------------------------------------------

postmaster_pid() { # postmaster_pid NODE: prints the process id, or fails if the server is not running
	local pid
	pid=$(head -n 1 "$DIR/$1/postmaster.pid" 2>/dev/null) || return 1
	[ -n "$pid" ] && [ -d "/proc/$pid" ] || return 1
	[ "$(tr '\0' '\n' <"/proc/$pid/cmdline" 2>/dev/null | head -n 1)" = "$BINDIR/postgres" ] || return 1
	echo "$pid"
}

running() {
	local node
	for node in "${NODES[@]}"; do
		if postmaster_pid "$node" >/dev/null; then
			echo "$node"
		fi
	done
}

create_node() { # create_node NODE [SETTING…]: creates and configures a data directory
	local node=$1 setting value
	shift
	run "$BINDIR/initdb" -D "$DIR/$node" -U postgres -E UTF8 --no-locale --no-sync \
		--auth-local=trust --auth-host=scram-sha-256 --pwfile="$DIR/password" >"$DIR/initdb.log" 2>&1 ||
		{
			cat "$DIR/initdb.log" >&2 &&
				die "initdb failed for $node" "Correct the problem shown above, and try again."
		}
	rm -f "$DIR/initdb.log"
	{
		echo "listen_addresses = '127.0.0.1'"
		echo "port = ${PORT[$node]}"
		echo "unix_socket_directories = '$SOCKETS'"
		echo "cluster_name = '$node'"
		echo "log_line_prefix = '%m [%p] '"
		echo "shared_preload_libraries = 'pgraft'"
		for setting in "$@"; do
			value=${setting#*=}
			printf "%s = '%s'\n" "${setting%%=*}" "${value//"'"/"''"}"
		done
	} >>"$DIR/$node/postgresql.conf"
	if [ -d "$CERTIFICATES" ]; then
		install_authorities "$node"
		install_certificate "$node"
	fi
}

start_node() { # start_node NODE: starts the server, and waits until it accepts connections
	local node=$1 tries=0 output
	: >>"$DIR/$node.log"
	[ "$(id -un)" = "$RUN_USER" ] || chown "$RUN_USER" "$DIR/$node.log"
	# After kill -9, other processes of the old server can run for a moment longer.
	until output=$(run "$BINDIR/pg_ctl" -D "$DIR/$node" -l "$DIR/$node.log" -w -t 60 -s start 2>&1); do
		tries=$((tries + 1))
		if [ "$tries" -ge 20 ] || postmaster_pid "$node" >/dev/null ||
			! tail -n 3 "$DIR/$node.log" | grep -qE 'shared memory|lock file'; then
			printf '%s\n' "$output" >&2
			tail -n 15 "$DIR/$node.log" >&2
			return 1
		fi
		sleep 0.5
	done
	# Without failover, each server is a separate primary, so each needs the extension.
	has_failover || sql "$node" "$CREATE_EXTENSION" >/dev/null
}

# start_new_node NODE: starts a server that is not a member yet, and waits until it can be added
start_new_node() {
	local deadline=$((SECONDS + 60))
	start_node "$1" || die "$1 did not start" "See pgraft_cluster logs $1."
	# With failover, the server has no extension before it is a standby.
	until [ "$(quick "$1" 'SELECT pgraft_get_worker_state()')" = WAITING ] ||
		{ has_failover && port_in_use "${RAFT_PORT[$1]}"; }; do
		[ "$SECONDS" -lt "$deadline" ] ||
			die "$1 was not ready to be added within 60 seconds" \
				"See pgraft_cluster logs $1. Remove the node with pgraft_cluster remove $1."
		sleep 0.1
	done
}

stop_node() { # stop_node NODE MODE
	if postmaster_pid "$1" >/dev/null; then
		run "$BINDIR/pg_ctl" -D "$DIR/$1" -w -t 60 -s -m "$2" stop
	fi
}

# in_parallel FUNCTION NODE…: calls the function for all nodes in parallel, and fails if a call fails
in_parallel() {
	local function=$1 node pid failed=0
	local -a pids=()
	shift
	for node in "$@"; do
		"$function" "$node" &
		pids+=($!)
	done
	for pid in "${pids[@]}"; do
		wait "$pid" || failed=1
	done
	return "$failed"
}

stop_fast() {
	stop_node "$1" fast
}

stop_immediate() {
	stop_node "$1" immediate
}

stop_smart() {
	stop_node "$1" smart
}
