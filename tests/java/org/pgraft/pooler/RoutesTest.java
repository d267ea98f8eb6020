package org.pgraft.pooler;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.pgraft.pooler.ServerView.State;

final class RoutesTest extends RoutesFixture {
    private Optional<List<Address>> reads() {
        return routes.forReads(List.of(B, C), routes.forWrites(List.of(A)));
    }

    @Test
    void when_the_agent_has_not_asked_the_current_servers_then_it_changes_nothing() {
        see(B, new ServerView(State.STANDBY, 2, 100), 0);
        assertEquals(UNCHANGED, routes.forWrites(List.of(A)));
        assertEquals(UNCHANGED, reads());
    }

    @Test
    void when_the_current_servers_close_during_the_start_of_the_agent_then_it_does_not_wait_for_the_others() {
        see(A, new ServerView(State.CLOSING, 2, 100), 0);
        assertEquals(to(), routes.forWrites(List.of(A)));
        assertEquals(to(), routes.forReads(List.of(A), to()));
    }

    @Test
    void when_the_primary_closes_then_writes_wait_and_reads_continue() {
        seeHealthyCluster();
        assertEquals(to(A), routes.forWrites(List.of()));
        see(A, new ServerView(State.CLOSING, 2, 100), 1);
        assertEquals(to(), routes.forWrites(List.of(A)));
        assertEquals(to(B), reads());
    }

    @Test
    void when_there_are_several_poolers_then_neighbors_read_from_different_standbys_while_they_can() {
        for (int pooler = 1; pooler <= 3; pooler++) {
            routes = new Routes(cluster, MAX_LAG, pooler);
            seeHealthyCluster();
            assertEquals(to(pooler == 2 ? B : C), reads());
            see(C, ServerView.withoutAnswer(State.UNREACHABLE), 1);
            assertEquals(to(B), reads());
        }
    }

    @Test
    void when_a_server_has_a_later_timeline_then_the_last_answer_of_the_primary_is_outdated() {
        seeHealthyCluster();
        see(B, new ServerView(State.UNAVAILABLE, 3, 100), 1);
        assertEquals(to(), routes.forWrites(List.of(A)));
        see(B, new ServerView(State.PRIMARY, 3, 110), 1);
        assertEquals(to(B), routes.forWrites(List.of(A)));
    }

    @Test
    void when_the_primary_denies_only_the_agent_then_applications_continue() {
        seeHealthyCluster();
        see(A, ServerView.withoutAnswer(State.DENIED), 1);
        assertEquals(to(A), routes.forWrites(List.of(A)));
    }

    @Test
    void when_a_former_primary_denies_the_agent_then_writes_wait() {
        seeHealthyCluster();
        see(A, new ServerView(State.CLOSING, 2, 100), 1);
        see(A, ServerView.withoutAnswer(State.DENIED), 2);
        assertEquals(to(), routes.forWrites(List.of(A)));
    }

    @Test
    void when_standbys_lack_what_is_older_than_the_maximum_lag_then_they_receive_no_reads() {
        seeHealthyCluster();
        see(A, new ServerView(State.PRIMARY, 2, 200), 1);
        see(C, new ServerView(State.STANDBY, 2, 200), MAX_LAG);
        assertEquals(to(B), reads());
        see(A, new ServerView(State.PRIMARY, 2, 300), MAX_LAG + 1);
        assertEquals(to(C), reads());
        see(A, new ServerView(State.PRIMARY, 2, 400), MAX_LAG + 2);
        assertEquals(to(A), reads());
    }

    @Test
    void when_poolers_reconnect_after_a_migration_then_reads_avoid_standbys_that_lack_it() {
        seeHealthyCluster();
        routes.forgetPositions();
        see(A, new ServerView(State.PRIMARY, 2, 200), 1);
        assertEquals(to(A), reads());
        see(C, new ServerView(State.STANDBY, 2, 200), 2);
        assertEquals(to(C), reads());
    }

    @Test
    void when_there_was_no_primary_for_the_maximum_lag_then_reads_wait() {
        seeHealthyCluster();
        see(A, ServerView.withoutAnswer(State.UNREACHABLE), MAX_LAG + 1);
        assertEquals(to(), reads());
    }

    @Test
    void when_a_later_server_has_an_unknown_state_then_it_is_not_used() {
        assertEquals(State.UNAVAILABLE, State.of("resting"));
    }

    private void closePrimary() {
        seeHealthyCluster();
        see(A, new ServerView(State.CLOSING, 2, 100), 1);
        see(A, ServerView.withoutAnswer(State.UNREACHABLE), 2);
    }

    @Test
    void when_the_primary_has_closed_then_reads_continue_for_two_minutes() {
        final long twoMinutes = TimeUnit.MINUTES.toNanos(2);
        closePrimary();
        see(C, new ServerView(State.STANDBY, 2, 99), twoMinutes);
        assertEquals(to(B), reads());

        see(B, new ServerView(State.STANDBY, 2, 100), twoMinutes + 1);
        assertEquals(to(), reads());
    }

    @Test
    void when_a_later_timeline_follows_the_closed_primary_then_standbys_with_the_old_data_receive_no_reads() {
        closePrimary();
        see(B, new ServerView(State.UNAVAILABLE, 1, 200), 10 * MAX_LAG);
        assertEquals(to(C), reads());

        see(B, new ServerView(State.UNAVAILABLE, 4, 200), 10 * MAX_LAG);
        assertEquals(to(), reads());
    }

    @Test
    void when_the_primary_was_restored_then_standbys_with_the_old_data_get_no_reads() {
        seeHealthyCluster();
        see(A, new ServerView(State.PRIMARY, 4, 50), 1);
        assertEquals(to(A), reads());

        see(B, new ServerView(State.STANDBY, 4, 50), 2);
        assertEquals(to(B), reads());
    }
}
