package org.pgraft.consensus.lease;

import java.util.function.LongSupplier;
import org.pgraft.node.runtime.BootClock;

/**
 * Confirms this node's term as a voter, in each response to a log message and to a lease request. It records when it
 * last confirmed a lower term. No lease of a lower term can be based on a later message. From that, a new leader learns
 * how long the lease of its predecessor can still be valid.
 *
 * <p>Thread-safe. The monitor covers reading the term and recording the time. So no lower term is confirmed after a
 * higher one, and the recorded time includes all confirmations.
 */
public final class LeaseVoter {
    private final BootClock clock;
    private long term;
    private long lastNanos;
    private long earlierNanos;
    private volatile long logMessageNanos;

    /** Confirmations before the start are unknown, so the time of the start counts as the last one. */
    public LeaseVoter(BootClock clock) {
        this.clock = clock;
        this.lastNanos = clock.nanos();
        this.earlierNanos = lastNanos;
    }

    /** Like {@link #confirm(LongSupplier, long)}, for a lease request that has just arrived. */
    public LeaseAck confirm(LongSupplier currentTerm) {
        return record(currentTerm, clock.nanos());
    }

    /** When the last confirmed log message has arrived; 0 if none has. */
    public long logMessageNanos() {
        return logMessageNanos;
    }

    /**
     * Confirms the current term for a log message. The response must not leave before.
     *
     * @param currentTerm reads the term; must not block
     * @param receivedNanos when the message arrived. The response can be much later if this node waits for its disk.
     */
    public synchronized LeaseAck confirm(LongSupplier currentTerm, long receivedNanos) {
        logMessageNanos = Math.max(logMessageNanos, receivedNanos);
        return record(currentTerm, receivedNanos);
    }

    private synchronized LeaseAck record(LongSupplier currentTerm, long receivedNanos) {
        final long current = currentTerm.getAsLong();
        if (current > term) {
            earlierNanos = lastNanos;
        }
        term = current;
        lastNanos = Math.max(lastNanos, receivedNanos);
        return new LeaseAck(current, earlierNanos);
    }
}
