# shellcheck shell=bash
# The command setup, which makes the PostgreSQL server of this machine a member. First it collects all changes: $WORK
# has the new versions of the files. It shows them, and makes them after a confirmation. Sourced by pgraft_cluster.
# shellcheck disable=SC2004 # the keys of HOST, RAFT_PORT and VALUE are names

declare -a ORDER=()            # names, in the order of the command line
declare -A HOST=()             # by name
declare -A SETUP=()            # options
SELF='' WORK=''                # the name of this member, and a temporary directory
declare -a CHANGED=() MODES=() # files, and owner, group and mode of new files
declare -A VALUE=() DRAFT=()   # settings; new versions of configuration files
POSTGRES_SETTINGS=(listen_addresses shared_preload_libraries)
SETTINGS=(pgraft.failover pgraft.name pgraft.initial_cluster pgraft.listen_address
	pgraft.witness pgraft.replication_options pgraft.allow_insecure pgraft.tls_enabled
	pgraft.tls_cert_file pgraft.tls_key_file pgraft.tls_ca_file)
MEMBER_FILES=/etc/pgraft # certificates
UNITS=/etc/systemd/system
PUBLIC=$EUID:${GROUPS[0]}:644 # owner, group and mode

# read_member NAME=ADDRESS[:PORT]: an IPv6 address with a port is in brackets
read_member() {
	local name=${1%%=*} host=${1#*=} port=7001
	if [[ $host =~ ^(\[.*\]|[^:]*):([0-9]+)$ ]]; then
		host=${BASH_REMATCH[1]} port=${BASH_REMATCH[2]}
	fi
	host=${host#\[} host=${host%\]}
	[[ $1 =~ ^[A-Za-z0-9][A-Za-z0-9._-]{0,62}= && $host =~ ^[A-Za-z0-9.:-]+$ ]] ||
		usage_error "invalid member: \"$1\"" 'Specify each member as NAME=ADDRESS, for example n1=10.0.0.1.'
	port_number "$port"
	[ -z "${HOST[$name]:-}" ] || usage_error "there are two members with the name $name"
	ORDER+=("$name")
	HOST[$name]=$host
	RAFT_PORT[$name]=$port
}

read_setup_options() {
	SETUP=([insecure]=no [yes]=no [witness]=no [start_over]=no [new_secret]=no [status_page]=no [pgdata]='' [secret]='')
	while [ $# -gt 0 ]; do
		case $1 in
			--allow-insecure) SETUP[insecure]=yes ;;
			--new-secret) SETUP[new_secret]=yes ;;
			--start-over) SETUP[start_over]=yes ;;
			--status-page) SETUP[status_page]=yes ;;
			--yes) SETUP[yes]=yes ;;
			--witness) SETUP[witness]=yes ;;
			--pgdata | --secret-file)
				[ $# -ge 2 ] || usage_error "$1 requires a value"
				[ "$1" != --pgdata ] || SETUP[pgdata]=$(absolute "$2")
				[ "$1" != --secret-file ] || SETUP[secret]=$2
				shift
				;;
			-*) usage_error "invalid argument for setup: $1" ;;
			*=*) read_member "$1" ;;
			*)
				[ -z "$SELF" ] || usage_error "invalid argument for setup: $1"
				SELF=$1
				;;
		esac
		shift
	done
	[ -n "${HOST[${SELF:-none}]:-}" ] || usage_error 'setup requires the name of this machine and all members' \
		'For example: pgraft_cluster setup n1 n1=10.0.0.1 n2=10.0.0.2 n3=10.0.0.3'
	if [ "${SETUP[yes]}" = no ] && { [ ! -t 0 ] || [ "$FORMAT" = json ]; }; then
		usage_error 'setup needs a confirmation' 'Without a terminal, or with --json, use --yes.'
	fi
}

# ---- collect the changes ---------------------------------------------------------------------

# record FILE OWNER:GROUP:MODE: records the new version of a file, which is the input. An existing file keeps its owner
# and mode.
record() {
	cat >"$WORK/new"
	if ! cmp -s "$WORK/new" "$1"; then
		mv "$WORK/new" "$WORK/${#CHANGED[@]}"
		CHANGED+=("$1")
		MODES+=("$2")
	fi
}

# propose FILE OWNER:GROUP:MODE: like record, and shows the difference
propose() {
	local before=${#CHANGED[@]} old=$1
	record "$@"
	[ ${#CHANGED[@]} -gt "$before" ] || return 0
	[ -e "$old" ] || old=/dev/null
	say "$BOLD$1$PLAIN"
	say "$(diff -U 0 "$old" "$WORK/$before" | sed -E '1,2d; /^@@/d; s/^/  /')"
}

# choose_values: sets VALUE
choose_values() {
	local members name port message
	members=$(member_list)
	# A cluster that exists has its own list. So a server that is added later changes only pg_hba.conf here.
	! is_member || members=$(setting pgraft.initial_cluster) || members=''
	VALUE=([pgraft.failover]=on [pgraft.name]=$SELF [pgraft.initial_cluster]=$members
		[pgraft.listen_address]=${HOST[$SELF]})
	if [ "${SETUP[witness]}" = yes ] || [ "$(setting pgraft.witness)" = on ]; then
		VALUE[pgraft.witness]=on
	fi
	VALUE[listen_addresses]=$(setting listen_addresses) || die "cannot read the settings in $CONFIG" \
		"Find the error with $BINDIR/postgres -C port -D $CONFIG"
	[[ ,${VALUE[listen_addresses]// /}, == *,@("*"|0.0.0.0|"${HOST[$SELF]}"),* ]] || VALUE[listen_addresses]='*'
	VALUE[shared_preload_libraries]=$(setting shared_preload_libraries)
	has_pgraft "${VALUE[shared_preload_libraries]}" ||
		VALUE[shared_preload_libraries]+=${VALUE[shared_preload_libraries]:+, }pgraft
	VALUE[pgraft.replication_options]=$(setting pgraft.replication_options) ||
		VALUE[pgraft.replication_options]="user=postgres passfile=$(password_file)"
	if [ "${SETUP[insecure]}" = yes ]; then
		VALUE[pgraft.allow_insecure]=on
	else
		VALUE[pgraft.tls_enabled]=on
		VALUE[pgraft.tls_cert_file]=$MEMBER_FILES/pgraft.crt
		VALUE[pgraft.tls_key_file]=$MEMBER_FILES/pgraft.key
		VALUE[pgraft.tls_ca_file]=$MEMBER_FILES/ca.crt
	fi
	if [ "${SETUP[status_page]}" = yes ]; then
		VALUE[pgraft.metrics_token_file]=$MEMBER_FILES/token
		# Load balancers may already use this port without TLS.
		if [ "$(setting pgraft.metrics_enabled)" != on ]; then
			port=$(setting pgraft.metrics_port) || port=9100
			message="Another program uses port $port."
			message+=" Before the restart, set pgraft.metrics_port to another port in pgraft.conf."
			! responds "${HOST[$SELF]}" "$port" ||
				say "$message"
			VALUE[pgraft.metrics_enabled]=on
			VALUE[pgraft.metrics_address]=${HOST[$SELF]}
			for name in cert key; do
				[ "${SETUP[insecure]}" = yes ] ||
					VALUE[pgraft.metrics_tls_${name}_file]=${VALUE[pgraft.tls_${name}_file]}
			done
		fi
		for name in "${!VALUE[@]}"; do
			[[ $name != pgraft.metrics_* ]] || SETTINGS+=("$name")
		done
	fi
}

# edit FILE: sets REPLY to the new version of the file, which begins as a copy
edit() {
	if [ -z "${DRAFT[$1]:-}" ]; then
		DRAFT[$1]=$WORK/draft${#DRAFT[@]}
		cat "$1" >"${DRAFT[$1]}"
	fi
	REPLY=${DRAFT[$1]}
}

# edit_value NAME: changes a setting of PostgreSQL in the line that counts, so that later changes of this line have an
# effect. Without a line, the new one is below the commented default. A value of ALTER SYSTEM moves to the other files,
# because a new data directory would lack it. The server would then start without pgraft, as an empty primary.
edit_value() {
	local file value=${VALUE[$1]//"'"/"''"} auto=$DATA/postgresql.auto.conf line="^[[:space:]]*$1[[:space:]=]"
	if grep -sqiE "$line" "$auto"; then
		edit "$auto"
		sed -i -E "/$line/Id" "$REPLY"
	elif [ "$(setting "$1")" = "${VALUE[$1]}" ]; then
		return 0
	fi
	file=$(quick "$SELF" "SELECT sourcefile FROM pg_file_settings
		WHERE name = '$1' AND sourcefile NOT LIKE '%/postgresql.auto.conf' ORDER BY seqno DESC LIMIT 1") || true
	edit "${file:-$CONFIG/postgresql.conf}"
	awk -v name="$1" -v new="$1 = '$value'" '
		{ lines[NR] = $0 }
		tolower($0) ~ "^[ \t]*" name "[ \t=]" { last = NR }
		tolower($0) ~ "^[ \t]*#[ \t]*" name "[ \t=]" { commented = NR }
		END {
			for (i = 1; i <= NR; i++) {
				if (i != last)
					print lines[i]
				else
					print new (match(lines[i], /[ \t]*#/) ? substr(lines[i], RSTART) : "")
				if (!last && i == commented)
					print new
			}
			if (!last && !commented)
				print new
		}' "$REPLY" >"$WORK/new"
	mv "$WORK/new" "$REPLY"
}

# other_lines FILE: prints the lines that contain none of SETTINGS
other_lines() {
	local names
	names=$(printf '|%s' "${SETTINGS[@]//./\\.}")
	sed -E "/^[[:space:]]*(${names#|})[[:space:]=]/Id" "$1"
}

print_settings() { # print_settings FILE: prints the new version of the file, with the lines that others have added
	local name header='# Written by pgraft_cluster setup. These values replace those in postgresql.conf.'
	echo "$header"
	for name in "${SETTINGS[@]}"; do
		[ -z "${VALUE[$name]:-}" ] || printf "%s = '%s'\n" "$name" "${VALUE[$name]//"'"/"''"}"
	done
	[ ! -e "$1" ] || other_lines "$1" | sed "/^$header\$/d"
}

# later_lines DIRECTORY FILE: prints the settings that PostgreSQL reads after DIRECTORY/pgraft.conf. FILE is
# postgresql.conf.
later_lines() {
	local file
	if [ "$1" != "$CONFIG" ]; then
		while read -r file; do
			awk 1 "$file" # also ends an incomplete last line
		done < <(printf '%s\n' "$1"/{pgraft,*}.conf | LC_ALL=C sort -u | sed '0,/\/pgraft\.conf$/d')
	fi
	awk '/^[ \t]*include/ { later = ""; next } { later = later $0 "\n" } END { printf "%s", later }' "$2"
}

# check_values DIRECTORY NAME…: a later line of another file can replace a value. DIRECTORY contains the postgresql.conf
# to check.
check_values() {
	local name hint
	for name in "${@:2}"; do
		[ -z "${VALUE[$name]:-}" ] || [ "$(CONFIG=$1 setting "$name")" = "${VALUE[$name]}" ] || {
			hint="Move this line to the beginning of postgresql.conf."
			hint+=" To find it, run: grep -rn $name $CONFIG $DATA/*.conf"
			die "$name is set again in another file" "$hint"
		}
	done
}

# propose_settings: pgraft.conf is in the last directory that postgresql.conf includes, or else next to postgresql.conf
propose_settings() {
	local main=$CONFIG/postgresql.conf auto=$DATA/postgresql.auto.conf directory name file
	local include="include_if_exists = 'pgraft.conf'"
	directory=$(sed -nE "s/^[[:space:]]*include_dir[[:space:]=]*'([^']+)'.*/\1/p" "$main" | tail -n 1)
	[[ -z $directory || $directory == /* ]] || directory=$CONFIG/$directory
	edit "$main"
	if [ ! -d "$directory" ]; then
		directory=$CONFIG
		grep -qxF "$include" "$main" || sed -i "\$a $include" "$REPLY" # also ends an incomplete last line
	fi
	for name in "${POSTGRES_SETTINGS[@]}"; do
		edit_value "$name"
	done
	file=$directory/pgraft.conf
	print_settings "${DRAFT[$file]:-$file}" >"$WORK/settings"
	DRAFT[$file]=$WORK/settings
	# The check after the changes also covers files that these lines include.
	{ cat "$WORK/settings" && later_lines "$directory" "${DRAFT[$main]}"; } |
		sed '/^[[:space:]]*include/Id' >"$WORK/postgresql.conf"
	check_values "$WORK" "${SETTINGS[@]}"
	if [ -e "$auto" ]; then
		edit "$auto"
		other_lines "$REPLY" >"$WORK/new"
		mv "$WORK/new" "$REPLY"
	fi
	for file in "${!DRAFT[@]}"; do
		propose "$file" "$(stat -c %u:%g:%a "$main")" <"${DRAFT[$file]}"
	done
}

# propose_access: the first matching line of pg_hba.conf counts, so the new lines are at the top
propose_access() {
	local file name host
	file=$(setting hba_file)
	for name in "${ORDER[@]}"; do
		host=${HOST[$name]}
		case $host in
			*:*) host+=/128 ;;
			*[!0-9.]*) ;;
			*) host+=/32 ;;
		esac
		echo "host  replication,all  postgres  $host  scram-sha-256  # pgraft"
	done >"$WORK/lines"
	# A member keeps the lines of others, in case the command line lacks a server that was added later.
	propose "$file" "$(stat -c %u:%g:%a "$file")" < <(
		cat "$WORK/lines"
		if is_member; then grep -vxFf "$WORK/lines" "$file"; else sed '/# pgraft$/d' "$file"; fi
	)
}

# propose_service: the reasons for these lines are in docs/how-to/systemd.md
propose_service() {
	[ -n "$UNIT" ] || return 0
	propose "$UNITS/$UNIT.d/pgraft.conf" "$PUBLIC" <<-'END'
		[Unit]
		Wants=network-online.target
		After=network-online.target
		StartLimitIntervalSec=0

		[Service]
		Restart=on-failure
		RestartSec=2
		OOMPolicy=continue
		LimitNOFILE=4096
	END
}

# ---- make the changes ------------------------------------------------------------------------

replace_files() {
	local i file owner group mode
	for i in "${!CHANGED[@]}"; do
		file=$(readlink -m "${CHANGED[i]}")
		[ ! -e "$file" ] || MODES[i]=$(stat -c %u:%g:%a "$file")
		IFS=: read -r owner group mode <<<"${MODES[i]}"
		[ -d "$(dirname "$file")" ] || install -d -m 755 "$(dirname "$file")"
		install -o "$owner" -g "$group" -m "$mode" "$WORK/$i" "$file.new"
		mv "$file.new" "$file"
	done
}

command_setup() {
	local answer settings message
	read_setup_options "$@"
	find_local_server
	PORT[$SELF]=$(setting port)
	SOCKETS=$(setting unix_socket_directories | cut -d , -f 1)
	check_addresses
	check_member
	message="With ${#ORDER[@]} members, no server can take over after a failure."
	message+=" Add a third machine, for example as a witness."
	[ ${#ORDER[@]} -ge 3 ] || say "$message"
	check_port
	find_missing_members
	find_earlier_cluster
	umask 077
	WORK=$(mktemp -d)
	trap 'rm -rf "$WORK"' EXIT
	trap 'echo >&2; die "canceled; nothing was changed" "Repeat the command at any time."' INT
	choose_values
	# The changes are shown together at the end, because read_secret may ask for the secret meanwhile.
	{
		find_role
		propose_settings
		settings=${#CHANGED[@]}
		propose_access
		[ "${SETUP[insecure]}" = yes ] || propose_certificate
		propose_password
		propose_status_page
		propose_secret
		propose_service
		[ -z "$EARLIER" ] || say "$BOLD$EARLIER$PLAIN"$'\n'"  is renamed to $MOVED"
		warn_of_unlogged_tables
	} >"$WORK/shown"
	cat "$WORK/shown"
	text_field node "$SELF"
	list_field changed ${CHANGED[@]+"${CHANGED[@]}"}
	if [ ${#CHANGED[@]} -eq 0 ] && [ -z "$PASSWORD$EARLIER" ]; then
		say "$SELF is set up already; nothing was changed"
		! needs_restart || request_restart
		return
	fi
	if [ "${SETUP[yes]}" = no ]; then
		read -r -p "Make these changes for $SELF? [y/N] " answer
		[[ $answer == [yY]* ]] || die 'canceled; nothing was changed' 'To confirm, answer y or use --yes.'
	fi

	trap '' INT TERM HUP # all changes or none
	[ -z "$PASSWORD" ] || set_password
	[ -z "$EARLIER" ] || remove_earlier_cluster
	if [ "$CREATED_SECRET" = yes ]; then
		# first, because it cannot be shown again if a later step fails
		say 'Run the same command on the other machines, with their names. It asks for this secret:'
		say "  $BOLD$SECRET$PLAIN"
		say "The secret gives access to all data. To add a server later, you find it in $MEMBER_FILES/secret."
		# other users can see the arguments of jq
		printf %s "$SECRET" >"$WORK/secret"
		FIELDS+=(--rawfile secret "$WORK/secret")
	fi
	replace_files
	check_values "$CONFIG" "${POSTGRES_SETTINGS[@]}" "${SETTINGS[@]}"
	[ -z "$UNIT" ] || systemctl daemon-reload
	say "changed the configuration of $SELF"
	show_status_page
	if [ "$settings" -gt 0 ] || [ "$STOPPED" = yes ] || [ -n "$EARLIER" ]; then
		# A reload would log that the settings contain errors, because they need a restart.
		request_restart
	else
		# fails if the server does not run
		run "$BINDIR/pg_ctl" -D "$DATA" -s reload 2>/dev/null || true
	fi
}
