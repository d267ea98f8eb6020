package org.pgraft.consensus.backup;

import java.io.IOException;
import java.nio.file.Path;
import org.pgraft.consensus.group.LogTail;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.store.DetachedStore;
import org.pgraft.store.Store;
import org.pgraft.store.files.SnapshotWriter;

/** Copies the complete state of a node: its store, and all log entries that are not applied yet, committed or not. */
@FunctionalInterface
public interface RescueCopy {
    /**
     * Creates a store from that state.
     *
     * @param directory the target directory; its content is deleted first
     * @return the number of entries that the node had not applied
     * @throws PgraftException if the node cannot be rescued now
     * @throws IOException if the store or the log cannot be read, or the log does not continue the store
     */
    long copyInto(Path directory) throws PgraftException, IOException;

    /** Copies the current state of a store, and applies log entries to the copy. */
    static long copy(Store store, LogTail tail, Path directory) throws IOException {
        SnapshotWriter.write(store, directory);
        try (Store copy = DetachedStore.open(directory)) {
            return tail.applyTo(copy);
        }
    }
}
