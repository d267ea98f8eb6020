package org.pgraft.bench;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.pgraft.harness.Await;
import org.pgraft.harness.LogsOnFailure;
import org.pgraft.harness.ProcessUsage;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;

/**
 * Performance tests that also work on a busy machine: they check counts, and ratios of loads that run alternately. The
 * limits are far from normal values. "make bench" measures exact values.
 */
@Tag("guard")
@ExtendWith(LogsOnFailure.class)
final class GuardTest {
    private static final int CLIENTS = 32;
    private static final int PUTS = 3200;
    private static final double SECONDS = 2;
    private static final int TURNS = 5;
    private static final String TERM = "SELECT pgraft_get_term()";

    private static TestCluster cluster;

    @BeforeAll
    static void start() throws Exception {
        // on a busy machine, another node could otherwise become the leader during a test
        cluster = TestCluster.started(3, Map.of("max_connections", "200", "pgraft.election_timeout", "3s"));
    }

    @AfterAll
    static void end() {
        if (cluster != null) {
            cluster.close();
        }
    }

    @Test
    void when_many_clients_put_at_once_then_every_follower_gets_few_log_entries() throws Exception {
        TestNode leader = cluster.leader();
        long before = leader.number("SELECT pgraft_log_append(pgraft_get_term(), 'before')");
        long done = new PgBench(leader).runTimes(Bench.put(Bench.KEYS, Bench.VALUE_BYTES), CLIENTS, PUTS);
        long after = leader.number("SELECT pgraft_log_append(pgraft_get_term(), 'after')");
        long entries = after - before - 1;
        assertEquals(PUTS, done, "not every put succeeded");
        assertTrue(
                entries < PUTS / 4, () -> PUTS + " puts of " + CLIENTS + " clients took " + entries + " log entries");
        for (TestNode follower : cluster.others(leader)) {
            Await.until(
                    follower + " has the entries",
                    () -> follower.number("SELECT last_log_index FROM pgraft_node_status()") >= after);
        }
    }

    @Test
    void when_the_leader_is_read_then_a_get_costs_little_more_than_an_empty_call() throws Exception {
        Bench.fill(cluster.leader(), Bench.KEYS, Bench.VALUE_BYTES);
        List<Double> shares = new ArrayList<>();
        Await.until("the node leads during the whole measurement", () -> {
            TestNode leader = cluster.leader();
            long term = leader.number(TERM);
            Gets.createConstant(leader);
            PgBench pgbench = new PgBench(leader);
            double share = pgbench.run(Gets.GET, 4, SECONDS).rate()
                    / pgbench.run(Gets.CONSTANT, 4, SECONDS).rate();
            // After a pause of the machine, the node may no longer lead. Then it forwards its gets.
            if (cluster.leader() == leader && leader.number(TERM) == term) {
                shares.add(share);
            }
            return shares.size() == TURNS;
        });
        assertTrue(Sample.median(shares) > 0.5, () -> "gets reach " + shares + " of the rate of empty calls");
    }

    @Test
    void when_a_node_is_idle_then_its_worker_uses_little_memory() throws Exception {
        try (TestCluster fresh = TestCluster.started(1)) {
            TestNode node = fresh.node(1);
            // About 80 MB without the class archive, and 65 to 70 MB if the JVM does not release memory after the
            // start.
            Await.value(
                    "anonymous memory of the worker in kB",
                    () -> ProcessUsage.ofWorker(node).memory().anonymous(),
                    kb -> kb < 64_000);
        }
    }

    @Test
    void when_there_are_no_requests_then_the_raft_log_does_not_grow() throws Exception {
        TestNode leader = cluster.leader();
        try (Session session = leader.connect()) {
            String last = "SELECT last_log_index FROM pgraft_node_status()";
            String rounds = "SELECT lease_rounds FROM pgraft_node_status()";
            // At first, the node may still compact the history of other tests.
            Await.until("the lease is renewed a hundred times without a log entry", () -> {
                long index = session.number(last);
                long begin = session.number(rounds);
                Await.until("the lease is renewed a hundred times", () -> session.number(rounds) >= begin + 100);
                return session.number(last) == index;
            });
        }
    }
}
