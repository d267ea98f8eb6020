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
import org.pgraft.consensus.proposal.LeaderLog;
import org.pgraft.node.protocol.Batch;
import org.pgraft.node.protocol.BatchResult;
import org.pgraft.node.runtime.Fake;

/** The leader appends a batch in term 7, and its lease ends before the batch is applied. */
final class AppendUnderLeaseTest extends LeaderLeaseFixture {
    private static final ProposalResult APPLIED = ProposalResult.done(new BatchResult(20, 7, List.of()));

    private final CompletableFuture<ProposalResult> entry = new CompletableFuture<>();
    private final RaftGroup raft = Fake.of(RaftGroup.class, (method, arguments) -> switch (method) {
        case "append" -> entry;
        case "openTerm" -> quorum.readyTerm();
        default -> throw new UnsupportedOperationException(method);
    });

    private CompletableFuture<ProposalResult> outcome;

    @BeforeEach
    void append() {
        acquireLease();
        final LeaderLog log = new LeaderLog(1, new UUID(0, 1), raft, lease, null, () -> now);
        outcome = log.append(new Batch(1, 1, 1, 0, List.of()), LEASE * MS);
    }

    /** The order of a switchover causes this release. The next leader may need seconds before it can answer. */
    @Test
    void when_the_lease_is_released_then_the_result_is_returned() {
        lease.release();

        assertEquals(APPLIED, apply());
    }

    @Test
    void when_the_lease_expires_then_the_result_is_returned() {
        quorum.silence(2);
        quorum.silence(3);
        pass(2 * LEASE);

        assertEquals(APPLIED, apply());
    }

    /** The entry may be of term 9, and the leader of term 8 may still answer reads without it. */
    @Test
    void when_the_node_is_elected_again_then_the_outcome_is_unknown() {
        lease.lost();
        quorum.setLeaderTerm(9);
        lease.ready();

        assertEquals(ProposalResult.UNKNOWN, apply());
    }

    private ProposalResult apply() {
        assertFalse(lease.isHeld());
        entry.complete(APPLIED);
        return outcome.getNow(null);
    }
}
