package org.pgraft.bench;

import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.pgraft.harness.LogsOnFailure;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;

/** Measures how long writes are unavailable after the leader is killed or stopped. */
final class Outages {
    private static final int KILLS = 30;
    private static final int STOPS = 10;
    private static final long MARGIN_MILLIS = 500;

    /** Time for a restarted member to catch up, and for its JVM to compile the most used code. */
    private static final long REST_MILLIS = 5000;

    /** Not accepted, or outcome unknown. */
    private static final Set<String> NOT_ACKNOWLEDGED = Set.of("PGR01", "08007");

    private final Bench bench;

    Outages(Bench bench) {
        this.bench = bench;
    }

    void run() throws Exception {
        int kills = bench.options().outages().orElse(KILLS);
        try (TestCluster cluster = TestCluster.started(3, bench.settings())) {
            List<Double> killed = new ArrayList<>();
            for (int i = 0; i < kills; i++) {
                killed.add(outage(cluster, TestNode::kill));
            }
            String what = "time without writes after kill -9 of the leader (" + killed.size() + " runs)";
            bench.add(Row.limited(what + ", median", 0.4, Sample.median(killed), "s"));
            bench.add(Row.limited(what + ", worst", 4, Collections.max(killed), "s"));
            List<Double> stopped = new ArrayList<>();
            for (int i = 0; i < STOPS; i++) {
                Thread.sleep(REST_MILLIS);
                stopped.add(outage(cluster, node -> node.stop("fast")));
            }
            bench.add(Row.limited(
                    "clean stop of the leader (" + STOPS + " runs), median", 0.3, Sample.median(stopped), "s"));
            List<Double> afterRestart = new ArrayList<>();
            for (int i = 0; i < STOPS; i++) {
                afterRestart.add(outage(cluster, node -> node.stop("fast")));
            }
            bench.add(Row.figure(
                    "the same right after the start of another member, median", Sample.median(afterRestart), "s"));
        }
    }

    /** A way to stop the leader. */
    @FunctionalInterface
    private interface Stop {
        void stop(TestNode node) throws Exception;
    }

    /**
     * Stops the leader while a client on another node writes without pauses. Returns the longest time between two
     * acknowledged writes, in seconds.
     */
    private static double outage(TestCluster cluster, Stop stop) throws Exception {
        TestNode leader = cluster.leader();
        TestNode follower = cluster.others(leader).get(0);
        ExecutorService executor = Executors.newSingleThreadExecutor();
        Writer writer = new Writer(follower);
        try {
            Future<Double> longest = executor.submit(writer);
            Thread.sleep(MARGIN_MILLIS);
            writer.watch();
            stop.stop(leader);
            TestCluster.leaderAmong(cluster.others(leader));
            Thread.sleep(MARGIN_MILLIS);
            writer.end();
            return longest.get();
        } catch (Exception | Error e) {
            // The cluster is deleted at the end of the test.
            LogsOnFailure.save(cluster, Report.directory().resolve("outages"));
            throw e;
        } finally {
            writer.end();
            executor.shutdownNow();
            leader.start();
            leader.awaitState("RUNNING");
        }
    }

    /** Writes without pauses and measures the longest time between two acknowledged writes. */
    private static final class Writer implements Callable<Double> {
        private final TestNode node;
        private volatile boolean ended;
        private volatile boolean watching;

        Writer(TestNode node) {
            this.node = node;
        }

        /** Starts the measurement at the last acknowledged write. */
        void watch() {
            watching = true;
        }

        /** Ends the measurement at the next acknowledged write. */
        void end() {
            ended = true;
        }

        @Override
        public Double call() throws SQLException {
            long longestNanos = 0;
            try (Session session = node.connect()) {
                long last = System.nanoTime();
                boolean done = false;
                while (!done) {
                    done = ended;
                    if (!acknowledged(session)) {
                        done = false;
                        continue;
                    }
                    final long now = System.nanoTime();
                    if (watching) {
                        longestNanos = Math.max(longestNanos, now - last);
                    }
                    last = now;
                }
            }
            return longestNanos / 1e9;
        }

        /**
         * Writes once. Returns false if the write was not accepted or its outcome is unknown. Throws all other errors.
         */
        private static boolean acknowledged(Session session) throws SQLException {
            try {
                session.run("SELECT pgraft_kv_put('outage', 'done')");
                return true;
            } catch (SQLException e) {
                if (!NOT_ACKNOWLEDGED.contains(String.valueOf(e.getSQLState()))) {
                    throw e;
                }
                return false;
            }
        }
    }
}
