# shellcheck shell=bash
# Functions for the helpers of the build and the tests: those of tools/lib.sh, temporary directories, and private copies
# of a PostgreSQL server. Source this file. It does not change shell options.

REPO=$(cd "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/.." && pwd)
# shellcheck source=tools/lib.sh
. "$REPO/tools/lib.sh"

# scratch NAME: creates a temporary directory that all users can enter, and prints its path. The path contains the
# process id of the script. Directories of scripts that were killed are deleted first, and servers that run there are
# stopped.
scratch() {
	local base=${TMPDIR:-/tmp}/pgraft-$1 left pid file dir
	for left in "$base"-[0-9]*-??????; do
		[ -d "$left" ] || continue
		pid=${left#"$base"-}
		[ ! -d "/proc/${pid%-*}" ] || continue
		for file in "$left"/*/data/postmaster.pid; do
			[ ! -f "$file" ] || kill -QUIT "$(head -n 1 "$file")" 2>/dev/null || true
		done
		rm -rf "$left" || true
	done
	dir=$(mktemp -d "$base-$$-XXXXXX") || return
	chmod 755 "$dir"
	echo "$dir"
}

# stage DIR: copies the server of PG_CONFIG to DIR, installs pgraft from PGRAFT_TARGET there, and sets STAGED_BINDIR.
# PostgreSQL finds its files relative to its programs, so the copy works without changes to the installed server and
# without privileges.
stage() {
	local dir=$1 part path
	for part in bindir pkglibdir sharedir; do
		path=$("$PG_CONFIG" "--$part")
		mkdir -p "$dir$(dirname "$path")" || return
		[ -d "$dir$path" ] || cp -a "$path" "$dir$(dirname "$path")/" || return
	done
	path=$("$PG_CONFIG" --localedir)
	[ ! -d "$path" ] || [ -e "$dir$path" ] || ln -s "$path" "$dir$path" || return
	make --no-print-directory -s -C "$REPO" -f native/pgxs.mk srcdir=. PG_CONFIG="$PG_CONFIG" \
		TARGET="$PGRAFT_TARGET" DESTDIR="$dir" install || return
	JAVA_HOME=${JAVA_HOME:-$("$REPO/scripts/find_java_home")} \
		"$dir$("$PG_CONFIG" --pkglibdir)/pgraft/class_archive" || return
	STAGED_BINDIR=$dir$("$PG_CONFIG" --bindir)
	export STAGED_BINDIR
}
