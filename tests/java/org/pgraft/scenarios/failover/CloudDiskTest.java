package org.pgraft.scenarios.failover;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.sql.SQLException;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.FutureTask;
import java.util.regex.Pattern;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.pgraft.database.health.Activity;
import org.pgraft.harness.Await;
import org.pgraft.harness.CloudDisk;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.PooledCluster;
import org.pgraft.harness.Session;
import org.pgraft.harness.TableLoad;
import org.pgraft.harness.TestNode;
import org.pgraft.node.runtime.EngineThreads;
import org.pgraft.scenarios.ClusterTest;

/** The primary has much data in its buffers, and its disk would need a long time to write or read it. */
final class CloudDiskTest extends ClusterTest {
    private static final String NO_CHECKPOINT = "shutting down without a checkpoint";
    private static final TableLoad.Timeouts PATIENT = new TableLoad.Timeouts(10, 120);

    /** A checkpoint of the dirty buffers takes about 15 seconds. */
    private static final int OPERATIONS = 200;

    private static final Map<String, String> SETTINGS = Map.of(
            "fsync",
            "on",
            "shared_buffers",
            "128MB",
            "autovacuum",
            "off",
            "wal_level",
            "logical",
            "archive_mode",
            "on",
            "archive_command",
            "touch ../archived_%f",
            "pgraft.log_level",
            "info");

    @RegisterExtension
    static final PooledCluster CLUSTER = new PooledCluster(SETTINGS);

    private FailoverCluster cluster;
    private TestNode primary;

    /** The table has 48 MB, with one row on each page. */
    @BeforeEach
    void createTable(FailoverCluster shared) throws Exception {
        cluster = shared;
        primary = cluster.primary();
        primary.rows("CREATE TABLE page (number int, filler char(800) DEFAULT '') WITH (fillfactor = 10)");
        primary.rows("INSERT INTO page SELECT generate_series(1, 6000)");
        primary.rows("VACUUM page");
        primary.rows("CHECKPOINT");
        dirtyEverySecondPage();
        cluster.awaitReplay();
    }

    private void dirtyEverySecondPage() throws SQLException {
        primary.rows("UPDATE page SET number = -number WHERE number % 2 = 0");
    }

    private CloudDisk limitDisk() throws Exception {
        assumeTrue(CloudDisk.obstacle().isEmpty(), () -> CloudDisk.obstacle().orElseThrow());
        cluster.makeLeader(primary);
        return new CloudDisk(primary, OPERATIONS);
    }

    @Test
    @Tag("ci")
    void when_a_checkpoint_fills_the_queue_of_the_disk_then_there_is_no_election_and_no_session_ends()
            throws Exception {
        long epoch = cluster.epoch();
        CloudDisk disk = limitDisk();
        try (Session operator = primary.connect("postgres", PATIENT.connect(), PATIENT.response())) {
            operator.run("SET pgraft.command_timeout = '2min'");
            TableLoad load = TableLoad.during(cluster, 2, 100, PATIENT, running -> {
                running.awaitMore(2);
                // Unlike the command CHECKPOINT, this writes at full speed.
                FutureTask<?> checkpoint = new FutureTask<>(() -> primary.rows("SELECT pg_backup_start('b', true)"));
                new Thread(checkpoint).start();
                while (!checkpoint.isDone()) {
                    // The Raft log waits in the same queue.
                    operator.run("SELECT pgraft_kv_put('key', 'value'), pg_sleep(0.5)");
                }
                checkpoint.get();
                running.awaitMore(2);
            });
            assertEquals(List.of(), load.errors());
        } finally {
            disk.remove();
        }
        assertEquals(epoch, cluster.epoch());
    }

    @Test
    void when_many_buffers_are_dirty_then_a_switchover_writes_none_and_archive_and_subscriber_miss_nothing()
            throws Exception {
        String changes = primary.host().directory() + "/changes";
        primary.rows("SELECT pg_create_logical_replication_slot('changes', 'test_decoding')");
        primary.host()
                .run(
                        "sh",
                        "-c",
                        "setsid \"$@\" >/dev/null 2>&1 &",
                        "sh",
                        primary.host().binaries() + "/pg_recvlogical",
                        "-h",
                        primary.host().address(),
                        "-p",
                        Integer.toString(primary.host().serverPort()),
                        "-U",
                        "postgres",
                        "-d",
                        "postgres",
                        "--slot=changes",
                        "--start",
                        "--no-loop",
                        "--file=" + changes)
                .orFail("pg_recvlogical");
        Await.until(
                "the subscriber streams",
                () -> primary.truth("SELECT active FROM pg_replication_slots WHERE slot_name = 'changes'"));
        long skipped = primary.logged(NO_CHECKPOINT);
        long rewinds = primary.logged(Activity.REWINDING.text());
        long epoch = cluster.epoch();
        primary.rows("CREATE TABLE load (number int PRIMARY KEY,"
                + " wal text DEFAULT pg_walfile_name(pg_current_wal_insert_lsn()))");

        TableLoad load = TableLoad.during(cluster, 2, 10, PATIENT, running -> {
            running.awaitMore(10);
            primary.rows("SELECT pgraft_switchover(accept_slot_loss => true)");
            cluster.successorOf(primary);
            running.awaitMore(10);
        });

        load.assertKept();
        assertEquals(skipped + 1, primary.logged(NO_CHECKPOINT));
        assertEquals("switchover", cluster.elections().get(0).get(1));
        List<String> old = cluster.primary()
                .rows("SELECT count(*), max(wal) FROM load WHERE starts_with(wal, ?)", "%08X".formatted(epoch))
                .get(0);
        assertEquals(
                old.get(0),
                primary.host()
                        .run("grep", "-c", "public.load: INSERT", changes)
                        .text()
                        .strip());
        primary.host()
                .run("ls", primary.host().directory() + "/archived_" + old.get(1))
                .orFail("the last WAL file is archived");
        cluster.awaitStreaming();
        assertEquals(rewinds, primary.logged(Activity.REWINDING.text()));
        primary.rows(
                "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name = 'changes'");
    }

    @Test
    void when_one_standby_remains_then_a_switchover_writes_the_buffers_while_clients_commit() throws Exception {
        TestNode target = cluster.standbys().get(0);
        cluster.stop(cluster.standbys().get(1), "fast");
        cluster.awaitQuorumOf(primary, target);

        assertCheckpointLeavesRoom(() -> cluster.switchOver(primary));
    }

    @Test
    void when_a_standby_copies_the_primary_then_the_buffers_are_written_while_clients_commit() throws Exception {
        TestNode standby = cluster.standbys().get(0);
        cluster.stop(standby, "fast");
        cluster.recreate(standby);
        SETTINGS.forEach(standby::set);

        assertCheckpointLeavesRoom(() -> {
            cluster.start(standby);
            cluster.awaitStreaming();
        });
    }

    @Test
    void when_an_operator_requests_a_checkpoint_then_the_buffers_are_written_while_clients_commit() throws Exception {
        assertCheckpointLeavesRoom(() -> primary.rows("CHECKPOINT"));
    }

    /** Only the checkpointer can fill the queue of the disk. It logs how many buffers were left for it. */
    private void assertCheckpointLeavesRoom(EngineThreads.Action event) throws Exception {
        int before = primary.log().length();

        TableLoad.during(cluster, 2, 100, PATIENT, running -> {
                    event.run();
                    running.awaitMore(2);
                })
                .assertKept();

        List<Integer> written = Pattern.compile("checkpoint complete: wrote (\\d+)")
                .matcher(primary.log().substring(before))
                .results()
                .map(found -> Integer.valueOf(found.group(1)))
                .toList();
        assertTrue(Collections.max(written) <= 1000, written::toString);
    }

    @Test
    @Tag("ci")
    void when_standbys_lack_the_blocks_of_the_primary_then_they_load_them_and_a_switchover_waits() throws Exception {
        TestNode target = cluster.standbys().get(0);
        TestNode restarted = cluster.standbys().get(1);
        String table = primary.text("SELECT pg_relation_filepath('page')");
        // Some kernels drop a few pages from their cache within seconds, although memory is free.
        long bytes = primary.number("SELECT pg_relation_size('page')") * 99 / 100;

        cluster.stop(restarted, "fast");
        CloudDisk.evict(restarted);
        assumeTrue(cachedBytes(restarted, table) < bytes, "the files are in memory");
        cluster.start(restarted);
        Await.value("the table is in memory", () -> cachedBytes(restarted, table), cached -> cached >= bytes);
        Await.until(
                "the status shows a warm standby",
                () -> primary.truth(
                        "SELECT warm_percent = 100 FROM pgraft.failover_status WHERE name = ?", restarted.name()));

        CloudDisk.evict(target);
        cluster.makePrimary(target);
        long cached = cachedBytes(target, table);
        assertTrue(cached >= bytes, cached + " bytes are in memory");
    }

    private static long cachedBytes(TestNode node, String file) {
        return Long.parseLong(node.host()
                .run("fincore", "-bn", "-o", "RES", node.data() + "/" + file)
                .orFail("fincore")
                .text()
                .strip());
    }

    @Test
    void when_the_primary_is_stopped_during_a_checkpoint_then_a_standby_takes_over_before_its_end() throws Exception {
        long skipped = primary.logged(NO_CHECKPOINT);
        long begun = primary.logged("checkpoint starting");
        // A backup requests a checkpoint that is spread over minutes, as the regular ones are.
        try (Session session = primary.connect()) {
            session.run("SET statement_timeout = '1s'");
            session.failure("SELECT pg_backup_start('slow')");
        }
        Await.until("a checkpoint has begun", () -> primary.logged("checkpoint starting") > begun);
        long completed = primary.logged("checkpoint complete");

        cluster.stop(primary, "fast");

        assertEquals(3000, cluster.successorOf(primary).number("SELECT count(*) FROM page WHERE number < 0"));
        assertEquals(skipped + 1, primary.logged(NO_CHECKPOINT));
        assertEquals(completed, primary.logged("checkpoint complete"));
    }

    @Test
    void when_a_standby_has_many_unused_wal_files_then_it_removes_them_after_its_promotion() throws Exception {
        TestNode target = cluster.standbys().get(0);
        String wal = target.data() + "/pg_wal";
        String future = "%08X0000001000000".formatted(cluster.epoch());
        target.host()
                .run("sh", "-c", "cd $0 && truncate -s 16M $(seq -f $1%g 100 299)", wal, future)
                .orFail("truncate");

        cluster.makePrimary(target);

        assertTrue(target.host().run("ls", wal).text().contains("xlogtemp.spare." + future));
        Await.until(
                "the files are removed",
                () -> !target.host().run("ls", wal).text().contains(future));
    }
}
