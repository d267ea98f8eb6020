# Checks the volume, and creates the data directory, for the entrypoint.
# shellcheck shell=bash disable=SC2154 # the entrypoint sets the variables

volume=/var/lib/postgresql

require_writable() {
	{ mkdir -p "$1" 2>/dev/null && [ -w "$1" ]; } ||
		die "the user id $EUID cannot write to $1: mount a volume there, and run \"chown $EUID\" on its directory," \
			'or start the container with --user and the id of its owner'
}

check_volume() {
	[ "$EUID" != 0 ] || die 'PostgreSQL does not run as root: remove --user, or choose another user id'
	# The pgraft directory is next to the data directory, so it would end with the container.
	[ -e "$PGDATA.pgraft" ] || ! mountpoint --quiet "$PGDATA" ||
		die "the data directory $PGDATA must not be a volume, because pgraft keeps files next to it: mount the" \
			"volume at $volume, and do not set PGDATA"
	# Docker creates a directory of root if something is mounted below it.
	[[ ! -e $PGDATA || -O $PGDATA ]] || [[ -x $PGDATA && ! -e $PGDATA/PG_VERSION ]] ||
		die "$PGDATA belongs to the user id $(stat -c %u "$PGDATA"): start the container with --user and this id," \
			"or run \"chown -R $EUID\" on the volume"
}

# An empty server would hide the database, for example that in a volume of the official image.
check_no_data() {
	local other
	for other in "$volume"/{,*/,*/*/}PG_VERSION "${PGDATA%/*}/PG_VERSION"; do
		other=${other%/*}
		[[ -e $other/global/pg_control && $other != "$PGDATA"* ]] || continue
		! mountpoint --quiet "$other" ||
			die "the volume at $other is a data directory: move its files into a subdirectory \"data\", and mount" \
				"it at $volume"
		die "there is a data directory in $other, but not in $PGDATA: set PGDATA=$other"
	done
	[ ! -e "$PGDATA" ] || rmdir "$PGDATA" 2>/dev/null ||
		die "$PGDATA is no data directory, and is not empty: move its files away, and mount nothing into it"
	require_writable "${PGDATA%/*}"
}

check_names() {
	[[ $POSTGRES_USER =~ ^[^\"/[:cntrl:]]+$ && ! $POSTGRES_USER =~ ^(pg_|pgraft_|public$|none$) ]] ||
		die "invalid POSTGRES_USER \"$POSTGRES_USER\": use no reserved name, no double quotes and no slashes"
	[[ ! $POSTGRES_DB =~ ^template[01]$ ]] || die "invalid POSTGRES_DB \"$POSTGRES_DB\": this is a template"
	# The owner could create functions there that the next superuser calls by mistake.
	[[ $POSTGRES_DB != postgres || $POSTGRES_USER == postgres ]] ||
		die "the role $POSTGRES_USER must not own the database postgres: choose another POSTGRES_DB"
	local LC_ALL=C
	[[ ${#POSTGRES_USER} -le 63 && ${#POSTGRES_DB} -le 63 ]] ||
		die 'POSTGRES_USER and POSTGRES_DB can have at most 63 bytes'
}

# Sets the array initdb_options. Other options would change what the members rely on, or only the files of one member.
read_initdb_options() {
	local option words
	words=$(xargs --no-run-if-empty printf '%s\n' <<<"$POSTGRES_INITDB_ARGS") ||
		die 'invalid POSTGRES_INITDB_ARGS: close all quotes'
	mapfile -t initdb_options < <(printf %s "$words")
	for option in "${initdb_options[@]}"; do
		case $option in
			--locale* | --no-locale | --lc-* | --icu-* | --builtin-locale* | -E* | --encoding* | -T* | --text-*) ;;
			-k | --data-checksums | --no-data-checksums | --wal-segsize* | --auth-host=scram-sha-256 | [^-]*) ;;
			*)
				die "POSTGRES_INITDB_ARGS cannot contain $option: keep only options for the locale, the encoding," \
					'checksums and --wal-segsize; use POSTGRES_USER, POSTGRES_INITDB_WALDIR, the arguments of the' \
					'container, or "pgraft config" for the rest'
				;;
		esac
	done
	[ -n "$POSTGRES_INITDB_WALDIR" ] || return 0
	[[ $POSTGRES_INITDB_WALDIR == /* && $(realpath -m "$POSTGRES_INITDB_WALDIR")/ != "$PGDATA"[/.]* ]] ||
		die "invalid POSTGRES_INITDB_WALDIR: use an absolute path outside $PGDATA"
	require_writable "$POSTGRES_INITDB_WALDIR"
	initdb_options+=(--waldir="$POSTGRES_INITDB_WALDIR")
}

has_first_start() {
	[ "$POSTGRES_USER" != postgres ] || [ "$POSTGRES_DB" != postgres ] || compgen -G "$first_scripts/*" >/dev/null
}

# The directory is renamed at the end, so an interrupted start leaves no incomplete data directory.
create_data_directory() {
	local new=$PGDATA.new password=$superuser_password statements='CREATE EXTENSION pgraft;' login=() output
	local initdb_options
	check_no_data
	[[ ${POSTGRES_HOST_AUTH_METHOD:-scram-sha-256} == scram-sha-256 ]] ||
		die 'POSTGRES_HOST_AUTH_METHOD can only be scram-sha-256, because the members and the pooler rely on it:' \
			'remove it, set POSTGRES_PASSWORD, and add rules for other methods with "pgraft config edit"'
	[ -n "$POSTGRES_PASSWORD" ] ||
		die "there is no data directory in $PGDATA: set POSTGRES_PASSWORD or POSTGRES_PASSWORD_FILE to create it"
	check_names
	read_initdb_options
	[ -n "$password$credentials" ] || [ "${failover:-off}" = off ] ||
		die "the members cannot log in to each other: set PGRAFT_SECRET, or mount a common volume at $certificates"
	if has_first_start; then
		statements+=" COMMENT ON ROLE postgres IS '$first_start_due';"
		# Applications must wait for the first start. Members without other credentials cannot.
		[ "$POSTGRES_USER" != postgres ] || [[ -z $credentials && ${failover:-off} != off ]] || password=''
	fi
	[ -z "$password" ] || login=(--pwfile=/dev/stdin)

	# initdb links only to an empty directory, so all files there are from the interrupted start.
	[ ! -L "$new/pg_wal" ] || [ ! -d "$new/pg_wal" ] || find "$new/pg_wal/" -mindepth 1 -delete
	rm -rf "$new"
	initdb --pgdata="$new" --username=postgres --encoding=UTF8 --auth-local=peer "${login[@]}" \
		--auth-host=scram-sha-256 --no-instructions "${initdb_options[@]}" <<<"$password" ||
		die 'initdb has failed: check POSTGRES_INITDB_ARGS, POSTGRES_INITDB_WALDIR and LANG; the image has the' \
			"locales $(locale -a 2>/dev/null | xargs), and all those of --locale-provider=icu --icu-locale=NAME"
	cat >>"$new/postgresql.conf" <<-'SETTINGS'
		listen_addresses = '*'
		shared_preload_libraries = 'pgraft'
		include_if_exists = 'failover.conf'
	SETTINGS
	echo 'host all all all scram-sha-256' >>"$new/pg_hba.conf"
	[ -n "$credentials" ] || echo 'host replication postgres all scram-sha-256' >>"$new/pg_hba.conf"
	if [ "$POSTGRES_USER" != postgres ]; then
		echo "container postgres \"$POSTGRES_USER\"" >>"$new/pg_ident.conf"
		{ echo "local all \"$POSTGRES_USER\" peer map=container" && cat "$new/pg_hba.conf"; } >"$new/rules"
		chmod 600 "$new/rules" && mv "$new/rules" "$new/pg_hba.conf"
	fi
	# Single-user mode would use the OIDs of system objects, which pg_upgrade does not keep.
	pg_resetwal --next-oid=16384 "$new" >/dev/null
	# The worker does not run in single-user mode, so this does not create a cluster.
	output=$(postgres --single -j -D "$new" -c exit_on_error=on postgres 2>&1 <<<"$statements") || die "$output"
	mv --no-target-directory "$new" "$PGDATA"
}
