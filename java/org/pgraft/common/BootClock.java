package org.pgraft.common;

/**
 * The clock for leases and deadlines: {@code CLOCK_BOOTTIME} of Linux (clock_gettime(2)). It never jumps. Unlike
 * {@link System#nanoTime()}, it includes the time while the machine is suspended, so that a leader finds its lease
 * expired when it resumes.
 *
 * <p>Thread-safe.
 */
@FunctionalInterface
public interface BootClock {
    /** Nanoseconds since the machine booted. */
    long nanos();
}
