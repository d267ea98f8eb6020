# shellcheck shell=bash
# Certificates of the cluster in $DIR. $DIR/certificates contains the authority and all certificates. Each data
# directory contains the files of its node. Sourced by pgraft_cluster.

CERTIFICATES=''

sign() { # sign [--days N] COMMAND [ARGUMENT…]: runs pgraft_certificates
	"$TOOL_DIR/pgraft_certificates" --dir "$CERTIFICATES" "$@" >/dev/null
}

# tls_settings: prints the settings for TLS, one per line
tls_settings() {
	cat <<-'END'
		pgraft.tls_enabled=on
		pgraft.tls_cert_file=pgraft.crt
		pgraft.tls_key_file=pgraft.key
		pgraft.tls_ca_file=pgraft-ca.crt
	END
}

# install_file FILE NODE NAME: copies the file into the data directory of the node, atomically
install_file() {
	local to=$DIR/$2/$3
	cp "$1" "$to.new"
	[ "$(id -un)" = "$RUN_USER" ] || chown "$RUN_USER" "$to.new"
	chmod 600 "$to.new"
	mv "$to.new" "$to"
}

# install_certificate NODE: creates and installs a new certificate
install_certificate() {
	sign member "$1" 127.0.0.1
	install_file "$CERTIFICATES/$1.key" "$1" pgraft.key
	install_file "$CERTIFICATES/$1.crt" "$1" pgraft.crt
}

install_authorities() { # install_authorities NODE: installs the certificates of the current authorities
	install_file "$CERTIFICATES/ca.crt" "$1" pgraft-ca.crt
}

# presented_certificate NODE: connects to the peer port of the node, and prints the serial number of its certificate and
# the names of the authorities that it accepts
presented_certificate() {
	local shown
	# the HTTP/2 response contains null bytes
	shown=$(openssl s_client -connect "127.0.0.1:${RAFT_PORT[$1]}" -alpn h2 -cert "$CERTIFICATES/$1.crt" \
		-key "$CERTIFICATES/$1.key" </dev/null 2>/dev/null | tr -d '\0') || true
	openssl x509 -noout -serial <<<"$shown" 2>/dev/null || return 1
	# A line of the certificate in Base64 can begin with CN, too.
	grep '^CN *=' <<<"$shown"
}

# reload_until CONDITION: reloads all running servers, and waits until the function CONDITION succeeds for each of them
reload_until() {
	local condition=$1 node deadline=$((SECONDS + 60))
	for node in $(running); do
		run "$BINDIR/pg_ctl" -D "$DIR/$node" -s reload
	done
	for node in $(running); do
		until "$condition" "$node"; do
			[ "$SECONDS" -lt "$deadline" ] ||
				die "$node does not use its new certificates" "See pgraft_cluster logs $node."
			sleep 0.2
		done
	done
}

presents_new_certificate() {
	local shown
	shown=$(presented_certificate "$1") &&
		grep -qx "$(openssl x509 -in "$CERTIFICATES/$1.crt" -noout -serial)" <<<"$shown"
}

accepts_new_authority() {
	local shown
	shown=$(presented_certificate "$1") &&
		grep -qx "$(openssl x509 -in "$CERTIFICATES/authority.crt" -noout -subject | sed 's/^subject=//')" <<<"$shown"
}

accepts_only_new_authority() {
	local shown
	accepts_new_authority "$1" && shown=$(presented_certificate "$1") && [ "$(grep -c '^CN' <<<"$shown")" -eq 1 ]
}

command_certificates() {
	local node authority=no
	if [ "${1:-}" = --authority ]; then
		authority=yes
		shift
	fi
	check_argument_count 0 certificates "$@"
	[ -d "$CERTIFICATES" ] || die "the cluster in $DIR was created without --tls" \
		'Create a new cluster with pgraft_cluster init --tls, or configure TLS as in docs/how-to/tls.md.'
	umask 077
	if [ "$authority" = yes ]; then
		sign renew-authority
		for node in "${NODES[@]}"; do install_authorities "$node"; done
		reload_until accepts_new_authority
	fi
	for node in "${NODES[@]}"; do install_certificate "$node"; done
	reload_until presents_new_certificate
	if [ "$authority" = yes ]; then
		sign forget-old-authority
		for node in "${NODES[@]}"; do install_authorities "$node"; done
		reload_until accepts_only_new_authority
	fi
	say "renewed the certificates of ${NODES[*]}"
	list_field renewed "${NODES[@]}"
	json_field authority "$([ "$authority" = yes ] && echo true || echo false)"
}
