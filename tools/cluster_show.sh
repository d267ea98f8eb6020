# shellcheck shell=bash
# The commands list, status and watch. list asks one member about all members. status asks each server in $DIR about
# itself, and is the same as list for other clusters.
# With failover, both also show what the leader knows about the PostgreSQL servers. Sourced by pgraft_cluster.
# shellcheck disable=SC2004 # the keys of POSTGRES are names

declare -A POSTGRES=() # role|lag|state|detail of the PostgreSQL servers, by node name

# The state of each member, as the leader last measured it; null means unknown. Without a leader, the role of all voting
# members is "voter", because is_leader still shows the last leader.
MEMBERS="SELECT coalesce(m.name, 'n' || m.node_id) AS member, m.node_id AS id, m.address || ':' || m.port AS host,
		CASE WHEN NOT m.is_voter THEN 'learner' WHEN coalesce(l.id, 0) = 0 THEN 'voter'
			WHEN m.is_leader THEN 'leader' ELSE 'follower' END AS role,
		coalesce(h.health, 'unknown') AS state,
		m.current_term AS term, m.applied_index AS applied, r.lag, m.last_contact_ms AS contact_ms
	FROM pgraft_members() m CROSS JOIN pgraft_get_leader() AS l(id)
	LEFT JOIN pgraft_log_get_replication_status() r USING (node_id)
	LEFT JOIN pgraft_member_health() h ON h.node_id = m.node_id ORDER BY m.node_id"

# The same with the state of the PostgreSQL servers, which only the leader knows. A server without a name is shown with
# its id.
MEMBERS_WITH_SERVERS="SELECT m.*, s.role AS postgres, s.state AS postgres_state, s.lag_bytes, s.detail
	FROM ($MEMBERS) m LEFT JOIN pgraft_failover_status() s ON s.name IN (m.member, m.id::text) ORDER BY m.id"

command_list() {
	local members=$MEMBERS
	check_argument_count 0 list "$@"
	find_member
	query "$MEMBER" "SELECT count(*) FROM pgraft_members()"
	if [ "$REPLY" = 0 ]; then
		query "$MEMBER" "SELECT worker_state || coalesce(': ' || nullif(message, ''), '') FROM pgraft_node_status()"
		[[ $REPLY == WAITING* ]] || fail "$NOT_ACCEPTED" 'the pgraft worker of this server is not ready' \
			'Wait a few seconds. If this does not help, run pgraft_cluster doctor.' "Its state is $REPLY."
		fail "$NOT_ACCEPTED" "the server is not a member of a cluster" \
			'Connect to another server, or add this one to a cluster.' "The state of its worker is $REPLY."
	fi
	query "$MEMBER" "SELECT current_setting('pgraft.failover', true) = 'on' AND pgraft_get_leader() > 0"
	[ "$REPLY" != t ] || members=$MEMBERS_WITH_SERVERS
	show_rows "$members"
}

# show_rows QUERY: prints the rows of MEMBER as a table, or as a JSON array
show_rows() {
	if [ "$FORMAT" = json ]; then
		query "$MEMBER" "SELECT coalesce(json_agg(l), '[]') FROM ($1) l"
		jq -c . <<<"$REPLY"
	else
		MULTILINE=yes query "$MEMBER" "$1" -c 'SET client_encoding = UTF8' \
			-P format=aligned -P tuples_only=off -P footer=off -P null=-
		printf '%s\n' "$REPLY"
	fi
}

# describe NODE: prints process|pid|state|term|leader|applied; unknown values are empty
describe() {
	local pid row
	if ! pid=$(postmaster_pid "$1"); then
		echo 'down|||||'
		return
	fi
	row=$(quick "$1" "SELECT CASE WHEN pgraft_is_leader() THEN 'leader' WHEN s.state = 'leader' THEN 'no lease'
			ELSE s.state END, s.current_term, nullif(s.leader_id, 0), pgraft_get_applied_index()
		FROM pgraft_get_cluster_status() s") || row='unknown|||'
	echo "up|$pid|$row"
}

# find_postgres: sets POSTGRES, unless there is no leader
find_postgres() {
	local name node row
	POSTGRES=()
	if has_failover && name=$(leader); then
		while IFS='|' read -r node row; do
			[ -z "$node" ] || POSTGRES[n${node#n}]=$row
		done < <(quick "$name" 'SELECT name, role, lag_bytes, state, detail FROM pgraft_failover_status()')
	fi
}

command_status() {
	check_argument_count 0 status "$@"
	if [ -n "$DSN" ]; then
		command_list "$@"
		return
	fi
	find_postgres
	if [ "$FORMAT" = json ]; then
		status_json
	else
		status_table
	fi
}

status_table() {
	local node process pid state term leader_id applied colour role lag postgres_state detail
	printf '%s%-6s %-9s %-8s %-6s %-6s %-13s %-6s %-7s %s' "$BOLD" NODE PROCESS PID PORT RAFT STATE TERM LEADER APPLIED
	! has_failover || printf '  %-8s %-9s %-14s %s' POSTGRES LAG_BYTES POSTGRES_STATE DETAIL
	printf '%s\n' "$PLAIN"
	for node in "${NODES[@]}"; do
		IFS='|' read -r process pid state term leader_id applied <<<"$(describe "$node")"
		case $state in
			leader) colour=$GREEN ;;
			follower) colour=$PLAIN ;;
			'') colour=$DIM ;;
			*) colour=$YELLOW ;;
		esac
		printf '%s%-6s %-9s %-8s %-6s %-6s %-13s %-6s %-7s ' "$colour" "$node" "$process" "${pid:--}" \
			"${PORT[$node]}" "${RAFT_PORT[$node]}" "${state:--}" "${term:--}" "${leader_id:+n}${leader_id:--}"
		if has_failover; then
			IFS='|' read -r role lag postgres_state detail <<<"${POSTGRES[$node]-}"
			printf '%-7s  %-8s %-9s %-14s %s' \
				"${applied:--}" "${role:--}" "${lag:--}" "${postgres_state:--}" "${detail:--}"
		else
			printf '%s' "${applied:--}"
		fi
		printf ' %s\n' "$PLAIN"
	done
}

# one object per node; unknown values are null
status_json() {
	local node process pid state term leader_id applied role lag postgres_state detail
	for node in "${NODES[@]}"; do
		IFS='|' read -r process pid state term leader_id applied <<<"$(describe "$node")"
		IFS='|' read -r role lag postgres_state detail <<<"${POSTGRES[$node]-}"
		jq -n --arg node "$node" --arg process "$process" --arg pid "$pid" --arg port "${PORT[$node]}" \
			--arg raft_port "${RAFT_PORT[$node]}" --arg state "$state" --arg term "$term" \
			--arg leader "${leader_id:+n}$leader_id" --arg applied "$applied" \
			--arg postgres "$role" --arg postgres_state "$postgres_state" \
			--arg lag_bytes "$lag" --arg detail "$detail" \
			'$ARGS.named | map_values(if . == "" then null else . end)
				| reduce ("pid", "port", "raft_port", "term", "applied", "lag_bytes") as $number
					(.; .[$number] |= if . == null then . else tonumber end)'
	done | jq -cs .
}

# Repeats until it is interrupted. JSON output has one line per round.
command_watch() {
	local seconds=${1:-2} show=command_status
	check_argument_count 1 watch "$@"
	[[ $seconds =~ ^[0-9]+([.][0-9]+)?$ ]] || usage_error "invalid number of seconds: \"$seconds\""
	[ -z "$DSN" ] || show=command_list
	while :; do
		if [ "$FORMAT" = table ]; then
			[ ! -t 1 ] || printf '\e[H\e[2J'
			date '+%F %T'
		fi
		# a server that does not respond may come back
		("$show") || true
		sleep "$seconds"
	done
}
