package org.pgraft.node.runtime;

/**
 * The clock for leases and deadlines: {@code CLOCK_BOOTTIME} of Linux (clock_gettime(2)). It never jumps. Unlike
 * {@link System#nanoTime()}, it includes the time while the machine is suspended, so that a leader finds its lease
 * expired when it resumes.
 *
 * <p>Thread-safe.
 */
@FunctionalInterface
public interface BootClock {
    /**
     * How much the rates of the clocks of two nodes may differ, as a fraction. The safety of both leases depends on it.
     * A clock that is being slewed can differ a lot.
     */
    double RATE_TOLERANCE = 0.25;

    /** Nanoseconds since the machine booted. */
    long nanos();
}
