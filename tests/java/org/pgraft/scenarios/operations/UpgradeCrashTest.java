package org.pgraft.scenarios.operations;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.pgraft.faults.FaultyDisk;
import org.pgraft.harness.Await;
import org.pgraft.harness.TableLoad;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;

/**
 * Servers fail at each step of a major upgrade. Before the deciding entry, the upgrade continues, or the cluster
 * returns to the old data. After it, the upgrade is completed. If two primaries acknowledged commits, some would be
 * lost.
 */
@Timeout(value = 20, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class UpgradeCrashTest extends UpgradeFixture {
    /** The servers by their part in the upgrade. */
    private enum Who {
        PRIMARY,
        SOURCE,
        THIRD,
        ALL
    }

    /** The upgrade stays at a step, because a system call for a file waits; see {@link FaultyDisk#stall}. */
    private enum Point {
        CHECKING("c", "_empty"),
        PREPARING("w", "/new/pg_wal/"),
        FLUSHING("c", "_new"),
        CONVERTING("c", "_catalog"),
        LINKING("r", "/pg_snapshots/complete"),
        /** The first step after the deciding entry. */
        STARTING("r", "/pgsql_tmp_pgraft/plan"),
        MOVING_OUT("r", "/base"),
        CHANGING_RELEASE("r", "/pgsql_tmp_pgraft/release"),
        MOVING_IN("r", "/data/global/pg_filenode.map");

        private final String calls;
        private final String file;

        Point(String calls, String file) {
            this.calls = calls;
            this.file = file;
        }
    }

    /** The phase "finishing" lasts while the table {@code hold} has a row. */
    private static final String HOLD = """
            CREATE TABLE hold WITH (autovacuum_enabled = off) AS SELECT 1 AS n;
            CREATE FUNCTION held(int) RETURNS int LANGUAGE plpgsql AS $$
            BEGIN
                WHILE current_setting('default_statistics_target') <> '1' AND EXISTS (TABLE public.hold) LOOP
                    PERFORM pg_sleep(0.2);
                END LOOP;
                RETURN $1;
            END $$;
            CREATE STATISTICS slow ON (held(n)) FROM hold
            """;

    /** Why a failure of servers may end an upgrade. */
    private static final Pattern EXPECTED =
            Pattern.compile("n.: error: (does not respond|is no longer the primary|the primary .* has just changed)");

    private TestNode primary;
    private TestNode source;
    private String old;

    private void startWithFaultyDisks(boolean fsync) throws Exception {
        create(3, Map.of("fsync", Boolean.toString(fsync)));
        for (TestNode node : cluster.nodes()) {
            FaultyDisk.installForServer(node);
        }
        start(2);
        old = upgrades.systemId();
    }

    @Test
    @Tag("ci")
    void when_servers_are_killed_before_and_after_the_deciding_entry_then_no_commit_is_lost() throws Exception {
        startWithFaultyDisks(false);

        underLoad(load -> {
            attempt(Point.LINKING, Who.THIRD);
            reach(Point.LINKING, Who.THIRD);
            List<TestNode> down = crash(Who.THIRD, false);

            holdAt(Point.STARTING, Who.PRIMARY);
            down.forEach(TestNode::launch);
            reach(Point.STARTING, Who.PRIMARY);
            // The data directory has only a part of the new files.
            holdAt(Point.MOVING_IN, Who.PRIMARY);
            reach(Point.MOVING_IN, Who.PRIMARY);
            down = crash(Who.PRIMARY, false);

            release();
            down.forEach(TestNode::launch);
            upgrades.await("done");
        });

        assertUpgraded();
    }

    @Test
    void when_the_primary_is_killed_at_each_step_then_no_commit_is_lost() throws Exception {
        failAtEachStep(Who.PRIMARY, false);
    }

    @Test
    void when_the_source_is_killed_at_each_step_then_no_commit_is_lost() throws Exception {
        failAtEachStep(Who.SOURCE, false);
    }

    @Test
    void when_the_third_server_is_killed_at_each_step_then_no_commit_is_lost() throws Exception {
        failAtEachStep(Who.THIRD, false);
    }

    @Test
    void when_the_primary_loses_power_at_each_step_then_no_commit_is_lost() throws Exception {
        failAtEachStep(Who.PRIMARY, true);
    }

    @Test
    void when_the_source_loses_power_at_each_step_then_no_commit_is_lost() throws Exception {
        failAtEachStep(Who.SOURCE, true);
    }

    @Test
    void when_the_third_server_loses_power_at_each_step_then_no_commit_is_lost() throws Exception {
        failAtEachStep(Who.THIRD, true);
    }

    @Test
    void when_all_servers_lose_power_at_each_step_then_no_commit_is_lost() throws Exception {
        failAtEachStep(Who.ALL, true);
    }

    private void failAtEachStep(Who victim, boolean power) throws Exception {
        startWithFaultyDisks(power);
        cluster.primary().rows(HOLD);
        if (power) {
            cluster.nodes().forEach(node -> FaultyDisk.of(node).keepSynced());
        }
        underLoad(load -> {
            attempt(Point.CHECKING, victim);
            List<TestNode> down = List.of();
            for (Point step : Point.values()) {
                if (!down.isEmpty()) {
                    holdAt(step, victim);
                    down.forEach(TestNode::launch);
                }
                reach(step, victim);
                down = crash(victim, power);
            }
            release();
            down.forEach(TestNode::launch);
            upgrades.await("finishing");
            // The primary checks its data after ANALYZE, which is held.
            upgrades.awaitAllExceptPrimary();
            load.awaitMore(5);
            crash(victim, power).forEach(TestNode::launch);
            Await.until(
                    "ANALYZE may end",
                    () -> cluster.primary().rows("DELETE FROM hold").isEmpty());
            upgrades.await("done");
        });
        assertUpgraded();
    }

    @Test
    void when_a_server_stays_down_then_the_others_return_before_the_deciding_entry_and_complete_after_it()
            throws Exception {
        startWithFaultyDisks(false);
        underLoad(load -> {
            upgrades.runUntilPgUpgrade();
            source = upgrades.source();
            // The temporary server of pg_upgrade survives this.
            cluster.killPostmaster(source);
            continueWithout(source, "failed", load);
            upgrades.continuePgUpgrade();
            awaitCleaned();

            attempt(Point.LINKING, Who.PRIMARY);
            reach(Point.LINKING, Who.PRIMARY);
            cluster.kill(primary);
            continueWithout(primary, "failed", load);

            attempt(Point.STARTING, Who.PRIMARY);
            reach(Point.STARTING, Who.PRIMARY);
            cluster.kill(primary);
            continueWithout(primary, "done", load);
        });
        assertUpgraded();
    }

    @Test
    void when_a_server_starts_more_slowly_than_its_worker_then_the_upgrade_waits_for_it() throws Exception {
        startWithFaultyDisks(true);
        attempt(Point.FLUSHING, Who.SOURCE);
        reach(Point.FLUSHING, Who.SOURCE);
        cluster.kill(source);

        // After a crash, PostgreSQL syncs all files before it accepts connections.
        FaultyDisk.of(source).stall("s", "/data/base/1/PG_VERSION");
        source.launch();
        Await.until(
                "the task has begun again",
                () -> source.logged("waits until this server accepts connections") > 0
                        || upgrades.phase().equals("failed"));
        release();

        upgrades.await("done");
        assertUpgraded();
    }

    private void continueWithout(TestNode down, String phase, TableLoad load) throws InterruptedException {
        release();
        upgrades.await(phase);
        load.awaitMore(5);
        cluster.start(down);
    }

    private void assertUpgraded() throws Exception {
        upgrades.awaitAllExcept();
        assertNotEquals(old, upgrades.systemId());
        cluster.assertSameData();
        assertIntact(cluster.nodes());
        awaitCleaned();
    }

    private List<TestNode> servers(Who who) {
        return switch (who) {
            case PRIMARY -> List.of(primary);
            case SOURCE -> List.of(source);
            case THIRD -> cluster.cluster().others(primary, source);
            case ALL -> cluster.nodes();
        };
    }

    /** The servers that wait at a step. */
    private List<TestNode> waiting(Point step, Who victim) {
        return switch (step) {
            case CHECKING -> cluster.nodes();
            case PREPARING, CONVERTING -> List.of(source);
            case FLUSHING -> List.of(victim == Who.SOURCE ? source : primary);
            case LINKING -> List.of(primary, source);
            default -> victim == Who.ALL ? List.of(primary, source) : servers(victim);
        };
    }

    private void holdAt(Point step, Who victim) {
        for (TestNode node : cluster.nodes()) {
            if (waiting(step, victim).contains(node)) {
                FaultyDisk.of(node).stall(step.calls, step.file);
            } else if (victim == Who.ALL) {
                // Otherwise the third server would exchange its files at an unknown time.
                FaultyDisk.of(node).stall(Point.STARTING.calls, Point.STARTING.file);
            } else {
                FaultyDisk.of(node).repair();
            }
        }
    }

    private void release() {
        cluster.nodes().forEach(node -> FaultyDisk.of(node).repair());
    }

    /** Orders an upgrade of the old data. */
    private void attempt(Point step, Who victim) throws InterruptedException {
        release();
        cluster.awaitRecordedQuorum();
        assertEquals(old, upgrades.systemId());
        holdAt(Point.CHECKING, victim);
        // Many restarts fall into the same pause.
        upgrades.rehearse("max_pause=600");
        primary = cluster.primary();
        source = upgrades.source();
        if (step == Point.PREPARING) {
            holdAt(step, victim);
        } else if (step != Point.CHECKING) {
            release();
            upgrades.await("prepared");
            holdAt(step, victim);
        }
    }

    /** Waits for a step. If the last failure has ended the upgrade, a second attempt must get there. */
    private void reach(Point step, Who victim) throws InterruptedException {
        if (step.compareTo(Point.STARTING) > 0) {
            Await.until("the servers are at " + step, () -> isAt(step, victim));
        } else if (!proceedsTo(step, victim)) {
            String reason = upgrades.await("failed");
            assertTrue(
                    reason.lines().filter(line -> line.contains(": error: ")).allMatch(EXPECTED.asPredicate()), reason);
            System.out.println("second attempt to reach " + step + ", after: " + reason);
            attempt(step, victim);
            if (!proceedsTo(step, victim)) {
                throw new AssertionError(upgrades.await("failed"));
            }
        }
    }

    private boolean proceedsTo(Point step, Who victim) throws InterruptedException {
        String phase = Await.value(
                "the servers are at " + step,
                Await.SLOW_DEADLINE,
                upgrades::phase,
                seen -> seen.equals("failed") || seen.equals("prepared") || isAt(step, victim));
        if (phase.equals("prepared")) {
            cluster.awaitRecordedQuorum();
            upgrades.begin();
            return proceedsTo(step, victim);
        }
        return !phase.equals("failed");
    }

    private boolean isAt(Point step, Who victim) {
        return waiting(step, victim).stream()
                .allMatch(node ->
                        FaultyDisk.of(node).affectedCalls().stream().anyMatch(call -> call.contains(step.file)));
    }

    private List<TestNode> crash(Who victim, boolean power) throws Exception {
        return TestCluster.inParallel(servers(victim), node -> {
            cluster.kill(node);
            if (power) {
                FaultyDisk.of(node).loseUnsynced();
                FaultyDisk.of(node).keepSynced();
            }
            return node;
        });
    }
}
