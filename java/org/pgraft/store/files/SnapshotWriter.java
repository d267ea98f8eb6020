package org.pgraft.store.files;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import org.lmdbjava.LmdbException;
import org.lmdbjava.Txn;
import org.pgraft.node.runtime.StoreFailedException;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.store.Counters;
import org.pgraft.store.LogPosition;
import org.pgraft.store.Store;
import org.pgraft.store.Tables;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes snapshots. A snapshot is a compacted copy of the store at one log position. The copy is opened again to verify
 * it and to read its position, and fsynced. The caller then renames it, on the same file system, and writes its
 * checksum. A snapshot is valid only with both, so an interrupted one is never used.
 *
 * <p>Stateless. Runs on the calling thread; log entries are applied meanwhile.
 */
public final class SnapshotWriter {
    private static final Logger LOG = LoggerFactory.getLogger(SnapshotWriter.class);

    private SnapshotWriter() {}

    /**
     * A finished copy.
     *
     * @param position the last applied log entry
     */
    public record Copy(Path file, LogPosition position) {}

    /**
     * Copies a store.
     *
     * @param scratch a directory used only for the copy; it is emptied first, and also after a failure
     * @throws StoreFailedException if the store cannot be synced or copied, or the copy is corrupted
     * @throws StoreClosedException if the store is closed
     */
    public static Copy write(Store store, Path scratch) throws StoreFailedException {
        boolean written = false;
        try {
            Files.createDirectories(scratch);
            DurableFile.deleteContent(scratch);
            final LogPosition before = store.position();
            store.copy(scratch);
            final Path file = scratch.resolve(Tables.DATA_FILE);
            DurableFile.sync(file);
            DurableFile.sync(scratch);
            final LogPosition position = position(file);
            if (position.index() < before.index()
                    || position.index() > store.position().index()) {
                throw new StoreFailedException(
                        "the snapshot \"" + file + "\" has an unexpected log index: " + position.index());
            }
            written = true;
            return new Copy(file, position);
        } catch (StoreFailedException e) {
            throw e;
        } catch (IOException e) {
            throw new StoreFailedException("could not write a snapshot to \"" + scratch + "\": " + e, e);
        } finally {
            if (!written) {
                discard(scratch);
            }
        }
    }

    /** Frees the space of an incomplete snapshot. The disk may be full. */
    private static void discard(Path scratch) {
        try {
            DurableFile.deleteContent(scratch);
        } catch (IOException e) {
            LOG.warn("could not remove an incomplete snapshot in \"{}\": {}", scratch, e.toString());
        }
    }

    /**
     * The last log entry applied to a store file that is not in use.
     *
     * @throws StoreFailedException if the file does not contain a complete store
     */
    public static LogPosition position(Path file) throws StoreFailedException {
        try (Tables copy = Tables.openCopy(file);
                Txn<ByteBuffer> txn = copy.env().txnRead()) {
            final Counters counters = new Counters();
            counters.load(txn, copy.meta());
            return counters.position();
        } catch (LmdbException | UncheckedIOException e) {
            throw new StoreFailedException("\"" + file + "\" is corrupted: " + e.getMessage(), e);
        }
    }
}
