# Tells rpm what the test machine has. The versions of the C library are those of release 9.
Name:           system
Version:        9
Release:        1
Summary:        The programs of the test machine
License:        MIT
Provides:       %(echo $(/usr/lib/rpm/elfdeps --provides /sysroot/lib64/libc.so.6 /sysroot/lib64/ld-linux*))
Provides:       rtld(GNU_HASH) /bin/sh /usr/bin/env /usr/sbin/update-alternatives
Provides:       bash coreutils grep sed shadow-utils systemd util-linux
Provides:       postgresql17-server postgresql17-devel postgresql18-server postgresql18-devel libpq5
Provides:       pgbouncer postgresql-jdbc = 42.7.8
Provides:       java-25-headless java-25-devel maven = 1:3.9
Provides:       liblmdb.so.0()(64bit) lmdb-devel
Provides:       diffutils gcc gcc-c++ krb5-devel make openssl-devel

%description
The packages of pgraft need these.

%files
%ghost %attr(755, root, root) /usr/lib/jvm/jre-25
