package org.pgraft.scenarios.consensus;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.Output;
import org.pgraft.harness.PooledCluster;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.ClusterTest;

/** The disks of servers are full for a while. When there is space again, the cluster recovers by itself. */
final class FullDiskTest extends ClusterTest {
    @RegisterExtension
    static final PooledCluster CLUSTER = new PooledCluster();

    private static void script(TestNode node, String text) {
        node.host().run("sh", "-c", text, "sh", node.data(), disk(node)).orFail(text);
    }

    private static String disk(TestNode node) {
        return node.host().directory() + "/small";
    }

    /** Moves the data directory and the pgraft directory of a server to a small file system in memory. */
    private static void moveToSmallDisk(FailoverCluster cluster, TestNode node) throws InterruptedException {
        if (node.host().run("test", "-e", disk(node)).status() != 0) {
            cluster.stop(node, "fast");
            script(node, "mkdir \"$2\"");
            Output mount = node.host().mountMemory(disk(node), 600);
            if (mount.status() != 0) {
                // otherwise the next test would fill the disk of this machine
                script(node, "rmdir \"$2\"");
            }
            Assumptions.assumeTrue(mount.status() == 0, "cannot mount a file system: " + mount.text());
            script(node, "for i in \"$1\" \"$1.pgraft\"; do mv \"$i\" \"$2\" && ln -s \"$2/${i##*/}\" \"$i\"; done");
            cluster.start(node);
        }
    }

    private static void fill(TestNode node) {
        script(node, "dd if=/dev/zero of=\"$2/filler\" bs=64k 2>/dev/null || true");
    }

    private static void free(TestNode node) {
        script(node, "rm \"$2/filler\"");
    }

    @Test
    void when_the_disk_of_a_standby_was_full_then_it_continues_without_a_new_copy(FailoverCluster cluster)
            throws Exception {
        TestNode primary = cluster.primary();
        TestNode standby = cluster.standbys().get(0);
        moveToSmallDisk(cluster, standby);
        cluster.awaitRecordedQuorum();
        long copies = standby.logged("copying the primary");
        fill(standby);
        primary.rows("CREATE TABLE item AS SELECT i, repeat('x', 1000) AS text FROM generate_series(1, 100000) AS i");
        Await.until(
                "the standby has stopped streaming",
                () -> primary.truth("SELECT count(*) < 2 FROM pg_stat_replication WHERE state = 'streaming'"));
        primary.rows("CHECKPOINT");
        free(standby);
        cluster.awaitStreaming();
        assertEquals(copies, standby.logged("copying the primary"));
    }

    /** Sessions can still read, but not add data. */
    @Test
    @Tag("ci")
    void when_only_the_disk_of_the_data_is_full_then_a_standby_takes_over(FailoverCluster cluster) throws Exception {
        TestNode full = cluster.standbys().get(0);
        moveToSmallDisk(cluster, full);
        cluster.stop(full, "fast");
        script(full, """
            mv "$1/pg_wal" "$2.wal" && ln -s "$2.wal" "$1/pg_wal"
            rm "$1.pgraft" && mv "$2/${1##*/}.pgraft" "$1.pgraft"
            """);
        cluster.start(full);
        cluster.awaitRecordedQuorum();
        cluster.makePrimary(full);
        cluster.awaitRecordedQuorum();

        fill(full);
        TestNode successor = Await.value("a standby takes over", cluster::primary, found -> !found.equals(full));
        assertTrue(successor.truth(
                "SELECT count(*) > 0 FROM pgraft.failover_history WHERE old_primary = ? AND reason = 'unusable'",
                full.name()));
        free(full);
        cluster.repair();
        cluster.awaitStreaming();

        cluster.stop(full, "fast");
        script(full, """
            rm "$1/pg_wal" && mv "$2.wal" "$1/pg_wal"
            mv "$1.pgraft" "$2" && ln -s "$2/${1##*/}.pgraft" "$1.pgraft"
            """);
        cluster.start(full);
    }

    /** The data directory and the pgraft directory often share a disk. */
    @Test
    void when_the_disk_of_a_member_is_full_then_it_can_still_become_the_leader(FailoverCluster cluster)
            throws Exception {
        TestNode member = cluster.standbys().get(0);
        moveToSmallDisk(cluster, member);
        cluster.awaitRecordedQuorum();
        awaitReserve(member);
        fill(member);
        try {
            member.signal(member.worker(), "TERM");
            Await.until(
                    "the member becomes the leader",
                    () -> member.leads()
                            || cluster.primary().truth("SELECT pgraft_transfer_leadership(?)", member.number()));
        } finally {
            free(member);
        }
        awaitReserve(member);
    }

    private static void awaitReserve(TestNode member) throws InterruptedException {
        Await.until(
                "disk space is reserved",
                () -> member.host()
                                .run("test", "-s", member.data() + ".pgraft/reserve")
                                .status()
                        == 0);
    }

    @Test
    void when_the_disks_of_all_servers_were_full_then_there_is_a_primary_again(FailoverCluster cluster)
            throws Exception {
        for (TestNode node : cluster.nodes()) {
            moveToSmallDisk(cluster, node);
            cluster.awaitRecordedQuorum();
        }
        TestNode primary = cluster.primary();
        primary.rows("CREATE TABLE item AS SELECT 1 AS number");
        long process = primary.number("SELECT pid FROM pg_stat_activity WHERE backend_type = 'background writer'");
        long before = primary.logged("No space left on device");
        cluster.nodes().forEach(FullDiskTest::fill);
        // the server and its engine restart while the disk is full
        primary.signal(process, "KILL");
        Await.until(primary + " reports the full disk", () -> primary.logged("No space left on device") > before);
        cluster.nodes().forEach(FullDiskTest::free);
        assertEquals(1, cluster.primary().number("SELECT number FROM item"));
        cluster.awaitStreaming();
    }
}
