# PostgreSQL with pgraft, and the pooler.
# The build context must contain the Debian packages and the files of this directory:
#
#   make deb && cp packaging/container/* target/deb/17/ && docker build --tag pgraft target/deb/17
#
# BASE must be the distribution on which the packages were built. See docs/how-to/containers.md.
ARG BASE=debian:trixie
FROM ${BASE}
# The release for new data directories. For a major upgrade, the context has the packages of two releases.
ARG PG=17

COPY postgresql-*-pgraft_*.deb pgraft-pooler_*.deb /tmp/
RUN mkdir -p /etc/postgresql-common \
 && echo 'create_main_cluster = false' > /etc/postgresql-common/createcluster.conf \
 && apt-get update \
 && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends /tmp/*.deb \
 && install -d -o postgres -g postgres /etc/pgraft-pooler /var/lib/pgraft-certificates \
 && rm -rf /tmp/*.deb /var/lib/apt/lists/*
COPY entrypoint /usr/local/bin/pgraft-entrypoint

# The volume contains both PGDATA and the pgraft directory next to it.
ENV LC_ALL=C.UTF-8 PATH=/usr/lib/postgresql/${PG}/bin:$PATH PGDATA=/var/lib/postgresql/data
VOLUME /var/lib/postgresql
USER postgres
EXPOSE 5432 6432 6433 7001
# fast shutdown, which transfers leadership
STOPSIGNAL SIGINT
ENTRYPOINT ["pgraft-entrypoint"]
