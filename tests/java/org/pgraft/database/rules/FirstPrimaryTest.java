package org.pgraft.database.rules;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.pgraft.database.rules.ReportBuilder.standby;

import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.pgraft.database.health.Activity;
import org.pgraft.database.health.status.NoPrimary;
import org.pgraft.database.rules.Desired.Action;
import org.pgraft.database.rules.ServerReport.UserData;
import org.pgraft.node.settings.FailoverSettings;
import org.pgraft.shared.postgres.WalEnd;

/**
 * Which server becomes the first primary, and what happens to the data of the others. All have the same system
 * identifier.
 */
final class FirstPrimaryTest {
    private static final Set<Integer> ALL = Set.of(1, 2, 3);
    private static final int STANDBY = 0;

    private final PrimaryDecision decision = new PrimaryDecision(new Rules(), true);
    private final Map<Integer, ServerReport> reports = new HashMap<>();
    private FailoverState state = FailoverState.INITIAL;

    /** The priorities of servers that cannot become the primary. */
    private final Map<Integer, Integer> priorities = new HashMap<>();

    private void report(int node, long ownWal, UserData data, WalEnd end, long promised) {
        reports.put(
                node,
                standby(node)
                        .priority(priorities.getOrDefault(node, 100))
                        .ownWal(ownWal)
                        .userData(data)
                        .promised(promised)
                        .end(end)
                        .build());
    }

    private void report(int node, long ownWal, UserData data, long position) {
        report(node, ownWal, data, new WalEnd(1, position), Math.max(state.epoch(), 1));
    }

    /** Returns the first primary, 0 if there is none. */
    private int elect() {
        decision.next(state, cluster()).change().ifPresent(next -> state = next);
        return state.primary();
    }

    private PrimaryDecision.Cluster cluster() {
        return new PrimaryDecision.Cluster(ALL, reports, false, 0, Map.of(), WalEnd.EMPTY, 0);
    }

    /** What a server does after the election. */
    private Action next(int node) {
        final ServerReport server = reports.get(node);
        report(node, server.ownWal(), server.userData(), server.end(), state.epoch());
        return new ServerDecision(new Rules())
                .next(state, reports.get(node), false)
                .action();
    }

    @Test
    void when_the_servers_are_copies_of_the_same_stopped_server_then_they_follow_at_once() {
        ALL.forEach(node -> report(node, 5, UserData.NONE, 500));

        assertEquals(1, elect());
        assertEquals(Action.FOLLOW, next(2));
        assertEquals(Action.FOLLOW, next(3));
    }

    @Test
    void when_clones_without_user_data_were_started_since_then_they_copy_the_primary() {
        report(1, 5, UserData.NONE, 400);
        report(2, 6, UserData.NONE, 500);
        report(3, 7, UserData.NONE, 500);

        assertEquals(2, elect());
        assertEquals(Action.COPY, next(1));
        assertEquals(Action.COPY, next(3));
    }

    @Test
    void when_one_server_has_user_data_then_it_is_elected_although_others_have_more_wal() {
        report(1, 5, UserData.NONE, 500);
        report(2, 6, UserData.PRESENT, 300);
        report(3, 7, UserData.NONE, 400);

        assertEquals(2, elect());
        assertEquals(Action.COPY, next(1));
        assertEquals(Action.COPY, next(3));
    }

    @Test
    void when_the_first_server_is_excluded_then_another_one_is_elected_unless_it_lacks_user_data() {
        priorities.put(1, 0);
        report(1, 5, UserData.PRESENT, 500);
        report(2, 6, UserData.NONE, 300);
        report(3, 7, UserData.NONE, 400);
        assertEquals(0, elect());
        assertEquals(
                "pgraft.failover_priority is 0 on the only servers with all data: n1",
                NoPrimary.explain(decision, state, cluster(), node -> "n" + node)
                        .cause());

        report(1, 5, UserData.NONE, 500);
        assertEquals(3, elect());
        assertEquals(Action.COPY, next(1));
    }

    @Test
    void when_a_server_is_a_witness_then_its_data_is_ignored() {
        priorities.put(1, FailoverSettings.WITNESS);
        report(1, 5, UserData.UNKNOWN, 500);
        report(2, 6, UserData.PRESENT, 300);
        report(3, 7, UserData.NONE, 400);

        assertEquals(Action.WAIT_DIVERGED, next(1));
        assertEquals(2, elect());
        assertEquals(Action.INSPECT, next(1));
        assertEquals(Action.COPY, next(3));
        report(1, 5, UserData.PRESENT, 500);
        assertEquals(
                Activity.VOTING_WITH_DATA,
                new ServerDecision(new Rules())
                        .next(state, reports.get(1), false)
                        .activity());
    }

    @Test
    void when_the_primary_had_standbys_then_they_keep_their_data() {
        report(1, STANDBY, UserData.PRESENT, 500);
        report(2, 5, UserData.PRESENT, 500);
        report(3, STANDBY, UserData.PRESENT, 400);

        assertEquals(2, elect());
        assertEquals(Action.FOLLOW, next(1));
        assertEquals(Action.FOLLOW, next(3));
    }

    @Test
    void when_the_primary_of_existing_standbys_is_excluded_then_the_reason_is_its_priority() {
        priorities.put(2, 0);
        report(1, STANDBY, UserData.PRESENT, 500);
        report(2, 5, UserData.PRESENT, 500);
        report(3, STANDBY, UserData.PRESENT, 400);

        assertEquals(0, elect());
        assertEquals(
                "pgraft.failover_priority is 0 on the only servers with all data: n2",
                NoPrimary.explain(decision, state, cluster(), node -> "n" + node)
                        .cause());
    }

    @Test
    void when_two_clones_have_user_data_then_nothing_changes() {
        report(1, 5, UserData.PRESENT, 400);
        report(2, 6, UserData.PRESENT, 500);
        report(3, 7, UserData.NONE, 300);

        assertEquals(0, elect());
        assertEquals(
                "several servers have different user data: n1, n2",
                NoPrimary.explain(decision, state, cluster(), node -> "n" + node)
                        .cause());
    }

    @Test
    void when_a_copy_was_promoted_before_then_nothing_changes() {
        ALL.forEach(node -> report(node, STANDBY, UserData.PRESENT, new WalEnd(node == 3 ? 2 : 1, 500), 1));

        assertEquals(0, elect());
    }

    @Test
    void when_a_clone_joins_later_then_it_never_follows_with_its_own_data() {
        ALL.forEach(node -> report(node, 5, UserData.NONE, 500));
        elect();

        report(3, 6, UserData.NONE, 300);
        assertEquals(Action.COPY, next(3));
        report(3, 6, UserData.PRESENT, 300);
        assertEquals(
                Activity.OTHER_DATA,
                new ServerDecision(new Rules())
                        .next(state, reports.get(3), false)
                        .activity());
    }

    @Test
    void when_a_server_has_not_replayed_its_wal_then_the_election_waits() {
        ALL.forEach(node -> report(node, STANDBY, UserData.PRESENT, 500));
        report(3, STANDBY, UserData.PRESENT, new WalEnd(1, 400), 0);

        assertEquals(0, elect());
        assertEquals(
                "looking for user data on n3",
                NoPrimary.explain(decision, state, cluster(), node -> "n" + node)
                        .cause());
        assertEquals(Optional.empty(), state.electing());
    }
}
