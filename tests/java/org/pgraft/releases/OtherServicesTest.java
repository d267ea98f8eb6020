package org.pgraft.releases;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Upgrades of servers that Debian's service does not start, or whose directories cannot move. */
@Tag("cluster")
@Tag("long")
final class OtherServicesTest extends ReleasesFixture {
    @Test
    void when_members_have_a_mount_point_their_own_unit_or_no_data_then_all_are_upgraded() throws Exception {
        boot("[ $HOSTNAME = n2 ] || pg_createcluster 17 main");
        member(1).root("mount --bind /var/lib/postgresql/17/main{,}; systemctl start postgresql@17-main");
        member(2).root("""
                sudo -u postgres /usr/lib/postgresql/17/bin/initdb %s ~postgres/data
                sed -n '/^.Unit/,/^WantedBy/p' /usr/share/doc/postgresql-17-pgraft/docs/how-to/without-the-tool.md \\
                    >/etc/systemd/system/own.service
                systemctl enable --now own
                """.formatted(TIMEOUT_OPTIONS));
        member(3).root("systemctl start postgresql@17-main");
        formCluster("--pgdata /var/lib/postgresql/data", "--witness");
        awaitRelease(17);
        String program = "/usr/lib/postgresql/17/bin/postgres";
        String script = "/var/lib/postgresql/data.pgraft/postgres";

        assertContains(
                member(1).refused("pgraft upgrade 18 --check"),
                "own.service",
                "replace " + program + " with " + script);
        member(2)
                .root("sed -i s,%s,%s, /etc/systemd/system/own.service; systemctl daemon-reload"
                        .formatted(program, script));
        startLoad();
        assertContains(onAll("pgraft upgrade 18 --yes"), "the data stays in /var/lib/postgresql/17/main");

        assertEquals("", endLoad(18));
        assertContains(
                member(1).root("systemctl show -P RequiresMountsFor postgresql@18-main"),
                "/var/lib/postgresql/17/main");
        assertRenamed(member(3), 17, 18);
        assertEquals(member(2), primary());
        failOver(18);
    }

    @Test
    void when_the_container_image_has_two_releases_then_containers_are_upgraded_and_start_again() throws Exception {
        for (String name : List.of("n1", "n2", "n3")) {
            members.add(container(
                    name,
                    "--env=POSTGRES_PASSWORD=secret " + image
                            + "-container -c pgraft.failover=on -c pgraft.cluster_id=image -c pgraft.name="
                            + name
                            + " -c pgraft.initial_cluster=n1=n1:7001,n2=n2:7001,n3=n3:7001 -c"
                            + " pgraft.listen_address=* -c pgraft.allow_insecure=on " + TIMEOUT_OPTIONS));
        }
        awaitRelease(17);
        installApplication();
        startLoad();

        Host.docker("exec", member(1).container(), "pgraft", "upgrade", "18", "--yes")
                .orFail("upgrade");

        assertEquals("", endLoad(18));
        failOver(18);
    }
}
