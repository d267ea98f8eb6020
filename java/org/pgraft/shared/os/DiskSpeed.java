package org.pgraft.shared.os;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;

/**
 * Decides from the durations of fsyncs whether the disk of the engine is slow. A single slow fsync counts only if it
 * exceeds the timeout. A slow disk needs several fast fsyncs to count as normal again.
 *
 * <p>Thread-safe. Only {@link #measureAgain} blocks.
 */
public final class DiskSpeed {
    /** With fsyncs that take this long, a change of the leader takes seconds. */
    private static final long SLOW_MILLIS = 200;

    private static final int SLOW_IN_A_ROW = 2;
    private static final int FAST_IN_A_ROW = 5;
    private static final String TEST_FILE = "fsync-test";

    private long timeoutMillis;
    private long lastMillis;
    private int inARow;
    private boolean slow;

    /** @param timeoutMillis {@code pgraft.fsync_timeout} */
    public DiskSpeed(long timeoutMillis) {
        this.timeoutMillis = timeoutMillis;
    }

    /** Changes {@code pgraft.fsync_timeout}. */
    public synchronized void setTimeout(long millis) {
        timeoutMillis = millis;
    }

    /** Called after an fsync. */
    public synchronized void fsynced(long nanos) {
        final long millis = TimeUnit.NANOSECONDS.toMillis(nanos);
        inARow = isLong(millis) == isLong(lastMillis) ? Math.min(inARow + 1, FAST_IN_A_ROW) : 1;
        lastMillis = millis;
        slow = isLong(millis)
                ? slow || inARow >= SLOW_IN_A_ROW || millis > timeoutMillis
                : slow && inARow < FAST_IN_A_ROW;
    }

    private boolean isLong(long millis) {
        return millis > Math.min(SLOW_MILLIS, timeoutMillis / 2);
    }

    /** Whether the recent fsyncs were slow. */
    public synchronized boolean isSlow() {
        return slow;
    }

    /** The duration of the last fsync. */
    public synchronized long lastMillis() {
        return lastMillis;
    }

    private synchronized boolean isInDoubt() {
        return slow || isLong(lastMillis);
    }

    /** Syncs a small file if the disk was slow. Otherwise an idle node would never learn that it has recovered. */
    public void measureAgain(Path directory) throws IOException {
        if (isInDoubt()) {
            final Path file = directory.resolve(TEST_FILE);
            final long begin = System.nanoTime();
            DurableFile.create(file, new byte[1]);
            fsynced(System.nanoTime() - begin);
            Files.delete(file);
        }
    }
}
