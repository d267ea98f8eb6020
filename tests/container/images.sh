# shellcheck shell=bash
# Functions to build images for the tests. Source this file after scripts/lib.sh.
#
# PGRAFT_TEST_BASE_IMAGE selects the base image. The default is debian:trixie. If it cannot be pulled from a registry,
# mmdebstrap creates an equivalent image from Debian packages (as root).

suite=trixie
base=${PGRAFT_TEST_BASE_IMAGE:-debian:$suite}
export DOCKER_BUILDKIT=0
# shellcheck disable=SC2034 # for the scripts that run "make deb"
package_sources=(LICENSE Makefile README.md VERSION docs java native packaging pgraft.control pom.xml scripts sql)
builder_options=()

say() {
	printf '%s\n' "$*" >&2
}

# debian_mirror: prints the Debian mirror that apt uses on this machine, or nothing on other distributions
debian_mirror() {
	[ "$(. /etc/os-release && echo "$ID")" = debian ] || return 0
	# shellcheck disable=SC2016 # expanded by apt
	apt-get indextargets --format '$(SITE) $(ORIGIN) $(CODENAME)' 'Created-By: Packages' 2>/dev/null |
		awk -v code="$(. /etc/os-release && echo "$VERSION_CODENAME")" \
			'$2 == "Debian" && $3 == code { sub(/\/$/, "", $1); print $1; exit }'
}

make_base() { # make_base NAME: creates a minimal Debian image from packages
	local name=$1 work mirror
	command -v mmdebstrap >/dev/null || die "image $base and mmdebstrap not found"
	say "creating $name from Debian packages"
	work=$(mktemp -d)
	# the image needs the same proxy settings for apt as this machine
	apt-config dump | grep -E '^Acquire::(http|https|Check-|Retries)' >"$work/apt.conf" || true
	mirror=$(debian_mirror)
	if ! mmdebstrap --quiet --variant=minbase --aptopt="$work/apt.conf" "$suite" "$work/base.tar" \
		${mirror:+"$mirror"} >&2; then
		rm -rf "$work"
		die "mmdebstrap failed"
	fi
	docker import "$work/base.tar" "$name" >/dev/null
	rm -rf "$work"
}

find_base() { # sets base to an image that exists on this machine
	if docker image inspect "$base" >/dev/null 2>&1; then
		return
	fi
	if docker image inspect "pgraft-base:$suite" >/dev/null 2>&1; then
		base=pgraft-base:$suite
		return
	fi
	say "looking for $base in the registry"
	if timeout 120 docker pull --quiet "$base" >/dev/null 2>&1; then
		return
	fi
	[ -z "${PGRAFT_TEST_BASE_IMAGE:-}" ] || die "cannot get the image $base"
	base=pgraft-base:$suite
	make_base "$base"
}

# lock_images: allows one build at a time, so that no image is built twice
lock_images() {
	exec 9>"${TMPDIR:-/tmp}/pgraft-image-$(id -u).lock"
	flock 9
}

hash_of() { # hash_of FILE…: prints a hash of the names and contents of files and directories
	find "$@" -type f -print0 | LC_ALL=C sort -z | xargs -0 sha256sum | sha256sum | cut -c 1-12
}

# build_image NAME MESSAGE DIRECTORY [OPTION…]: builds the Dockerfile in the directory, and shows the output only if it
# fails
build_image() {
	local name=$1 message=$2 directory=$3 log
	shift 3
	say "$message"
	log=$(mktemp)
	if ! docker build --network host --tag "$name" "$@" "$directory" >"$log" 2>&1; then
		tail -n 40 "$log" >&2
		rm -f "$log"
		return 1
	fi
	rm -f "$log"
}

# find_packages: sets packages to the image with PostgreSQL 17 and the build dependencies, and builds it if necessary
find_packages() {
	local here=$REPO/tests/container
	packages=pgraft-packages:$(sha256sum "$here/Dockerfile" | cut -c 1-12)
	docker image inspect "$packages" >/dev/null 2>&1 && return
	find_base
	build_image "$packages" "installing PostgreSQL 17 and a JDK into $packages (a minute or two)" "$here" \
		--build-arg "BASE=$base" || die "could not build $packages"
}

# find_servers: sets servers to the image with systemd and more releases of PostgreSQL, and builds it if necessary
find_servers() {
	find_packages
	servers=pgraft-servers:$(cd "$REPO" && hash_of tests/{container,releases}/Dockerfile)
	docker image inspect "$servers" >/dev/null 2>&1 ||
		build_image "$servers" "installing systemd and more releases of PostgreSQL into $servers" \
			"$REPO/tests/releases" --build-arg "BASE=$packages" || die "could not build $servers"
}

# builder IMAGE COMMAND FILE…: creates a container that runs the command on a copy of these sources in /src, and prints
# its id. The container shares the local Maven repository. The variable "network" selects its network; the default is
# the host's. The array builder_options has further options for Docker.
builder() {
	local image=$1 command=$2 container copy repository=$HOME/.m2/repository
	shift 2
	"$REPO/scripts/maven" --download
	container=$(docker create --network "${network:-host}" --volume "$repository:/root/.m2/repository" \
		"${builder_options[@]}" "$image" sh -c "cd /src && $command")
	copy=$(mktemp -d)
	mkdir "$copy/src"
	(cd "$REPO" && cp -a --parents "$@" "$copy/src/")
	docker cp "$copy/src" "$container:/src" >/dev/null
	rm -rf "$copy"
	echo "$container"
}

# find_debs [NAME PATCH]: sets debs to a directory with the Debian packages for PostgreSQL 17, and builds them if the
# sources have changed. With a patch, the directory has this name. Call find_packages first.
# shellcheck disable=SC2120 # most callers have no patch
find_debs() {
	local hash from=$REPO
	local command='DPKG_DEB_COMPRESSOR_TYPE=none make deb PG_CONFIG=/usr/lib/postgresql/17/bin/pg_config'
	hash=$(hash_of "${package_sources[@]}" "${@:2}" tests/container/Dockerfile)
	debs=$REPO/target/deb/${1:-container}
	[ "$(cat "$debs/sources" 2>/dev/null)" != "$hash" ] || return 0
	say "building the Debian packages for PostgreSQL 17"
	rm -rf "$debs"
	mkdir -p "$debs"
	(
		if [ $# -eq 2 ]; then
			from=$debs/patched
			mkdir "$from"
			cp -a "${package_sources[@]}" "$from"
			patch -p1 --silent --fuzz=0 --directory "$from" <"$2"
		fi
		container=$(REPO=$from builder "$packages" "$command" "${package_sources[@]}")
		trap 'docker rm --force --volumes "$container" >/dev/null 2>&1 || true' EXIT
		docker start --attach "$container" >"$debs/log" 2>&1 || {
			tail -n 40 "$debs/log" >&2
			die "could not build the packages for PostgreSQL 17 on Debian 13"
		}
		docker cp "$container:/src/target/deb/17" "$debs/built" >/dev/null
	)
	mv "$debs"/built/{postgresql-17-pgraft,pgraft-pooler}_*.deb "$debs/"
	rm -rf "$debs/built" "$debs/patched"
	echo "$hash" >"$debs/sources"
}
