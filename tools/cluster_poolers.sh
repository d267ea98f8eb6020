# shellcheck shell=bash
# Checks of the doctor for connection poolers. Each server knows only the agents that are connected to it. Sourced by
# pgraft_cluster.

# An agent reports once per second; PoolerPage.java has the same limit. Agents choose their texts, which must not break
# the rows.
POOLERS_QUERY="SELECT pid, CASE
		WHEN reported_at < now() - interval '5 seconds' THEN 'silent'
		WHEN version IS NULL THEN 'unreachable'
		WHEN paused AND EXISTS (SELECT FROM pgraft_failover_status() WHERE role = 'primary' AND state = 'running')
			THEN 'paused' END,
	substring(version FROM '^PgBouncer (1[.](?:1?[0-9]|20)[.][0-9]+)'),
	regexp_replace(name, '[|[:cntrl:]]|^$', '?', 'g')
	FROM pgraft_poolers() ORDER BY name, pid"

# check_poolers NODE…: reports what POOLERS_QUERY has found on these nodes, which is in OUTPUT
check_poolers() {
	local node other pid state old name log='See the log on its machine: journalctl -u pgraft-pooler' hint
	for node in "$@"; do
		while IFS='|' read -r pid state old name; do
			[ -n "$pid" ] || continue
			case $state in
				silent)
					hint="Each switchover waits for it. Restart it."
					hint+=" If its machine is lost, run on $node: SELECT pg_terminate_backend($pid)"
					add_problem "$node: the agent of the pooler $name has not reported for more than 5 seconds" "$hint"
					;;
				unreachable) add_problem "the agent of the pooler $name does not reach its PgBouncer" "$log" ;;
				paused)
					add_problem "the pooler $name is paused, although there is a primary" "Its clients wait. $log"
					;;
			esac
			[ -z "$old" ] || add_note "the pooler $name uses PgBouncer $old. Prepared statements need 1.21 or later."
			for other in "$@"; do
				[ -n "${PASSED["the poolers of $other"]:-}" ] || continue
				hint="It cannot use $other after a failover."
				hint+=" On its machine, repeat pgraft_pooler setup with the addresses of all servers."
				[[ ${OUTPUT["the poolers of $other"]}$'\n' == *"|$name"$'\n'* ]] ||
					add_problem "the pooler $name is not connected to $other" "$hint"
			done
		done <<<"${OUTPUT["the poolers of $node"]:-}"
	done
}
