# A machine for the tests of major upgrades: the image of tests/container, with systemd and with Debian's packages of
# more releases of PostgreSQL. 15 comes from Debian 12, 18 from unstable, and 19 from experimental.
# tests/releases/build builds the image and installs pgraft in it.
ARG BASE
FROM ${BASE}

RUN apt-get update \
 && mirror=$(apt-get indextargets --format '$(SITE)' 'Created-By: Packages' | head -n 1) \
 && printf "deb $mirror %s main\n" bookworm sid experimental > /etc/apt/sources.list.d/releases.list \
 && printf 'Package: %s\nPin: release %s\nPin-Priority: %s\n\n' src:postgresql-19 a=experimental 500 \
        '*' n=bookworm 60 > /etc/apt/preferences.d/releases \
 && apt-get update \
 && apt-get install -y --no-install-recommends -o Dpkg::Options::=--force-unsafe-io \
        systemd dbus sudo pgbackrest debhelper \
        postgresql-15 postgresql-18 postgresql-19 \
        postgresql-server-dev-15 postgresql-server-dev-18 postgresql-server-dev-19 \
 && rm -rf /var/lib/apt/lists/* /var/lib/postgresql/initialized /usr/sbin/policy-rc.d
