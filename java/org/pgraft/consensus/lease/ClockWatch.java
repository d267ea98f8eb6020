package org.pgraft.consensus.lease;

import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.pgraft.node.runtime.BootClock;

/**
 * Detects that the time measured for the leader lease may be wrong: the wall clock has jumped relative to the boot
 * clock, or the thread of the steps was suspended.
 *
 * <p>Not thread-safe; the monitor of {@link LeaderLease} guards it.
 */
final class ClockWatch {
    /** A busy machine can delay a step by this time. */
    private static final long LATE_NANOS_MIN = TimeUnit.MILLISECONDS.toNanos(300);

    private final BootClock clock;
    private final LongSupplier wallMillis;
    private final long leaseNanos;

    private long lastStepNanos;
    private long clockOffsetMillis;

    ClockWatch(BootClock clock, LongSupplier wallMillis, long leaseNanos) {
        this.clock = clock;
        this.wallMillis = wallMillis;
        this.leaseNanos = leaseNanos;
    }

    /** Records a step. The checks compare the clocks with their values at the last step. */
    void step(long now) {
        lastStepNanos = now;
        clockOffsetMillis = offsetMillis();
    }

    /** Whether the wall clock has jumped since the last step. */
    boolean hasJumped() {
        return Math.abs(offsetMillis() - clockOffsetMillis) > TimeUnit.NANOSECONDS.toMillis(leaseNanos) / 4;
    }

    /**
     * Whether the next step is late.
     *
     * @param intervalNanos the normal time between two steps
     */
    boolean wasSuspended(long now, long intervalNanos) {
        return now - lastStepNanos - intervalNanos > Math.max(leaseNanos / 8 * 3, LATE_NANOS_MIN);
    }

    private long offsetMillis() {
        return wallMillis.getAsLong() - TimeUnit.NANOSECONDS.toMillis(clock.nanos());
    }
}
