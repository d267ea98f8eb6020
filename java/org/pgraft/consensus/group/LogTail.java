package org.pgraft.consensus.group;

import java.io.IOException;
import org.pgraft.store.Store;

/** The entries of a Raft log that a store has not applied yet, committed or not. */
@FunctionalInterface
public interface LogTail {
    /**
     * Applies the entries in order.
     *
     * @return the number of entries
     * @throws IOException if the log cannot be read, or does not continue where the store ends
     */
    long applyTo(Store store) throws IOException;
}
