package org.pgraft.consensus.lease;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.pgraft.consensus.group.ProposalResult;
import org.pgraft.consensus.group.RaftGroup;
import org.pgraft.consensus.peer.PeerMessage.Answer;
import org.pgraft.consensus.peer.PeerMessage.Verdict;
import org.pgraft.consensus.proposal.LeaderLog;
import org.pgraft.node.protocol.Batch;
import org.pgraft.node.protocol.BatchResult;
import org.pgraft.node.runtime.Fake;

/** The leader appends two batches in term 7, one of them for node 2. Its lease ends before they are applied. */
final class AppendUnderLeaseTest extends LeaderLeaseFixture {
    private static final ProposalResult APPLIED = ProposalResult.done(new BatchResult(20, 7, List.of()));

    private long term = 7;
    private final CompletableFuture<ProposalResult> entry = new CompletableFuture<>();
    private final RaftGroup raft = Fake.of(RaftGroup.class, (method, arguments) -> switch (method) {
        case "append" -> entry;
        case "openTerm" -> term;
        default -> throw new UnsupportedOperationException(method);
    });

    private CompletableFuture<ProposalResult> outcome;
    private CompletableFuture<Answer> forwarded;

    @BeforeEach
    void append() {
        acquireLease();
        final LeaderLog log = new LeaderLog(1, new UUID(0, 1), raft, lease, null, () -> now);
        outcome = log.append(batchOf(1), LEASE * MS);
        forwarded = log.appendForwarded(batchOf(2).encode());
    }

    /** The order of a switchover causes this release. The next leader may need seconds before it can answer. */
    @Test
    void when_the_lease_is_released_then_the_result_is_returned() {
        lease.release();

        assertAfterApplying(APPLIED, Verdict.ANSWERED);
    }

    @Test
    void when_the_lease_expires_then_the_result_is_returned() {
        quorum.silence(2);
        quorum.silence(3);
        pass(2 * LEASE);

        assertAfterApplying(APPLIED, Verdict.ANSWERED);
    }

    /** The entry may be of term 9, and the leader of term 8 may still answer reads without it. */
    @Test
    void when_the_node_is_elected_again_then_the_outcome_is_unknown() {
        lease.lost();
        term = 9;
        quorum.setLeaderTerm(term);
        lease.ready();

        assertAfterApplying(ProposalResult.UNKNOWN, Verdict.UNKNOWN);
    }

    private static Batch batchOf(int node) {
        return new Batch(node, 1, 1, 0, List.of());
    }

    private void assertAfterApplying(ProposalResult own, Verdict toOtherNode) {
        assertFalse(lease.isHeld());
        entry.complete(APPLIED);
        assertEquals(own, outcome.getNow(null));
        assertEquals(toOtherNode, forwarded.getNow(null).verdict());
    }
}
