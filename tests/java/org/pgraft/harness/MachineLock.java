package org.pgraft.harness;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/**
 * Lets a test with the tag {@code timing} run alone. The JVMs of a run lock one file: shared for other scenarios, and
 * exclusively for such a test. Guarded by the class.
 */
final class MachineLock {
    /** The JVM that waits for the machine holds this byte. Otherwise others could keep it waiting forever. */
    private static final long QUEUE = 0;

    private static final long MACHINE = 1;

    /** Null if this JVM has no lock. */
    private static FileChannel file;

    private static boolean exclusive;

    private MachineLock() {}

    /**
     * Releases the lock of this JVM, and waits for a new one. Consecutive tests that run alone keep the lock. Otherwise
     * each of them would wait for the longest of the scenarios that begin in between.
     */
    static synchronized void acquire(boolean alone) throws IOException {
        if (alone && exclusive) {
            return;
        }
        release();
        file = FileChannel.open(
                Path.of(System.getProperty("pgraft.test.work"), "machine.lock"),
                StandardOpenOption.CREATE,
                StandardOpenOption.READ,
                StandardOpenOption.WRITE);
        FileLock queue = file.lock(QUEUE, 1, false);
        file.lock(MACHINE, 1, !alone);
        queue.release();
        exclusive = alone;
    }

    static synchronized void release() throws IOException {
        if (file != null) {
            file.close();
            file = null;
            exclusive = false;
        }
    }
}
