# The image for one node of the tests:
# Debian with PostgreSQL 17, a JDK, the build dependencies of pgraft, PgBouncer and drivers.
# tests/container/build builds the image and installs pgraft in it.
ARG BASE
FROM ${BASE}

ENV DEBIAN_FRONTEND=noninteractive LC_ALL=C.UTF-8
RUN mkdir -p /etc/postgresql-common \
 && echo 'create_main_cluster = false' > /etc/postgresql-common/createcluster.conf \
 && apt-get update \
 && apt-get install -y --no-install-recommends \
        postgresql-17 postgresql-server-dev-17 \
        openjdk-25-jdk-headless maven make gcc g++ liblmdb-dev \
        iproute2 iptables procps openssl \
        pgbouncer libpostgresql-jdbc-java python3-psycopg nodejs \
 && rm -rf /var/lib/apt/lists/*

# The tests copy this data directory instead of running initdb for each node. Use the same options as TestNode.
RUN runuser -u postgres -- /usr/lib/postgresql/17/bin/initdb -D /var/lib/postgresql/initialized \
        -U postgres -E UTF8 --no-locale --no-sync -A trust
