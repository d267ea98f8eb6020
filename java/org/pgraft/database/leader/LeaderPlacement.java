package org.pgraft.database.leader;

import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.IntConsumer;
import java.util.function.Supplier;
import org.pgraft.database.rules.FailoverState;

/**
 * Moves the Raft leadership to the node of the primary. There, the leader renews the primary lease without a network
 * round trip. A node with a slow disk is left out: the transfer would take seconds without a lease, and all writes
 * would be slow.
 *
 * <p>Not thread-safe; the thread of {@code FailoverService}.
 */
public final class LeaderPlacement {
    /**
     * How long a leader and the primary must have worked before a transfer, and the time between two attempts. An
     * engine that has just started is slow, and there is no primary lease until a transfer has ended.
     */
    private static final long DELAY_NANOS = TimeUnit.SECONDS.toNanos(5);

    private static final long INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(30);

    /** After such a time without a call, the primary has worked again only since the next one. */
    private static final long INTERRUPTION_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final int self;
    private final Supplier<Set<Integer>> slowDisks;
    private final IntConsumer transferLeadership;
    private long transferNanos;
    private long epoch;
    private long servedSinceNanos;
    private long servedNanos;

    /**
     * @param slowDisks the members whose disks are slow
     * @param transferLeadership transfers the Raft leadership to a node
     */
    public LeaderPlacement(int self, Supplier<Set<Integer>> slowDisks, IntConsumer transferLeadership) {
        this.self = self;
        this.slowDisks = slowDisks;
        this.transferLeadership = transferLeadership;
    }

    /**
     * Called by the leader while it reaches a primary that serves clients.
     *
     * @param ledNanos how long this node has been the leader
     */
    public void follow(FailoverState state, long ledNanos, long now) {
        if (epoch != state.epoch()
                || now - servedNanos > INTERRUPTION_NANOS
                || slowDisks.get().contains(state.primary())) {
            epoch = state.epoch();
            servedSinceNanos = now;
        }
        servedNanos = now;
        if (state.primary() != 0
                && state.primary() != self
                && state.orders().successor() == 0
                && Math.min(ledNanos, now - servedSinceNanos) > DELAY_NANOS
                && now - transferNanos > INTERVAL_NANOS) {
            transferNanos = now;
            transferLeadership.accept(state.primary());
        }
    }
}
