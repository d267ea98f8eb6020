package org.pgraft.releases;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.pgraft.docs.Examples;

/** The playbook in packaging/ansible, with the inventory and the command of the guide. Ansible runs on {@code app}. */
@Tag("cluster")
@Tag("long")
final class AnsibleTest extends ReleasesFixture {
    private static final String GUIDE = "set-up-failover.md";
    private static final Pattern TOKEN = Pattern.compile("[0-9a-f]{8}\\.[0-9a-f]{32}\\.");

    @Override
    String findImage() {
        return build("tests/ansible/build", "PGRAFT_TEST_ANSIBLE_IMAGE");
    }

    @Test
    void when_the_playbook_runs_twice_then_a_client_writes_and_the_second_run_changes_nothing() throws Exception {
        boot("true");
        for (String directory : List.of("packaging", "target/deb/container/.")) {
            Host.docker("cp", Path.of(directory).toAbsolutePath().toString(), app.container() + ":/srv/")
                    .orFail("cp");
        }
        app.root("cd /srv; mv postgresql-17-pgraft_*.deb server.deb; mv pgraft-pooler_*.deb pooler.deb\n"
                + "cat >inventory.yml <<'END'\n" + Examples.block(GUIDE, "pgraft_servers:") + "END");

        String first = play();
        awaitRelease(17);
        primary().sql("CREATE ROLE app LOGIN PASSWORD 'secret'; CREATE SCHEMA AUTHORIZATION app");
        write("CREATE TABLE orders AS SELECT 1 AS id");
        assertEquals("there is no valid token", member(1).root("pgraft token --list"));
        String logs = first + onAll("journalctl; cat /var/log/postgresql/*") + app.root("journalctl");
        assertFalse(TOKEN.matcher(logs).find(), "a log has a token");

        member(1).root("pgraft switchover n2");
        awaitRelease(17);
        String before = state();
        assertEquals(
                List.of("app changed=0", "n1 changed=0", "n2 changed=0", "n3 changed=0"),
                Pattern.compile("(?m)^(\\w+) +: ok=\\d+ +(changed=\\d+)")
                        .matcher(play())
                        .results()
                        .map(host -> host.group(1) + " " + host.group(2))
                        .toList());
        assertEquals(before, state());
        write("INSERT INTO orders VALUES (2)");

        app.root("systemctl stop pgraft-pooler");
        play();
        write("INSERT INTO orders VALUES (3)");

        assertNoSecondCluster();
    }

    /** A new machine has the name of the first server. */
    private void assertNoSecondCluster() {
        member(1).root("pg_dropcluster --stop 17 main; rm -rf {/etc,/var/lib}/postgresql/17; pg_createcluster 17 main");
        assertContains(app.refused(playbook()), "n1 is no member, but n2 is");
        assertEquals("", member(1).root("find /etc/postgresql -name pgraft.conf"));
        write("INSERT INTO orders VALUES (4)");
    }

    private String play() {
        return app.root(playbook());
    }

    private static String playbook() {
        return "cd /srv; " + Examples.block(GUIDE, "ansible-playbook").strip() + " -vvv";
    }

    private void write(String statement) {
        app.root("psql postgresql://app:secret@localhost:6432/postgres -Xc '" + statement + "'");
    }

    /** What a restart, a rewritten file, a new token or a new configuration would change. */
    private String state() {
        String files = "find /etc/postgresql /var/lib/postgresql/17/main.credentials -type f -printf '%p %T@\\n'";
        return onAll(files + "; head -n 3 /var/lib/postgresql/17/main/postmaster.pid")
                + app.root("stat -c '%n %y' /etc/pgraft-pooler/*.*; cat /etc/pgraft-pooler/state/*.pid")
                + member(1).root("pgraft config history")
                + member(2).sql("SELECT rolname, xmin FROM pg_authid ORDER BY 1");
    }
}
