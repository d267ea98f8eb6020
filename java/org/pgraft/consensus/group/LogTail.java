package org.pgraft.consensus.group;

import java.io.IOException;
import java.nio.file.Path;
import org.pgraft.store.DetachedStore;
import org.pgraft.store.Store;
import org.pgraft.store.files.SnapshotWriter;

/** The entries of a Raft log that a store has not applied yet, committed or not. */
@FunctionalInterface
public interface LogTail {
    /**
     * Applies the entries in order.
     *
     * @throws IOException if the log cannot be read, or does not continue where the store ends
     */
    void applyTo(Store store) throws IOException;

    /** Copies a store into a directory, whose content is deleted first, and applies the entries to the copy. */
    default void copy(Store store, Path directory) throws IOException {
        SnapshotWriter.write(store, directory);
        try (Store copy = DetachedStore.open(directory)) {
            applyTo(copy);
        }
    }
}
