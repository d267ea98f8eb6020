package org.pgraft.scenarios.operations;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.pgraft.scenarios.MachinesFixture.assertContains;

import java.nio.file.Path;
import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.harness.Await;
import org.pgraft.harness.Certificates;
import org.pgraft.harness.HostileRole;
import org.pgraft.harness.NextRelease;
import org.pgraft.harness.Session;
import org.pgraft.harness.SetUpBySettings;
import org.pgraft.harness.TestNode;
import org.pgraft.harness.Tool;
import org.pgraft.harness.UnusualDefaults;
import org.pgraft.node.tls.TestAuthority;
import org.pgraft.scenarios.Disks;
import org.pgraft.scenarios.Folders;

/** Major upgrades of clusters with other members, settings and users than the usual ones. */
final class UpgradeVariantsTest extends UpgradeFixture {
    @Test
    @SetUpBySettings
    void when_there_are_a_witness_tls_and_unusual_options_of_initdb_then_both_servers_keep_their_files(
            @TempDir Path directory) throws Exception {
        create(3, Map.of("pgraft.durability", "strict"));
        TestAuthority authority = new TestAuthority(directory.resolve("ca"));
        for (TestNode node : cluster.nodes()) {
            Certificates.enableTls(node, authority, "on");
            node.host()
                    .run("sh", "-ec", """
                    "$1/pg_resetwal" --wal-segsize=4 "$2"
                    "$1/postgres" --single -D "$2" -c config_file=/dev/null postgres </dev/null
                    "$1/pg_checksums" --no-sync --enable "$2" || "$1/pg_checksums" --no-sync --disable "$2"
                    mv "$2/pg_wal" "$2-wal"
                    ln -s "$2-wal" "$2/pg_wal"
                    """, "sh", node.host().binaries(), node.data())
                    .orFail("changing the data directory");
        }
        cluster.nodes().get(2).set("pgraft.witness", "on");
        start(1);
        cluster.primary().rows("CREATE ROLE other LOGIN SUPERUSER");
        try (Session session = cluster.primary().connect("other")) {
            session.run(
                    "BEGIN; ALTER ROLE postgres RENAME TO \"The Admin\"; CREATE ROLE postgres LOGIN SUPERUSER; END");
        }
        String options = "SELECT current_setting('wal_segment_size'), current_setting('data_checksums'), 10::regrole";
        List<List<String>> before = cluster.primary().rows(options);
        List<TestNode> servers = cluster.nodes().subList(0, 2);
        List<String> inodes = inodes(servers);

        underLoad(load -> upgrades.run());

        upgrades.awaitAllExcept();
        assertEquals(before, cluster.primary().rows(options));
        assertEquals(inodes, inodes(servers));
        assertIntact(servers);
        awaitCleaned();
    }

    @Test
    void when_one_of_five_members_is_off_and_one_is_delayed_then_they_follow_later() throws Exception {
        create(5, Map.of());
        TestNode off = cluster.nodes().get(3);
        TestNode delayed = cluster.nodes().get(4);
        off.set("pgraft.failover_priority", "1");
        delayed.set("pgraft.failover_priority", "0");
        start(3);
        cluster.awaitReplay();
        List<TestNode> streaming = cluster.nodes().subList(0, 3);
        List<String> inodes = inodes(streaming);
        delayed.set("recovery_min_apply_delay", "1h");
        delayed.reload();
        cluster.stop(off, "fast");
        awaitCounted(2);
        Await.value(
                "the leader misses " + off,
                () -> cluster.primary().text("SELECT state FROM pgraft.failover_status WHERE name = ?", off.name()),
                "unreachable"::equals);
        cluster.primary().rows("DELETE FROM item WHERE number > 900");

        underLoad(load -> {
            upgrades.run();
            assertContains(upgrades.await("done"), "n4: warning: does not respond", "n5: info: keeps the old release");
            upgrades.awaitAllExcept(off, delayed);
            assertEquals(1000, itemsOf(delayed));

            cluster.start(off);
            delayed.unset("recovery_min_apply_delay");
            delayed.reload();
            upgrades.awaitAllExcept();
        });
        assertEquals(inodes, inodes(streaming));
        assertIntact(cluster.nodes());
        awaitCleaned();
        assertTrue(Folders.of(off).contains("old-1"), "the member that was off keeps its old files");
    }

    private static long itemsOf(TestNode fenced) throws SQLException {
        try (Session session = fenced.connect()) {
            session.run("SET pgraft.fence_reads = off");
            return session.number("SELECT count(*) FROM item");
        }
    }

    @Test
    void when_a_standby_keeps_the_old_release_then_the_operator_can_roll_back_or_finish() throws Exception {
        create(3, Map.of());
        start(2);
        String old = upgrades.systemId();
        TestNode kept = cluster.standbys().get(0);
        upgrades.run("keep=" + kept);
        upgrades.awaitAllExcept(kept);
        cluster.primary().rows("DELETE FROM item");
        cluster.primary().put("key", "value");
        cluster.kill(kept);
        cluster.start(kept);
        Await.value(
                "the status names the next step",
                () -> cluster.primary()
                        .text(
                                "SELECT concat_ws(' ', detail, hint) FROM pgraft.failover_status WHERE name = ?",
                                kept.name()),
                status -> status.contains("--finish"));

        upgrades.order("rollback");
        assertContains(upgrades.await("prepared"), "all commits since the upgrade will be lost");
        upgrades.begin();
        upgrades.await("done");
        upgrades.awaitAllExcept();
        assertEquals(old, upgrades.systemId());
        assertEquals(1000, cluster.primary().number("SELECT count(*) FROM item"));
        assertEquals("value", kept.get("key"));
        cluster.awaitRecordedQuorum();
        for (TestNode node : cluster.cluster().others(kept)) {
            assertTrue(Folders.of(node).contains("old-1"), node + " keeps the files with the lost commits");
        }

        TestNode next = cluster.standbys().get(0);
        List<String> inodes = inodes(cluster.nodes());
        underLoad(load -> {
            upgrades.run("keep=" + next);
            load.awaitMore(10);
            cluster.primary().rows("SELECT pg_switch_wal(); CHECKPOINT; SELECT pg_switch_wal(); CHECKPOINT");
            upgrades.order("finish");
            upgrades.awaitAllExcept();
        });
        assertNotEquals(old, upgrades.systemId());
        assertEquals(inodes, inodes(cluster.nodes()));
        assertIntact(cluster.nodes());
        awaitCleaned();
    }

    @Test
    void when_a_tablespace_has_another_directory_on_each_member_then_its_files_stay_there() throws Exception {
        create(3, Map.of());
        // pg_upgrade refuses tablespaces within one release.
        NextRelease next = NextRelease.other(cluster.nodes().get(0).host());
        Disks.mapTablespaces(cluster);
        start(2);
        cluster.nodes()
                .forEach(node ->
                        node.host().run("mkdir", "-p", Disks.of(node) + "/fast").orFail("mkdir"));
        cluster.primary().rows("CREATE TABLESPACE fast LOCATION '" + Disks.of(cluster.primary()) + "/fast'");
        cluster.primary().rows("ALTER TABLE item SET TABLESPACE fast");
        TestNode primary = cluster.primary();
        List<String> inodes = inodes(cluster.nodes());

        underLoad(load -> {
            // The new release can be an older minor release; see pg_attver in docs/how-to/major-upgrade.md.
            primary.rows("UPDATE pg_attribute SET attoptions = NULL WHERE attrelid >= 16384");
            Tool.through(primary).text(next.upgrade("--yes"));
        });

        upgrades.awaitAllExcept();
        assertEquals(inodes, inodes(cluster.nodes()));
        assertIntact(cluster.nodes());
        for (TestNode node : cluster.nodes()) {
            assertEquals(
                    Disks.of(node) + "/fast",
                    node.text("SELECT pg_tablespace_location(oid) FROM pg_tablespace WHERE spcname = 'fast'"));
        }
    }

    @Test
    void when_replication_is_asynchronous_then_the_upgrade_loses_no_commit() throws Exception {
        create(3, Map.of("pgraft.durability", "async"));
        start(0);
        List<String> inodes = inodes(cluster.nodes());
        underLoad(load -> upgrades.run());
        upgrades.awaitAllExcept();
        assertEquals(inodes, inodes(cluster.nodes()));
        assertIntact(cluster.nodes());
        Await.value(
                "commits wait for no standby",
                () -> cluster.primary().text("SHOW synchronous_standby_names"),
                String::isEmpty);
    }

    @Test
    @Tag("postgres17")
    void when_the_owner_of_a_database_is_hostile_then_it_gains_no_privileges_and_cannot_keep_clients_waiting()
            throws Exception {
        create(2, UnusualDefaults.with(Map.of()));
        start(1);
        HostileRole mallory = HostileRole.in(cluster);
        String odd = "\"host=x '\\ $(false) `false` | ä\"\"; --\"";
        mallory.run(
                "postgres",
                "CREATE DATABASE " + odd,
                "CREATE UNLOGGED TABLE " + odd + " ()",
                """
                CREATE FUNCTION endless(int) RETURNS int IMMUTABLE LANGUAGE plpgsql SET search_path = pg_catalog AS $$
                BEGIN
                    WHILE current_setting('default_statistics_target') = '1' LOOP
                        BEGIN PERFORM pg_sleep(1); EXCEPTION WHEN query_canceled THEN END;
                    END LOOP;
                    RAISE 'refused as %', current_user;
                END $$
                """,
                "CREATE TABLE \"a\n; b\" AS SELECT 1 AS n",
                "CREATE STATISTICS slow ON (endless(n)) FROM \"a\n; b\"");
        mallory.changeSettings(odd);
        for (String setting : List.of(
                "default_transaction_read_only = on",
                "statement_timeout = 1",
                "lock_timeout = 1",
                "idle_session_timeout = 1",
                "idle_in_transaction_session_timeout = 1")) {
            mallory.run("template1", "ALTER DATABASE " + odd + " SET " + setting);
        }
        if (cluster.primary().truth("SELECT current_setting('server_version_num')::int >= 170000")) {
            mallory.run("template1", "ALTER DATABASE " + odd + " SET transaction_timeout = 1");
        }
        List<String> calls = mallory.calls();

        upgrades.rehearse();
        assertContains(upgrades.await("failed"), "could run functions of other roles as a superuser", "endless");
        upgrades.run("trust_functions=on");

        assertContains(upgrades.await("done"), "are incomplete", "refused as mallory");
        assertEquals("upgraded", cluster.elections().get(0).get(1));
        cluster.primary().rows("DROP DATABASE " + odd);
        cluster.primary().rows("DROP TABLE " + odd);
        mallory.assertNoCallsSince(calls);
    }
}
