# shellcheck shell=bash
# Snapshots, backups and restore. Sourced by pgraft_cluster.

SNAPSHOT_SECONDS=600 # default of --timeout

command_snapshot() {
	local action=${1:-take}
	[ $# -eq 0 ] || shift
	case $action in
		take) snapshot_take "$@" ;;
		save | verify) "snapshot_$action" "$@" ;;
		restore) snapshot_restore "$@" ;;
		*) usage_error "invalid argument for snapshot: $action" 'Use take, save FILE, verify FILE or restore FILE.' ;;
	esac
}

# set_file ACTION ARGUMENT…: sets FILE. With --dsn, this is a path on the machine of the server.
set_file() {
	local action=$1
	shift
	[ $# -ge 1 ] || usage_error "snapshot $action requires a file"
	FILE=$1
	if [ -z "$DSN" ]; then
		FILE=$(absolute "$FILE")
	elif [[ $FILE != /* ]]; then
		usage_error "\"$FILE\" is not an absolute path" \
			"With --dsn, specify the full path of a file on the machine of the server."
	fi
}

# Each member also takes snapshots automatically.
snapshot_take() {
	check_argument_count 1 'snapshot take' "$@"
	local node=dsn
	if [ $# -eq 1 ]; then
		[ -z "$DSN" ] || usage_error "snapshot take does not accept a node with --dsn" \
			'Connect to the node that is to take the snapshot.'
		find_node "$1"
		node=$NODE
	else
		find_member
		node=$MEMBER
	fi
	query_with_timeout "$node" 'pgraft_snapshot()' "$SNAPSHOT_SECONDS"
	local index=$REPLY
	query "$node" 'SELECT node_id FROM pgraft_node_status()'
	say "n$REPLY took a snapshot up to log index $index"
	text_field node "n$REPLY"
	json_field index "$index"
}

# show_backup NODE CALL WORD: prints the result of pgraft_backup_verify() after the word
show_backup() {
	query_with_timeout "$1" "to_json(b) FROM $2 b" "$SNAPSHOT_SECONDS"
	local described=$REPLY
	query "$1" "SELECT format('%s %s: %s keys at revision %s, %s bytes, sha256 %s', $(literal "$3"), j->>'file',
		j->>'keys', j->>'revision', j->>'bytes', j->>'sha256') FROM CAST($(literal "$described") AS json) j"
	say "$REPLY"
	json_field backup "$described"
}

snapshot_save() {
	set_file save "$@"
	check_argument_count 1 'snapshot save' "$@"
	find_member
	ADVICE='Find the problem with pgraft_cluster doctor. If the file exists, choose another name.'
	query_with_timeout "$MEMBER" "file FROM pgraft_backup($(literal "$FILE"))" "$SNAPSHOT_SECONDS"
	ADVICE="Do not use the backup. Delete $FILE and save again."
	show_backup "$MEMBER" "pgraft_backup_verify($(literal "$FILE"))" 'saved and verified'
}

snapshot_verify() {
	set_file verify "$@"
	check_argument_count 1 'snapshot verify' "$@"
	local node=dsn
	if [ -z "$DSN" ]; then
		node=$(running | head -n 1)
		[ -n "$node" ] || fail "$NOT_ACCEPTED" "no server in $DIR is running" 'Start one with pgraft_cluster start.'
	fi
	show_backup "$node" "pgraft_backup_verify($(literal "$FILE"))" verified
}

# Creates a new cluster. With --dsn, its only member is that server. With --dir, its servers are created first.
snapshot_restore() {
	local node
	set_file restore "$@"
	shift
	if [ -n "$DSN" ]; then
		check_argument_count 0 'snapshot restore FILE' "$@"
		query_with_timeout dsn "pgraft_init($(literal "$FILE"))" "$SNAPSHOT_SECONDS"
		query dsn 'SELECT node_id FROM pgraft_node_status()'
		say "restored $FILE: n$REPLY is the only member of the new cluster; add others with pgraft_cluster add"
		text_field restored "$FILE"
		list_field nodes "n$REPLY"
		return
	fi
	read_init_options 'snapshot restore' "$@"
	! has_failover || usage_error "snapshot restore does not support --failover" \
		'Create the cluster with pgraft_cluster init --failover.'
	run test -r "$FILE" || die "the user $RUN_USER cannot read $FILE" \
		"Copy the file to a directory that $RUN_USER can enter, and change its owner with chown."
	trap remove_all EXIT
	create_cluster wait
	start_new_node n1
	query n1 "SELECT FROM pgraft_backup_verify($(literal "$FILE"))"
	query_with_timeout n1 "pgraft_init($(literal "$FILE"))" "$SNAPSHOT_SECONDS"
	trap - EXIT
	MEMBER=n1
	for node in "${NODES[@]:1}"; do
		start_new_node "$node"
		change "pgraft_add_node(${node#n}, '127.0.0.1', ${RAFT_PORT[$node]})"
	done
	say "restored $FILE to ${NODES[*]} in $DIR"
	text_field restored "$FILE"
}
