package org.pgraft.bench;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.JoinedCluster;
import org.pgraft.harness.LogsOnFailure;
import org.pgraft.harness.Machines;
import org.pgraft.harness.MergedLog;
import org.pgraft.harness.Session;
import org.pgraft.harness.TableLoad;
import org.pgraft.harness.TestNode;

/**
 * Counts needless work of the two other workers between the last commit of a primary and the first one of its
 * successor. A regular task can begin just before they notice the failure, so an outage is repeated if it contains any.
 */
@Tag("guard")
@ExtendWith(LogsOnFailure.class)
final class OutageGuardTest {
    private static final int ATTEMPTS = 3;
    private static final List<String> WORK = List.of(
            "completed a TLS handshake", "verifying the certificate", "testing the connections", "beginning a trial");

    private static FailoverCluster cluster;

    @BeforeAll
    static void start() throws Exception {
        cluster = JoinedCluster.formed(Map.of(
                "pgraft.log_level", "debug",
                "log_min_messages", "debug1",
                "log_timezone", "GMT",
                "pgraft.jvm_options", "-Xlog:class+load:file=classes.log::filecount=0"));
    }

    @AfterAll
    static void end() {
        if (cluster != null) {
            cluster.cluster().close();
        }
    }

    @ParameterizedTest
    @EnumSource(names = {"KILL", "SWITCHOVER"})
    void when_the_primary_changes_then_the_other_workers_do_only_what_is_necessary(Cause cause) throws Exception {
        List<String> found = workDuringOutage(cause);
        for (int attempt = 1; attempt < ATTEMPTS && !found.isEmpty(); attempt++) {
            System.out.println(cause + ": " + found);
            found = workDuringOutage(cause);
        }
        assertEquals(List.of(), found);

        // A worker verifies its first certificate before it knows its log level.
        TestNode standby = cluster.standbys().get(0);
        String certificate = Machines.credentials(standby) + "/member.pem";
        standby.host().run("sh", "-c", "echo >>\"$0\"", certificate).orFail("echo");
        standby.reload();
        for (String work : WORK) {
            Await.until(
                    "\"" + work + "\" is logged at other times",
                    () -> cluster.nodes().stream().anyMatch(node -> node.logged(work) > 0));
        }
    }

    private static List<String> workDuringOutage(Cause cause) throws Exception {
        awaitRest();
        TestNode old = cluster.primary();
        List<TestNode> others = cluster.standbys();
        try (Session session = cluster.connect()) {
            session.run("DROP TABLE IF EXISTS load");
        }
        TableLoad.Gap gap = TableLoad.during(cluster, 2, Failovers.PAUSE_MILLIS, running -> {
                    running.awaitMore(Failovers.ROWS);
                    running.resetGap();
                    cause.end.run(cluster, old);
                    running.awaitMore(Failovers.ROWS);
                })
                .longestGap();
        cause.repair.run(cluster, old);
        cluster.awaitStreaming();
        for (TestNode node : others) {
            String classes = node.text("SELECT pg_read_file('classes.log')");
            assertTrue(classes.contains("SSLEngine") && !classes.contains("PBKDF2"), node + " has derived a key");
        }
        Instant end = gap.begin().plus(gap.length());
        List<String> lines = MergedLog.between(others, gap.begin(), end);
        assertTrue(lines.stream().anyMatch(line -> line.contains("selected new timeline")), "this is not the outage");
        return lines.stream()
                .filter(line -> WORK.stream().anyMatch(line::contains))
                .toList();
    }

    /** After its start, a member prepares its connections, and then tests them. */
    private static void awaitRest() throws Exception {
        cluster.awaitStreaming();
        TestNode primary = cluster.primary();
        cluster.makeLeader(primary);
        Await.until(
                "each member has tested its connections",
                () -> primary.number("SELECT count(*) FROM pgraft_failover_status(), jsonb_each(connections::jsonb)")
                        == 6);
    }
}
