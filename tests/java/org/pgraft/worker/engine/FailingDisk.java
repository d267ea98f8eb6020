package org.pgraft.worker.engine;

import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicInteger;
import org.pgraft.shared.os.DirectorySync;

/** A disk that fails after a number of durable steps. The node's files are then as after a crash at that step. */
final class FailingDisk implements DirectorySync {
    private final int steps;
    private final AtomicInteger taken = new AtomicInteger();

    FailingDisk(int steps) {
        this.steps = steps;
    }

    @Override
    public void sync(Path directory) throws IOException {
        if (taken.getAndIncrement() >= steps) {
            throw new IOException("the disk fails after " + steps + " steps");
        }
        DirectorySync.FSYNC.sync(directory);
    }

    boolean hasFailed() {
        return taken.get() > steps;
    }
}
