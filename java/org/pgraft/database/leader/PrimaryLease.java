package org.pgraft.database.leader;

import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.node.runtime.BootClock;

/**
 * The primary lease as the Raft leader sees it: renews it, and decides when a silent primary may be replaced.
 *
 * <p>The lease lasts {@link org.pgraft.node.settings.Settings#leaseMillis}, and never longer than the leader lease
 * under which it was granted. So a new leader knows that all leases of earlier leaders have expired, except those of
 * its own node. The first state that applies is the current one:
 *
 * <pre>
 * State      Applies while                                  Lasts at most
 * VALID      the primary can still have its lease           1.25 leases since the last renewal
 * LATE       its engine does not seem to have ended         an election timeout since the last renewal
 * AWAITED    this leader has never renewed this epoch       the limit for a promotion, or for a first report
 * STREAMING  standbys receive WAL, so only the engine fails pgraft.fence_wait after the lease or the election
 * LOST       otherwise: the primary is replaced
 * </pre>
 *
 * <p>Safety depends only on VALID. The other states prevent needless failovers, because the lease is short and a pause
 * can be longer. Their {@link Signs} can be wrong, so they never shorten VALID.
 *
 * <p>No I/O, and the time is a parameter. Not thread-safe; guarded by the monitor of {@link FailoverLeader}.
 */
public final class PrimaryLease {
    /** How long a new leader waits at least for the first report of the primary. */
    private static final long FIRST_REPORT_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

    /** See the table above. */
    enum State {
        VALID,
        LATE,
        AWAITED,
        STREAMING,
        LOST
    }

    /**
     * How long the leader waits.
     *
     * @param leaseNanos duration of the primary lease
     * @param electionNanos the election timeout
     * @param fenceWaitNanos how long failover waits for the engine of a primary that still sends WAL
     */
    public record Timeouts(long leaseNanos, long electionNanos, long fenceWaitNanos) {
        public static Timeouts ofMillis(long lease, long election, long fenceWait) {
            final TimeUnit unit = TimeUnit.MILLISECONDS;
            return new Timeouts(unit.toNanos(lease), unit.toNanos(election), unit.toNanos(fenceWait));
        }

        /** After this time, a lease has also expired on a slower clock. */
        long expiryNanos() {
            return (long) (leaseNanos * (1 + BootClock.RATE_TOLERANCE));
        }

        /** How long a server may be silent. */
        public long silenceNanos() {
            return Math.max(expiryNanos(), electionNanos);
        }
    }

    /**
     * What the leader knows about a primary apart from its renewals.
     *
     * @param ended whether its node refuses connections, as after the end of its engine. A firewall can do the same
     * @param promotionNanos how long its promotion may take; 0 if it is not being promoted
     * @param streaming whether standbys receive its WAL, and it has not reported that clients cannot use it
     */
    record Signs(boolean ended, long promotionNanos, boolean streaming) {}

    private final Timeouts timeouts;

    private long epoch;
    private int primary;

    /** When this leader has first seen the epoch with this primary. */
    private long epochNanos;

    /** Whether this leader need not wait for the first report of this primary. */
    private boolean waited;

    /** The last renewal on this node, also as an earlier leader. At the start, an unknown lease may still be valid. */
    private long renewedNanos;

    /** The epoch of the last renewal by this leader. */
    private long renewedEpoch;

    /** See {@link #closeUntil}. */
    private long closedVersion;

    PrimaryLease(Timeouts timeouts, long now) {
        this.timeouts = timeouts;
        this.renewedNanos = now;
    }

    /**
     * Called when this node has become the leader.
     *
     * @param grantedUntil see {@link org.pgraft.consensus.lease.LeaderLease#grantedUntilNanos}
     * @param hasWaited whether the election of this leader has shown that the primary is silent
     */
    void beginTerm(FailoverState state, long grantedUntil, boolean hasWaited, long now) {
        epoch = 0;
        renewedEpoch = 0;
        closedVersion = 0;
        renewedNanos = Math.max(renewedNanos, grantedUntil - timeouts.expiryNanos());
        see(state, now);
        waited = hasWaited;
    }

    /** Withdraws {@code hasWaited}. The term can begin before the response of the primary's node has arrived. */
    void awaitReport() {
        waited = false;
    }

    /** Notices a new epoch or a new primary. */
    void see(FailoverState state, long now) {
        if (epoch != state.epoch() || primary != state.primary()) {
            epoch = state.epoch();
            primary = state.primary();
            epochNanos = now;
            waited = false;
        }
    }

    /** When this leader has first seen the current epoch with its primary. */
    long epochNanos() {
        return epochNanos;
    }

    /**
     * Renews the lease if the report comes from the primary.
     *
     * @param leaderNanos how long the leader lease is still valid
     * @return the duration of the lease, counted from the time of the report; 0 if it is not renewed
     */
    long renew(ServerReport report, FailoverState state, long leaderNanos, long now) {
        final boolean fromPrimary = state.primary() == report.node() && report.leads(state.epoch());
        if (!fromPrimary || state.version() < closedVersion) {
            return 0;
        }
        renewedNanos = now;
        renewedEpoch = state.epoch();
        return Math.min(leaderNanos, timeouts.leaseNanos());
    }

    /** Called before an election is proposed. Renews nothing until the state has this version, by any change. */
    void closeUntil(long version) {
        closedVersion = version;
    }

    /** Whether this leader has renewed the lease in the current epoch. */
    boolean wasRenewed(FailoverState state) {
        return renewedEpoch == state.epoch();
    }

    /** Whether the primary of the current epoch has its lease now, by the clock of this node. */
    boolean isHeld(FailoverState state, long now) {
        return wasRenewed(state) && now - renewedNanos < timeouts.leaseNanos();
    }

    /** @param observe called only if the lease has expired, which is rare */
    State state(FailoverState failover, Supplier<Signs> observe, long now) {
        final long silent = now - renewedNanos;
        if (silent <= timeouts.expiryNanos()) {
            return State.VALID;
        }
        final Signs signs = observe.get();
        if (!signs.ended() && silent <= timeouts.silenceNanos()) {
            return State.LATE;
        }
        if (!wasRenewed(failover) && now - epochNanos < firstRenewalNanos(signs)) {
            return State.AWAITED;
        }
        final long fenced = now - Math.max(renewedNanos, epochNanos) - timeouts.expiryNanos();
        return signs.streaming() && fenced <= timeouts.fenceWaitNanos() ? State.STREAMING : State.LOST;
    }

    private long firstRenewalNanos(Signs signs) {
        if (signs.promotionNanos() > 0) {
            return signs.promotionNanos();
        }
        if (waited) {
            return 0;
        }
        // The primary may only be paused. This leader has waited for the last leader lease before.
        final long pause = signs.ended() ? 0 : timeouts.silenceNanos() - timeouts.expiryNanos();
        return Math.max(FIRST_REPORT_NANOS, pause);
    }
}
