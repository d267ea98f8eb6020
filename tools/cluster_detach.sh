# shellcheck shell=bash
# The command detach, which turns a backup or a snapshot of a member into a server outside the cluster. Sourced by
# pgraft_cluster.

# check_unused: fails if a running server uses the WAL or a tablespace. A copy can still have links to those of the
# member.
check_unused() {
	local process used own
	for process in /proc/[0-9]*; do
		[[ $(readlink "$process/exe" 2>/dev/null) == */postgres?(' (deleted)') ]] || continue
		for used in "$process"/cwd/{pg_wal,pg_tblspc/*}; do
			for own in "$DATA"/{pg_wal,pg_tblspc/*}; do
				[ ! "$own" -ef "$used" ] || die "a running server uses $own" \
					'Detach only a copy. Also copy the directories to which it has links, and change the links.'
			done
		done
	done
}

# find_copy: sets CONFIG, BINDIR and RUN_USER, and refuses everything but a complete copy that is not in use
find_copy() {
	local version name data directory
	[ -f "$DATA/PG_VERSION" ] || usage_error "$DATA is not a data directory"
	CONFIG=$DATA RUN_USER=$(stat -c %U "$DATA")
	find_programs "$(<"$DATA/PG_VERSION")"
	while read -r version name _ _ _ data _; do
		[ "$(readlink -m "$data")" != "$DATA" ] || CONFIG=/etc/postgresql/$version/$name
	done < <(! command -v pg_lsclusters >/dev/null || pg_lsclusters -h)
	[ "$(setting data_directory)" -ef "$DATA" ] || die "there are no valid settings for $DATA" \
		"Create or correct $CONFIG/postgresql.conf. Its data_directory must not name another directory."
	check_unused
	directory=$(setting pgraft.data_dir) || true
	directory=${directory:-$DATA.pgraft}
	[[ $directory == /* ]] || directory=$DATA/$directory
	[ ! -e "$directory/identity" ] || die "$DATA belongs to a member of a cluster, because $directory exists" \
		'Never detach a member. For a copy, move its copy of this directory away, or remove its pgraft.data_dir.'
	if [ -e "$DATA/pgsql_tmp_pgraft/plan" ] || grep -qs 'pgraft cluster' "$DATA/recovery.conf"; then
		die 'the copy was made while the server replaced its files' 'Use another backup or snapshot.'
	fi
}

# separate_settings: prints the settings. The copy has the credentials of the member, so it must not connect to other
# servers.
separate_settings() {
	local libraries slots
	libraries=$(setting shared_preload_libraries | tr , '\n' | sed -E '/(^|[ "/])pgraft(\.so)?[ "]*$/d' | paste -s -d ,)
	cat <<-END

		# Written by pgraft_cluster detach.
		shared_preload_libraries = '${libraries//"'"/"''"}'
		pgraft.failover = off
		pgraft.initial_cluster = ''
		listen_addresses = ''
		archive_mode = off
		max_logical_replication_workers = 0
		primary_conninfo = ''
		synchronous_standby_names = ''
		recovery_min_apply_delay = 0
	END
	# pgraft has raised these only in memory, but a recovery needs them.
	run env LC_ALL=C "$BINDIR/pg_controldata" "$DATA" | sed -nE 's/_prepared_xacts/_prepared_transactions/
		s/_per_xact/_per_transaction/; s/^(wal_level|max_[a-z_]+) setting: */\1 = /p' || return
	slots=$(run find "$DATA/pg_replslot" -mindepth 1 -maxdepth 1 ! -name 'pgraft_*' | wc -l)
	[ "$slots" -le "$(setting max_replication_slots)" ] || echo "max_replication_slots = $slots"
}

command_detach() {
	local settings
	[ $# -eq 1 ] || usage_error 'detach requires the data directory of a copy'
	DATA=$(absolute "$1")
	find_copy
	settings=$(separate_settings) || die "cannot read the control file in $DATA"
	# The settings come first, so that an interruption leaves no copy that starts without them.
	run tee -a "$DATA/postgresql.auto.conf" <<<"$settings" >/dev/null
	run sync "$DATA/postgresql.auto.conf"
	# postmaster.pid would make pg_ctl stop the member
	run rm -rf "$DATA"/{pgraft.identity,standby.signal,postmaster.pid,pgsql_tmp_pgraft/guard,pg_replslot/pgraft_*}
	! grep -qs 'pgraft cluster' "$DATA/backup_label" || run rm "$DATA/backup_label"
	text_field detached "$DATA"
	say "detached $DATA"
	say 'It accepts only local clients, archives no WAL, and runs no subscriptions. Start it like any other server.'
}
