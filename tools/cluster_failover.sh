# shellcheck shell=bash
# Commands that change the primary and repair standbys, in clusters with failover. They wait until the servers have done
# what was ordered, and show what the servers do meanwhile. Sourced by pgraft_cluster.

TAKEOVER_SECONDS=60    # time limits, unless there is --timeout
SWITCHOVER_SECONDS=100 # the primary cancels a switchover after 90 seconds
COPY_SECONDS=604800

# the PostgreSQL servers, by pgraft.name or id
declare -a SERVER_NAMES=()
declare -A STATE_OF=() DETAIL_OF=() PRINTED=() # by name; by line of the output
PRIMARY='' SERVER='' FAILING_SINCE=''
RESTARTING='' # a server that is expected not to respond for a moment
ANSWERED=no   # whether the last attempt to find the servers had a result

# ask STATEMENT: like quick, on any member that responds. Servers restart when the primary changes. The first host of
# --dsn can then accept connections for a while before it reaches the leader, so libpq chooses another order each time
# (since version 16).
ask() {
	local node
	if [ -n "$DSN" ]; then
		PGLOADBALANCEHOSTS=random quick dsn "$1"
		return
	fi
	for node in $(running); do
		! quick "$node" "$1" || return 0
	done
	return 1
}

# find_servers: sets SERVER_NAMES, STATE_OF, DETAIL_OF and PRIMARY, which is empty if there is none. Fails if there is
# no leader.
find_servers() {
	local rows name role state detail
	ANSWERED=no
	# Without a leader, only pgraft_primary() fails. Then another member may reach the leader.
	rows=$(ask 'SELECT name, role, state, detail FROM pgraft_primary(), pgraft_failover_status()') || return 1
	SERVER_NAMES=() STATE_OF=() DETAIL_OF=() PRIMARY='' ANSWERED=yes
	while IFS='|' read -r name role state detail; do
		if [ -n "$name" ]; then
			SERVER_NAMES+=("$name")
			STATE_OF[$name]=$state
			DETAIL_OF[$name]=$detail
			[ "$role" != primary ] || PRIMARY=$name
		fi
	done <<<"$rows"
}

# find_server ARGUMENT: sets SERVER to the name of the server of a node, as the SQL functions use it
find_server() {
	find_node "$1"
	query "$MEMBER" "SELECT coalesce(name, node_id::text) FROM pgraft_members() WHERE node_id = ${NODE#n}"
	SERVER=${REPLY:-${NODE#n}}
}

# member_of SERVER: prints the name of its node. A server without a name has the id.
member_of() {
	case $1 in
		*[!0-9]*) echo "$1" ;;
		*) echo "n$1" ;;
	esac
}

# order CALL: calls an SQL function that orders something. After a single statement, a switchover waits until the client
# has the answer. So the settings are separate commands of psql.
order() {
	query "$MEMBER" "SELECT $1" -c "SET pgraft.command_timeout = '10s'"
}

# describe_state SERVER: prints its state and the detail
describe_state() {
	echo "${STATE_OF[$1]:-unknown}${DETAIL_OF[$1]:+ (${DETAIL_OF[$1]})}"
}

# show_progress: prints what the servers do or wait for, each line once; of percentages, only the tens
show_progress() {
	local name line
	for name in "${SERVER_NAMES[@]}"; do
		case ${STATE_OF[$name]} in
			# without a leader, a server knows only its own state
			'' | running | streaming | delayed | voting) continue ;;
			unreachable) [ "$name" != "$RESTARTING" ] || continue ;;
		esac
		line=${DETAIL_OF[$name]:-${STATE_OF[$name]}}
		[[ ! $line =~ ^(.*[^0-9])([0-9]?)[0-9]\ %$ ]] || line="${BASH_REMATCH[1]}${BASH_REMATCH[2]}0 %"
		if [ "${STATE_OF[$name]}" != waiting ] || has_primary; then # otherwise, all wait for the same
			line="$(member_of "$name"): $line"
		fi
		if [ -z "${PRINTED[$line]:-}" ]; then
			PRINTED[$line]=yes
			say "$line"
		fi
	done
}

# await SECONDS CONDITION [SERVER…]: waits until the function CONDITION succeeds, and shows the progress. Fails after
# the time limit.
await() {
	local deadline=$((SECONDS + ${TIMEOUT:-$1}))
	shift
	until find_servers && "$@"; do
		show_progress
		[ "$SECONDS" -lt "$deadline" ] || return 1
		sleep 0.2
	done
}

# fail_to_finish MESSAGE HINT: reports that the servers have not done in time what was ordered, if this is known
fail_to_finish() {
	[ "$ANSWERED" = yes ] ||
		fail "$UNKNOWN" 'the result is unknown, because no server that responds reaches the leader' \
			'The servers may have done what was ordered. Check their states with pgraft_cluster list.'
	fail "$UNKNOWN" "$@"
}

has_primary() {
	[ -n "$PRIMARY" ]
}

# has_no_lease: whether a lost primary can no longer act, or there is a new one. Then the standbys wait. A server that
# does not reach the leader waits, too, but does not know the states of the others.
has_no_lease() {
	local states=" ${STATE_OF[*]} "
	has_primary || [[ $states == *' waiting '* && $states != *'  '* ]]
}

is_primary() { # is_primary SERVER
	[ "$PRIMARY" = "$1" ]
}

is_streaming() { # is_streaming SERVER
	[ "${STATE_OF[$1]:-}" = streaming ]
}

# has_ended_copy SERVER: whether the new copy is in use, or still fails 90 seconds after the first failure. The server
# repeats a failed copy at least once a minute.
has_ended_copy() {
	! is_streaming "$1" || return 0
	[ "${STATE_OF[$1]:-}" = failed ] || return 1
	FAILING_SINCE=${FAILING_SINCE:-$SECONDS}
	[ $((SECONDS - FAILING_SINCE)) -ge 90 ]
}

command_switchover() {
	check_argument_count 1 switchover "$@"
	local old new target='' outage
	find_member
	if [ $# -gt 0 ]; then
		find_server "$1"
		target=$(literal "$SERVER")
	fi
	find_servers || no_leader
	old=$PRIMARY
	order "pgraft_switchover($target)"
	new=$REPLY
	say "$(member_of "$new") takes over from $(member_of "$old")"
	RESTARTING=$old
	await "$SWITCHOVER_SECONDS" is_primary "$new" ||
		fail_to_finish "$(member_of "$new") has not become the primary yet" \
			"After 90 seconds, the switchover is canceled. Then the server log of $(member_of "$old") says so."
	say "$(member_of "$new") is the primary"
	await "$TAKEOVER_SECONDS" is_streaming "$old" ||
		die "$(member_of "$new") is the primary, but $(member_of "$old") does not stream yet" \
			"Its state is: $(describe_state "$old"). See docs/how-to/repair-a-server.md."
	outage=$(ask 'SELECT round(outage_seconds::numeric, 1) FROM pgraft_failover_history()
		ORDER BY epoch DESC LIMIT 1') || outage=''
	say "$(member_of "$old") streams from $(member_of "$new")${outage:+; there was no primary for $outage seconds}"
	text_field primary "$(member_of "$new")"
	text_field old_primary "$(member_of "$old")"
	json_field outage_seconds "${outage:-null}"
}

command_failover() {
	local argument node='' accept_data_loss=false
	for argument in "$@"; do
		if [ "$argument" = --accept-data-loss ]; then
			accept_data_loss=true
		elif [ -z "$node" ] && [[ $argument != -* ]]; then
			node=$argument
		else
			usage_error "invalid argument for failover: $argument"
		fi
	done
	[ -n "$node" ] || usage_error "failover requires the node that shall become the primary" \
		'If there is a primary, use pgraft_cluster switchover.'
	find_member
	find_server "$node"
	await 30 has_no_lease || true
	order "pgraft_failover($(literal "$SERVER"), $accept_data_loss)"
	await "$TAKEOVER_SECONDS" is_primary "$SERVER" ||
		fail_to_finish "$(member_of "$SERVER") has not become the primary yet" \
			'Check the states with pgraft_cluster list.'
	say "$(member_of "$SERVER") is the primary"
	text_field primary "$(member_of "$SERVER")"
}

command_pause() {
	check_argument_count 0 pause "$@"
	find_member
	order 'pgraft_failover_pause()'
	if [ "$REPLY" = t ]; then
		say "failover is paused; resume it with pgraft_cluster resume"
		json_field changed true
	else
		say "failover was already paused"
		json_field changed false
	fi
}

# If the primary was lost during the pause, another server takes over now.
command_resume() {
	local changed=false
	check_argument_count 0 resume "$@"
	find_member
	order 'pgraft_failover_resume()'
	[ "$REPLY" != t ] || changed=true
	await "$TAKEOVER_SECONDS" has_primary ||
		die "failover is not paused, but there is no primary" \
			'See the states in pgraft_cluster list, and docs/how-to/repair-a-server.md.'
	if [ "$changed" = true ]; then
		say "failover is resumed; the primary is $(member_of "$PRIMARY")"
	else
		say "failover was not paused; the primary is $(member_of "$PRIMARY")"
	fi
	json_field changed "$changed"
	text_field primary "$(member_of "$PRIMARY")"
}

command_reinit() {
	local name
	[ $# -eq 1 ] || usage_error "reinit requires one node"
	find_member
	find_server "$1"
	name=$(member_of "$SERVER")
	order "pgraft_reinit($(literal "$SERVER"))"
	say "$name gets a new copy of the primary; if you interrupt this command, the copy continues"
	await "$COPY_SECONDS" has_ended_copy "$SERVER" ||
		fail_to_finish "$name does not stream yet" 'The copy continues. See its state in pgraft_cluster list.'
	is_streaming "$SERVER" ||
		die "$name: $(describe_state "$SERVER")" 'Correct the problem. The copy is repeated automatically.'
	say "$name streams from $(member_of "$PRIMARY")"
	text_field copied "$name"
}

command_history() {
	check_argument_count 0 history "$@"
	find_member
	show_rows "SELECT epoch, date_trunc('second', happened_at) AS happened_at, old_primary, new_primary, reason,
		fork_lsn, outage_seconds, lost_commits FROM pgraft_failover_history() ORDER BY epoch"
}
