package org.pgraft.scenarios.operations;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.pgraft.scenarios.MachinesFixture.assertContains;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.harness.NodeHost;
import org.pgraft.harness.Output;
import org.pgraft.harness.StalledClient;
import org.pgraft.harness.TestNode;

/** The checks and the rehearsal of a major upgrade report what would fail, while clients work. */
final class UpgradeRehearsalTest extends UpgradeFixture {
    private static final List<String> SCHEMA_CHANGES = List.of(
            "CREATE TABLE brief (number serial PRIMARY KEY, name text)",
            "CREATE TEMP TABLE own AS TABLE item",
            "INSERT INTO brief (name) SELECT name FROM own",
            "UPDATE item SET name = md5(name) WHERE number % 50 = 0",
            "VACUUM item",
            "VACUUM FULL pg_class",
            "TRUNCATE brief RESTART IDENTITY",
            "DROP TABLE brief, own");

    private String rehearsal(String... options) throws InterruptedException {
        upgrades.rehearse(options);
        return upgrades.await("failed");
    }

    @Test
    void when_an_upgrade_would_fail_then_the_rehearsal_says_why_and_clients_notice_nothing() throws Exception {
        create(
                2,
                Map.of(
                        "max_prepared_transactions",
                        "2",
                        "wal_level",
                        "logical",
                        "archive_mode",
                        "on",
                        "archive_command",
                        "true"));
        start(1);
        TestNode primary = cluster.primary();
        long epoch = cluster.epoch();
        underLoad(load -> {
            assertContains(rehearsal("programs=/missing"), "n1: error", "n2: error", "is not installed in /missing");
            reportsAllObstaclesAtOnce(primary);
            reportsSchemaThatCannotBeRestored(primary);
            repeatDuring(
                    primary.connect(),
                    SCHEMA_CHANGES,
                    () -> assertContains(rehearsal("max_pause=1"), "the pause would be longer than 1 s"));
            assertEquals(0, load.endedSessions(), load.errors()::toString);
        });
        assertEquals(epoch, cluster.epoch());
        awaitCleaned();
        assertIntact(cluster.nodes());
    }

    private void reportsAllObstaclesAtOnce(TestNode primary) throws Exception {
        primary.set("archive_command", "cat %p >/dev/null");
        primary.reload();
        primary.rows("SELECT pg_create_logical_replication_slot('unread', 'pgoutput')");
        primary.rows("SELECT pg_create_physical_replication_slot('outside')");
        primary.rows("SELECT pg_replication_origin_create('applier')");
        primary.rows("CREATE TABLE information_schema.skipped (n int)");
        primary.rows("CREATE EXTENSION citext; UPDATE pg_extension SET extversion = '0.1' WHERE extname = 'citext'");
        primary.rows("CREATE ROLE app; ALTER ROLE app SET session_preload_libraries = auto_explain, audit");
        primary.rows("BEGIN; INSERT INTO item DEFAULT VALUES; PREPARE TRANSACTION 'open'");

        assertContains(
                rehearsal(),
                "error: there are prepared transactions (1)",
                "cannot update extension citext from 0.1 to",
                "library \"audit\" in session_preload_libraries of role app is not installed",
                "would lose replication origin \"applier\"",
                "would lose the rows of tables in database \"postgres\": information_schema.skipped",
                "replication slot \"unread\"",
                "warning: replication slot \"outside\" will be lost",
                "error: archive_command would mix the WAL of both releases");

        primary.set("archive_command", "true");
        primary.reload();
        primary.rows("SELECT pg_replication_origin_drop('applier')");
        primary.rows("DROP TABLE information_schema.skipped");
        primary.rows("DROP EXTENSION citext; ALTER ROLE app SET session_preload_libraries = auto_explain");
        primary.rows("COMMIT PREPARED 'open'");
        primary.rows("SELECT pg_drop_replication_slot('unread')");
    }

    @Test
    @Tag("postgres17")
    void when_the_reader_of_a_slot_confirms_rarely_then_the_rehearsal_fails_until_it_confirms_each_second()
            throws Exception {
        create(2, Map.of("wal_level", "logical"));
        start(1);
        TestNode primary = cluster.primary();
        Assumptions.assumeTrue(primary.number("SHOW server_version_num") >= 170000, "needs PostgreSQL 17");
        primary.rows("SELECT pg_create_logical_replication_slot('feed', 'test_decoding')");
        try (StalledClient reader = StalledClient.connectForReplication(primary)) {
            reader.send("START_REPLICATION SLOT feed LOGICAL 0/0").await("WalSenderWaitForWal");
            primary.rows("INSERT INTO item DEFAULT VALUES");
            assertContains(rehearsal(), "replication slot \"feed\" confirms too rarely", "each second");
        }

        // A subscription confirms often enough.
        NodeHost host = primary.host();
        TestNode subscriber = cluster.cluster().addServer("subscriber", Map.of("wal_retrieve_retry_interval", "1s"));
        primary.rows("CREATE PUBLICATION items FOR TABLE item");
        subscriber.rows("CREATE TABLE item (number int PRIMARY KEY, name text)");
        subscriber.rows("CREATE SUBSCRIPTION items CONNECTION 'host=%s port=%d user=postgres' PUBLICATION items"
                        .formatted(host.address(), host.serverPort())
                + " WITH (failover, copy_data = off)");
        String reader = "setsid \"$0/pg_recvlogical\" -h $1 -p $2 -U postgres -d postgres -S feed --start"
                + " -F 1 -s 1 -f /dev/null </dev/null >/dev/null 2>&1 & echo $!";
        String pid = host.run("sh", "-c", reader, host.binaries(), host.address(), Integer.toString(host.serverPort()))
                .orFail("pg_recvlogical")
                .text()
                .strip();
        try {
            Await.until(
                    "the slot has the new reader",
                    () -> primary.truth(
                            "SELECT count(*) = 1 FROM pg_stat_replication WHERE application_name = 'pg_recvlogical'"));
            upgrades.run();
        } finally {
            host.run("sh", "-c", "kill $0", pid);
        }
        assertEquals(1, primary.number("SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'feed'"));
        primary.rows("INSERT INTO item (name) VALUES ('later')");
        Await.until("the subscriber continues", () -> subscriber.number("SELECT count(*) FROM item") == 1);
    }

    /** {@code pg_upgrade --check} accepts this schema. */
    private void reportsSchemaThatCannotBeRestored(TestNode primary) throws Exception {
        primary.rows("""
                CREATE FUNCTION same(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN $1; END';
                CREATE INDEX odd_index ON item (same(number));
                ALTER FUNCTION same VOLATILE
                """);
        assertContains(rehearsal(), "pg_upgrade has failed", "odd_index", "must be marked IMMUTABLE");
        primary.rows("DROP FUNCTION same CASCADE");
    }

    @Test
    void when_an_extension_has_no_update_path_then_the_upgrade_works_after_it_is_dropped() throws Exception {
        create(1, Map.of());
        start(0);
        TestNode primary = cluster.primary();
        primary.rows("CREATE EXTENSION citext; UPDATE pg_extension SET extversion = '0.1' WHERE extname = 'citext'");
        assertContains(rehearsal(), "cannot update extension citext");

        primary.rows("DROP EXTENSION citext");
        upgrades.run();
        assertIntact(cluster.nodes());
    }

    @Test
    void when_the_new_release_lacks_an_extension_then_each_member_reports_it_until_it_is_dropped() throws Exception {
        create(2, Map.of());
        start(1);
        String programs = upgrades.withoutExtension("amcheck");
        cluster.awaitReplay();

        String findings = rehearsal(programs);

        for (TestNode node : cluster.nodes()) {
            assertContains(
                    findings,
                    node.name() + ": error: extension \"amcheck\" is not installed for PostgreSQL",
                    node.name() + ": error: library \"$libdir/amcheck\" is not installed for PostgreSQL");
        }
        cluster.primary().rows("DROP EXTENSION amcheck");
        cluster.awaitReplay();
        upgrades.prepare(programs);
    }

    @Test
    void when_the_only_member_lacks_disk_space_then_it_is_upgraded_after_space_was_freed() throws Exception {
        create(1, Map.of());
        TestNode node = cluster.nodes().get(0);
        String disk = node.host().directory() + "/small";
        node.host().run("mkdir", disk).orFail("mkdir");
        Output mount = node.host().mountMemory(disk, 400);
        Assumptions.assumeTrue(mount.status() == 0, "cannot mount a file system: " + mount.text());
        node.host()
                .run(
                        "sh",
                        "-ec",
                        "mv $1/pg_wal $2; ln -s $2/pg_wal $1; fallocate -l 300M $2/other",
                        "sh",
                        node.data(),
                        disk)
                .orFail("moving the WAL");
        start(0);
        underLoad(load -> {
            assertContains(rehearsal(), "of free disk space in \"" + node.data() + "/pg_wal\"");
            node.host().run("rm", disk + "/other").orFail("rm");
            upgrades.run();
        });
        node.host().run("test", "-L", node.data() + "/pg_wal").orFail("the WAL stays on its disk");
        assertIntact(cluster.nodes());
        awaitCleaned();
    }
}
