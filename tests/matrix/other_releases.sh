# shellcheck shell=bash
# Functions for releases of PostgreSQL that the machine does not have. Source this file after scripts/lib.sh.

install_release() { # install_release RELEASE DIR: installs the server and its headers from conda-forge
	micromamba create --yes --prefix "$2" --override-channels -c conda-forge "postgresql=$1" || return
	# These servers were built with an old glibc, whose xlocale.h is now a part of locale.h.
	touch "$2/include/xlocale.h"
}

# compile_sources HEADERS DIR OPTION…: runs the compiler on each C file, in DIR, with the headers of a server
compile_sources() {
	local compiler=("${CC:-gcc}" -std=gnu11 -Wall -Wextra -Werror -Wmissing-prototypes -Wno-unused-parameter
		-fno-strict-aliasing -fwrapv -fexcess-precision=standard
		-D_GNU_SOURCE -DPGRAFT_LIBJVM="\"$JAVA_HOME/lib/server/libjvm.so\""
		-DPGRAFT_VERSION="\"$(sed 's/[.][^.]*$//' "$REPO/VERSION")\""
		-I. -I"$REPO/native" -I"$PGRAFT_TARGET/jni"
		-isystem "$1" -isystem "$1/.." -isystem "$JAVA_HOME/include" -isystem "$JAVA_HOME/include/linux")
	local options=("${@:3}")
	# Each file begins with this header, which takes most of the time.
	(cd "$2" && "${compiler[@]}" "${options[@]/-fsyntax-only/-c}" -o prelude.h.gch "$REPO/native/prelude.h" &&
		find "$REPO/native" -name '*.c' -print0 | xargs -0 -P "$(nproc)" -n 20 "${compiler[@]}" "${options[@]}")
}
