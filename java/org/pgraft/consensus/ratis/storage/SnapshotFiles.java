package org.pgraft.consensus.ratis.storage;

import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import org.apache.ratis.io.MD5Hash;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.storage.FileInfo;
import org.apache.ratis.statemachine.impl.SimpleStateMachineStorage;
import org.apache.ratis.statemachine.impl.SingleFileSnapshotInfo;
import org.apache.ratis.util.MD5FileUtil;
import org.apache.ratis.util.StringUtils;
import org.pgraft.shared.os.CorruptFileException;
import org.pgraft.shared.os.DirectorySync;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.store.Store;
import org.pgraft.store.files.SnapshotWriter;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Moves complete snapshots to the place where Ratis expects them: {@code sm/snapshot.<term>_<index>}, with a checksum
 * file next to it. The snapshot gets its name, and the directory is synced, before the checksum is written. A file
 * without a checksum is thus incomplete.
 *
 * <p>Works around Ratis 3.3.1: a failed write leaves an empty checksum file, and one unreadable checksum makes Ratis
 * ignore all snapshots. Observed in {@code DiskFailureTest}. Remove the checks and the own writer of checksums when
 * Ratis keeps the old file after a failed write and skips only the unreadable snapshot.
 *
 * <p>Snapshots are written on the given executor, one at a time.
 *
 * @param scratch directory for incomplete snapshots, on the same file system as the storage of Ratis
 * @param executor writes the snapshots; may be busy for a long time
 */
public record SnapshotFiles(Path scratch, DirectorySync sync, Executor executor) {
    private static final Logger LOG = LoggerFactory.getLogger(SnapshotFiles.class);
    private static final String INCOMPLETE = "unfinished";

    /**
     * Checks the snapshots before Ratis reads them. Renames snapshots without a checksum, because they are incomplete.
     *
     * @throws CorruptFileException if a checksum file is unreadable
     */
    public static void moveIncompleteAside(Path directory) throws IOException {
        for (Path file : DurableFile.list(directory)) {
            final Path checksum = file.resolveSibling(file.getFileName() + MD5FileUtil.MD5_SUFFIX);
            if (!SimpleStateMachineStorage.SNAPSHOT_REGEX
                    .matcher(file.getFileName().toString())
                    .matches()) {
                continue;
            }
            if (!Files.exists(checksum)) {
                LOG.warn("ignoring the incomplete snapshot \"{}\": it has no checksum", file);
                Files.move(file, directory.resolve(INCOMPLETE), StandardCopyOption.REPLACE_EXISTING);
            } else {
                try {
                    MD5FileUtil.readStoredMd5ForFile(file.toFile());
                } catch (IOException e) {
                    throw new CorruptFileException(checksum, e.getMessage());
                }
            }
        }
    }

    /**
     * Verifies the checksum of a snapshot.
     *
     * @param snapshot the latest snapshot, or null if there is none
     * @return its position; index -1 and term 0 if there is none
     * @throws CorruptFileException if the checksum does not match
     */
    public static TermIndex requireWhole(SingleFileSnapshotInfo snapshot) throws IOException {
        if (snapshot == null) {
            return TermIndex.valueOf(0, -1);
        }
        final Path file = snapshot.getFile().getPath();
        if (!MD5FileUtil.computeMd5ForFile(file.toFile())
                .equals(snapshot.getFile().getFileDigest())) {
            throw new CorruptFileException(
                    file, "its checksum does not match \"" + file + MD5FileUtil.MD5_SUFFIX + "\"");
        }
        return snapshot.getTermIndex();
    }

    /**
     * Verifies and syncs a received snapshot. Ratis 3.3.1 renames it without an fsync, and then purges the log. Remove
     * this method when Ratis syncs the snapshot and its directory.
     */
    public static void acceptReceived(Path snapshot) throws IOException {
        MD5FileUtil.verifySavedMD5(snapshot.toFile(), MD5FileUtil.computeMd5ForFile(snapshot.toFile()));
        final Path directory = snapshot.getParent();
        for (Path file : DurableFile.list(directory)) {
            if (Files.isRegularFile(file)) {
                DurableFile.sync(file);
            }
        }
        DirectorySync.FSYNC.sync(directory);
        DirectorySync.FSYNC.sync(directory.getParent());
    }

    /** Writes a snapshot and registers it with Ratis. Completes with the position of the snapshot. */
    public CompletableFuture<TermIndex> write(Store store, SimpleStateMachineStorage storage) {
        return CompletableFuture.supplyAsync(
                () -> {
                    try {
                        return finish(SnapshotWriter.write(store, scratch), storage);
                    } catch (IOException e) {
                        throw new CompletionException(e);
                    }
                },
                executor);
    }

    private TermIndex finish(SnapshotWriter.Copy copy, SimpleStateMachineStorage storage) throws IOException {
        final TermIndex at =
                TermIndex.valueOf(copy.position().term(), copy.position().index());
        final File file = storage.getSnapshotFile(at.getTerm(), at.getIndex());
        Files.move(copy.file(), file.toPath(), StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
        sync.sync(file.toPath().getParent());
        final MD5Hash digest = MD5FileUtil.computeMd5ForFile(file);
        // Same format as MD5FileUtil, which would leave an empty file if the disk is full.
        DurableFile.replace(
                file.toPath().resolveSibling(file.getName() + MD5FileUtil.MD5_SUFFIX),
                (StringUtils.bytes2HexString(digest.getDigest()) + " *" + file.getName() + "\n")
                        .getBytes(StandardCharsets.US_ASCII),
                sync);
        storage.updateLatestSnapshot(new SingleFileSnapshotInfo(new FileInfo(file.toPath(), digest), at));
        return at;
    }
}
