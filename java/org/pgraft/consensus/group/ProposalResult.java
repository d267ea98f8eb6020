package org.pgraft.consensus.group;

import org.pgraft.node.protocol.BatchResult;

/**
 * The result of one attempt to append a batch.
 *
 * @param kind the outcome
 * @param result the responses, only for {@link Kind#DONE}
 */
public record ProposalResult(Kind kind, BatchResult result) {
    public enum Kind {
        /** Committed, and applied by the leader. */
        DONE,
        /** Not appended, because no node with the leader lease accepted it. */
        NOT_APPENDED,
        /** May be in the log. To find out, propose the same batch again with the same identity. */
        UNKNOWN
    }

    public static final ProposalResult NOT_APPENDED = new ProposalResult(Kind.NOT_APPENDED, null);
    public static final ProposalResult UNKNOWN = new ProposalResult(Kind.UNKNOWN, null);

    public static ProposalResult done(BatchResult result) {
        return new ProposalResult(Kind.DONE, result);
    }
}
