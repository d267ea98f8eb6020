package org.pgraft.worker.shmem;

import java.util.function.LongSupplier;
import org.pgraft.node.runtime.BootClock;
import org.pgraft.node.runtime.LeasePublisher;
import org.pgraft.worker.shmem.Headers.PgraftLeaseHistory;
import org.pgraft.worker.shmem.Headers.PgraftLeaseInterval;
import org.pgraft.worker.shmem.Headers.PgraftStatus;

/**
 * Publishes the leader lease to all sessions, and records the intervals during which this node held it.
 *
 * <p>Term and expiry are two words. They are written in the order: expiry 0, term, expiry. A reader that sees the same
 * term before and after reading the expiry has a consistent pair ({@code native/shmem/leader_lease.c}). The history is
 * a ring. An interval is written before the counter that makes it visible.
 *
 * <p>Called by one thread at a time, see {@link LeasePublisher}.
 */
public final class LeaseWord implements LeasePublisher {
    private final SharedMemory memory;
    private final int page;
    private final int leases;
    private final BootClock clock;
    private final LongSupplier wallMillis;

    private long heldTerm;
    private long heldUntil;
    private int interval;

    /** @param wallMillis the Unix time, which the history also records */
    public LeaseWord(SharedMemory memory, SharedLayout layout, BootClock clock, LongSupplier wallMillis) {
        this.memory = memory;
        this.page = layout.status();
        this.leases = layout.leases();
        this.clock = clock;
        this.wallMillis = wallMillis;
    }

    @Override
    public boolean publish(long term, long expiryNanos) {
        final long now = clock.nanos();
        if (expiryNanos <= now) {
            // This thread was suspended after the caller had calculated the expiry.
            return false;
        }
        if (term == heldTerm && heldUntil > now) {
            memory.write(interval + PgraftLeaseInterval.UNTIL_NS, expiryNanos);
            memory.write(page + PgraftStatus.LEASE_EXPIRY_NS, expiryNanos);
        } else {
            begin(term, now, expiryNanos);
        }
        heldUntil = expiryNanos;
        return true;
    }

    @Override
    public void publishStore(long generation) {
        memory.writeAndFence(page + PgraftStatus.STORE_GENERATION, generation);
    }

    private void begin(long term, long now, long expiryNanos) {
        memory.writeAndFence(page + PgraftStatus.LEASE_EXPIRY_NS, 0);
        final long number = memory.read(leases + PgraftLeaseHistory.NEXT);
        interval = leases
                + PgraftLeaseHistory.ENTRIES
                + (int) (number % PgraftLeaseHistory.ENTRIES_LENGTH) * PgraftLeaseInterval.SIZEOF;
        memory.write(interval + PgraftLeaseInterval.TERM, term);
        memory.write(interval + PgraftLeaseInterval.FROM_NS, now);
        memory.write(interval + PgraftLeaseInterval.UNTIL_NS, expiryNanos);
        memory.write(interval + PgraftLeaseInterval.FROM_WALL_MS, wallMillis.getAsLong());
        memory.write(interval + PgraftLeaseInterval.ENDED, 0);
        memory.writeAndFence(leases + PgraftLeaseHistory.NEXT, number + 1);
        memory.writeAndFence(page + PgraftStatus.LEASE_TERM, term);
        memory.writeAndFence(page + PgraftStatus.LEASE_EXPIRY_NS, expiryNanos);
        heldTerm = term;
    }

    @Override
    public void clear(int endedHow) {
        memory.writeAndFence(page + PgraftStatus.LEASE_EXPIRY_NS, 0);
        if (heldTerm == 0) {
            return;
        }
        final long now = clock.nanos();
        if (now < heldUntil) {
            memory.write(interval + PgraftLeaseInterval.UNTIL_NS, now);
            memory.write(
                    interval + PgraftLeaseInterval.ENDED,
                    endedHow == RELEASED ? Headers.PGRAFT_LEASE_RELEASED : Headers.PGRAFT_LEASE_CLEARED);
        }
        heldTerm = 0;
        heldUntil = 0;
    }
}
