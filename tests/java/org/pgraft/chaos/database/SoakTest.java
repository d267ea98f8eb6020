package org.pgraft.chaos.database;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.pgraft.chaos.RoundResult;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.JoinedCluster;
import org.pgraft.harness.Load;
import org.pgraft.harness.LogsOnFailure;
import org.pgraft.harness.Machines;
import org.pgraft.harness.PausedReceivers;
import org.pgraft.harness.TestNode;

/**
 * "make soak": runs one cluster under load for a long time, with one operation in each round. One member never
 * restarts, so that its leaks add up. A primary restarts when it is replaced, so this member stays a standby.
 */
@Tag("soak")
@ExtendWith(LogsOnFailure.class)
final class SoakTest {
    /** Lower limits for the logs and the history of keys, so that the warm-up reaches them. */
    private static final Map<String, String> SETTINGS = Map.of(
            "max_prepared_transactions", "20",
            "pgraft.log_level", "info",
            "max_wal_size", "128MB",
            "checkpoint_timeout", "30s",
            "pgraft.snapshot_interval", "1000",
            "pgraft.compaction_threshold", "1000");

    private enum Operation {
        FAILOVER,
        CONFIGURATION,
        SWITCHOVER,
        ROTATION
    }

    private final Duration time = Duration.ofMinutes(Long.getLong("pgraft.soak.minutes", 90));
    private final Duration interval = Duration.ofSeconds(Long.getLong("pgraft.soak.interval", 60));
    private final Random random = new Random();
    private FailoverCluster cluster;
    private TestNode steady;

    @Test
    void when_a_cluster_runs_for_a_long_time_then_no_commit_is_lost_and_nothing_keeps_growing() throws Exception {
        Path directory = Files.createDirectories(Path.of(System.getenv("PGRAFT_TARGET"), "soak"));
        Files.deleteIfExists(directory.resolve("soak.svg"));
        cluster = JoinedCluster.installed(3, SETTINGS);
        steady = cluster.nodes().get(2);
        steady.set("pgraft.failover_priority", "1");
        cluster.form();
        SoakCurves curves = new SoakCurves();
        System.out.println("the results are in " + directory);
        try {
            run(curves, directory);
        } catch (Exception | AssertionError e) {
            LogsOnFailure.save(cluster.cluster(), directory.resolve("logs"));
            throw e;
        } finally {
            cluster.cluster().close();
        }
        assertEquals(List.of(), curves.problems());
    }

    private void run(SoakCurves curves, Path directory) throws Exception {
        String start = startOfSteady();
        long end = System.nanoTime() + time.toNanos();
        for (int number = 1; System.nanoTime() - end < 0; number++) {
            Operation operation = Operation.values()[(number - 1) % Operation.values().length];
            curves.addOutage(
                    Operation.FAILOVER == operation || Operation.SWITCHOVER == operation
                            ? "new primary"
                            : "same primary",
                    round(number, operation));
            assertEquals(start, startOfSteady(), steady + " has restarted");
            for (TestNode node : cluster.nodes()) {
                curves.measure(node, node.name() + (node == steady ? " (never restarts)" : ""));
            }
            assertTrue(curves.save(directory), "gnuplot has not drawn the picture");
        }
    }

    /** A server that restarts in place keeps its PID. Each start of the engine changes the identity file. */
    private String startOfSteady() throws Exception {
        return steady.text("SELECT pg_postmaster_start_time()") + ", worker " + steady.worker() + ", "
                + steady.host()
                        .run("grep", "^run\\b", steady.engineData() + "/identity")
                        .orFail("grep")
                        .text();
    }

    /** Checks all answers, deletes the data of the clients, and returns the longest time without commits. */
    private double round(int number, Operation operation) throws Exception {
        long end = System.nanoTime() + interval.toNanos();
        DatabaseRound round = new DatabaseRound(
                number,
                cluster,
                operation == Operation.CONFIGURATION ? ConfigOperators.Work.RELOADS : ConfigOperators.Work.NONE,
                Await.DEADLINE,
                random);
        Load keys = Load.during(cluster.nodes(), cluster.nodes().size(), load -> {
            load.slowDown();
            load.expectRecoveryConflicts();
            RoundResult result = round.run(operation.toString(), () -> {
                String evidence = carryOut(operation);
                TimeUnit.NANOSECONDS.sleep(end - System.nanoTime());
                return evidence;
            });
            System.out.println(result + "; " + load.count() + " keys");
            assertEquals(List.of(), result.violations());
        });
        assertTrue(keys.count() > 0, "no key was written");
        keys.assertKept(cluster.nodes());
        // The next round writes the same keys, and must not find these.
        Await.accepted(
                "the keys are deleted",
                () -> steady.rows("SELECT pgraft_kv_delete_prefix('load/'), pgraft_kv_delete_prefix('register/')"));
        cluster.awaitRecordedQuorum();
        return round.longestGap();
    }

    private String carryOut(Operation operation) throws Exception {
        TestNode primary = cluster.primary();
        assertTrue(primary != steady, steady + " has become the primary in a failover that was not planned");
        TestNode other = cluster.cluster().others(primary, steady).get(0);
        return switch (operation) {
            case FAILOVER -> {
                // The server with the most WAL wins.
                PausedReceivers behind = PausedReceivers.of(List.of(steady));
                primary.rows("COMMENT ON SCHEMA chaos IS 'only one standby has this commit'");
                cluster.kill(primary);
                behind.end();
                TestNode successor = cluster.successorOf(primary);
                cluster.start(primary);
                yield primary + " killed, " + successor + " took over";
            }
            case SWITCHOVER -> {
                cluster.makePrimary(other);
                yield other + " took over";
            }
            case CONFIGURATION -> {
                // Otherwise it would never run the code of a leader.
                cluster.makeLeader(steady);
                yield steady + " became the leader";
            }
            case ROTATION -> {
                Machines.asService(steady, "rotate", "--yes").orFail("pgraft rotate");
                yield "credentials rotated";
            }
        };
    }
}
