package org.pgraft.node.runtime;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Comparator;
import java.util.List;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.shared.os.RecoveryRequest;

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

    /** See {@link RecoveryRequest}. */
    public Path requests() {
        return RecoveryRequest.folderIn(root);
    }

    /** The first store of a generation that this node founds, until the Raft group has it. */
    public Path recovered(long generation) {
        return root.resolve("recovered-" + generation);
    }

    /** The files that this node had before it entered a generation of the cluster. */
    public Path retired(long generation) {
        return root.resolve("before-" + generation);
    }

    /** All of these directories, the latest first. */
    public List<DataDirectory> retired() throws IOException {
        return DurableFile.list(root).stream()
                .filter(path -> path.getFileName().toString().matches("before-\\d+"))
                .sorted(Comparator.reverseOrder())
                .map(DataDirectory::new)
                .toList();
    }

    /**
     * Creates missing directories, accessible by the owner only, and deletes the remains of interrupted backups,
     * snapshots and requests.
     *
     * @throws EngineException if that fails
     */
    public void create() throws EngineException {
        try {
            for (Path directory : new Path[] {root, raft(), store(), snapshot(), staging(), requests()}) {
                Files.createDirectories(
                        directory, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
            }
            DurableFile.deleteContent(staging());
            DurableFile.deleteContent(snapshot());
            RecoveryRequest.forgetTaken(requests());
        } catch (IOException e) {
            throw new EngineException(
                    "could not create directory \"" + root + "\": " + e,
                    "Create the directory for the operating system user that runs the server, or set pgraft.data_dir"
                            + " to another directory.",
                    e);
        }
    }
}
