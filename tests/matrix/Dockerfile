# The image for tests/matrix/run: Debian 13 with one version of PostgreSQL and a JDK.
# Some versions come from other releases:
#
#   PostgreSQL 15           Debian 12
#   PostgreSQL 18           Debian testing
#   PostgreSQL 19           Debian experimental
#
# Versions that are not available are skipped. tests/matrix/run then takes them from conda-forge.
ARG BASE
FROM ${BASE}
ENV DEBIAN_FRONTEND=noninteractive LC_ALL=C.UTF-8

RUN mkdir -p /etc/postgresql-common \
 && echo 'create_main_cluster = false' > /etc/postgresql-common/createcluster.conf \
 && apt-get update \
 && apt-get install -y --no-install-recommends \
        openjdk-25-jdk-headless maven make gcc g++ liblmdb-dev libssl-dev libkrb5-dev libpq5 \
 && mirror=$(apt-get indextargets --format '$(SITE)' 'Created-By: Packages' | head -n 1) \
 && echo "deb $mirror bookworm main" > /etc/apt/sources.list.d/bookworm.list \
 && printf 'Package: *\nPin: release n=bookworm*\nPin-Priority: 60\n' > /etc/apt/preferences.d/matrix

ARG PG
# Experimental depends on unstable. Without the pin, apt does not install the client library from experimental.
RUN case $PG in \
        18) suites=forky ;; \
        19) suites='sid experimental' ;; \
        *) suites= ;; \
    esac \
 && for suite in $suites; do \
        sed "s/bookworm/$suite/" /etc/apt/sources.list.d/bookworm.list > /etc/apt/sources.list.d/$suite.list; \
    done \
 && printf 'Package: src:postgresql-%s\nPin: release a=experimental\nPin-Priority: 500\n' $PG \
        > /etc/apt/preferences.d/server \
 && apt-get update \
 && { ! apt-cache show postgresql-server-dev-$PG > /dev/null 2>&1 || \
        apt-get install -y --no-install-recommends postgresql-$PG postgresql-server-dev-$PG; }

# The SQL tests cannot run as a user with the name of the schema pgraft.
RUN id postgres || useradd --system --user-group postgres

# The scenarios send signals with the program kill.
RUN apt-get install -y --no-install-recommends procps
