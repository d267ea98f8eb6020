# shellcheck shell=bash
# The secret of the cluster, and what setup derives from it: the password of the role postgres, the certificates and the
# token of the status page. Sourced by pgraft_cluster.

SECRET='' CREATED_SECRET=no   # whether this machine has created the secret
KNOWN_PASSWORD='' PASSWORD='' # of the role postgres; PASSWORD is empty if the server has it already
SECRET_HINT='Enter the secret that pgraft_cluster setup showed on the first machine.'
SECRET_HINT+=' There, root also finds it in /etc/pgraft/secret.'

# read_secret: sets SECRET. The first member creates it, unless it has been set up before. Later, each machine has it in
# a file.
read_secret() {
	[ -z "$SECRET" ] || return 0
	if [ -n "${SETUP[secret]}" ]; then
		SECRET=$(<"${SETUP[secret]}") || usage_error "cannot read ${SETUP[secret]}"
	elif [ "${SETUP[new_secret]}" = no ] && [ -e "$MEMBER_FILES/secret" ]; then
		SECRET=$(<"$MEMBER_FILES/secret")
	elif [ "$SELF" = "${ORDER[0]}" ] && { [ "${SETUP[new_secret]}" = yes ] || ! setting pgraft.name >/dev/null; }; then
		SECRET=$(od -An -N16 -tx1 /dev/urandom | tr -d ' \n')
		CREATED_SECRET=yes
	elif [ -t 0 ]; then
		read -r -s -p "Secret that setup showed on ${ORDER[0]}: " SECRET
		echo >&2
	else
		usage_error 'setup needs the secret of the cluster' 'Without a terminal, use --secret-file.'
	fi
	[[ $SECRET =~ ^[0-9a-f]{32}$ ]] || usage_error 'the secret does not consist of 32 hexadecimal digits' "$SECRET_HINT"
}

password_file() {
	echo "$(getent passwd "$RUN_USER" | cut -d : -f 6)/.pgpass"
}

password_of_secret() {
	printf 'pgraft replication %s' "$SECRET" | sha256sum | cut -c 1-32
}

# propose_password: the password in .pgpass stays, unless setup has created it from another secret. A server that was
# created again gets the same one.
propose_password() {
	local file answer recovery='' missing='' password=''
	local question="SELECT pg_is_in_recovery(), rolpassword IS NULL FROM pg_authid WHERE rolname = 'postgres'"
	file=$(password_file)
	# a server that waits for the others is fenced
	answer=$(quick "$SELF" "$question") ||
		answer=$(quick "$SELF" "SET pgraft.fence_reads = off; $question") || answer=down
	IFS='|' read -r recovery missing <<<"$answer"
	[ "$recovery" != t ] || ! awaits_primary || recovery=f
	if [ "${SETUP[new_secret]}" = no ] && [ -e "$file" ]; then
		password=$(sed -n 's/^\*:\*:\*:postgres://p' "$file" | head -n 1 | sed 's/\\\(.\)/\1/g')
		[ -z "$SECRET" ] || is_member || [[ ! $password =~ ^[0-9a-f]{32}$ ]] ||
			[ "$password" = "$(password_of_secret)" ] || password=''
	fi
	KNOWN_PASSWORD=$password
	if [ -n "$password" ]; then
		[ "$recovery$missing" = ft ] || return 0
	else
		[ "$answer" != down ] || die 'the PostgreSQL server does not respond' "Start it: ${RESTART/restart/start}"
		read_secret
		password=$(password_of_secret)
		KNOWN_PASSWORD=$password
		record "$file" "$(stat -c %u:%g "$DATA"):600" < <(
			echo "*:*:*:postgres:$password"
			[ ! -e "$file" ] || sed '/^\*:\*:\*:postgres:/d' "$file"
		)
		say "$BOLD$file$PLAIN" && say '  + the password of the role postgres'
	fi
	if [ "$recovery" != t ]; then
		PASSWORD=$password
		say "${BOLD}role postgres$PLAIN" && say '  + the password in .pgpass'
		[ "$missing" = t ] || say '  - the present password, which becomes invalid'
	fi
}

# is_certified: whether the certificate has the address of this member, and is valid for 60 days
is_certified() {
	local host=${HOST[$SELF]} kind=-checkhost
	[[ ! $host =~ ^[0-9.]+$|: ]] || kind=-checkip
	openssl x509 -in "$MEMBER_FILES/pgraft.crt" -noout -checkend $((60 * 86400)) >/dev/null 2>&1 &&
		openssl x509 -in "$MEMBER_FILES/pgraft.crt" -noout "$kind" "$host" | grep -q 'does match'
}

propose_certificate() {
	command -v openssl >/dev/null ||
		die 'certificates need openssl' 'Install openssl, or use --allow-insecure on a private network.'
	if [ "${SETUP[new_secret]}" = no ] && is_certified; then
		check_secret "$MEMBER_FILES"/{ca.crt,pgraft.crt,pgraft.key}
		return
	fi
	read_secret
	CERTIFICATES=$WORK/certificates
	echo "$SECRET" >"$WORK/secret"
	# If the certificates of all members expired, the database would stop. So they are valid for long, and can be
	# renewed once.
	sign --days 7300 authority "$WORK/secret"
	sign --days 3650 member "$SELF" "${HOST[$SELF]}"
	check_secret "$CERTIFICATES"/{ca.crt,"$SELF".crt,"$SELF".key}
	if [ "${SETUP[new_secret]}" = no ] && [ -e "$MEMBER_FILES/ca.crt" ]; then
		openssl verify -CAfile "$MEMBER_FILES/ca.crt" "$CERTIFICATES/$SELF.crt" >/dev/null 2>&1 ||
			die "the secret does not belong to the authority in $MEMBER_FILES/ca.crt" "$SECRET_HINT"
	else
		record "$MEMBER_FILES/ca.crt" "$PUBLIC" <"$CERTIFICATES/ca.crt"
	fi
	record "$MEMBER_FILES/pgraft.crt" "$PUBLIC" <"$CERTIFICATES/$SELF.crt"
	record "$MEMBER_FILES/pgraft.key" "$(stat -c %u:%g "$DATA"):600" <"$CERTIFICATES/$SELF.key"
	say "$BOLD$MEMBER_FILES$PLAIN" && say "  + a certificate for $SELF at ${HOST[$SELF]}"
}

# propose_status_page: the token is the same on all machines. It must not help to guess a password that a user has
# chosen.
propose_status_page() {
	local source=$KNOWN_PASSWORD
	[ "${SETUP[status_page]}" = yes ] || return 0
	[ "${SETUP[new_secret]}" = yes ] || [ ! -e "$MEMBER_FILES/token" ] || return 0
	if [[ ! $source =~ ^[0-9a-f]{32}$ ]]; then
		read_secret
		source=$SECRET
	fi
	record "$MEMBER_FILES/token" "$(stat -c %u:%g "$DATA"):600" \
		< <(printf 'pgraft status page %s' "$source" | sha256sum | cut -c 1-32)
	say "$BOLD$MEMBER_FILES/token$PLAIN" && say '  + the password of the status page'
}

# propose_secret: a new server needs the secret of the cluster, also years later. Root can read the password of the
# members anyway.
propose_secret() {
	[ -n "$SECRET" ] || return 0
	record "$MEMBER_FILES/secret" "${PUBLIC%:*}:600" <<<"$SECRET"
	[ "${CHANGED[-1]-}" != "$MEMBER_FILES/secret" ] ||
		say "$BOLD$MEMBER_FILES/secret$PLAIN"$'\n''  + the secret of the cluster, which only root can read'
}

# set_password: the password must not appear in the server log, nor in pg_stat_statements
set_password() {
	local statement output
	statement="SET password_encryption = 'scram-sha-256'; ALTER ROLE postgres PASSWORD $(literal "$PASSWORD");"
	if awaits_primary; then
		stop_standby
		output=$(run "$BINDIR/postgres" --single -j -D "$CONFIG" -c shared_preload_libraries= -c log_statement=none \
			-c exit_on_error=on postgres <<<"$statement" 2>&1) ||
			die 'could not set the password of the role postgres' "$output"
		return
	fi
	session "$SELF" -f - >/dev/null <<-END || die 'could not set the password of the role postgres'
		SET log_statement = 'none';
		SET log_min_duration_statement = -1;
		SET log_min_error_statement = 'panic';
		SET pg_stat_statements.track_utility = off;
		$statement
	END
}
