package org.pgraft.database.switchover;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.pgraft.database.health.HandOverWait;
import org.pgraft.database.health.Obstacle;
import org.pgraft.database.health.requirements.Lacks;
import org.pgraft.database.localserver.PostgresServer.Action;
import org.pgraft.database.localserver.UnmanagedServer;
import org.pgraft.database.rules.CommitQuorum;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.FlushedWal;
import org.pgraft.database.rules.LeaderView;
import org.pgraft.database.rules.Orders;
import org.pgraft.database.rules.Orders.Mode;
import org.pgraft.database.rules.Origin;
import org.pgraft.database.rules.Rules;
import org.pgraft.database.rules.Sites;
import org.pgraft.node.settings.FailoverSettings;

/** A primary hands over when another node leads the Raft group. */
final class HandOverTest {
    private static final long WRITTEN = 500;
    private static final CommitQuorum ALL = new CommitQuorum(Set.of(1, 2, 3), 1);
    private static final FailoverState SITE_SWITCH = state(
            ALL, Orders.NONE.withSuccessor(3, false).with(new Sites(Map.of(2, "a", 3, "b"), Set.of(), "b", false)));

    private final List<Integer> transfers = new ArrayList<>();
    private boolean othersSuffice = true;
    private boolean ledElsewhere;
    private boolean drained;
    private int behind;
    private long replayed = WRITTEN + 1;
    private boolean faulty;
    private boolean stopping;
    private long now = 1;

    private final UnmanagedServer server = new UnmanagedServer() {
        @Override
        public long writeRecord() {
            return WRITTEN;
        }

        @Override
        public boolean isStopping() {
            return stopping;
        }
    };

    private HandOver handOver(boolean afterShutdown) {
        return new HandOver(
                afterShutdown,
                () -> othersSuffice,
                () -> ledElsewhere,
                node -> node == behind ? HandOverWait.PREWARM : HandOverWait.NONE,
                new SuccessorCheck(new Rules(), this::view, server),
                () -> drained,
                transfers::add,
                () -> now);
    }

    /** Only node 3 responds. */
    private LeaderView view() {
        final LeaderView.Server known = new LeaderView.Server(replayed, true, false, faulty, 100, Lacks.NONE, "");
        return new LeaderView(0, 7, true, 0, 0, Obstacle.NONE, false, Map.of(3, known), Map.of(), FlushedWal.NONE);
    }

    private static FailoverState state(CommitQuorum quorum, Orders orders) {
        return new FailoverState(
                7,
                2,
                Optional.empty(),
                "",
                Set.of(quorum),
                List.of(),
                5,
                0,
                false,
                orders,
                FailoverSettings.NO_LOSS,
                Origin.NONE);
    }

    @Test
    void when_this_node_leads_then_the_leadership_is_transferred_first() {
        final HandOver handOver = handOver(true);
        final FailoverState ordered = state(ALL, Orders.NONE.withSuccessor(3, false));
        assertEquals(Action.NONE, handOver.forSwitchover(ordered));
        assertEquals(Action.NONE, handOver.forSwitchover(ordered));
        assertEquals(List.of(3), transfers);
        ledElsewhere = true;
        assertEquals(Action.HAND_OVER, handOver.forSwitchover(ordered));
    }

    @Test
    void when_a_switchover_waits_then_it_names_the_present_cause() {
        final HandOver handOver = handOver(true);
        final FailoverState ordered = state(ALL, Orders.NONE.withSuccessor(3, false));
        faulty = true;
        behind = 3;
        othersSuffice = false;
        replayed = WRITTEN;
        final List<Runnable> changes = List.of(
                () -> {},
                () -> faulty = false,
                () -> behind = 0,
                () -> othersSuffice = true,
                () -> replayed++,
                () -> now += TimeUnit.SECONDS.toNanos(3),
                () -> ledElsewhere = true);
        final List<String> causes = new ArrayList<>();
        for (Runnable change : changes) {
            change.run();
            handOver.forSwitchover(ordered);
            causes.add(handOver.waitsFor().name());
        }
        assertEquals(List.of("SUCCESSOR_FAULT", "PREWARM", "MEMBERS", "REPLAY", "LEADER", "LEADER", "NONE"), causes);
    }

    @Test
    void when_the_successor_has_not_replayed_a_new_record_then_only_a_shutdown_begins() {
        final HandOver handOver = handOver(true);
        final FailoverState ordered = state(ALL, Orders.NONE.withSuccessor(3, false));
        ledElsewhere = true;
        replayed = WRITTEN;
        assertEquals(Action.NONE, handOver.forSwitchover(ordered));
        assertEquals(Action.NONE, handOver(true).forSwitchover(SITE_SWITCH));
        assertEquals(Action.HAND_OVER, handOver(true).forShutdown(state(ALL, Orders.NONE)));
        replayed++;
        assertEquals(Action.HAND_OVER, handOver.forSwitchover(ordered));
    }

    @Test
    void when_the_successor_fails_during_the_checkpoint_then_the_primary_continues() {
        final HandOver handOver = handOver(true);
        final FailoverState ordered = state(ALL, Orders.NONE.withSuccessor(3, false));
        ledElsewhere = true;
        assertEquals(Action.HAND_OVER, handOver.forSwitchover(ordered));
        faulty = true;
        assertEquals(Action.NONE, handOver.forSwitchover(ordered));
        replayed = WRITTEN;
        stopping = true;
        assertEquals(Action.HAND_OVER, handOver.forSwitchover(ordered), "somebody stops the primary");
    }

    @Test
    void when_another_site_takes_over_then_the_poolers_pause_before_the_leadership_is_transferred() {
        final HandOver handOver = handOver(true);
        assertEquals(Action.DRAIN, handOver.forSwitchover(SITE_SWITCH));
        now += TimeUnit.SECONDS.toNanos(30);
        assertEquals(Action.DRAIN, handOver.forSwitchover(SITE_SWITCH), "the checkpoint takes long");
        assertEquals(List.of(), transfers);
        drained = true;
        assertEquals(Action.DRAIN, handOver.forSwitchover(SITE_SWITCH));
        assertEquals(List.of(3), transfers);
        ledElsewhere = true;
        assertEquals(Action.HAND_OVER, handOver.forSwitchover(SITE_SWITCH));
    }

    @Test
    void when_the_transfer_to_another_site_fails_then_the_poolers_continue() {
        final HandOver handOver = handOver(true);
        drained = true;
        assertEquals(Action.DRAIN, handOver.forSwitchover(SITE_SWITCH));
        now += TimeUnit.SECONDS.toNanos(3);
        assertEquals(Action.NONE, handOver.forSwitchover(SITE_SWITCH));
        assertEquals(Action.NONE, handOver.forSwitchover(SITE_SWITCH));
    }

    @Test
    void when_the_replay_of_the_successor_is_far_behind_then_the_primary_continues_until_it_has_caught_up() {
        final HandOver handOver = handOver(true);
        final FailoverState ordered = state(ALL, Orders.NONE.withSuccessor(3, false));
        ledElsewhere = true;
        behind = 3;
        assertEquals(Action.NONE, handOver.forSwitchover(ordered));
        now += TimeUnit.SECONDS.toNanos(60);
        assertEquals(Action.NONE, handOver.forSwitchover(ordered));
        behind = 2;
        othersSuffice = false;
        assertEquals(Action.NONE, handOver.forSwitchover(ordered), "the successor has failed");
        othersSuffice = true;
        assertEquals(Action.HAND_OVER, handOver.forSwitchover(ordered));
        behind = 3;
        assertEquals(Action.HAND_OVER, handOver.forSwitchover(ordered), "the handover has begun");
    }

    @Test
    void when_the_successor_falls_behind_during_the_transfer_then_no_other_member_gets_the_leadership() {
        final HandOver handOver = handOver(true);
        final FailoverState ordered = state(ALL, Orders.NONE.withSuccessor(3, false));
        handOver.forSwitchover(ordered);
        now += TimeUnit.SECONDS.toNanos(3);
        handOver.forSwitchover(ordered);
        transfers.clear();

        behind = 3;
        now += TimeUnit.SECONDS.toNanos(60);
        assertEquals(Action.NONE, handOver.forSwitchover(ordered));
        assertEquals(List.of(), transfers);
        ledElsewhere = true;
        assertEquals(Action.NONE, handOver.forSwitchover(ordered));
    }

    @Test
    void when_another_member_restarts_then_the_primary_waits_for_it() {
        final HandOver handOver = handOver(true);
        ledElsewhere = true;
        othersSuffice = false;
        assertEquals(Action.NONE, handOver.forShutdown(state(ALL, Orders.NONE)));
        othersSuffice = true;
        assertEquals(Action.HAND_OVER, handOver.forShutdown(state(ALL, Orders.NONE)));
        othersSuffice = false;
        assertEquals(
                Action.HAND_OVER,
                handOver.forShutdown(state(ALL, Orders.NONE)),
                "a new leader does not know the members yet");

        handOver.cancel();
        assertEquals(Action.NONE, handOver.forShutdown(state(ALL, Orders.NONE)));
        now += TimeUnit.SECONDS.toNanos(4);
        assertEquals(Action.HAND_OVER, handOver.forShutdown(state(ALL, Orders.NONE)), "the member does not return");
    }

    @Test
    void when_elections_still_need_this_server_then_a_switchover_waits() {
        final HandOver handOver = handOver(true);
        ledElsewhere = true;
        final Orders orders = Orders.NONE.withSuccessor(3, false);
        assertEquals(Action.NONE, handOver.forSwitchover(state(new CommitQuorum(Set.of(1), 0), orders)));
        assertEquals(Action.HAND_OVER, handOver.forSwitchover(state(ALL, orders)));
    }

    @Test
    void when_the_transfer_takes_too_long_then_the_server_does_not_wait() {
        final HandOver handOver = handOver(true);
        assertEquals(Action.NONE, handOver.forShutdown(state(ALL, Orders.NONE)));
        now += TimeUnit.SECONDS.toNanos(3);
        assertEquals(Action.HAND_OVER, handOver.forShutdown(state(ALL, Orders.NONE)));
    }

    @Test
    void when_the_transfer_fails_then_a_switchover_repeats_it_and_the_primary_continues() {
        final HandOver handOver = handOver(true);
        final FailoverState ordered = state(ALL, Orders.NONE.withSuccessor(3, false));

        for (int second = 0; second < 10; second++) {
            assertEquals(Action.NONE, handOver.forSwitchover(ordered));
            now += TimeUnit.SECONDS.toNanos(1);
        }
        assertEquals(List.of(3, 0, 0), transfers);

        ledElsewhere = true;
        assertEquals(Action.HAND_OVER, handOver.forSwitchover(ordered));
    }

    @Test
    void when_the_new_leader_fails_during_the_checkpoint_then_a_switchover_waits_for_another_one() {
        final HandOver handOver = handOver(true);
        final FailoverState ordered = state(ALL, Orders.NONE.withSuccessor(3, false));
        ledElsewhere = true;
        assertEquals(Action.HAND_OVER, handOver.forSwitchover(ordered));

        ledElsewhere = false;

        assertEquals(Action.NONE, handOver.forSwitchover(ordered));
    }

    @Test
    void when_no_other_server_can_take_over_then_a_shutdown_is_not_delayed() {
        final FailoverState alone = state(new CommitQuorum(Set.of(1), 0), Orders.NONE);
        assertEquals(Action.STOP, handOver(true).forShutdown(alone));
        assertEquals(Action.STOP, handOver(true).forShutdown(state(ALL, Orders.NONE.withMode(Mode.PAUSED))));
        assertEquals(Action.STOP, handOver(false).forShutdown(state(ALL, Orders.NONE)));
        assertEquals(List.of(), transfers);
    }
}
