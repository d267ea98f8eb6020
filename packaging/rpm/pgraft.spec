# The package for one major version of PostgreSQL, and pgraft-pooler, for releases 9 and 10 of Red Hat's family.
# "make rpm" fills in the versions. The build downloads libraries from Maven Central.
%global pgmajorversion @PG@

%global server /usr/pgsql-%{pgmajorversion}
%global engine %{server}/lib/pgraft
%global pooler %{_datadir}/pgraft-pooler
%global units %{_prefix}/lib/systemd/system

# On the target machine, prepare_jvm creates the link "jre".
%global make_pgraft make PG_CONFIG=%{server}/bin/pg_config LIBJVM=%{engine}/jre/lib/server/libjvm.so

# Each package has its own copy of the program. The arguments are its directory and its priority.
%define register_program() update-alternatives --install %{_bindir}/pgraft pgraft %1/pgraft %2 \\\
    --slave %{_mandir}/man1/pgraft.1.gz pgraft.1.gz %1/pgraft.1.gz \\\
    --slave %{_datadir}/bash-completion/completions/pgraft pgraft.bash %1/pgraft.bash

# The jars and the library of JNA stay identical to the published ones. The extension keeps its symbols.
%global __os_install_post %{nil}
%global debug_package %{nil}
%global _lto_cflags %{nil}
# All libraries are private.
%global __provides_exclude_from .*
%global __requires_exclude_from [.]jar$|libjnidispatch

Name:           pgraft_%{pgmajorversion}
Version:        @VERSION@
Release:        1%{?dist}
Summary:        Automatic failover inside PostgreSQL %{pgmajorversion}
License:        MIT AND Apache-2.0 AND BSD-3-Clause
Source0:        pgraft-%{version}.tar.gz

BuildRequires:  java-25-devel
BuildRequires:  diffutils gcc gcc-c++ make
# The build downloads Maven 3.10 if this one is older.
BuildRequires:  maven >= 1:3.8
BuildRequires:  lmdb-devel
# The headers of the server include those of Kerberos and OpenSSL.
BuildRequires:  postgresql%{pgmajorversion}-devel krb5-devel openssl-devel

Requires:       java-25-headless
# The library can need functions that older minor versions lack.
Requires:       postgresql%{pgmajorversion}-server >= @MINOR@
Requires:       bash coreutils grep sed util-linux
Requires(post): /usr/sbin/update-alternatives
Requires(preun): /usr/sbin/update-alternatives

%description
Three or more PostgreSQL servers become one highly available database, without
other programs. They also share a key-value store with locks and elections.
One background worker per server runs the engine in a Java virtual machine.

To enable it, run "pgraft init" on one server and "pgraft join" on the others.

%package -n pgraft-pooler
Summary:        One address for a pgraft cluster, with PgBouncer
BuildArch:      noarch
Requires:       java-25-headless
Requires:       libpq5 pgbouncer
# That of PostgreSQL's repository. The older driver of the distribution needs further jars for passwords.
Requires:       postgresql-jdbc >= 42.7.8
Requires(pre):  shadow-utils
Requires(post): /usr/sbin/update-alternatives
Requires(preun): /usr/sbin/update-alternatives systemd

%description -n pgraft-pooler
Applications connect to PgBouncer as to a single PostgreSQL server. An agent
points it at the primary, and holds back new transactions during a switchover
or a failover. The machine needs no PostgreSQL server.

To enable it, run "pgraft pooler setup" with the address of a server.

%prep
%setup -q -n pgraft-%{version}

%build
%set_build_flags
%{make_pgraft} all

%install
# With other flags, make would build again.
%set_build_flags
%{make_pgraft} install LINKS= DESTDIR=%{buildroot}
install -m 755 packaging/installed/prepare_jvm packaging/installed/require_unused %{buildroot}%{engine}/
install -D -m 755 -t %{buildroot}%{pooler} packaging/installed/prepare_jvm
install -D -m 644 -t %{buildroot}%{units} packaging/installed/pgraft-pooler.service
cd %{buildroot}%{engine}/tool
gzip -9n pgraft.1
cp -p pgraft* picocli.jar jna.jar ascii-table.jar gson.jar %{buildroot}%{pooler}/

# Running servers are not restarted. They use the old version until then.
%post
%register_program %{engine}/tool %{pgmajorversion}

%preun
if [ "$1" = 0 ]; then
    %{engine}/require_unused %{server}/bin %{server}/lib/pgraft.so || exit
    update-alternatives --remove pgraft %{engine}/tool/pgraft
    rm -f %{engine}/jre %{engine}/pgraft.jsa* %{engine}/tool/*.jsa*
fi

# The class archives are valid for one build of Java only. This also runs after each installation of this package.
%transfiletriggerin -- /usr/lib/jvm
%{engine}/prepare_jvm || :

%transfiletriggerpostun -- /usr/lib/jvm
%{engine}/prepare_jvm || :

# Only the package of the server would create this user. It has the same properties there.
%pre -n pgraft-pooler
if ! getent passwd postgres >/dev/null; then
    groupadd --system --force --gid 26 postgres
    useradd --system --uid 26 --gid postgres --home-dir /var/lib/pgsql --shell /bin/bash postgres
fi

# The package for a server has all commands, and a higher priority.
%post -n pgraft-pooler
rm -f %{pooler}/libjnidispatch.so
%register_program %{pooler} 1

%preun -n pgraft-pooler
if [ "$1" = 0 ]; then
    systemctl disable --now pgraft-pooler.service || :
    update-alternatives --remove pgraft %{pooler}/pgraft
    rm -f %{pooler}/jre %{pooler}/*.jsa* %{pooler}/libjnidispatch.so*
fi

# An upgrade restarts only the agent, so clients stay connected.
%transfiletriggerin -n pgraft-pooler -- /usr/lib/jvm %{_datadir}/java/postgresql
%{pooler}/prepare_jvm || :
[ ! -e /etc/pgraft-pooler/state/run.pid ] || timeout --signal=KILL 60 %{pooler}/pgraft pooler reload || :

%transfiletriggerpostun -n pgraft-pooler -- /usr/lib/jvm
%{pooler}/prepare_jvm || :

%files
%license LICENSE packaging/debian/copyright
%doc README.md docs
%{server}/bin/pgraft
%{server}/lib/pgraft.so
%{engine}
%{server}/share/extension/pgraft*

%files -n pgraft-pooler
%license LICENSE packaging/debian/copyright
%doc README.md
%{pooler}
%{units}/pgraft-pooler.service
