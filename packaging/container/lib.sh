# What the scripts of the image have in common.
# shellcheck shell=bash disable=SC2034 # these scripts use the variables

scripts=$(dirname "${BASH_SOURCE[0]}")
certificates=/var/lib/pgraft-certificates
first_scripts=/docker-entrypoint-initdb.d

# The comment on the role postgres until the first start is complete; see first-start.
first_start_due='The first start of the container is due.'
first_start_begun='The scripts for the first start have begun.'

die() {
	echo "$*" >&2
	exit 1
}

# read_variable NAME: exports NAME, with the content of the file in NAME_FILE if that is set
read_variable() {
	local file=$1_FILE value=${!1:-}
	if [ -n "${!file:-}" ]; then
		[ -z "$value" ] || die "both $1 and $file are set: remove one of them"
		[[ -r ${!file} && ! -d ${!file} ]] || die "could not read ${!file}, which $file names"
		value=$(<"${!file}")
	fi
	export "$1=$value"
	unset "$file"
}

# Prints nothing if the server does not run.
server_port() {
	sed -n 4p "$PGDATA/postmaster.pid" 2>/dev/null || true
}

# Prints whether the server is a standby, and the state of the first start. A witness prints nothing.
# Without the option, a server that waits for the cluster would log each refused session.
progress() {
	PGOPTIONS='-c pgraft.fence_reads=off' psql -XAtq -U postgres -d postgres \
		-c "SELECT pg_catalog.pg_is_in_recovery(), pg_catalog.shobj_description(10, 'pg_authid')
		     WHERE NOT pg_catalog.current_setting('pgraft.witness')::pg_catalog.bool"
}

# PostgreSQL needs a name for its user id, and admits the user postgres without a password.
name_user() {
	[ "$EUID" != 0 ] && [ "$(id -un 2>/dev/null)" != postgres ] || return 0
	export HOME=/var/lib/postgresql LD_PRELOAD=libnss_wrapper.so
	export NSS_WRAPPER_PASSWD=/run/postgresql/passwd NSS_WRAPPER_GROUP=/etc/group
	echo "postgres:x:$EUID:${GROUPS[0]}::$HOME:/bin/bash" >"$NSS_WRAPPER_PASSWD"
}

# make_private PATH...: fsGroup of Kubernetes makes all files of a volume writable for the group, at each start.
make_private() {
	local path
	for path; do
		[ ! -O "$path" ] || [ -z "$(find "$path" -maxdepth 0 -perm -g=w)" ] || chmod -R go-rwx "$path"
	done
}
