package org.pgraft.database.model;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.Collection;
import java.util.Set;
import java.util.TreeSet;
import java.util.UUID;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.pgraft.database.rules.CommitQuorum;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.Rules;
import org.pgraft.shared.postgres.WalEnd;

/** Switches between sites and recoveries, with crashes and partitions between any two steps. */
@Tag("simulation")
final class SiteSimulationTest {
    private static final int RUNS = 40;

    /** The search for a broken rule ends with the first run that finds it. */
    private static final int RUNS_MAX = 2000;

    @ParameterizedTest
    @CsvSource({"3, 3", "3, 1", "1, 2"})
    void when_anything_fails_at_any_step_then_no_generation_loses_a_commit_and_the_cluster_becomes_whole(
            int atA, int atB) {
        final Set<String> events = new TreeSet<>();
        for (int seed = 0; seed < RUNS; seed++) {
            events.addAll(new SiteSimulation(new Rules(), seed, atA, atB).run().events);
        }
        assertEquals(
                new TreeSet<>(Set.of(
                        "switched",
                        "switch refused",
                        "recovery",
                        "two recoveries",
                        "recovery refused",
                        "kept its data",
                        "loss refused",
                        "held",
                        "copied",
                        "site asked")),
                events);
    }

    @Test
    void when_members_of_a_recovered_site_are_removed_then_only_the_others_fence_the_cluster() {
        final Set<String> events = new TreeSet<>();
        for (int seed = 0; seed < RUNS; seed++) {
            events.addAll(new SiteSimulation(new Rules(), seed, 3, 1 + seed % 3).drill().events);
        }
        assertTrue(events.containsAll(Set.of("recovery ignored", "fenced by the rest")), events::toString);
    }

    @Test
    void when_a_removed_member_can_fence_then_the_simulation_detects_it() {
        assertDetected("a removed member has fenced", SiteSimulation::drill, new Rules() {
            @Override
            public boolean mayFence(Set<UUID> removed, UUID sender) {
                return true;
            }
        });
    }

    @Test
    void when_one_removal_silences_a_whole_site_then_the_simulation_detects_it() {
        assertDetected("a recovery has not fenced", SiteSimulation::drill, new Rules() {
            @Override
            public boolean mayFence(Set<UUID> removed, UUID sender) {
                return removed.isEmpty();
            }
        });
    }

    private static void assertDetected(String violation, Rules broken) {
        assertDetected(violation, SiteSimulation::run, broken);
    }

    private static void assertDetected(String violation, Consumer<SiteSimulation> run, Rules broken) {
        final String found = assertThrows(
                        Violation.class,
                        () -> IntStream.range(0, RUNS_MAX)
                                .forEach(seed -> run.accept(new SiteSimulation(broken, seed, 3, 3))))
                .getMessage();
        assertTrue(found.startsWith(violation), found);
    }

    @Test
    void when_a_member_loses_its_vote_while_it_counts_for_commits_then_the_simulation_detects_it() {
        assertDetected("an election would need", new Rules() {
            @Override
            public boolean mayLoseVote(Collection<CommitQuorum> recorded, int server) {
                return true;
            }
        });
    }

    @Test
    void when_one_member_of_another_site_suffices_after_a_cold_start_then_the_simulation_detects_it() {
        assertDetected("an old generation elects", new Rules() {
            @Override
            public boolean mayElectAfterColdStart(int members, long reporting) {
                return reporting > 0;
            }
        });
    }

    @Test
    void when_a_loss_is_accepted_although_a_member_has_more_wal_then_the_simulation_detects_it() {
        assertDetected("a forced failover loses commits", new Rules() {
            @Override
            public boolean losesLeast(long chosen, long other) {
                return true;
            }
        });
    }

    @Test
    void when_the_wal_of_an_abandoned_branch_counts_then_the_simulation_detects_it() {
        assertDetected("a forced failover loses commits", new Rules() {
            @Override
            public long countedWal(FailoverState state, WalEnd end) {
                return end.position();
            }
        });
    }

    @Test
    void when_the_wal_of_another_recovery_is_trusted_then_the_simulation_detects_it() {
        assertDetected("a standby streams from a server with other data", new Rules() {
            @Override
            public boolean mayTrustGeneration(long left, long recovered) {
                return true;
            }
        });
    }

    @Test
    void when_a_later_timeline_of_the_old_generation_is_trusted_then_the_simulation_detects_it() {
        assertDetected("a standby streams from a server with other data", new Rules() {
            @Override
            public boolean mayTrustTimeline(long timeline, long firstUntrusted) {
                return true;
            }
        });
    }
}
