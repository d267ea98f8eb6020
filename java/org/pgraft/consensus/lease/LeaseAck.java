package org.pgraft.consensus.lease;

/**
 * A voter's answer to a lease request.
 *
 * @param term current term of the voter, read after the request arrived
 * @param earlierNanos on the clock of the leader, a time after which the voter has not confirmed any lower term; so no
 *     lease of a lower term is based on a later message
 */
public record LeaseAck(long term, long earlierNanos) {
    /** The answer of a server that is not the voter, or that does not participate yet. There is no leader of term 0. */
    static final LeaseAck NONE = new LeaseAck(0, 0);
}
