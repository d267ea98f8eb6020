# shellcheck shell=bash
# The command doctor. It checks each server in $DIR or each server of --dsn, and then what the leader knows about the
# other members. cluster_checks.sh has the checks of single servers, and cluster_poolers.sh those of poolers. Sourced by
# pgraft_cluster.
# shellcheck disable=SC2004 # the keys of DSN_OF are names

declare -a FINDINGS=() # problem and hint alternate
declare -a NOTES=()    # advice that does not change the exit status
declare -a SERVERS=()  # the servers of --dsn
declare -a WITNESSES=()
# by node name: output of inspect, pgraft.problem, and pgraft.failover
declare -A FACTS_OF=() PROBLEMS_OF=() FAILOVER_ON=()
FOUND=''           # in a job, the file for its findings
ELECTION_SECONDS=5 # minimum time to wait for a leader, because an election may be in progress

add_problem() { # add_problem PROBLEM HINT: two checks can find the same problem
	local i
	if [ -n "$FOUND" ]; then
		printf '%s\0%s\0' "$1" "$2" >>"$FOUND"
		return
	fi
	for ((i = 0; i < ${#FINDINGS[@]}; i += 2)); do
		[ "${FINDINGS[i]}" != "$1" ] || [ "${FINDINGS[i + 1]}" != "$2" ] || return 0
	done
	FINDINGS+=("$1" "$2")
	[ "$FORMAT" = json ] || printf '%s%s%s\n  %s\n' "$YELLOW" "$1" "$PLAIN" "$2"
}

add_note() { # add_note TEXT: not in a job. Several servers can give the same note
	local note
	for note in ${NOTES[@]+"${NOTES[@]}"}; do
		[ "$note" != "$1" ] || return 0
	done
	NOTES+=("$1")
	[ "$FORMAT" = json ] || echo "note: $1"
}

# log_of NODE, configuration_of NODE: for hints, the command or file to use; with --dsn, a description
log_of() {
	[ -n "$DSN" ] && echo "the server log" || echo "pgraft_cluster logs $1"
}

configuration_of() {
	[ -n "$DSN" ] && echo "postgresql.conf" || echo "$DIR/$1/postgresql.conf"
}

database_of() {
	if [ -n "$DSN" ] && [ "$LOCAL" = no ]; then echo 'of --dsn'; else echo postgres; fi
}

# Settings that should have the same value on all nodes. Those of the leader count, which can be a witness.
SAME_SETTINGS=(pgraft.cluster_id pgraft.failover pgraft.election_timeout pgraft.max_store_size pgraft.tls_enabled
	pgraft.fence_wait pgraft.failover_on_shutdown)

# With failover, also those that matter when another server becomes the primary.
SERVER_SETTINGS=(pgraft.durability pgraft.maximum_lag pgraft.standby_timeout pgraft.fence_reads shared_preload_libraries
	archive_mode archive_command data_checksums pgraft.pooler_timeout)

# lines NODE STATEMENT…: like quick, for several statements in one session. The first error ends it, unless
# STOP_ON_ERROR is 0.
lines() {
	local node=$1 statement
	local -a earlier=(-v "ON_ERROR_STOP=${STOP_ON_ERROR:-1}"
		-c "${UNFENCE[$node]:-}SET statement_timeout = '3s'; SET pgraft.command_timeout = '2s'")
	shift
	for statement in "${@:1:$#-1}"; do
		earlier+=(-c "$statement")
	done
	sql "$node" "${@: -1}" "${earlier[@]}" 2>/dev/null
}

# inspect NODE: prints what the server answers also if it is fenced, or has no extension: shared_preload_libraries,
# is_superuser, pgraft.failover, pgraft.witness, pgraft.name and pgraft.problem
inspect() {
	MULTILINE=yes lines "$1" 'SHOW shared_preload_libraries' 'SHOW is_superuser' 'SHOW pgraft.failover' \
		'SHOW pgraft.witness' 'SHOW pgraft.name' 'SHOW pgraft.problem' || true
}

# remember NODE FACTS: remembers the output of inspect for later checks. Only superusers can read the catalog of a
# fenced server.
remember() {
	local -a facts
	mapfile -t facts <<<"$2"
	FAILOVER_ON[$1]=${facts[2]:-off}
	PROBLEMS_OF[$1]=$(printf '%s\n' "${facts[@]:5}")
	[ "${facts[1]:-}${facts[2]:-}" != onon ] || UNFENCE[$1]=$READ_FENCED
}

# report_refusal NAME KEY: reports why a server accepts no connection
report_refusal() {
	local error hint detail=''
	hint="Check that it is running and accepts your connection. See also $(log_of "$1")."
	error=$(sql "$2" 'SELECT' 2>&1 >/dev/null) || true
	# with several hosts, there is one line for each
	[[ $error != *'session is read-only'* ]] || hint=$READ_ONLY_HINT
	if [[ $error == *'password authentication failed'* ]]; then
		hint='Correct the password in ~/.pgpass.'
		hint+=' If that of postgres was changed, do so on all machines, because the standbys use it.'
	fi
	[[ $error != *DETAIL:* ]] || detail=$(sed -n 's/^DETAIL: *//p' <<<"$error" | head -n 1)
	[[ $error != *HINT:* ]] || hint=$(sed -n 's/^HINT: *//p' <<<"$error" | head -n 1)
	error=${error%%$'\n'*}
	error=${error#psql: error: }
	error=${error##* failed: }
	add_problem "$1 does not respond${error:+: $error}${detail:+ ($detail)}" "$hint"
}

# report_own_problems NODE: reports what the server itself knows, without asking a leader. Returns false if there is
# nothing.
report_own_problems() {
	local cause hint found=1
	while IFS= read -r cause && IFS= read -r hint; do
		[ -n "$cause" ] || continue
		add_problem "$1: $cause" "${hint:-See $(log_of "$1").}"
		found=0
	done <<<"${PROBLEMS_OF[$1]:-}"$'\n'
	return "$found"
}

# report_missing_library NODE: reports a server that runs without pgraft. Often it was only not restarted after setup.
report_missing_library() {
	local hint configured='' file='' service=''
	IFS='|' read -r configured file service < <(quick "$1" "SELECT replace(setting, ' ', ''), sourcefile,
		regexp_replace(current_setting('cluster_name'), '^(\\d+)/(.+)$|.*', '\\1-\\2') FROM pg_file_settings
		WHERE name = 'shared_preload_libraries' ORDER BY seqno DESC LIMIT 1") || true
	if [[ ,$configured, == *,pgraft,* ]]; then
		[ "${service:--}" = - ] && hint='Restart PostgreSQL.' ||
			hint="Run as root on its machine: systemctl restart postgresql@$service"
		add_problem "$1 was not restarted since pgraft was configured" "$hint"
	else
		add_problem "$1: pgraft is not in shared_preload_libraries" \
			"Add it in ${file:-$(configuration_of "$1")} and restart $1."
	fi
}

# check_server NODE FACTS: fails if the node cannot be used for further checks
check_server() {
	local node=$1 state='' message='' metrics='' installed='' hint
	if [ -z "$DSN" ] && ! postmaster_pid "$node" >/dev/null; then
		add_problem "$node: the server is not running" \
			"Start it with pgraft_cluster start $node. If it does not start, see pgraft_cluster logs $node."
		return 1
	fi
	if [ -z "$2" ]; then
		report_refusal "$node" "$node"
		return 1
	fi
	if [[ ,$(head -n 1 <<<"$2" | tr -d ' '), != *,pgraft,* ]]; then
		report_missing_library "$node"
		return 1
	fi
	# a witness has no database, and so no extension
	[ "$(sed -n 4p <<<"$2")" != on ] || return 1
	{
		read -r installed || true
		IFS='|' read -r state metrics message || true
	} < <(lines "$node" "SELECT coalesce(installed_version = default_version, false) || coalesce(installed_version, '')
		FROM pg_available_extensions WHERE name = 'pgraft'" \
		'SELECT worker_state, metrics_state, message FROM pgraft_node_status()')
	if [ -z "$installed" ]; then
		report_own_problems "$node" || add_problem "$node: the server does not answer queries" "See $(log_of "$node")."
		return 1
	fi
	case $installed in
		true*) ;;
		false?*)
			add_problem "$node: the extension and the library have different versions" \
				"Run ALTER EXTENSION pgraft UPDATE."
			;;
		*)
			report_own_problems "$node" ||
				add_problem "$node: the extension is not installed in the database $(database_of)" \
					"Run CREATE EXTENSION pgraft$([ "${FAILOVER_ON[$node]:-}" != on ] || echo ' on the primary')."
			return 1
			;;
	esac
	state=${state:-unknown}
	hint="See $(log_of "$node")."
	# only in these states does the message give the reason
	[[ $state != @(ERROR|WAITING|STOPPED) ]] || hint=${message:-$hint}
	if [ "$state" != RUNNING ]; then
		report_own_problems "$node" || add_problem "$node: the worker is $state" "$hint"
	elif [ -n "$message" ]; then
		add_problem "$node: $message" \
			'The old values stay in use. Correct the problem, and reload with SELECT pg_reload_conf().'
	fi
	if [ "$metrics" = failed ]; then
		add_problem "$node: the metrics endpoint is not available" \
			"Another program may use its port. Check pgraft.metrics_port."
	fi
	if [ -z "$DSN" ] && ! port_in_use "${RAFT_PORT[$node]}"; then
		add_problem "$node: the peer port ${RAFT_PORT[$node]} is closed" "$hint"
	fi
}

# settings_query: prints a query for the settings that check_settings compares, and for those that ALTER SYSTEM has set
settings_query() {
	local names=${SAME_SETTINGS[*]}\ ${SERVER_SETTINGS[*]}\ server_version
	names="name IN ('${names// /\',\'}')"
	echo "SELECT 'setting', name, current_setting(name) FROM pg_settings WHERE $names UNION ALL
		SELECT 'setting', 'own ' || name, 'yes' FROM pg_settings
		WHERE $names AND sourcefile LIKE '%/postgresql.auto.conf'"
}

# check_settings NODE…: compares the settings of all nodes, which are in OUTPUT. The given nodes have data
check_settings() {
	compare_settings "${SAME_SETTINGS[*]}" "$@" ${WITNESSES[@]+"${WITNESSES[@]}"}
	compare_settings server_version "$@"
	[ "${FAILOVER_ON[$1]:-}" != on ] || compare_settings "${SERVER_SETTINGS[*]}" "$@"
}

# compare_settings 'SETTING…' NODE…: compares settings with those of the first node
compare_settings() {
	local setting first other node hint
	for setting in $1; do
		first=$(value_of "$2" "$setting") || continue
		for node in "${@:3}"; do
			other=$(value_of "$node" "$setting") || continue
			[ "$other" != "$first" ] || continue
			hint='Set it to the same value on all nodes.'
			# the value in postgresql.conf is not used
			! value_of "$node" "own $setting" >/dev/null || hint+=" On $node, use ALTER SYSTEM, which has set it there."
			! value_of "$2" "own $setting" >/dev/null || hint+=" On $2, use ALTER SYSTEM, which has set it there."
			add_problem "$setting is $first on $2, but $other on $node" "$hint"
		done
	done
}

value_of() { # value_of NODE SETTING: fails if it is not known
	local line
	line=$(grep -m 1 "^$2|" <<<"${OUTPUT["the settings of $1"]:-}") || return 1
	echo "${line#*|}"
}

# find_informed_node NODE…: prints the leader, or else a node that knows a running leader, and fails if there is no
# leader. With --dsn, the result is one of the given nodes.
find_informed_node() {
	local node leader_id
	if [ -n "$DSN" ]; then
		for node in "$@"; do
			if [ "$(quick "$node" 'SELECT pgraft_get_leader() > 0')" = t ]; then
				echo "$node"
				return
			fi
		done
		return 1
	fi
	! leader || return 0
	# A leader without the extension does not respond to queries, but its followers do.
	for node in $(running); do
		leader_id=$(quick "$node" 'SELECT nullif(pgraft_get_leader(), 0)') || continue
		if [ -n "$leader_id" ] && [ "n$leader_id" != "$node" ] && postmaster_pid "n$leader_id" >/dev/null; then
			echo "$node"
			return
		fi
	done
	return 1
}

# check_peer_ports NODE…: tries to connect to the peer ports of all other members. This is for clusters without a
# leader, where the members do not know which of the others are reachable.
check_peer_ports() {
	local node id host port name members='' asked=,
	for node in "$@"; do
		# the server may have stopped in the meantime
		id=$(quick "$node" 'SELECT node_id FROM pgraft_node_status()') || continue
		asked+=$id,
		[ -n "$members" ] ||
			members=$(quick "$node" 'SELECT node_id, address, port, name FROM pgraft_members() ORDER BY node_id') ||
			continue
	done
	while IFS='|' read -r id host port name; do
		if [ -z "$id" ] || [[ $asked == *,$id,* ]]; then
			continue
		fi
		# shellcheck disable=SC2016 # expanded by the inner bash
		timeout 3 bash -c 'exec 3<>"/dev/tcp/$1/$2"' bash "$host" "$port" 2>/dev/null ||
			add_problem "${name:-n$id} does not respond at $host:$port" \
				'Check that its server is running, and that no firewall blocks the port.'
	done <<<"$members"
}

# election_wait NODE…: prints how many seconds to wait for an election. The check must be able to report its result in
# time.
election_wait() {
	local node seconds longest=$ELECTION_SECONDS
	for node in "$@"; do
		seconds=$(quick "$node" \
			"SELECT ceil(3 * extract(epoch FROM current_setting('pgraft.election_timeout')::interval))::int") ||
			continue
		[ "${seconds:-0}" -le "$longest" ] || longest=$seconds
	done
	echo $((longest < CHECK_SECONDS / 2 ? longest : CHECK_SECONDS / 2))
}

# report_health ID HEALTH ADDRESS PORT NAME: reports a member that the leader considers unhealthy
report_health() {
	local name=${5:-n$1} hint
	case $2 in
		reinstalled)
			hint="Put the old directory back."
			hint+=" If it is lost, run on another member: SELECT pgraft_replace_node($1, $1, '$3', $4)"
			add_problem "$name was reinstalled: its server has a new pgraft directory" "$hint"
			;;
		lagging)
			add_problem "$name is more than 10 seconds behind the leader" \
				"See $(log_of "$name") and that of the leader; a member that was down for long needs time to catch up"
			;;
		*) add_problem "$name is $2" "Check that its server is running and connected to the other members." ;;
	esac
}

# check_servers NODE: reports what prevents a failover, as the leader knows it
check_servers() {
	local server state has_primary detail hint
	while IFS='|' read -r server state has_primary detail hint; do
		if [ "$state" = waiting ] && [ "$has_primary" = f ]; then
			add_problem "$detail" "$hint" # the same for most servers
		elif [ -n "$hint" ]; then
			add_problem "$(member_of "$server") ($state): $detail" "$hint"
		fi
	done < <(quick "$1" "SELECT name, state, coalesce(bool_or(role = 'primary') OVER (), false), detail, hint
		FROM pgraft_failover_status()")
}

# report_no_leader NODE…: each server says which members it does not reach, and why
report_no_leader() {
	local node explained=''
	for node in "$@" ${WITNESSES[@]+"${WITNESSES[@]}"}; do
		[ "${FAILOVER_ON[$node]:-}" = on ] || continue
		PROBLEMS_OF[$node]=$(MULTILINE=yes lines "$node" 'SHOW pgraft.problem') || continue
		! report_own_problems "$node" || explained=yes
	done
	[ -z "$explained" ] || return 0
	[ -z "$DSN" ] || check_peer_ports "$@"
	add_problem 'there is no leader' 'A majority of the members must be running and connected. See the other problems.'
}

# check_cluster NODE…: checks the leader, the members and the store; the given nodes respond to queries
check_cluster() {
	local name node health host port member voters deadline=''
	until name=$(find_informed_node "$@"); do
		deadline=${deadline:-$((SECONDS + $(election_wait "$@")))}
		if [ "$SECONDS" -ge "$deadline" ]; then
			report_no_leader "$@"
			return
		fi
		sleep 0.5
	done
	while IFS='|' read -r node health host port member; do
		[ -z "$node" ] || report_health "$node" "$health" "$host" "$port" "$member"
	done < <(quick "$name" "SELECT node_id, h.health, m.address, m.port, m.name FROM pgraft_member_health() h
		LEFT JOIN pgraft_members() m USING (node_id) WHERE h.health <> 'healthy'
		AND (h.health <> 'unreachable' OR NOT EXISTS (SELECT FROM pgraft_failover_status()))") # it says more about them
	check_servers "$name"
	# all nodes use the same amount of the quota
	if [ "$(quick "$name" 'SELECT is_full FROM pgraft_store_usage()')" = t ]; then
		add_problem 'the store is full' 'Delete keys, or increase pgraft.max_store_size on all nodes.'
	fi
	voters=$(quick "$name" 'SELECT count(*) FROM pgraft_members() WHERE is_voter') || return 0
	if [ $((voters % 2)) -eq 0 ]; then
		add_problem "the cluster has $voters members" \
			"Use an odd number of members. With one member less, the cluster survives as many failures."
	fi
}

# identify_servers: sets SERVERS to the servers of --dsn that respond, and DSN_OF for each of them. A server is
# identified by its node name, or by the position of its --dsn if it has no pgraft.
identify_servers() {
	local i where key node started
	local -a facts responding=()
	local -A first_at=() started_at=() # by node name
	for i in "${!DSNS[@]}"; do
		DSN_OF["@$i"]=${DSNS[i]}
		begin "@$i" inspect "@$i"
	done
	finish_jobs
	for i in "${!DSNS[@]}"; do
		key=@$i
		FACTS_OF[$key]=${OUTPUT[$key]}
		mapfile -t facts <<<"${FACTS_OF[$key]}"
		if [ -z "${FACTS_OF[$key]}" ]; then
			report_refusal "$(place_of "$i")" "$key"
		elif [ "${facts[3]:-}" = on ]; then
			# a witness answers few queries, but the leader knows its state
			node="the witness ${facts[4]}"
			DSN_OF[$node]=${DSNS[i]}
			remember "$node" "${FACTS_OF[$key]}"
			WITNESSES+=("$node")
		else
			remember "$key" "${FACTS_OF[$key]}"
			responding+=("$i")
			begin "$key" lines "$key" 'SELECT extract(epoch FROM pg_postmaster_start_time())'
		fi
	done
	finish_jobs
	for i in ${responding[@]+"${responding[@]}"}; do
		key=@$i where=$(place_of "$i")
		mapfile -t facts <<<"${FACTS_OF[$key]}"
		started=${OUTPUT[$key]}
		node=${facts[4]:-}
		[ -n "$node" ] || node=$(quick "$key" "SELECT 'n' || node_id FROM pgraft_node_status()") || node=''
		if [ -n "$node" ] && [ -n "${started_at[$node]:-}" ]; then
			# the same server under another address
			[ "${started_at[$node]}" != "$started" ] || continue
			add_problem "$where and ${first_at[$node]} are both node $node" \
				'Give each server its own pgraft.name or pgraft.node_id, and its own pgraft directory.'
			node=''
		fi
		if [ -n "$node" ]; then
			started_at[$node]=$started
			first_at[$node]=$where
		fi
		node=${node:-$where}
		DSN_OF[$node]=${DSNS[i]}
		remember "$node" "${FACTS_OF[$key]}"
		FACTS_OF[$node]=${FACTS_OF[$key]}
		SERVERS+=("$node")
	done
}

# place_of INDEX: describes a server. Connection strings are not printed, because they can contain a password
place_of() {
	[ "$LOCAL" = no ] || { echo 'the server of this machine' && return; }
	echo "the server of --dsn$([ ${#DSNS[@]} -eq 1 ] || echo " number $(($1 + 1))")"
}

command_doctor() {
	local node
	local -a answering=() all=("${NODES[@]}")
	check_argument_count 0 doctor "$@"
	export PGCONNECT_TIMEOUT=${PGCONNECT_TIMEOUT:-3}
	begin_jobs
	if [ -n "$DSN" ]; then
		identify_servers
		all=(${SERVERS[@]+"${SERVERS[@]}"})
	else
		for node in "${all[@]}"; do
			begin "$node" inspect "$node"
		done
		finish_jobs
		for node in "${all[@]}"; do
			FACTS_OF[$node]=${OUTPUT[$node]}
			remember "$node" "${OUTPUT[$node]}"
		done
	fi
	for node in ${all[@]+"${all[@]}"}; do
		begin "$node" check_server "$node" "${FACTS_OF[$node]}"
	done
	finish_jobs
	for node in ${all[@]+"${all[@]}"}; do
		[ -z "${PASSED[$node]:-}" ] || answering+=("$node")
	done
	if [ ${#answering[@]} -gt 0 ]; then
		begin 'the cluster' check_cluster "${answering[@]}"
		[ "${FAILOVER_ON[${answering[0]}]}" != on ] || begin 'the libraries' check_libraries "${answering[@]}"
	fi
	for node in ${answering[@]+"${answering[@]}"}; do
		if [ "${FAILOVER_ON[$node]}" = on ]; then
			begin "the connections of $node" check_replication "$node"
			begin "the archiving of $node" check_archiving "$node"
			begin "the poolers of $node" quick "$node" "$POOLERS_QUERY"
			begin "the settings of $node" check_catalog "$node" "$(settings_query)" "$RESTART_QUERY" "$FILES_QUERY" \
				"$OVERRIDES_QUERY" "${STANDBY_QUERIES[@]}"
			begin "the service of $node" check_restart "$node"
		else
			# with failover, the leader knows the warnings of all servers
			[[ ${PROBLEMS_OF[$node]} != 'the certificate '* ]] || report_own_problems "$node"
			begin "the settings of $node" check_catalog "$node" "$(settings_query)" "$RESTART_QUERY" "$FILES_QUERY" \
				"$OVERRIDES_QUERY"
		fi
	done
	for node in ${WITNESSES[@]+"${WITNESSES[@]}"}; do
		# without another server, only the witness itself knows what is missing
		[ ${#answering[@]} -gt 0 ] || report_own_problems "$node" || true
		begin "the settings of $node" check_catalog "$node" "$(settings_query)" "$RESTART_QUERY"
		begin "the service of $node" check_restart "$node"
	done
	finish_jobs
	[ ${#answering[@]} -eq 0 ] || check_settings "${answering[@]}"
	note_overrides ${answering[@]+"${answering[@]}"}
	check_poolers ${answering[@]+"${answering[@]}"}
	if [ "$FORMAT" = json ]; then
		jq -cn '{command: "doctor",
			findings: [$ARGS.positional | range(0; length; 2) as $i | {what: .[$i], hint: .[$i + 1]}],
			notes: ($notes | split("\n"))}' --arg notes "$(printf '%s\n' ${NOTES[@]+"${NOTES[@]}"})" \
			--args ${FINDINGS[@]+"${FINDINGS[@]}"}
	elif [ ${#FINDINGS[@]} -eq 0 ]; then
		echo "no problems found on ${all[*]-}${WITNESSES[*]+ ${WITNESSES[*]}}"
	fi
	[ ${#FINDINGS[@]} -eq 0 ] || exit "$FAILED"
}
