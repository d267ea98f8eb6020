package org.pgraft.fauxdb.command;

import java.time.Duration;

/**
 * Decides when commands are faster alone than in groups. The commands of a group run one after the other. That is wrong
 * if they wait for the disk, or if most must be repeated. No I/O. Not thread-safe.
 */
final class GroupBackoff {
    /** With its pages in memory, a command needs a fraction of this time. */
    private static final long COMMAND_NANOS = Duration.ofMillis(1).toNanos();

    /** On a busy machine, single groups are slow by chance. */
    private static final int TOLERATED_GROUPS = 10;

    private static final long LEAST_NANOS = Duration.ofSeconds(1).toNanos();

    /** The backoff lasts so many times as long as the group that has caused it. */
    private static final int FACTOR = 20;

    private long untilNanos;
    /** By how many the recent bad groups outnumber the good ones. */
    private int bad;

    GroupBackoff(long nowNanos) {
        untilNanos = nowNanos;
    }

    boolean isActive(long nowNanos) {
        return nowNanos - untilNanos < 0;
    }

    /** See {@link Group.Outcome}. */
    void groupEnded(int answered, int remaining, long workNanos, long nowNanos) {
        boolean good = answered >= remaining && workNanos <= (answered + 2) * COMMAND_NANOS;
        bad = Math.max(0, good ? bad - 1 : bad + 1);
        if (bad > TOLERATED_GROUPS || workNanos >= Group.TIME_LIMIT.toNanos()) {
            bad = 0;
            untilNanos = nowNanos + Math.max(LEAST_NANOS, FACTOR * workNanos);
        }
    }
}
