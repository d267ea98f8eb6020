# The image for tests/arm64/run: the image of tests/container, with a cross compiler, and with PostgreSQL, Java and LMDB
# for arm64. All other programs stay native, because emulation is slow.
ARG BASE
FROM ${BASE}

# The packages of PostgreSQL and Java are only unpacked, because they conflict with the native ones, or need LLVM.
RUN dpkg --add-architecture arm64 \
 && apt-get update \
 && apt-get install -y --no-install-recommends -o Dpkg::Options::=--force-unsafe-io \
        gcc-aarch64-linux-gnu g++-aarch64-linux-gnu jq \
        $(printf '%s:arm64 ' libc6-dev liblmdb-dev libpq5 libicu76 liblz4-1 libnuma1 libpam0g libreadline8t64 \
            libselinux1 libsystemd0 libuuid1 libxml2 libzstd1) \
 && cd /tmp \
 && apt-get download $(printf '%s:arm64 ' postgresql-17 postgresql-client-17 postgresql-server-dev-17 \
        openjdk-25-jre-headless) \
 && for package in *.deb; do dpkg --extract $package /tmp/files || exit; done \
 && cp -a --remove-destination files/usr / \
 && rm -rf files *.deb /var/lib/apt/lists/*

RUN apt-get update \
 && apt-get install -y --no-install-recommends qemu-user libssl-dev:arm64 \
 && mkdir /usr/local/cross \
 && ln -s /usr/bin/aarch64-linux-gnu-gcc /usr/local/cross/gcc \
 && ln -s /usr/bin/aarch64-linux-gnu-g++ /usr/local/cross/g++
