# shellcheck shell=bash
# What setup finds out about this machine and the other members: mistakes in the command line, the remains of an earlier
# cluster, and the next step. Sourced by pgraft_cluster.
# shellcheck disable=SC2004 # the keys of HOST, PORT and RAFT_PORT are names

declare -a MISSING=() # the other members that do not run pgraft yet
EARLIER='' MOVED=''   # the directory of an earlier cluster, and its new name
REJOINS=no STOPPED=no # whether this new server is a member already; whether setup has stopped it
OLD_AUTHORITY='On a member that was off while the authority was renewed,'
OLD_AUTHORITY+=' install the new ca.crt, pgraft.crt and pgraft.key.'
ROLE='' # of this server, before the changes: standby, primary or empty

# is_member: whether this data directory belongs to a member of a cluster
is_member() {
	grep -qx member=true "$DATA/pgraft.identity" 2>/dev/null
}

# ---- the command line ------------------------------------------------------------------------

# address_of HOST: prints the first address of a name. For getent, 10.1 is a short form of 10.0.0.1, but not for
# PostgreSQL.
address_of() {
	local address=$1
	[[ $1 == *:* ]] || read -r address _ < <(getent ahosts "$1") || return 1
	[[ ! $1 =~ ^[0-9.]+$ || $1 == "$address" ]] || return 1
	echo "$address"
}

is_local() { # is_local ADDRESS: whether it is an address of this machine; true if that is unknown
	command -v ip >/dev/null || return 0
	[[ $(ip -o route get "$1" 2>/dev/null) == local\ * ]]
}

# check_addresses: two members must not have the same address. Debian's /etc/hosts has the machine's own name as
# 127.0.1.1, to which the other members cannot connect.
check_addresses() {
	local name host address here=''
	local -A member=()
	for name in "${ORDER[@]}"; do
		host=${HOST[$name]}
		if ! address=$(address_of "$host"); then
			# A member that was removed stays in the list, but its host name may be gone.
			! is_member || continue
			usage_error "there is no address $host" "Correct $name=$host, or use the IP address of $name."
		fi
		[[ $address != @(127.*|0.*|::1|::) ]] ||
			usage_error "$host is $address on this machine, to which the other members cannot connect" \
				"Use the IP addresses of the machines, or correct the line with $host in /etc/hosts."
		[ -z "${member[$address]:-}" ] || usage_error "${member[$address]} and $name have the same address, $address" \
			'Each member needs its own machine.'
		member[$address]=$name
		! is_local "$address" || here+=" $name"
	done
	[[ "$here " == *" $SELF "* ]] || usage_error "${HOST[$SELF]} is not an address of this machine" \
		"${here:+This machine is$here. }Specify the name of this machine instead of $SELF, or correct its address."
}

member_list() { # prints the value of pgraft.initial_cluster
	local name host members=''
	for name in "${ORDER[@]}"; do
		host=${HOST[$name]}
		[[ $host != *:* ]] || host="[$host]"
		members+=${members:+,}$name=$host:${RAFT_PORT[$name]}
	done
	echo "$members"
}

# check_member: a member keeps its name. The position in the list is the id of a member, so the list can only grow.
check_member() {
	local name members
	is_member && name=$(setting pgraft.name) && [ -n "$name" ] || return 0
	[ "$name" = "$SELF" ] || usage_error "this machine is the member $name, not $SELF" \
		"Use pgraft_cluster setup $name, with the names and addresses of the cluster."
	[ "${SETUP[new_secret]}" = no ] || usage_error 'a member cannot change its secret' \
		"$OLD_AUTHORITY If others may know the secret, follow \"Revoke a certificate\" in docs/how-to/tls.md."
	members=$(setting pgraft.initial_cluster) || return 0
	[[ $(member_list), == "${members// /}",* ]] || usage_error "the cluster has other members: ${members//,/ }" \
		'Specify them in this order, and new servers at the end.'
}

responds() { # responds HOST PORT
	# shellcheck disable=SC2016 # expanded by the inner bash
	timeout 2 bash -c 'exec 3<>"/dev/tcp/$1/$2"' bash "$1" "$2" 2>/dev/null
}

# check_port: before its first start with pgraft, no program may use the port of this member
check_port() {
	local hint
	is_member || has_pgraft "$(quick "$SELF" 'SHOW shared_preload_libraries')" ||
		! responds "${HOST[$SELF]}" "${RAFT_PORT[$SELF]}" || {
		hint="To find it, run: ss -ltnp 'sport = :${RAFT_PORT[$SELF]}'."
		hint+=" Stop it, or use another port on all machines: $SELF=${HOST[$SELF]}:7002."
		usage_error "another program uses port ${RAFT_PORT[$SELF]} of this machine" "$hint"
	}
}

# find_missing_members: sets MISSING
find_missing_members() {
	local name
	MISSING=()
	for name in "${ORDER[@]}"; do
		[ "$name" = "$SELF" ] || responds "${HOST[$name]}" "${RAFT_PORT[$name]}" || MISSING+=("$name")
	done
}

# check_secret AUTHORITY CERTIFICATE KEY: members that run already show whether they were set up with the same secret
check_secret() {
	local name host shown same='' other='' clock_hint
	local hint='On the machine with the wrong secret, repeat setup with --new-secret.'
	! is_member || hint="On a new machine, repeat setup with --new-secret. $OLD_AUTHORITY"
	for name in "${ORDER[@]}"; do
		[[ " $SELF ${MISSING[*]-} " != *" $name "* ]] || continue
		host=${HOST[$name]}
		[[ $host != *:* ]] || host="[$host]"
		shown=$(timeout 5 openssl s_client -connect "$host:${RAFT_PORT[$name]}" -alpn h2 \
			-CAfile "$1" -cert "$2" -key "$3" </dev/null 2>&1 | tr -d '\0') || true
		case $shown in
			*'Verify return code: 0 (ok)'*) same+=" $name" ;;
			*'Verify return code: 9 '* | *'Verify return code: 10 '*)
				clock_hint='Correct the clocks. On a machine whose clock was wrong during setup,'
				clock_hint+=' then repeat setup with --new-secret --secret-file /etc/pgraft/secret.'
				die "the certificate of $name or of this machine is not valid at the present time" "$clock_hint"
				;;
			*'BEGIN CERTIFICATE'*) other+=" $name" ;;
		esac
	done
	[ -n "$other" ] || return 0
	if [ -n "$same" ]; then
		say "The secret is that of$same, but not that of$other. $hint"
	elif [ "$CREATED_SECRET" = no ]; then
		die "the secret is not that of$other" "$hint"
	elif [ "${SETUP[new_secret]}" = yes ]; then
		say "The new secret is not that of$other. Restart this server, and then repeat setup there with --new-secret."
	else
		# the first machine was installed again
		die "the cluster already has a secret, because pgraft runs on$other" \
			'Write this secret to a file, and repeat setup with --secret-file.'
	fi
}

# ---- an earlier cluster ----------------------------------------------------------------------

# running_primary: prints the name of the primary if the other members have one that runs pgraft
running_primary() {
	local name hosts=''
	for name in "${ORDER[@]}"; do
		[ "$name" = "$SELF" ] || hosts+=,${HOST[$name]}
	done
	local PSQL=$BINDIR/psql
	local DSN="host=${hosts#,} port=${PORT[$SELF]} user=postgres dbname=postgres target_session_attrs=primary"
	PGCONNECT_TIMEOUT=2 PGPASSFILE=$(password_file) sql dsn "SELECT current_setting('pgraft.name', true)
		WHERE current_setting('shared_preload_libraries') LIKE '%pgraft%'" 2>/dev/null
}

# last_timeline: prints the last timeline of this server. The first primary of a cluster begins timeline 2.
last_timeline() {
	# A standby and a new primary have it in their control file before the next checkpoint.
	LC_ALL=C "$BINDIR/pg_controldata" "$DATA" |
		sed -nE 's/^(Latest checkpoint.s TimeLineID|Min recovery ending loc.s timeline): *//p' | sort -n | tail -n 1
}

# find_earlier_cluster: sets EARLIER. The directory of pgraft is next to the data directory, so it remains when somebody
# creates the server again. If the cluster still has the data, that is useful: the server copies it. Otherwise, there
# can be no primary.
find_earlier_cluster() {
	local directory answer primary hint message
	directory=$(setting pgraft.data_dir) || true
	directory=${directory:-$DATA.pgraft}
	grep -qx member=true "$directory/identity" 2>/dev/null || return 0
	primary=$(running_primary) || true
	if [ "${SETUP[start_over]}" = yes ]; then
		hint='To start over, first replace the servers on all machines.'
		hint+=' To copy the primary instead, leave out --start-over.'
		[ -z "$primary" ] || usage_error "the earlier cluster still has its data, and $primary is the primary" "$hint"
		! is_member || [ "$(last_timeline)" = 1 ] ||
			usage_error 'this server has the data of its cluster' \
				'To start over, first replace it by a new, empty server, on all machines. This deletes the database.'
		EARLIER=$directory
	elif ! is_member; then
		REJOINS=yes
		if [ -n "$primary" ]; then
			message="This server is new."
			message+=" It will copy $primary, because $directory shows that it is a member of the cluster."
			say "$message"
			return
		fi
		say "This server is new, but $directory belongs to an earlier one."
		say 'If other servers still have the data of that cluster, keep the directory. This server then copies them.'
		if [ "${SETUP[yes]}" = yes ]; then
			say 'If all servers are new, repeat setup on all machines with --start-over.'
			return
		fi
		read -r -p 'Are the servers on all machines new, and do you want to start over? [y/N] ' answer
		[[ $answer != [yY]* ]] || EARLIER=$directory
	fi
	MOVED=$EARLIER.old-$(date +%Y%m%d-%H%M%S)
}

# awaits_primary: whether this server is a standby only because pgraft waits for the first primary. It then has no
# clients.
awaits_primary() {
	{ ! is_member || [ -n "$EARLIER" ]; } && [ -e "$DATA/pgraft.identity" ] && [ -e "$DATA/standby.signal" ] &&
		[ -z "$(setting primary_conninfo)" ]
}

# stop_standby: stops such a server, so that it can be changed in single-user mode. The next start with pgraft makes it
# a standby again.
stop_standby() {
	[ "$STOPPED" = no ] || return 0
	# The command also fails if the server does not run.
	${RESTART/restart/stop} >/dev/null || ! run "$BINDIR/pg_ctl" -D "$DATA" status >/dev/null ||
		die 'could not stop the PostgreSQL server' 'Stop it, and repeat setup.'
	STOPPED=yes
	rm -f "$DATA/standby.signal"
	! grep -qs 'pgraft cluster' "$DATA/backup_label" || rm "$DATA/backup_label"
}

# remove_earlier_cluster: the directory has the keys of the earlier cluster, so it is not deleted
remove_earlier_cluster() {
	! awaits_primary || stop_standby
	rm -f "$DATA/pgraft.identity"
	mv "$EARLIER" "$MOVED" ||
		die "could not rename $EARLIER" 'If you do not need the keys of the earlier cluster, delete its content.'
}

# ---- the next step ---------------------------------------------------------------------------

# find_role: sets ROLE
find_role() {
	ROLE=$(quick "$SELF" "SELECT CASE WHEN pg_is_in_recovery() THEN 'standby'
		WHEN EXISTS (SELECT FROM pg_stat_replication) OR EXISTS (SELECT FROM pg_database WHERE oid >= 16384)
			OR EXISTS (SELECT FROM pg_class WHERE oid >= 16384) THEN 'primary'
		ELSE 'empty' END") || ROLE=empty
	! awaits_primary || ROLE=empty
}

# warn_of_unlogged_tables: with failover, the server starts as a standby, which empties them. Any role can choose names.
warn_of_unlogged_tables() {
	local databases encoded database tables found='' message
	if ! databases=$(quick "$SELF" "SELECT regexp_replace(encode(namesend(datname), 'hex'), '(..)', '%\\1', 'g'),
		datname FROM pg_database WHERE datallowconn
		AND NOT EXISTS (SELECT FROM pg_settings WHERE name = 'pgraft.failover' AND setting = 'on')
		ORDER BY datname"); then
		is_member ||
			say "${YELLOW}warning: could not look for unlogged tables; each start with failover empties them$PLAIN"
		return 0
	fi
	while [ -n "$databases" ] && IFS='|' read -r encoded database; do
		# psql would run commands and connection parameters in a name. So it gets a URI in which each byte is encoded.
		tables=$(sql "$SELF" "SELECT string_agg(oid::regclass::text, ', ' ORDER BY relname)
			FROM pg_class WHERE relpersistence = 'u' AND relkind = 'r'" \
			-c "\\connect -reuse-previous=on postgresql:///$encoded" \
			-c "$SESSION_START" -c 'SET statement_timeout = 10000' 2>/dev/null) ||
			tables='(could not be checked)'
		[ -z "$tables" ] || found+=$'\n'"  in the database $database: $tables"
	done <<<"$databases"
	[ -n "$found" ] || return 0
	text_field unlogged_tables "${found:1}"
	message="${YELLOW}warning: the restart empties these unlogged tables,"
	message+=" and so does each later restart or failover:$PLAIN$found"
	say "$message"
	say '  To keep the rows, run ALTER TABLE ... SET LOGGED on the primary before you restart it.'
}

request_restart() {
	local missing=${MISSING[*]-} add='' id=1 message
	missing=${missing// /, }
	if is_member; then
		say 'Restart the servers one after the other, this one with:'
	elif [ "$REJOINS" = no ] && [ -n "$(running_primary)" ]; then
		until [ "${ORDER[id - 1]}" = "$SELF" ]; do id=$((id + 1)); done
		add="SELECT pgraft_add_node($id, '${HOST[$SELF]}', ${RAFT_PORT[$SELF]});"
		say 'Restart the server:'
	elif [ "$ROLE" = primary ] && [ -n "$missing" ]; then
		say "This server has data, so restart it last. First run setup on $missing, and restart the servers there."
		say 'If this server restarts earlier, it accepts no clients until pgraft runs there.'
		say 'Then restart this server. Writes are interrupted for some seconds:'
	elif [ "$ROLE" = primary ]; then
		say 'The other members wait for this server. Restart it. Writes are interrupted for some seconds:'
	elif [ "$ROLE" = standby ]; then
		say 'Restart the server, before you restart the primary:'
	elif [ -n "$missing" ]; then
		say "Restart the server. Before there is a primary, pgraft must also run on $missing:"
	else
		say 'Restart the server:'
	fi
	say "  $BOLD$RESTART$PLAIN"
	text_field restart "$RESTART"
	if [ -n "$add" ]; then
		say 'Then add it to the cluster. On another server, run in psql:'
		say "  $BOLD$add$PLAIN"
		message="If it was a member already and has lost its pgraft directory,"
		message+=" run pgraft_replace_node($id, $id, …) instead, with the same address."
		say "$message"
	fi
}

# needs_restart: whether the files have values that the server uses only after a restart. Others do not count, because
# pgraft itself changes some settings.
needs_restart() {
	[ "$(quick "$SELF" "SELECT count(*) > 0 FROM pg_file_settings
		WHERE error ~ 'could not be applied|without restarting'
		AND concat(name, error) ~ 'pgraft[.]|shared_preload_libraries|listen_addresses'")" = t ]
}

show_status_page() {
	local scheme=http port
	[ "${SETUP[status_page]}" = yes ] || return 0
	! setting pgraft.metrics_tls_cert_file | grep -q . || scheme=https
	port=$(setting pgraft.metrics_port) || port=9100
	say 'The status page of this server, for any user with the password in /etc/pgraft/token:'
	say "  $BOLD$scheme://${HOST[$SELF]}:$port/status$PLAIN"
}
