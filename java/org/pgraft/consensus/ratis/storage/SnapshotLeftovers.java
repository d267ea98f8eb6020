package org.pgraft.consensus.ratis.storage;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.FileTime;
import java.util.List;
import org.pgraft.shared.os.DurableFile;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Cleans up after interrupted transfers of a snapshot from the leader.
 *
 * <p>Works around Ratis 3.3.1: it never deletes the directory {@code tmp/snapshot-<id>} of an aborted transfer, and a
 * crash during the installation can leave no snapshot in {@code sm}. Observed in {@code EngineTest}: the disk filled
 * up, and a node did not start after a crash. Remove this class when Ratis deletes aborted transfers and completes an
 * interrupted installation.
 *
 * <p>Each transfer writes to a new directory, which can become as large as the store. To install a snapshot,
 * {@code SnapshotManager} renames {@code sm} to {@code sm.tmp<date>} and the new directory to {@code sm}, and then
 * deletes the old one.
 *
 * <p>Stateless.
 */
public final class SnapshotLeftovers {
    private static final Logger LOG = LoggerFactory.getLogger(SnapshotLeftovers.class);
    private static final String TRANSFER = "snapshot-";

    private SnapshotLeftovers() {}

    /**
     * Restores the previous snapshots if there are no current ones; otherwise deletes them. Must run before Ratis reads
     * the directory.
     *
     * @param snapshots the directory {@code sm}
     */
    public static void restorePrevious(Path snapshots) throws IOException {
        final List<Path> previous = list(snapshots.getParent(), snapshots.getFileName() + ".tmp");
        final boolean missing = DurableFile.list(snapshots).isEmpty();
        if (missing && !previous.isEmpty()) {
            // The names end with a date.
            final Path newest = previous.getLast();
            LOG.warn("the installation of a snapshot was interrupted: restoring \"{}\"", newest);
            Files.move(newest, snapshots, StandardCopyOption.REPLACE_EXISTING);
        }
        for (Path each : previous) {
            // Does nothing for the one that was moved.
            DurableFile.delete(each);
        }
    }

    /**
     * Deletes aborted transfers.
     *
     * @param transfers the directory {@code tmp}
     * @param until deletes transfers that have not changed since then; the leader aborts a transfer much earlier
     */
    public static void removeAborted(Path transfers, FileTime until) throws IOException {
        for (Path transfer : list(transfers, TRANSFER)) {
            if (lastWrite(transfer).compareTo(until) < 0) {
                LOG.info("removing an incomplete snapshot from the leader: \"{}\"", transfer);
                DurableFile.delete(transfer);
            }
        }
    }

    /**
     * The latest modification of a directory and its files. The epoch if the directory no longer exists, because the
     * snapshot was installed.
     */
    private static FileTime lastWrite(Path directory) throws IOException {
        FileTime latest = FileTime.fromMillis(0);
        try (var files = Files.walk(directory)) {
            for (Path file : files.toList()) {
                final FileTime changed = Files.getLastModifiedTime(file);
                latest = changed.compareTo(latest) > 0 ? changed : latest;
            }
        } catch (NoSuchFileException e) {
            return FileTime.fromMillis(0);
        }
        return latest;
    }

    private static List<Path> list(Path directory, String prefix) throws IOException {
        return DurableFile.list(directory).stream()
                .filter(file -> file.getFileName().toString().startsWith(prefix))
                .sorted()
                .toList();
    }
}
