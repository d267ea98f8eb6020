package org.pgraft.database.model;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.pgraft.database.rules.Cutover;
import org.pgraft.database.rules.Cutover.Phase;
import org.pgraft.database.rules.Rules;
import org.pgraft.database.rules.ServerReport.Role;
import org.pgraft.node.settings.FailoverSettings;

/** Runs the classes that make the decisions of upgrades and restores on simulated servers. */
@Tag("slow")
@Tag("simulation")
final class CutoverSimulationTest {
    private static final int RUNS = 30;

    /** The number of servers that can become the primary, and the priorities of the others. A learner has 0. */
    static Stream<Arguments> clusters() {
        return Stream.of(
                Arguments.of(1, new int[0]),
                Arguments.of(2, new int[] {FailoverSettings.WITNESS}),
                Arguments.of(3, new int[0]),
                Arguments.of(3, new int[] {0}),
                Arguments.of(5, new int[0]));
    }

    private static void repeat(Rules rules, int servers, int[] others, Consumer<CutoverSimulation> story) {
        for (int seed = 0; seed < RUNS; seed++) {
            try {
                story.accept(new CutoverSimulation(seed, rules, servers, others));
            } catch (Violation e) {
                throw new Violation("seed " + seed + ": " + e.getMessage());
            }
        }
    }

    private static void withThreeServers(Consumer<CutoverSimulation> story) {
        repeat(new Rules(), 3, new int[0], story);
    }

    /** With asynchronous replication, the loss of the primary can need an operator. */
    private static void withSynchronousServers(Consumer<CutoverSimulation> story) {
        withThreeServers(cluster -> {
            if (cluster.lossMax == FailoverSettings.NO_LOSS) {
                story.accept(cluster);
            }
        });
    }

    private static void complete(CutoverSimulation cluster, String action, String... options) {
        assertTrue(cluster.order(action, options));
        cluster.settle();
        cluster.require(cluster.cutover().phase() == Phase.DONE, "the " + action + " has failed");
    }

    private static int standby(CutoverSimulation cluster) {
        return 1 + cluster.state.primary() % 3;
    }

    @ParameterizedTest
    @MethodSource("clusters")
    void when_nothing_fails_then_an_upgrade_completes_and_no_standby_copies(int servers, int[] others) {
        repeat(new Rules(), servers, others, cluster -> {
            complete(cluster, "upgrade", "release=18");
            assertEquals(18, cluster.release());
            assertEquals(Set.of(), cluster.copied);
        });
    }

    @Test
    void when_a_member_is_off_during_several_cutovers_then_it_follows_afterwards() {
        withThreeServers(cluster -> {
            complete(cluster, "upgrade", "release=16", "keep=" + standby(cluster));
            complete(cluster, "rollback");
            assertEquals(15, cluster.release());
            final int off = standby(cluster);
            cluster.turnOff(off);
            complete(cluster, "upgrade", "release=17");
            complete(cluster, "upgrade", "release=18");
            complete(cluster, "restore");
            cluster.servers.get(off).off = false;
            cluster.settle();
            assertEquals(18, cluster.release());
        });
    }

    @ParameterizedTest
    @EnumSource(names = {"CHECKING", "PREPARING", "FLUSHING", "CONVERTING", "LINKING", "STARTING"})
    void when_a_server_is_lost_for_good_then_the_commit_decides_the_release(Phase phase) {
        withSynchronousServers(cluster -> {
            assertTrue(cluster.order("upgrade", "release=18"));
            cluster.runUntil(() -> cluster.cutover().phase() == phase);
            cluster.turnOff(cluster.any().node);
            cluster.settle();
            assertEquals(cluster.committed.isEmpty() ? 15 : 18, cluster.release());
        });
    }

    @Test
    void when_a_standby_is_kept_and_the_primary_is_lost_after_the_commit_then_the_third_server_is_elected() {
        withSynchronousServers(cluster -> {
            assertTrue(cluster.order("upgrade", "release=18", "keep=" + standby(cluster)));
            cluster.runUntil(() -> !cluster.committed.isEmpty());
            cluster.turnOff(cluster.state.lastPrimary());
            cluster.runUntil(() -> cluster.state.primary() != 0);
            assertEquals(18, cluster.release());
        });
    }

    @Test
    void when_the_source_of_a_restore_is_lost_after_the_commit_then_another_server_can_restore() {
        withThreeServers(cluster -> {
            final int other = standby(cluster);
            assertTrue(cluster.order("restore"));
            cluster.runUntil(() -> !cluster.committed.isEmpty());
            cluster.turnOff(cluster.state.origin().source());
            complete(cluster, "restore", "server=" + other);
        });
    }

    @Test
    void when_the_recovery_of_a_server_has_failed_then_no_further_attempt_interrupts_its_restore() {
        withThreeServers(cluster -> {
            final SimulatedServer source = cluster.servers.get(standby(cluster));
            assertTrue(cluster.order("restore", "server=" + source.node));
            source.restart();
            source.role = Role.FAILED;
            cluster.runUntil(() -> !cluster.committed.isEmpty());
            assertEquals(Role.FAILED, source.role);
            cluster.settle();
        });
    }

    @ParameterizedTest
    @MethodSource("clusters")
    void when_anything_fails_at_any_step_then_no_commit_is_lost_and_the_cluster_recovers(int servers, int[] others) {
        final List<Cutover.Kind> committed = new ArrayList<>();
        repeat(new Rules(), servers, others, cluster -> {
            cluster.runWithFaults();
            committed.addAll(cluster.committed);
        });
        assertTrue(committed.size() > RUNS / 2, "few cutovers");
        assertEquals(servers < 3 ? 2 : 3, Set.copyOf(committed).size(), "kinds of cutovers");
    }

    @Test
    void when_files_go_back_to_the_time_before_a_cutover_then_no_commit_is_lost() {
        withThreeServers(CutoverSimulation::runWithOldFiles);
    }

    static Stream<String> mutations() {
        return Mutations.ofCutovers().keySet().stream().sorted();
    }

    @ParameterizedTest
    @MethodSource("mutations")
    void when_a_rule_is_broken_then_the_simulation_detects_it(String broken) {
        assertThrows(Violation.class, () -> {
            for (int seed = 0; seed < 100 * RUNS; seed++) {
                new CutoverSimulation(seed, Mutations.ofCutovers().get(broken), 5).runWithFaults();
            }
        });
    }
}
