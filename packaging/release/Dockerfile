# The image that builds a release: the image of tests/container, with lintian, and with the headers of each release of
# PostgreSQL that apt offers. 15 comes from Debian 12, 18 from unstable, and 19 from experimental.
ARG BASE
FROM ${BASE}

RUN apt-get update \
 && apt-get install -y --no-install-recommends -o Dpkg::Options::=--force-unsafe-io build-essential debhelper lintian

# Without their dependencies, so that the compiler and the libraries remain those of Debian 13.
ARG RELEASES
RUN mirror=$(apt-get indextargets --format '$(SITE)' 'Created-By: Packages' | head -n 1) \
 && printf "deb $mirror %s main\n" bookworm sid experimental > /etc/apt/sources.list.d/releases.list \
 && apt-get update --error-on=any \
 && cd /tmp \
 && for release in $RELEASES; do \
        [ ! -d /usr/include/postgresql/$release ] || continue; \
        apt-cache show postgresql-server-dev-$release 2> /dev/null | grep -q ^Filename: || continue; \
        apt-get download postgresql-client-$release postgresql-server-dev-$release || exit; \
        dpkg --install --force-depends *.deb && rm *.deb || exit; \
    done \
 && rm -rf /var/lib/apt/lists/*
