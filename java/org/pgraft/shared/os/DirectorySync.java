package org.pgraft.shared.os;

import java.io.IOException;
import java.nio.file.Path;

/**
 * Makes the names in a directory durable. Without an fsync of the directory, a power failure can undo a rename or a
 * creation although the file's content was synced. Tests replace it to simulate a failing disk.
 */
@FunctionalInterface
public interface DirectorySync {
    DirectorySync FSYNC = DurableFile::sync;

    /** @throws IOException if earlier changes in {@code directory} may not be durable */
    void sync(Path directory) throws IOException;
}
