# shellcheck shell=bash
# Checks of the doctor for single servers: what would show only when they are started again, or become the primary.
# Sourced by pgraft_cluster.

# check_replication NODE: any server can become the primary. So each must accept connections from all others.
check_replication() {
	local member error hint
	while IFS='|' read -r member error; do
		hint="If pg_hba.conf on $member lacks a line, repeat pgraft_cluster setup there."
		hint+=" For a wrong password, store the present one in ~/.pgpass on $1."
		[ -z "$member" ] || add_problem "$member does not accept replication connections from $1: $error" "$hint"
	done < <(quick "$1" "SELECT member, regexp_replace(regexp_replace(error, '\\s+', ' ', 'g'), '^(.+) \\1$', '\\1')
		FROM pgraft_check_replication() WHERE error IS NOT NULL")
}

# check_archiving NODE: after a failover, a new primary can archive a file again. Each server can become the primary.
check_archiving() {
	local archive_command refuses='(test|\[) +! +-[ef] '
	archive_command=$(quick "$1" 'SHOW archive_command') || return 0
	if [[ $archive_command =~ $refuses && $archive_command != *cmp* ]]; then
		add_problem "$1: archive_command fails if the archive already has the file" \
			"It must succeed if the content is the same. Otherwise, archiving can stop after a failover."
	fi
	[[ $archive_command != *cmp* || $archive_command == *.history* ]] ||
		add_problem "$1: archive_command can fail for ever on a timeline history file" \
			'Two servers can create different ones. Let it replace files whose names end with .history.'
	[ "$(quick "$1" "SELECT current_setting('archive_mode') <> 'off' AND NOT EXISTS
		(SELECT FROM pg_file_settings WHERE name = 'restore_command' AND setting <> '')")" != t ] ||
		add_problem "$1: without restore_command, a new primary can use a timeline that the archive already has" \
			'Set it to the command that copies a file from the archive. It is only used to look for timelines.'
}

# For check_catalog. Each row begins with the kind of the problem. pgraft creates missing slots. Unused ones often
# remain from standbys that streamed without pgraft. The old files of a server stay until a new copy works, so there
# must be enough space for both. Then they are deleted, unless they may have the only copy of a commit.
FILES_QUERY="SELECT 'files', concat_ws(' ', sourcefile, 'line', sourceline || ':', error) FROM pg_file_settings
	WHERE error !~ 'could not be applied|without restarting' LIMIT 1"
# pgraft overrides some settings, so a restart would not change them.
RESTART_QUERY="SELECT 'restart', string_agg(name, ', ' ORDER BY name) FROM pg_settings
	WHERE pending_restart AND source <> 'override' HAVING count(*) > 0"
# The server knows why it uses other values. Those without a hint are notes, which command_doctor shows.
OVERRIDES_QUERY="SELECT CASE WHEN hint IS NULL THEN 'setting' ELSE 'override' END, coalesce(hint, 'note'),
	format('%s is %s instead of %s, because %s', name, coalesce(nullif(used, ''), 'empty'),
		coalesce(nullif(configured, ''), 'empty'), reason) FROM pgraft_overridden_settings()"
STANDBY_QUERIES=("SELECT 'slots', * FROM (
	SELECT (SELECT count(*) FROM pgraft_failover_status() WHERE role <> 'witness') - 1 - count(*) AS missing
	FROM pg_replication_slots WHERE slot_name LIKE 'pgraft\\_%' AND wal_status IS DISTINCT FROM 'lost') s
	WHERE missing > 0"
	"SELECT 'unused', string_agg(slot_name, ', ' ORDER BY slot_name) FROM pg_replication_slots
	WHERE slot_type = 'physical' AND NOT active AND slot_name NOT LIKE 'pgraft\\_%' HAVING 1e8 < max(pg_wal_lsn_diff(
		CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_lsn() END, restart_lsn))"
	"SELECT 'collations', string_agg(datname, ', ' ORDER BY datname) FROM pg_database
	WHERE datcollversion <> pg_database_collation_actual_version(oid) HAVING count(*) > 0"
	"SELECT 'replaced', string_agg(current_setting('data_directory') || '/' || parent || '/' || name, ' ')
	FROM unnest('{pgsql_tmp_pgraft/pgsql_tmp,pg_wal/pgsql_tmp_pgraft}'::text[]) parent,
		pg_ls_dir(parent, true, false) name
	WHERE name LIKE 'old-%' HAVING count(*) > 0"
	# the walreceiver remembers the primary's clock and its own
	"SELECT 'clock', round(abs(extract(epoch FROM last_msg_receipt_time - last_msg_send_time)))
	FROM pg_stat_wal_receiver WHERE abs(extract(epoch FROM last_msg_receipt_time - last_msg_send_time)) > 60"
	"SET statement_timeout = '15s'" # a database can have very many files
	"SELECT 'space', format('It needs %s, but only %s are free.', pg_size_pretty(needed), pg_size_pretty(free))
	FROM (SELECT 1.05 * sum(pg_tablespace_size(oid)) AS needed, pgraft_free_disk_space() AS free
	FROM pg_tablespace WHERE pg_tablespace_location(oid) = '') s WHERE free < needed")

# check_catalog NODE QUERY…: reports what the queries find, and prints the settings. One session for all queries needs
# less time on a busy machine. Only superusers can run some of them.
check_catalog() {
	local node=$1 kind found hint
	while IFS='|' read -r kind found; do
		case $kind in
			# the server ignores all changes
			files) add_problem "$node: the configuration files contain errors" "$found" ;;
			restart)
				[[ ${PROBLEMS_OF[$node]:-} == *'would not start again'* ]] ||
					add_problem "$node: changed settings have no effect yet: $found" "Restart PostgreSQL on $node."
				;;
			slots)
				hint='Other slots may use all of max_replication_slots.'
				hint+=' Drop those that nobody needs, or increase the setting.'
				add_problem "$node: replication slots of other members are missing: $found" "$hint"
				;;
			unused)
				add_problem "$node: replication slots that nobody uses keep WAL: $found" \
					"If no other system needs them, drop them there: SELECT pg_drop_replication_slot('${found%%,*}')"
				;;
			clock)
				hint='Correct the wrong one, and check the time synchronization of both machines.'
				hint+=' Otherwise, now() jumps at a failover.'
				add_problem "$node: the clock differs by $found seconds from that of the primary" "$hint"
				;;
			space) add_problem "$node: there is too little disk space for a new copy of the primary" "$found" ;;
			replaced)
				add_problem \
					"$node: replaced files use disk space, because they may have commits that the primary lacks" \
					"When you do not need them, delete them on its machine: rm -r $found"
				;;
			collations)
				hint='Use the same version of the operating system on all machines,'
				hint+=' or rebuild the indexes after a failover (REINDEX).'
				add_problem "$node: the operating system may sort text differently than the indexes of $found" "$hint"
				;;
			override) add_problem "$node: ${found#*|}" "${found%%|*}" ;;
			setting) echo "$found" ;;
		esac
	done < <(STOP_ON_ERROR=0 lines "$@")
}

# note_overrides NODE…: shows the notes that check_catalog has printed
note_overrides() {
	local node line
	for node in "$@"; do
		while IFS= read -r line; do
			[[ $line != note\|* ]] || add_note "$node: ${line#*|}"
		done <<<"${OUTPUT["the settings of $node"]:-}"
	done
}

# check_libraries NODE…: after a failover, statements fail if the new primary lacks a library. The catalogs of all
# servers are the same.
check_libraries() {
	local databases oid encoded database found refused='' rows member library error hint
	local -a queries=()
	# not a superuser
	[ -n "${UNFENCE[$1]:-}" ] || return 0
	# the leader knows where the standbys are
	[ "$(quick "$1" 'SELECT pgraft_get_leader() > 0')" = t ] || return 0
	# psql would run commands and connection parameters in a name. So it gets a URI in which each byte is encoded.
	databases=$(quick "$1" "SELECT oid, regexp_replace(encode(namesend(datname), 'hex'), '(..)', '%\\1', 'g'),
		quote_ident(datname) FROM pg_database WHERE datallowconn") || return 0
	while IFS='|' read -r oid encoded database; do
		queries+=("\\connect -reuse-previous=on postgresql:///$encoded" "$SESSION_START"
			"${UNFENCE[$1]}SELECT 'in ' || oid FROM pg_database WHERE datname = current_database()
			UNION SELECT probin FROM pg_proc WHERE probin IS NOT NULL")
	done <<<"$databases"
	found=$(STOP_ON_ERROR=0 lines "$1" "${queries[@]}") || true
	while IFS='|' read -r oid encoded database; do
		grep -qxF "in $oid" <<<"$found" || refused+=" $database"
	done <<<"$databases"
	[ -z "$refused" ] || add_problem "$1: the libraries of these databases were not checked:$refused" \
		"Connect to one of them to see the error."
	# The function can wait 10 seconds for a standby.
	rows=$(lines "$1" "SET statement_timeout = '15s'" "SELECT member, library, regexp_replace(error, '\\s+', ' ', 'g')
		FROM pgraft_check_libraries(string_to_array($(literal "$(grep -v '^in ' <<<"$found" | sort -u)"), E'\\n'))") ||
		add_problem "$1: the libraries of the standbys could not be checked" "See $(log_of "$1")."
	while IFS='|' read -r member library error; do
		[ -n "$member" ] || continue
		hint="Install its package on $(member_of "$member")."
		hint+=" Otherwise, statements fail when it is the primary. The error is: $error"
		add_problem "$(member_of "$member"): the databases use the library $library, which cannot be loaded" "$hint"
	done <<<"$rows"
}

# service_files LITERAL: prints a query for the files of a service and their additions, in the order in which systemd
# reads them
service_files() {
	cat <<-END
		WITH files AS (
			SELECT folder || '/systemd/system/' || name AS path, rank
			FROM unnest('{/lib,/usr/lib,/usr/local/lib,/run,/etc}'::text[]) WITH ORDINALITY f(folder, rank),
				unnest(ARRAY[regexp_replace($1, '@.*', '@.service'), $1]) name
		), additions AS (
			SELECT path || '.d/' || file AS path, rank, file FROM files, pg_ls_dir(path || '.d', true, false) file
			WHERE file LIKE '%.conf'
		)
		SELECT pg_read_file(path, 0, 100000, true) FROM (
			SELECT path, rank, '' AS file FROM files UNION ALL SELECT path, rank, file FROM additions
		) f ORDER BY file <> '', file, rank, path
	END
}

# check_restart NODE: reports a service of systemd that does not start a killed server again. This works for servers on
# any machine, but only for superusers. Servers in $DIR have no service, and one that was started by hand can belong to
# another service.
check_restart() {
	local unit files line restart=unknown read_all='SET pgraft.fence_reads = off;' # for a witness
	[ -n "$DSN" ] || return 0
	unit=$(quick "$1" \
		"$read_all SELECT substring(pg_read_file('/proc/self/cgroup') FROM '/([^/\n]+[.]service)(?:\n|$)')") ||
		return 0
	[ -n "$unit" ] || return 0
	files=$(MULTILINE=yes quick "$1" "$read_all $(service_files "$(literal "$unit")")") || return 0
	[[ $files == *postgres* ]] || return 0
	while IFS= read -r line; do
		line=${line// /}
		if [[ $line == Restart=* ]]; then
			restart=${line#*=}
		elif [ "$line" = '[Service]' ] && [ "$restart" = unknown ]; then
			restart=no
		fi
	done <<<"$files"
	[[ $restart == @(unknown|always|on-failure|on-abnormal|on-abort) ]] ||
		add_problem "$1: systemd does not start the server again after a crash" \
			"On its machine, run systemctl edit ${unit%.service}, and add the lines [Service] and Restart=on-failure."
}
