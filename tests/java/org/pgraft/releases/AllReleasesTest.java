package org.pgraft.releases;

import static org.junit.jupiter.api.Assertions.assertEquals;

import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** One cluster goes through all releases, with the features that an upgrade must keep. */
@Tag("cluster")
@Tag("long")
@Tag("timing") // next to another test, an upgrade can take longer than the pooler lets clients wait
final class AllReleasesTest extends ReleasesFixture {
    private static final String PGBACKREST = "sudo -u postgres pgbackrest --stanza=main ";

    @Test
    void when_a_cluster_is_upgraded_from_15_to_19_under_load_then_clients_get_no_error_and_nothing_is_lost()
            throws Exception {
        createWith15();

        member(2).sql("ALTER SYSTEM SET vacuum_defer_cleanup_age = 0");
        assertContains(member(1).refused("pgraft upgrade 17 --check"), "n2: ", "vacuum_defer_cleanup_age");
        member(2).sql("ALTER SYSTEM RESET vacuum_defer_cleanup_age");
        upgrade(15, 17);
        failOver(17);

        primary().sql("CREATE VIEW syncs AS SELECT wal_sync FROM pg_stat_wal");
        assertContains(member(1).refused("pgraft upgrade 18 --check"), "syncs", "wal_sync");
        primary().sql("DROP VIEW syncs");
        subscribe();
        upgrade(17, 18);
        failOver(18);
        awaitSubscriber();

        upgrade(18, 19);
        failOver(19);
        awaitSubscriber();
    }

    private void createWith15() throws Exception {
        boot("""
                pg_createcluster 15 main --start -o wal_level=logical -o shared_preload_libraries=pg_stat_statements \\
                    -o archive_mode=on -o archive_command='pgbackrest --stanza=main archive-push %p'
                install -d -o postgres /srv/space /mnt
                printf '%s\\n' [global] repo1-path=/mnt compress-type=lz4 [main] pg1-path=/var/lib/postgresql/15/main \\
                    >/etc/pgbackrest.conf
                """);
        member(1).root(PGBACKREST + "stanza-create");
        formCluster("", "");
        primary().sql("CREATE TABLESPACE space LOCATION '/srv/space'");
        primary()
                .sql("ALTER TABLE written SET TABLESPACE space; CREATE EXTENSION pg_stat_statements; SELECT"
                        + " lo_from_bytea(4711, 'large'); GRANT SELECT ON LARGE OBJECT 4711 TO app");
    }

    private void upgrade(int previous, int release) throws Exception {
        String inode = "cd $(sudo -u postgres psql -XAtc 'SHOW data_directory'); stat -c %i $(sudo -u postgres psql"
                + " -XAtc \"SELECT pg_relation_filepath('items')\")";
        awaitRelease(previous);
        startLoad();
        String files = onAll(inode);

        String output = onAll("pgraft upgrade --yes " + release);

        assertEquals("", endLoad(release), "errors of the application");
        assertEquals(files, onAll(inode), "no server has copied the tables");
        for (Host host : members) {
            assertRenamed(host, previous, release);
            assertEquals("large", host.sql("SET ROLE app; SELECT encode(lo_get(4711), 'escape')"));
        }
        Host primary = primary();
        assertEquals("t", primary.sql("SELECT bool_and(analyzed) FROM written"), "each transaction had statistics");
        assertEquals("off", primary.sql("SHOW data_checksums"));
        assertContains(output, "updated extension pg_stat_statements");
        assertEquals(
                "", primary.sql("SELECT name FROM pg_available_extensions WHERE installed_version <> default_version"));
        primary.root(PGBACKREST + "check");
    }

    private void subscribe() throws Exception {
        primary().sql("CREATE PUBLICATION everything FOR TABLE items, written");
        app.root("pg_createcluster 17 main --start");
        app.sql("CREATE TABLE items (id int); CREATE TABLE written (client text, number int, analyzed boolean,"
                + " release int, at timestamptz)");
        app.sql("CREATE SUBSCRIPTION everything CONNECTION 'host=n1,n2,n3 password=secret"
                + " target_session_attrs=read-write connect_timeout=3' PUBLICATION everything WITH (failover)");
        await(
                "the tables are copied",
                () -> app.sql("SELECT bool_and(srsubstate = 'r') FROM pg_subscription_rel"),
                "t");
    }

    private void awaitSubscriber() throws Exception {
        String sums = "SELECT (SELECT sum(id) FROM items), sum(number) FROM written";
        await("the subscriber has each row once", () -> app.sql(sums), primary().sql(sums));
    }
}
