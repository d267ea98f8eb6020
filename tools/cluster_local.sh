# shellcheck shell=bash
# The PostgreSQL server of this machine: setup finds its programs and settings, and other commands use it if there is
# neither --dir nor --dsn. Sourced by pgraft_cluster.

# CONFIG is the directory of postgresql.conf; the others are its data directory, service and command
DATA='' CONFIG='' UNIT='' RESTART=''

# find_local_server: sets DATA, CONFIG, BINDIR, RUN_USER, UNIT and RESTART
find_local_server() {
	local version name data
	local -a found=() usable=()
	[ "$(id -u)" -eq 0 ] || usage_error 'setup must run as root'
	DATA=${SETUP[pgdata]}
	if command -v pg_lsclusters >/dev/null; then
		while read -r version name _ _ _ data _; do
			if [ -z "$DATA" ] || [ "$(readlink -m "$data")" = "$DATA" ]; then
				found+=("$version $name $data")
				[ ! -f "/usr/lib/postgresql/$version/lib/pgraft.so" ] || usable+=("$version $name $data")
			fi
		done < <(pg_lsclusters -h)
	fi
	[ ${#usable[@]} -eq 0 ] || found=("${usable[@]}")
	[ ${#found[@]} -le 1 ] || usage_error 'there are several PostgreSQL servers on this machine' \
		"Choose one with --pgdata: $(printf '%s\n' "${found[@]}" | cut -d ' ' -f 3 | paste -s -d ' ')"
	if [ ${#found[@]} -eq 1 ]; then
		read -r version name DATA <<<"${found[0]}"
		CONFIG=/etc/postgresql/$version/$name BINDIR=/usr/lib/postgresql/$version/bin
		RESTART="pg_ctlcluster $version $name restart"
		[ ! -d /run/systemd/system ] || UNIT=postgresql@$version-$name.service
	else
		[ -n "$DATA" ] || usage_error 'no PostgreSQL server found' 'Specify its data directory with --pgdata.'
		[ -f "$DATA/postgresql.conf" ] ||
			usage_error "there is no postgresql.conf in $DATA" 'Specify the data directory of a server.'
		CONFIG=$DATA
		find_programs "$(<"$DATA/PG_VERSION")"
		[ ! -d /run/systemd/system ] || UNIT=$(service_of "$(head -n 1 "$DATA/postmaster.pid" 2>/dev/null)")
		RESTART="runuser -u $(stat -c %U "$DATA") -- $BINDIR/pg_ctl -D $DATA restart"
	fi
	RUN_USER=$(stat -c %U "$DATA")
	[ -z "$UNIT" ] || RESTART="systemctl restart ${UNIT%.service}"
	[ -f "$("$BINDIR/pg_config" --pkglibdir)/pgraft.so" ] ||
		die "pgraft is not installed in $("$BINDIR/postgres" --version)" \
			'Install its package, or run make install in the pgraft sources.'
}

find_programs() { # find_programs VERSION: sets BINDIR
	# The version is from a file, and must not name another directory.
	[[ $1 =~ ^[0-9]+$ ]] || die 'the file PG_VERSION is invalid'
	for BINDIR in "$("${PG_CONFIG:-pg_config}" --bindir 2>/dev/null)" \
		"/usr/lib/postgresql/$1/bin" "/usr/pgsql-$1/bin"; do
		[[ ! "$("$BINDIR/postgres" --version 2>/dev/null)" =~ \ $1[^0-9] ]] || return 0
	done
	die "PostgreSQL $1 not found" 'Set PG_CONFIG to the path of its program pg_config.'
}

service_of() { # service_of PID: prints the systemd service of a process, if there is one
	sed -nE 's,^[0-9]+:(name=systemd)?:/system\.slice/(.*/)?([^/]+\.service)$,\3,p' \
		"/proc/${1:-none}/cgroup" 2>/dev/null | head -n 1 || true
}

setting() { # setting NAME: prints the value in the configuration files; fails if a setting of an extension is not there
	"$BINDIR/postgres" -C "$1" -D "$CONFIG" 2>/dev/null
}

# ---- use it without options ------------------------------------------------------------------

# has_pgraft LIBRARIES: whether the list for shared_preload_libraries contains pgraft
has_pgraft() {
	[[ ,${1// /}, == *,pgraft,* ]]
}

# local_dsn DIRECTORY PORT: sets DSN to a server of this machine. Root connects as the user that owns the server.
local_dsn() {
	DSN="host='$1' port=$2 dbname=postgres"
	if [ "$(id -u)" -eq 0 ]; then
		RUN_USER=$(stat -c %U "$1/.s.PGSQL.$2" 2>/dev/null || server_user)
		DSN+=" user=$RUN_USER"
	fi
	DSNS=("$DSN")
}

# is_trusted PATH: whether no other user can replace this file. It checks from the root down, so no checked directory
# can change meanwhile.
is_trusted() {
	[[ $1 != /*/* ]] || is_trusted "${1%/*}" || return 1
	[[ " root postgres $(id -un) " == *" $(stat -c %U "$1" 2>/dev/null) "* ]]
}

# use_local_server: sets DSN to the server of this machine that has pgraft. Sockets of other users are ignored, because
# every user can create one.
use_local_server() {
	local socket version name port status data log
	local -a found=()
	find_psql
	while read -r socket; do
		# every user can also add another name of a socket to the list
		if ! is_trusted "$socket" || [ "$socket" -ef "${found[0]:-}" ]; then continue; fi
		local_dsn "${socket%/*}" "${socket##*.}"
		if has_pgraft "$(quick dsn 'SHOW shared_preload_libraries' || configured_libraries "$socket.lock")"; then
			found+=("$socket")
		fi
	done < <(sed -nE 's,^.* (/.*/\.s\.PGSQL\.[0-9]+)$,\1,p' /proc/net/unix 2>/dev/null | sort -u)
	[ ${#found[@]} -le 1 ] || usage_error 'several servers of this machine have pgraft' \
		"Choose one with --dsn, for example --dsn 'host=${found[0]%/*} port=${found[0]##*.} dbname=postgres'."
	LOCAL=yes
	if [ ${#found[@]} -eq 1 ]; then
		local_dsn "${found[0]%/*}" "${found[0]##*.}"
		return
	fi
	if command -v pg_lsclusters >/dev/null; then
		while read -r version name port status _ data log; do
			CONFIG=/etc/postgresql/$version/$name BINDIR=/usr/lib/postgresql/$version/bin
			if configures_pgraft; then
				[[ $status == online* ]] || report_stopped_server "$data" "$log" "pg_ctlcluster $version $name start"
				local_dsn "$(setting unix_socket_directories | cut -d , -f 1)" "$port"
				return
			fi
		done < <(pg_lsclusters -h)
	fi
	fail "$USAGE_ERROR" 'no PostgreSQL server of this machine uses pgraft' \
		'Configure it with pgraft_cluster setup, or select another server with --dsn or --dir.'
}

# configures_pgraft: also if the files contain errors, so that their values are not known
configures_pgraft() {
	local libraries
	if libraries=$(setting shared_preload_libraries); then
		has_pgraft "$libraries"
	else
		grep -rqs '^[^#]*pgraft' "$CONFIG"
	fi
}

# report_stopped_server DATA LOG COMMAND: reports why a server does not run, and the command that starts it
report_stopped_server() {
	local error cause='' hint="Start it as root with $3. If it does not start, see $2."
	if [ ! -e "$1/PG_VERSION" ]; then
		cause="There is no data in $1."
		hint="Mount its disk. If the data is lost, run $BINDIR/initdb --pgdata=$1 as the user postgres."
		hint+=" Then run $3 as root."
	elif ! error=$("$BINDIR/postgres" -C port -D "$CONFIG" 2>&1 >/dev/null); then
		cause=$(sed -nE 's/^.*(LOG|FATAL): *//p' <<<"$error" | head -n 1)
		hint="Correct this, and run $3 as root."
	else
		# the last error of the postmaster, unless somebody has stopped the server since
		cause=$(tail -n 100 "$2" 2>/dev/null | awk '/received [a-z]+ shutdown request/ { error = "" }
			/\] (FATAL|PANIC): |could not bind/ && !/terminating|could not create any/ { error = $0 }
			END { sub(/^.*(LOG|FATAL|PANIC): */, "", error); print error }')
		[ -z "$cause" ] || hint="Remove this cause, and run $3 as root. See also $2."
	fi
	fail "$NOT_ACCEPTED" 'the PostgreSQL server of this machine does not run' "$hint" "$cause"
}

# configured_libraries LOCK: prints the libraries of a server that refuses connections. Its data directory is in the
# lock file of its socket.
configured_libraries() {
	local CONFIG BINDIR
	CONFIG=$(sed -n 2p "$1" 2>/dev/null) && [ -f "$CONFIG/postgresql.conf" ] || return 0
	(find_programs "$(<"$CONFIG/PG_VERSION")" && setting shared_preload_libraries) 2>/dev/null || true
}
