package org.pgraft.consensus.lease;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.pgraft.consensus.group.RaftGroup;
import org.pgraft.consensus.peer.PeerMessage.Verdict;
import org.pgraft.node.runtime.EngineStatus.Health;
import org.pgraft.node.runtime.EngineStatus.MemberStatus;
import org.pgraft.node.runtime.Fake;
import org.pgraft.node.runtime.ManualScheduler;

/** Node 1 is the leader, and transfers leadership. Node 2 is the only other member. */
final class LeadershipTransferTest {
    private static final int ANY_MEMBER = 0;

    private static final LeaderLease LEASE =
            new LeaderLease(1, null, null, () -> 0, () -> 0, new ManualScheduler(), 800, 100, (kind, detail) -> {});

    /** A group in which each transfer fails, and the term changes meanwhile. */
    private static final class FailingTransfer {
        private final long termAfterwards;
        private long term;
        private int stepDowns;
        private final RaftGroup group = Fake.of(RaftGroup.class, (method, arguments) -> call(method));

        FailingTransfer(long term, long termAfterwards) {
            this.term = term;
            this.termAfterwards = termAfterwards;
        }

        private Object call(String method) {
            switch (method) {
                case "currentTerm":
                    return term;
                case "transferLeadership":
                    term = termAfterwards;
                    return CompletableFuture.failedFuture(new IllegalStateException("simulated"));
                case "stepDown":
                    stepDowns++;
                    return CompletableFuture.completedFuture(null);
                default:
                    throw new UnsupportedOperationException(method);
            }
        }
    }

    private static MemberStatus other(Boolean reachable) {
        return new MemberStatus(2, "", "h", 1, true, reachable, 0, 0, 0, 0, 0, 0, 0, Health.UNKNOWN);
    }

    /** @param reachable what the leader knows about node 2; null if it has not contacted the node yet */
    private static Verdict transfer(int target, Boolean reachable) {
        final RaftGroup group = new FailingTransfer(1, 1).group;
        return new LeadershipTransfer(1, group, LEASE, () -> List.of(other(reachable)), 0)
                .to(target, 0)
                .join()
                .verdict();
    }

    @Test
    void when_a_new_leader_has_not_contacted_the_member_yet_then_the_sender_retries() {
        assertEquals(Verdict.NOT_LEADER, transfer(2, null));
        assertEquals(Verdict.NOT_LEADER, transfer(ANY_MEMBER, null));
    }

    @Test
    void when_the_member_does_not_respond_then_the_transfer_is_refused() {
        assertEquals(Verdict.REFUSED, transfer(2, false));
        assertEquals(Verdict.REFUSED, transfer(ANY_MEMBER, false));
        assertEquals(Verdict.REFUSED, transfer(3, null), "not a member");
    }

    private static Verdict verdict(FailingTransfer transfer) {
        return new LeadershipTransfer(1, transfer.group, LEASE, () -> List.of(other(true)), 0)
                .to(2, 0)
                .join()
                .verdict();
    }

    private static int stepDowns(FailingTransfer transfer) {
        new LeadershipTransfer(1, transfer.group, LEASE, () -> List.of(other(true)), 0)
                .to(2, 0)
                .join();
        return transfer.stepDowns;
    }

    @Test
    void when_a_transfer_fails_without_a_committed_release_then_the_leader_steps_down() {
        assertEquals(1, stepDowns(new FailingTransfer(5, 5)));
    }

    @Test
    void when_a_transfer_fails_then_it_may_be_repeated_only_after_an_election() {
        assertEquals(Verdict.UNKNOWN, verdict(new FailingTransfer(5, 6)));
        assertEquals(Verdict.ANSWERED, verdict(new FailingTransfer(5, 5)), "a final error");
    }

    @Test
    void when_the_successor_failed_and_this_node_was_elected_again_then_it_stays_the_leader() {
        assertEquals(0, stepDowns(new FailingTransfer(5, 7)));
    }
}
