# A Debian machine with systemd and PostgreSQL, on which PackageTest installs the package.
# Java is here only to save time.
ARG BASE
FROM ${BASE}

ENV LC_ALL=C.UTF-8 container=docker
RUN apt-get update \
 && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
        systemd postgresql adduser openjdk-25-jre-headless python3-pymongo openssl \
 && rm -f /usr/sbin/policy-rc.d
# Docker mounts the control groups of the container read-only.
CMD for dir in /sys/fs/cgroup /sys/fs/cgroup/systemd; do mount -o remount,bind,rw $dir; done; \
    exec /usr/lib/systemd/systemd
