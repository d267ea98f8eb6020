package org.pgraft.consensus.ratis;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.apache.ratis.server.DivisionProperties;
import org.apache.ratis.util.TimeDuration;
import org.junit.jupiter.api.Test;
import org.pgraft.consensus.ratis.GrowingElectionTimeout.Progress;
import org.pgraft.node.runtime.Fake;

/** A member that starts in term 5, with timeouts from 1000 to 1300 ms. */
final class GrowingElectionTimeoutTest {
    private static final TimeDuration CONFIGURED = TimeDuration.valueOf(1000, TimeUnit.MILLISECONDS);

    private long term = 5;
    private long appliedTerm;
    private boolean leads;
    private long fsyncMillis = 5;
    private final GrowingElectionTimeout timeout = new GrowingElectionTimeout(
            Fake.of(
                    DivisionProperties.class,
                    (method, arguments) -> method.equals("minRpcTimeout")
                            ? CONFIGURED
                            : (Object) (method.startsWith("min") ? 1000 : 1300)),
            () -> new Progress(term, appliedTerm, leads),
            () -> fsyncMillis);

    private int elect() {
        term++;
        final int millis = timeout.minRpcTimeoutMs();
        assertEquals(millis * 13 / 10, timeout.maxRpcTimeoutMs());
        return millis;
    }

    @Test
    void when_elections_fail_then_each_doubles_the_timeout_up_to_a_limit() {
        assertEquals(1000, timeout.minRpcTimeoutMs());
        assertEquals(
                List.of(1000, 2000, 4000, 8000, 16_000, 16_000),
                Stream.generate(this::elect).limit(6).toList());
    }

    @Test
    void when_an_entry_of_the_new_leader_is_applied_then_the_configured_timeout_applies_again() {
        elect();
        elect();
        appliedTerm = term;
        assertEquals(1000, timeout.minRpcTimeoutMs());
        assertEquals(1000, elect());
    }

    @Test
    void when_this_node_has_missed_many_terms_then_they_count_as_one_election() {
        term += 20;
        assertEquals(1000, elect());
    }

    @Test
    void when_the_disk_is_known_to_be_slow_then_already_the_first_election_has_time_for_it() {
        fsyncMillis = 1200;
        assertEquals(1000, timeout.minRpcTimeoutMs());
        assertEquals(7200, elect());
    }

    @Test
    void when_the_timeout_has_grown_then_heartbeats_and_the_wait_for_a_known_leader_stay_the_same() {
        elect();
        elect();
        assertEquals(CONFIGURED, timeout.minRpcTimeout());
        leads = true;
        assertEquals(1000, timeout.minRpcTimeoutMs());
        assertEquals(2600, timeout.maxRpcTimeoutMs());
    }

    @Test
    void when_the_election_succeeds_while_ratis_chooses_a_timeout_then_the_range_is_not_empty() {
        elect();
        term++;
        final int shortest = timeout.minRpcTimeoutMs();
        appliedTerm = term;
        assertTrue(timeout.maxRpcTimeoutMs() >= shortest);
    }
}
