package org.pgraft.scenarios.failover;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.pgraft.faults.NodeClock;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.JoinedCluster;
import org.pgraft.harness.Machines;
import org.pgraft.harness.PausedReceivers;
import org.pgraft.harness.TableLoad;
import org.pgraft.harness.TestNode;
import org.pgraft.harness.WaitingCommit;
import org.pgraft.scenarios.ClusterTest;
import org.pgraft.shared.credentials.CertifiedKey;

/** Clusters of {@code pgraft init} that are as old as they would be after many years. */
final class OldClusterTest extends ClusterTest {
    /** 0x4FE. The next ones have letters, and then only digits, which could be taken for a decimal number. */
    private static final int TIMELINE = 1278;

    private static final Duration UPTIME = Duration.ofDays(10 * 365);

    private final List<NodeClock> clocks = new ArrayList<>();
    private FailoverCluster cluster;

    private void install(Map<String, String> settings) throws Exception {
        cluster = JoinedCluster.installed(3, settings);
        closeAfterTest(cluster.cluster());
    }

    @Test
    void when_timelines_wal_and_transaction_ids_are_high_then_failover_and_rewind_work() throws Exception {
        install(Map.of("pgraft.standby_timeout", "5s", "fsync", "on"));
        age(cluster.nodes().get(0));
        cluster.form();
        cluster.primary().rows("CREATE TABLE item AS SELECT 1 number");
        cluster.awaitReplay();

        TestNode old = cluster.primary();
        PausedReceivers receivers = PausedReceivers.of(cluster);
        WaitingCommit.begin(old, "INSERT INTO item VALUES (-1)");
        cluster.kill(old);
        receivers.end();
        cluster.successorOf(old);
        cluster.start(old);
        cluster.awaitRecordedQuorum();
        assertEquals(1, old.logged("servers diverged at WAL location"), "runs of pg_rewind");
        assertEquals("1", Await.value("it is read", () -> old.text("SELECT sum(number) FROM item"), sum -> true));
        failOver();

        TestNode primary = cluster.primary();
        long epoch = cluster.epoch();
        assertTrue(epoch >= TIMELINE + 2, "epoch " + epoch);
        assertEquals("%08X".formatted(epoch), primary.text("SELECT left(pg_walfile_name(pg_current_wal_lsn()), 8)"));
        Await.value(
                "all servers show the timeline",
                () -> primary.text("SELECT string_agg(DISTINCT timeline::text, ' ') FROM pgraft.failover_status"),
                Long.toString(epoch)::equals);
        for (TestNode node : cluster.nodes()) {
            long files = node.number("SELECT count(*) FROM pg_ls_dir('pg_wal') name WHERE name LIKE '%.history'");
            assertTrue(files <= 100 + epoch - TIMELINE, "a promotion has written " + files + " history files");
        }
    }

    /** Gives a stopped server the history of many failovers, 170 TB of WAL, and 70,000 wraparounds of its ids. */
    private static void age(TestNode node) {
        String segment = "%08X0000ABCD000000FE".formatted(TIMELINE);
        node.host()
                .run(node.host().binaries() + "/pg_resetwal", "-l", segment, "-e", "70000", node.data())
                .orFail("pg_resetwal");
        node.write(
                node.data() + "/pg_wal/%08X.history".formatted(TIMELINE),
                IntStream.range(1, TIMELINE)
                        .mapToObj(timeline -> "%d\t%X/A0\tno recovery target specified\n".formatted(timeline, timeline))
                        .collect(Collectors.joining()));
    }

    @Test
    void when_decades_pass_while_the_servers_run_or_are_off_then_they_renew_their_certificates() throws Exception {
        install(Map.of());
        for (TestNode node : cluster.nodes()) {
            clocks.add(NodeClock.install(node, UPTIME));
        }
        setClocks(Instant.parse("2030-01-01T00:00:00Z"));
        cluster.form();

        // Signed seconds of 32 bits end now. As after a long suspension, the certificates have expired.
        Instant end = Instant.ofEpochSecond(Integer.MAX_VALUE);
        setClocks(end.minusSeconds(10));
        awaitCertificates(end);
        failOver();

        for (TestNode node : cluster.nodes()) {
            cluster.stop(node, "immediate");
        }
        // Unsigned ones have ended, too.
        Instant later = Instant.parse("2110-01-01T00:00:00Z");
        setClocks(later);
        cluster.repair();
        awaitCertificates(later);
        failOver();

        Machines.asService(cluster.primary(), "rotate", "--yes").orFail("pgraft rotate");
        TestNode primary = cluster.primary();
        TestNode standby = cluster.standbys().get(0);
        Machines.asService(primary, "remove", standby.name()).orFail("pgraft remove");
        String token =
                Machines.asService(primary, "token").orFail("pgraft token").text();
        Machines.asService(standby, Machines.join(standby, primary, Machines.token(token)))
                .orFail("pgraft join");
        cluster.assertSameData();
        assertEquals(
                "2110",
                primary.text("SELECT extract(year FROM max(happened_at) + '1 day') FROM pgraft.failover_history"));
    }

    private void setClocks(Instant time) throws InterruptedException {
        long seconds = Duration.between(Instant.now().plus(UPTIME), time).toSeconds();
        for (NodeClock clock : clocks) {
            // A busy machine can miss the time of the change.
            Await.until("the clock is set", () -> {
                clock.setWallClock(seconds);
                return true;
            });
        }
    }

    /** Waits until no server warns, and a client with the root certificate accepts each of them. */
    private void awaitCertificates(Instant now) throws Exception {
        for (TestNode node : cluster.nodes()) {
            String own = Machines.credentials(node) + "/member.pem";
            Await.value(
                    node + " has renewed its certificate",
                    () -> CertifiedKey.parse(node.host().run("cat", own).text())
                            .getNotAfter()
                            .toInstant(),
                    expiry -> expiry.isAfter(now.plus(Duration.ofDays(300))));
            String root = Machines.credentials(node) + "/root.crt";
            node.host()
                    .run(
                            "openssl",
                            "verify",
                            "-attime",
                            "" + now.getEpochSecond(),
                            "-CAfile",
                            root,
                            "-untrusted",
                            own,
                            own)
                    .orFail("openssl verify");
            Await.value(node + " has no warning", () -> node.text("SHOW pgraft.problem"), String::isEmpty);
        }
        cluster.awaitRecordedQuorum();
    }

    private void failOver() throws Exception {
        TableLoad.during(cluster, 2, 50, load -> {
                    load.awaitMore(10);
                    TestNode old = cluster.primary();
                    cluster.kill(old);
                    cluster.successorOf(old).put("key", "value");
                    cluster.start(old);
                    cluster.awaitRecordedQuorum();
                    load.awaitMore(10);
                })
                .assertKept();
        cluster.primary().rows("DROP TABLE load");
        cluster.assertSameData();
    }
}
