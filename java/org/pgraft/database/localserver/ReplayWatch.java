package org.pgraft.database.localserver;

import java.util.concurrent.TimeUnit;
import org.pgraft.database.health.Replay;
import org.pgraft.database.health.Replay.Stall;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.shared.postgres.WalEnd;

/**
 * Finds out that the replay of this standby makes no progress. Such a server still receives and confirms WAL, so
 * nothing else shows that it cannot take over.
 *
 * <p>Not thread-safe; the thread of {@code FailoverService}.
 */
public final class ReplayWatch {
    private static final long STALL_NANOS = TimeUnit.SECONDS.toNanos(Replay.STALL_SECONDS);
    private static final long LATE_NANOS = TimeUnit.SECONDS.toNanos(1);

    private WalEnd replayed = WalEnd.EMPTY;

    /** When replay has last made progress, or has had nothing to do. */
    private long progressNanos;

    /** The last time at which a session or a disk could be the cause. */
    private long waitedNanos;

    /** The end of a record that replay must reach, and since when the server has it. */
    private long awaited;

    private long awaitedNanos;
    private boolean late;

    /**
     * Returns why replay is stalled. Called in each round.
     *
     * @param present the answer if replay is stalled at all; {@link Stall#NONE} if it has nothing to do
     */
    public Stall check(ServerReport own, Stall present, long nowNanos) {
        if (own.end().position() >= awaited) {
            awaited = own.flushed().position();
            awaitedNanos = nowNanos;
        }
        late = nowNanos - awaitedNanos > LATE_NANOS;
        if (present == Stall.NONE || !own.end().equals(replayed)) {
            replayed = own.end();
            progressNanos = nowNanos;
        }
        if (present == Stall.WAITS) {
            waitedNanos = nowNanos;
        }
        if (nowNanos - progressNanos < STALL_NANOS) {
            return Stall.NONE;
        }
        return waitedNanos >= progressNanos && nowNanos - waitedNanos < STALL_NANOS ? Stall.WAITS : Stall.HANGS;
    }

    /** Whether a record has waited for more than a second, also if replay is paused, or makes slow progress. */
    public boolean isLate() {
        return late;
    }
}
