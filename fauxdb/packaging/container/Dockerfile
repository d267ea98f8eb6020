# FauxDB. The build context must contain the Debian package and the files of this directory:
#
#   make deb && cp packaging/container/* target/deb/ && docker build --tag fauxdb target/deb
#
# See docs/install.md.
ARG BASE=debian:trixie
FROM ${BASE}

COPY fauxdb_*.deb /tmp/
RUN apt-get update \
 && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends /tmp/*.deb \
 && chown fauxdb /etc/fauxdb \
 && rm -rf /tmp/*.deb /var/lib/apt/lists/*
COPY entrypoint /usr/local/bin/fauxdb-entrypoint

ENV LC_ALL=C.UTF-8
USER fauxdb
EXPOSE 27017
ENTRYPOINT ["fauxdb-entrypoint"]
