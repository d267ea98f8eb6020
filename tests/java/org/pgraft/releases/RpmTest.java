package org.pgraft.releases;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.pgraft.docs.Examples;

/** The RPM packages, on machines with the layout of PostgreSQL's own; see {@code tests/rpm}. */
@Tag("cluster")
@Tag("long")
final class RpmTest extends ReleasesFixture {
    private static final String IN_PACKAGES = "cd /srv/packages; dnf() { command dnf --assumeyes \"$@\"; }\n";

    /** As in release 9, the directory gets another name. */
    private static final String UPDATE_JAVA =
            "cd /usr/lib/jvm; mv java-25-* java-25-openjdk-25.0.2-1.el9; ln -sfn java-25-* jre-25";

    /** Prints each version of glibc that a library for this processor needs, also one in a jar. */
    private static final String GLIBC_VERSIONS = """
            cd $(mktemp -d)
            for package in /srv/packages/*; do rpm2archive - <$package | tar -xz; done
            for jar in $(find -name '*.jar'); do unzip -qo $jar '*.so' -d $jar.files 2>/dev/null || true; done
            for library in $(find -name '*.so'); do
                readelf --file-header $library 2>/dev/null | grep -q X86-64 || continue
                readelf --version-info $library | sed -nE "s/.*Name: (GLIBC_\\S+).*/${library##*/} \\1/p"
            done
            """;

    @Override
    String findImage() {
        return build("tests/rpm/build", "PGRAFT_TEST_RPM_IMAGE");
    }

    @Override
    String programs(int release) {
        return "/usr/pgsql-" + release + "/bin";
    }

    @Test
    void when_the_packages_are_built_then_rpmlint_accepts_them_and_they_need_no_glibc_after_2_34() {
        assertContains(app.root("rpmlint --config /srv/rpmlint.toml /srv/packages"), " 0 errors, 0 warnings");

        String versions = app.root(GLIBC_VERSIONS);
        assertContains(versions, "pgraft.so ", "libjnidispatch.so ", "libjffi", "netty");
        assertEquals(
                List.of(),
                versions.lines()
                        .filter(line -> !line.matches(".* GLIBC_2\\.([12]?\\d|3[0-4])(\\.\\d+)?"))
                        .toList());
    }

    @Test
    void when_an_operator_follows_the_guides_then_the_cluster_works_from_the_installation_to_the_removal()
            throws Exception {
        install();
        formCluster("", "");
        awaitRelease(17);
        assertContains(member(2).root("pgraft status"), "n1 ", "n2 ", "n3 ");
        failOver(17);
        stopStandby();

        startLoad();
        updateAndRestart();
        assertEquals("", endLoad(17), "errors of the application");

        startLoad();
        upgrade();
        assertEquals("", endLoad(18), "errors of the application");
        failOver(18);

        leaveAndRemove();
    }

    private void install() throws Exception {
        startMachines();
        assertEquals("", onAll("ls -d /etc/postgresql* /usr/bin/pg_*cluster /etc/ssl/*/*snakeoil* 2>&- || true"));
        onAll(IN_PACKAGES + Examples.block("install.md", "./pgraft_17"));
        onAll("export PGSETUP_INITDB_OPTIONS='" + TIMEOUT_OPTIONS + "'\n"
                + Examples.block("install.md", "setup initdb"));
        app.root("userdel postgres; rm -r /var/lib/pgsql\n" + IN_PACKAGES
                + Examples.block("install.md", "./pgraft-pooler-"));
        assertContains(app.root("ls /usr/share/pgraft-pooler"), "tool.jsa", "pooler.jsa");
    }

    private void stopStandby() throws Exception {
        Host host = standbys().get(0);
        host.root("systemctl stop postgresql-17");
        assertContains(host.refused("pgraft status"), "does not run", "systemctl start postgresql-17");
        assertContains(host.refused("rpm --erase pgraft_17"), "would not start", "/var/lib/pgsql/17/data");
        host.root("systemctl start postgresql-17");
        awaitRelease(17);
    }

    private void updateAndRestart() throws Exception {
        app.root(UPDATE_JAVA + "\n" + IN_PACKAGES + "dnf reinstall ./pgraft-pooler-*");
        await(
                "the agent runs with the new Java",
                () -> app.root("ps -o args= $(cat /etc/pgraft-pooler/state/agent.pid) | cut -d ' ' -f 1"),
                "/usr/share/pgraft-pooler/jre/bin/java");

        onAll(UPDATE_JAVA);
        member(1).root(IN_PACKAGES + "dnf reinstall ./pgraft_17-*");
        List<String> starts = startTimes();
        member(1).root("pgraft restart");
        assertFalse(startTimes().stream().anyMatch(starts::contains), "all servers have restarted");
    }

    private List<String> startTimes() {
        return members.stream()
                .map(host -> host.sql("SELECT pg_postmaster_start_time()"))
                .toList();
    }

    private void upgrade() throws Exception {
        onAll(IN_PACKAGES + "dnf install ./pgraft_18-*");
        assertContains(member(1).refused("pgraft upgrade 18 --check"), "postgresql-17.service could not start");
        onAll(Examples.block("major-upgrade.md", "ExecStartPre"));
        member(1).root("pgraft upgrade 18 --yes");
        awaitRelease(18);

        Host rebooted = standbys().get(0);
        rebooted.root("systemctl stop postgresql-17");
        assertContains(rebooted.refused("rpm --erase pgraft_18"), "would not start", "/var/lib/pgsql/17/data");
        rebooted.root("systemctl start postgresql-17");
        awaitRelease(18);
        rebooted.kill();
        rebooted.start();
        for (Host host : members) {
            awaitRelease(18);
            if (host.equals(primary())) {
                host.root("pgraft switchover");
                awaitRelease(18);
            }
            host.root(Examples.block("major-upgrade.md", "disable --now postgresql-17"));
            host.root(Examples.block("major-upgrade.md", "enable --now postgresql-18"));
        }
        onAll("systemctl show -P Restart postgresql-18 | grep -x on-failure");
        onAll(Examples.block("uninstall.md", "rpm --erase") + "rm -r /usr/pgsql-17 /var/lib/pgsql/17");
        assertEquals("", onAll("grep -rE 'pgsql[-/]17' /var/lib/pgsql/18/data/*.conf /etc/systemd/system || true"));
    }

    private void leaveAndRemove() throws Exception {
        app.root(IN_PACKAGES + Examples.code("uninstall.md", "dnf remove"));
        assertEquals("", app.root("set +e; pgrep -l 'java|pgbouncer'; find /usr/bin /usr/share -name 'pgraft*'"));

        Host last = primary();
        String rows = last.sql("SELECT count(*) FROM written");
        assertContains(last.refused("rpm --erase pgraft_18"), "would not start");
        for (Host host : standbys()) {
            host.root("pgraft leave --yes");
        }
        last.root("pgraft leave --yes");
        onAll("rpm --erase pgraft_18");
        assertEquals("", onAll("find /usr/{bin,pgsql-18,share/doc} /etc/{alternatives,systemd} -name '*pgraft*'"));
        last.root("systemctl restart postgresql-18");
        assertEquals(rows, last.sql("INSERT INTO items VALUES (0); SELECT count(*) FROM written"));
    }
}
