package org.pgraft.worker.engine;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.pgraft.node.protocol.LeaseRequest;
import org.pgraft.node.protocol.Limits;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Request;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.protocol.WireWriter;
import org.pgraft.node.runtime.BootClock;
import org.pgraft.node.runtime.Errors;
import org.pgraft.store.Store;
import org.pgraft.store.TtlLease;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Expires TTL leases, as etcd's lessor does. Only the leader decides that a lease has expired, by its own clock. The
 * deadlines are not replicated; the leader proposes the expiry like any other change. A new leader restarts the TTL of
 * every lease. So a lease never expires early, and at most one TTL plus one leader change late.
 *
 * <p><b>A lease that was kept alive cannot expire.</b> Within a term, one node decides, under one monitor, and it
 * refuses to keep a lease alive once it has proposed its expiry. The proposal names its term and has no effect in a
 * later one ({@link LeaseRequest.Expire}). So it is applied before the next leader decides, or never.
 *
 * <p>Threads: one scheduled thread calls {@link #expireDue}, as does the thread on which a response arrives. Any thread
 * may call the other methods. The monitor of this object guards the deadlines; the log is called outside it.
 */
final class Lessor {
    private static final Logger LOG = LoggerFactory.getLogger(Lessor.class);

    /** How often leases are checked, while there are any. */
    private static final long CHECK_MILLIS = 250;

    /**
     * Most leases that one entry expires. Entries must be applied quickly, so their keys are limited too, except for a
     * single lease.
     */
    private static final int LEASES_PER_ENTRY = 100;

    private final Supplier<Optional<Store>> store;
    private final LongSupplier heldTerm;
    private final Function<Request, CompletableFuture<ByteBuffer>> log;
    private final BootClock clock;
    private final ScheduledExecutorService thread;
    private final AtomicBoolean scheduled = new AtomicBoolean();

    private final Map<Long, Long> deadlines = new HashMap<>();
    private final Set<Long> expiring = new HashSet<>();
    private long term;
    private boolean proposed;

    /**
     * @param heldTerm the term of this node's leader lease, or 0 if it has none
     * @param log appends an entry to this node's log; this node must be the leader
     * @param thread runs the checks
     */
    Lessor(
            Supplier<Optional<Store>> store,
            LongSupplier heldTerm,
            Function<Request, CompletableFuture<ByteBuffer>> log,
            BootClock clock,
            ScheduledExecutorService thread) {
        this.store = store;
        this.heldTerm = heldTerm;
        this.log = log;
        this.clock = clock;
        this.thread = thread;
    }

    /**
     * Schedules the next check, if there are leases. Called after each applied entry, which can have granted a lease. A
     * new leader always applies an entry. Does not block.
     */
    void scheduleCheck() {
        if (!leases().isEmpty() && scheduled.compareAndSet(false, true)) {
            thread.schedule(this::check, CHECK_MILLIS, TimeUnit.MILLISECONDS);
        }
    }

    private void check() {
        // Reset first, so that a lease that is granted from now on schedules another check.
        scheduled.set(false);
        expireDue();
        scheduleCheck();
    }

    private Collection<TtlLease> leases() {
        return store.get().map(Store::ttlLeases).orElse(List.of());
    }

    /**
     * Proposes to expire leases if this node is the leader. Never throws, because an exception would end the engine.
     */
    void expireDue() {
        try {
            proposeExpiry();
        } catch (RuntimeException e) {
            LOG.error("could not check the TTL leases", e);
        }
    }

    private void proposeExpiry() {
        final long held = heldTerm.getAsLong();
        final Collection<TtlLease> leases = leases();
        if (held == 0 || leases.isEmpty()) {
            return;
        }
        final List<Long> due = due(held, leases);
        if (due.isEmpty()) {
            return;
        }
        CompletableFuture<ByteBuffer> outcome;
        try {
            outcome = log.apply(new LeaseRequest.Expire(held, due));
        } catch (RuntimeException e) {
            outcome = CompletableFuture.failedFuture(e);
        }
        outcome.whenComplete((response, failure) -> finished(due, response, failure));
    }

    private synchronized List<Long> due(long held, Collection<TtlLease> leases) {
        if (proposed || !decidesIn(held)) {
            return List.of();
        }
        final long now = clock.nanos();
        final Set<Long> known = new HashSet<>();
        final List<Long> due = new ArrayList<>();
        int keys = 0;
        for (TtlLease lease : leases) {
            known.add(lease.id());
            final boolean isDue = expiring.contains(lease.id())
                    || now >= deadlines.computeIfAbsent(lease.id(), id -> now + nanos(lease));
            if (isDue
                    && due.size() < LEASES_PER_ENTRY
                    && (due.isEmpty() || keys + lease.keys() <= Limits.LEASE_KEYS_MAX)) {
                due.add(lease.id());
                keys += lease.keys();
            }
        }
        deadlines.keySet().retainAll(known);
        expiring.retainAll(known);
        expiring.addAll(due);
        proposed = !due.isEmpty();
        return List.copyOf(due);
    }

    /**
     * A failed or uncertain proposal is repeated at the next check. After a success, the remaining expired leases
     * follow at once.
     */
    private void finished(List<Long> due, ByteBuffer response, Throwable failure) {
        synchronized (this) {
            proposed = false;
        }
        if (failure != null) {
            LOG.warn("could not propose to expire TTL leases {}: {}", due, failure.toString());
        } else if (Responses.isOk(response)) {
            LOG.info("TTL leases {} expired; their keys were deleted", due);
            expireDue();
        }
    }

    /**
     * Whether this node decides in a term. Its decisions of earlier terms are dropped: another leader may have decided
     * since.
     */
    private boolean decidesIn(long held) {
        if (held > term) {
            term = held;
            deadlines.clear();
            expiring.clear();
        }
        return held == term;
    }

    private static long nanos(TtlLease lease) {
        return TimeUnit.MILLISECONDS.toNanos(lease.ttlMillis());
    }

    /**
     * Restarts the TTL of a lease. The response is valid only if the leader lease of that term has not expired
     * afterwards.
     *
     * @return the response: the TTL in milliseconds
     * @throws PgraftException if the lease does not exist or is expiring
     */
    synchronized ByteBuffer keepAlive(long held, Store open, long id) throws PgraftException {
        final TtlLease lease = open.requireTtlLease(id);
        if (decidesIn(held)) {
            if (expiring.contains(id)) {
                throw new PgraftException(Errors.ttlLeaseExpired(id));
            }
            deadlines.put(id, clock.nanos() + nanos(lease));
        }
        return Responses.number(lease.ttlMillis());
    }

    /** All leases with their remaining time; see {@link LeaseRequest.ListAll}. */
    synchronized ByteBuffer list(long held, Store open) {
        final List<TtlLease> leases = List.copyOf(open.ttlLeases());
        final boolean decides = decidesIn(held);
        final long now = clock.nanos();
        final WireWriter out = Responses.begin().i32(leases.size());
        for (TtlLease lease : leases) {
            final long until =
                    decides ? deadlines.computeIfAbsent(lease.id(), id -> now + nanos(lease)) : now + nanos(lease);
            final long left = expiring.contains(lease.id()) ? 0 : Math.max(until - now, 0);
            out.i64(lease.id())
                    .i64(lease.ttlMillis())
                    .i64(TimeUnit.NANOSECONDS.toMillis(left))
                    .i32(lease.keys())
                    .i64(lease.grantedMillis());
        }
        return out.done();
    }
}
