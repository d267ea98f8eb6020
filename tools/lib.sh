# shellcheck shell=bash
# Functions for the tools: messages, the user of the servers, and free ports. Source this file. It does not change shell
# options.

# shellcheck disable=SC2034 # used by the tools
TOOL_DIR=$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")

if [ -t 1 ] && [ -z "${NO_COLOR:-}" ]; then
	BOLD=$'\e[1m' DIM=$'\e[2m' RED=$'\e[31m' GREEN=$'\e[32m' YELLOW=$'\e[33m' CYAN=$'\e[36m' PLAIN=$'\e[0m'
else
	BOLD='' DIM='' RED='' GREEN='' YELLOW='' CYAN='' PLAIN=''
fi
export BOLD DIM RED GREEN YELLOW CYAN PLAIN

die() {
	printf '%s%s: %s%s\n' "$RED" "${0##*/}" "$*" "$PLAIN" >&2
	exit 1
}

# server_user: prints the user that runs the servers. PostgreSQL refuses to run as root. For root, the user is
# "postgres", or "pgraft" if there is no such user; "pgraft" is created if necessary.
server_user() {
	if [ "$(id -u)" -ne 0 ]; then
		id -un
	elif id -u postgres >/dev/null 2>&1; then
		echo postgres
	else
		id -u pgraft >/dev/null 2>&1 ||
			useradd --system --user-group --no-create-home --shell /usr/sbin/nologin pgraft ||
			return 1
		echo pgraft
	fi
}

# as_user USER COMMAND…: runs a command as this user, in a directory that the user can enter
as_user() {
	local user=$1
	shift
	if [ "$(id -un)" = "$user" ]; then
		(cd / && exec "$@")
	else
		(cd / && exec runuser -u "$user" -- "$@")
	fi
}

port_in_use() { # port_in_use PORT: succeeds if a program on this machine listens on the port
	(exec 3<>"/dev/tcp/127.0.0.1/$1") 2>/dev/null
}

# free_port FIRST: prints the first free port, starting with FIRST
free_port() {
	local port=$1
	while port_in_use "$port"; do
		port=$((port + 1))
		[ "$port" -le 65535 ] || return 1
	done
	echo "$port"
}
