# shellcheck shell=bash
# Membership changes and leadership transfer. With --dir, new servers are also created, and removed ones are stopped.
# Sourced by pgraft_cluster.
# shellcheck disable=SC2004 # the keys of PORT and RAFT_PORT are names

MEMBER_SECONDS=60 # default of --timeout
NEW_NODE=''

# create_new_node LEADER: creates and starts one more server in $DIR, and sets NEW_NODE to its name
create_new_node() {
	local from=$1 last=${NODES[-1]} node number cluster
	number=$((${last#n} + 1))
	# The ids of removed nodes are not used again.
	while [ -e "$DIR/n$number" ]; do
		number=$((number + 1))
	done
	node=n$number
	query "$from" 'SHOW pgraft.cluster_id'
	cluster=$REPLY
	PORT[$node]=$(free_port $((PORT[$last] + 1))) || die "there is no free port" 'Stop a program that listens on one.'
	RAFT_PORT[$node]=$(free_port $((RAFT_PORT[$last] + 1))) ||
		die "there is no free port" 'Stop a program that listens on one.'
	umask 077
	configure_new_node "$node" "$cluster"
	NODES+=("$node")
	save
	start_new_node "$node"
	NEW_NODE=$node
}

# change CALL: calls an SQL function on MEMBER that changes the membership
change() {
	ADVICE="Repeat the call${MEMBER:+ on $MEMBER}: SELECT $1"
	[ -z "$DSN" ] || ADVICE='Check the cluster with pgraft_cluster doctor. You can safely repeat the command.'
	query_with_timeout "$MEMBER" "$1" "$MEMBER_SECONDS"
	ADVICE=''
}

# set_new_node COMMAND ID ADDRESS [PORT]: sets NEW_NODE, ADDRESS and PEER_PORT
set_new_node() {
	local name=$1
	shift
	if [ $# -lt 2 ] || [ $# -gt 3 ]; then
		usage_error "with --dsn, $name requires the id and the address of the new node" \
			'Start the new server first. See docs/how-to/add-a-node.md.'
	fi
	[[ $1 =~ ^n?([1-9][0-9]{0,6})$ ]] ||
		usage_error "invalid node id: \"$1\"" "Specify the pgraft.node_id of the new server."
	NEW_NODE=${BASH_REMATCH[1]}
	ADDRESS=$2
	PEER_PORT=${3:-7001}
	port_number "$PEER_PORT"
}

command_add() {
	[ -n "$DSN" ] || check_argument_count 0 add "$@"
	[ -z "$DSN" ] || set_new_node add "$@"
	find_leader
	if [ -n "$DSN" ]; then
		change "pgraft_add_node($NEW_NODE, $(literal "$ADDRESS"), $PEER_PORT)"
	else
		create_new_node "$MEMBER"
		change "pgraft_add_node(${NEW_NODE#n}, '127.0.0.1', ${RAFT_PORT[$NEW_NODE]})"
	fi
	say "added n${NEW_NODE#n}"
	text_field added "n${NEW_NODE#n}"
}

command_replace() {
	local kept=''
	if [ -n "$DSN" ]; then
		[ $# -ge 1 ] || usage_error "replace requires the old node, and the id and the address of the new one"
		set_new_node replace "${@:2}"
		find_node "$1"
		find_leader
		change "pgraft_replace_node($NODE, $NEW_NODE, $(literal "$ADDRESS"), $PEER_PORT)"
	else
		[ $# -eq 1 ] || usage_error "replace requires one node"
		find_node "$1"
		find_leader
		create_new_node "$MEMBER"
		change "pgraft_replace_node(${NODE#n}, ${NEW_NODE#n}, '127.0.0.1', ${RAFT_PORT[$NEW_NODE]})"
		drop_node "$NODE"
		kept="; its data stays in $DIR/$NODE and $DIR/$NODE.pgraft"
	fi
	if [ "n${NODE#n}" = "n${NEW_NODE#n}" ]; then
		say "restored $LABEL with its new pgraft directory"
	else
		say "replaced $LABEL with n${NEW_NODE#n}$kept"
	fi
	text_field replaced "$LABEL"
	text_field by "n${NEW_NODE#n}"
}

command_remove() {
	[ $# -eq 1 ] || usage_error "remove requires one node"
	local note='; stop its server, or remove pgraft from its shared_preload_libraries'
	find_node "$1"
	find_leader
	query "$MEMBER" "SELECT count(*) FROM pgraft_get_nodes() WHERE node_id = ${NODE#n}"
	if [ "$REPLY" != 0 ]; then
		change "pgraft_remove_node(${NODE#n})"
	elif [ -n "$DSN" ]; then
		usage_error "node ${NODE#n} is not a member" 'See pgraft_cluster list.'
	fi
	# A server in $DIR that never became a member is only stopped.
	if [ -z "$DSN" ]; then
		drop_node "$NODE"
		note="; its data stays in $DIR/$NODE and $DIR/$NODE.pgraft"
	fi
	say "removed $LABEL$note"
	text_field removed "$LABEL"
}

# drop_node NODE: stops a removed node, and deletes its certificate and its entry in cluster.conf
drop_node() {
	local other
	local -a rest=()
	stop_node "$1" fast
	for other in "${NODES[@]}"; do
		[ "$other" = "$1" ] || rest+=("$other")
	done
	NODES=(${rest[@]+"${rest[@]}"})
	save
	rm -f "$CERTIFICATES/$1.crt" "$CERTIFICATES/$1.key"
}

command_transfer() {
	[ $# -le 1 ] || usage_error "transfer accepts only one node"
	local to=0 before deadline=$((SECONDS + 60))
	NODE=n0
	[ $# -eq 0 ] || find_node "$1"
	to=${NODE#n}
	find_leader
	query "$MEMBER" 'SELECT pgraft_get_leader()'
	before=$REPLY
	query_with_timeout "$MEMBER" "pgraft_transfer_leadership($to)" "$MEMBER_SECONDS"
	[ "$REPLY" = t ] ||
		die "leadership was not transferred" 'Check the members with pgraft_cluster list, and try again.'
	# Members show the new leader before it accepts writes. This call waits until it does.
	query_with_timeout "$MEMBER" 'pgraft_log_sync_with_leader()' "$MEMBER_SECONDS"
	until query "$MEMBER" 'SELECT node_id FROM pgraft_members() WHERE is_leader' && [ -n "$REPLY" ] &&
		{ [ "$REPLY" = "$to" ] || { [ "$to" = 0 ] && [ "$REPLY" != "$before" ]; }; }; do
		[ "$SECONDS" -lt "$deadline" ] || no_leader "there was no new leader within 60 seconds"
		sleep 0.1
	done
	query "$MEMBER" "SELECT coalesce(name, 'n' || node_id) FROM pgraft_members() WHERE node_id = $REPLY"
	say "the leader is $REPLY"
	text_field leader "$REPLY"
}
