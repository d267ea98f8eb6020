package org.pgraft.node.runtime;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import org.pgraft.shared.os.DurableFile;

/**
 * The subdirectories of {@code pgraft.data_dir}.
 *
 * @param root {@code pgraft.data_dir} itself
 */
public record DataDirectory(Path root) {
    /** Ratis' log, votes and snapshots. */
    public Path raft() {
        return root.resolve("raft");
    }

    /** The stores, one directory for each generation. */
    public Path store() {
        return root.resolve("store");
    }

    /** Unfinished snapshots and Raft storage; finished ones are moved to {@link #raft}. */
    public Path snapshot() {
        return root.resolve("snapshot");
    }

    /** Working directory of backup and restore; otherwise empty. */
    public Path staging() {
        return root.resolve("staging");
    }

    /**
     * Creates missing directories, accessible by the owner only, and deletes the remains of interrupted backups and
     * snapshots.
     *
     * @throws EngineException if that fails
     */
    public void create() throws EngineException {
        try {
            for (Path directory : new Path[] {root, raft(), store(), snapshot(), staging()}) {
                Files.createDirectories(
                        directory, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
            }
            DurableFile.deleteContent(staging());
            DurableFile.deleteContent(snapshot());
        } catch (IOException e) {
            throw new EngineException(
                    "could not create directory \"" + root + "\": " + e,
                    "Create the directory for the operating system user that runs the server, or set pgraft.data_dir"
                            + " to another directory.",
                    e);
        }
    }
}
