package org.pgraft.store.files;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.regex.Pattern;
import org.lmdbjava.LmdbException;
import org.pgraft.node.runtime.StoreFailedException;
import org.pgraft.shared.os.DirectorySync;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.store.LogPosition;
import org.pgraft.store.Store;
import org.pgraft.store.Tables;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The directory of the store. Each store that is created gets a new generation, with its own subdirectory. Decides
 * whether an existing generation can be used.
 *
 * <p>Log entries are applied without fsync, so a store can be inconsistent after a power failure. It is used again in
 * two cases:
 *
 * <ul>
 *   <li>It was closed cleanly, and its file still has the same size and checksum.
 *   <li>It was not closed, but the kernel and the mount are the same as when it was opened, and no error was reported.
 *       The kernel then still has all written pages.
 * </ul>
 *
 * <p>Otherwise it is rebuilt from the newest snapshot and the log, which are both durable. The store is also rebuilt if
 * the file {@code suspect} exists. The worker creates that file if it crashed while the store was open, or if a session
 * found corruption, because LMDB's pages have no checksums. If a cleanly closed store does not match its size or
 * checksum, that is an error, and the files are not changed.
 *
 * <p>Layout: {@code <generation>/} with LMDB's files, {@code mark} (see {@link StoreMark}), and files of interrupted
 * operations, which the next {@link #open} removes. A generation number is not reused while a mark or a directory with
 * it exists.
 *
 * <p>Threads: one thread at a time, first the one that starts the engine, then Ratis' thread that installs a snapshot.
 * {@link #ended} may be called by any thread. The monitor of this object guards the mark.
 */
public final class StoreDirectory {
    private static final Logger LOG = LoggerFactory.getLogger(StoreDirectory.class);
    private static final Pattern GENERATION = Pattern.compile("[1-9][0-9]{0,17}");
    private static final String INCOMING = "incoming";
    private static final String CHECKSUM_SUFFIX = ".md5";

    /** Created by the worker, in native/shmem/corruption_report.c. */
    private static final String SUSPECT = "suspect";

    /** Larger files are closed without a checksum, so that a shutdown does not take too long. */
    private static final long CHECKSUM_BYTES_MAX = 1L << 30;

    private final Path root;
    private final Store.Limits limits;
    private boolean rebuilt;

    /**
     * @param root the directory of the generations; it must exist
     * @param limits how environments are opened
     */
    public StoreDirectory(Path root, Store.Limits limits) {
        this.root = root;
        this.limits = limits;
    }

    /**
     * Opens the store, or creates one.
     *
     * @param snapshot the newest snapshot of this node, if there is one
     * @throws StoreFailedException if that fails, or a cleanly closed store is corrupted
     */
    public Store open(Optional<Path> snapshot) throws StoreFailedException {
        try {
            DurableFile.delete(root.resolve(INCOMING));
            final Optional<StoreMark> mark = StoreMark.read(root);
            final Optional<String> rebuildReason = rebuildReason(mark);
            if (rebuildReason.isEmpty()) {
                rebuilt = false;
                final Store store = reopen(mark.get(), snapshot);
                removeAllBut(store.generation());
                return store;
            }
            final long newest = newestGeneration(mark);
            if (newest > 0) {
                LOG.warn(
                        "rebuilding the store in \"{}\" from {}: {}",
                        root,
                        snapshot.isPresent() ? "the last snapshot and the log" : "the log",
                        rebuildReason.get());
                removeAllBut(0);
            }
            rebuilt = true;
            return create(newest + 1, snapshot);
        } catch (IOException e) {
            discardIncoming();
            throw asStoreFailure("could not open the store in \"" + root + "\"", e);
        }
    }

    /**
     * Makes the next {@link #open} rebuild the store. Its directory stays until then, because sessions that have it
     * open must find another number.
     */
    public static void abandon(Path root) throws IOException {
        StoreMark.delete(root);
        DurableFile.sync(root);
    }

    /**
     * Whether {@link #open} created or rebuilt the store, so that it may contain fewer entries than the node has
     * applied before.
     */
    public boolean isRebuilt() {
        return rebuilt;
    }

    /**
     * Replaces the store by a snapshot. The previous store must be closed.
     *
     * @param snapshot the snapshot's file
     * @throws StoreFailedException if that fails, or the snapshot is corrupted
     */
    public Store install(Path snapshot) throws StoreFailedException {
        try {
            DurableFile.delete(root.resolve(INCOMING));
            return create(newestGeneration(StoreMark.read(root)) + 1, Optional.of(snapshot));
        } catch (IOException e) {
            discardIncoming();
            throw asStoreFailure("could not install the snapshot \"" + snapshot + "\"", e);
        }
    }

    /** Frees the space of an incomplete store. The disk may be full. */
    private void discardIncoming() {
        try {
            DurableFile.delete(root.resolve(INCOMING));
        } catch (IOException e) {
            LOG.warn("could not remove the incomplete store in \"{}\": {}", root.resolve(INCOMING), e.toString());
        }
    }

    private static StoreFailedException asStoreFailure(String what, IOException e) {
        return e instanceof StoreFailedException known ? known : new StoreFailedException(what + ": " + e, e);
    }

    /** Why the current generation must be rebuilt; empty if it can be used. */
    private Optional<String> rebuildReason(Optional<StoreMark> found) throws IOException {
        if (found.isEmpty()) {
            return Optional.of("the mark file is missing or invalid");
        }
        final StoreMark mark = found.get();
        final Path data = directory(mark.generation()).resolve(Tables.DATA_FILE);
        if (!Files.exists(data)) {
            return Optional.of("its data file is missing");
        }
        if (Files.exists(root.resolve(SUSPECT))) {
            return Optional.of("the worker crashed while the store was open, or a session found corruption");
        }
        return switch (mark.condition()) {
            case FAILED -> Optional.of("it has failed");
            case CLEAN -> {
                if (Files.size(data) != mark.bytes()) {
                    throw corrupted(
                            data,
                            "its size was " + mark.bytes() + " bytes when the store was closed, and is now "
                                    + Files.size(data));
                }
                if (mark.checksum() != StoreMark.NO_CHECKSUM && DurableFile.checksum(data) != mark.checksum()) {
                    throw corrupted(data, "its checksum has changed since the store was closed");
                }
                yield Optional.empty();
            }
            default -> {
                if (!BootAndMount.of(root).matches(mark.machine())) {
                    yield Optional.of("it was not closed before the system restarted or the file system was remounted");
                }
                try {
                    // Reports earlier errors of the kernel when it wrote pages.
                    DurableFile.sync(data);
                } catch (IOException e) {
                    yield Optional.of("could not sync its data file: " + e);
                }
                yield Optional.empty();
            }
        };
    }

    private static StoreFailedException corrupted(Path data, String how) {
        return new StoreFailedException("file \"" + data + "\" is corrupted: " + how
                + "; delete its directory to rebuild the store from the last snapshot" + " and the log");
    }

    private Store reopen(StoreMark mark, Optional<Path> snapshot) throws IOException {
        final long generation = mark.generation();
        if (snapshot.isPresent()) {
            final LogPosition ours =
                    SnapshotWriter.position(directory(generation).resolve(Tables.DATA_FILE));
            final LogPosition theirs = SnapshotWriter.position(snapshot.get());
            if (theirs.index() > ours.index()) {
                LOG.info(
                        "replacing the store at log index {} by the last snapshot at log index {}",
                        ours.index(),
                        theirs.index());
                return create(newestGeneration(Optional.of(mark)) + 1, snapshot);
            }
        }
        // Before the first write, so that a later power failure is detected.
        mark(generation, StoreMark.Condition.OPEN);
        return Store.open(directory(generation), generation, limits, clean -> ended(generation, clean));
    }

    private Store create(long generation, Optional<Path> snapshot) throws IOException {
        final Path incoming = root.resolve(INCOMING);
        DurableFile.createDirectory(incoming);
        if (snapshot.isPresent()) {
            final String checksum = DurableFile.copy(snapshot.get(), incoming.resolve(Tables.DATA_FILE));
            verify(snapshot.get(), checksum);
        } else {
            try (Tables empty = Tables.create(incoming, limits)) {
                empty.env().sync(true);
            } catch (LmdbException e) {
                throw new StoreFailedException(
                        "could not create an empty store in \"" + incoming + "\": " + e.getMessage(), e);
            }
        }
        // Sessions map the lock file and write to it. If the disk had no space for a page, they would crash.
        DurableFile.allocate(incoming.resolve(Tables.LOCK_FILE), Tables.lockBytes(limits));
        DurableFile.sync(incoming);
        DurableFile.rename(incoming, directory(generation), DirectorySync.FSYNC);
        mark(generation, StoreMark.Condition.OPEN);
        Files.deleteIfExists(root.resolve(SUSPECT));
        final Store store = Store.open(directory(generation), generation, limits, clean -> ended(generation, clean));
        removeAllBut(generation);
        return store;
    }

    /** Compares a snapshot with its checksum file, if there is one. The file has the format of md5sum(1). */
    private static void verify(Path snapshot, String checksum) throws IOException {
        final Path file = snapshot.resolveSibling(snapshot.getFileName() + CHECKSUM_SUFFIX);
        if (Files.exists(file) && !Files.readString(file).startsWith(checksum)) {
            throw new StoreFailedException(
                    "the snapshot \"" + snapshot + "\" is corrupted: its checksum does not match");
        }
    }

    private synchronized void mark(long generation, StoreMark.Condition condition) throws IOException {
        long bytes = 0;
        long checksum = StoreMark.NO_CHECKSUM;
        if (condition == StoreMark.Condition.CLEAN) {
            final Path data = directory(generation).resolve(Tables.DATA_FILE);
            bytes = Files.size(data);
            checksum = bytes <= CHECKSUM_BYTES_MAX ? DurableFile.checksum(data) : StoreMark.NO_CHECKSUM;
        }
        new StoreMark(generation, condition, BootAndMount.of(root), bytes, checksum).write(root);
    }

    /** Records how a generation was closed. Thread-safe. */
    synchronized void ended(long generation, boolean clean) {
        try {
            final Optional<StoreMark> mark = StoreMark.read(root);
            // A reader may find corruption while the store is being closed. Do not overwrite its report.
            if (mark.isPresent()
                    && mark.get().generation() == generation
                    && mark.get().condition() != StoreMark.Condition.FAILED) {
                mark(generation, clean ? StoreMark.Condition.CLEAN : StoreMark.Condition.FAILED);
            }
        } catch (IOException e) {
            LOG.warn("could not record how the store in \"{}\" was closed: {}", root, e.toString());
            if (!clean) {
                deleteMark();
            }
        }
    }

    /** Deletes the mark, so that the store is rebuilt. This works even if the disk is full. */
    private void deleteMark() {
        try {
            StoreMark.delete(root);
        } catch (IOException e) {
            LOG.warn("could not delete the mark file in \"{}\": {}", root, e.toString());
        }
    }

    private Path directory(long generation) {
        return root.resolve(Long.toString(generation));
    }

    private long newestGeneration(Optional<StoreMark> mark) throws IOException {
        long newest = mark.map(StoreMark::generation).orElse(0L);
        for (Path entry : DurableFile.list(root)) {
            if (isGeneration(entry)) {
                newest = Math.max(newest, Long.parseLong(entry.getFileName().toString()));
            }
        }
        return newest;
    }

    private static boolean isGeneration(Path entry) {
        return GENERATION.matcher(entry.getFileName().toString()).matches();
    }

    private void removeAllBut(long generation) throws IOException {
        for (Path entry : DurableFile.list(root)) {
            if (isGeneration(entry) && !entry.equals(directory(generation))) {
                DurableFile.delete(entry);
            }
        }
    }
}
