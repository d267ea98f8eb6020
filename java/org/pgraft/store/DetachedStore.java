package org.pgraft.store;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.function.BiConsumer;
import org.lmdbjava.LmdbException;
import org.lmdbjava.Txn;
import org.pgraft.node.runtime.StoreFailedException;
import org.pgraft.shared.os.DurableFile;

/**
 * Copies of a store that no running engine uses: the content of a backup, or the initial state of a restored cluster.
 * Each copy has its own directory, which nothing else may use during a call. Stateless.
 */
public final class DetachedStore {
    /**
     * How much the revision is increased when a cluster is created from a backup. The old cluster may have continued
     * after the backup. Its later revisions must not be confused with revisions of the new cluster.
     */
    public static final long REVISIONS_SKIPPED = 1_000_000_000L;

    /** How much the last lease id is increased, for the same reason. */
    public static final long LEASES_SKIPPED = 1_000_000_000L;

    private static final int READERS = 8;

    private DetachedStore() {}

    /**
     * The content of a copy.
     *
     * @param position the last applied log entry
     */
    public record Content(LogPosition position, long revision, long keys) {}

    /** The data file of the copy in a directory. */
    public static Path file(Path directory) {
        return directory.resolve(Tables.DATA_FILE);
    }

    /** Opens a copy for changes. Closing it makes them durable. */
    public static Store open(Path directory) throws IOException {
        return Store.open(directory, 1, limits(directory), clean -> {});
    }

    private static Store.Limits limits(Path directory) throws IOException {
        return new Store.Limits(Store.Limits.mapBytesFor(Files.size(file(directory))), READERS);
    }

    /**
     * Checks the consistency of a copy. Reads all versions of all keys, TTL leases and grants.
     *
     * @throws StoreFailedException if the copy is incomplete or inconsistent
     */
    public static Content check(Path directory) throws StoreFailedException {
        final Path file = file(directory);
        try (Tables copy = Tables.openCopy(file);
                Txn<ByteBuffer> txn = copy.env().txnRead();
                Versions versions = new Versions(copy, txn, new Scratch())) {
            final Counters counters = new Counters();
            counters.load(txn, copy.meta());
            new CopyCheck(copy, txn, versions, counters).run();
            return new Content(counters.position(), counters.get(Counter.REVISION), counters.get(Counter.KEYS));
        } catch (LmdbException | UncheckedIOException e) {
            throw new StoreFailedException("\"" + file + "\" is corrupted: " + e.getMessage(), e);
        }
    }

    /**
     * Deletes the configuration of the cluster from a copy that has passed {@link #check}.
     *
     * @return whether it had one
     */
    public static boolean removeConfiguration(Path directory) throws IOException {
        try (Tables copy = Tables.openCopy(file(directory));
                Txn<ByteBuffer> txn = copy.env().txnRead()) {
            final RecordTable configuration = RecordTable.configuration(copy.meta());
            configuration.load(txn);
            if (configuration.current().version() == 0) {
                return false;
            }
        }
        try (Tables tables = Tables.open(directory, limits(directory));
                Txn<ByteBuffer> txn = tables.env().txnWrite()) {
            RecordTable.configuration(tables.meta()).clear(txn);
            txn.commit();
        }
        return true;
    }

    /**
     * Prepares a copy as the initial state of a new cluster.
     *
     * <p>Keys keep their values, create revisions, mod revisions and versions. TTL leases, grants and the configuration
     * are kept. Members, the leader lease, results of batches and the quota of the old cluster are deleted. The
     * revision is increased by {@link #REVISIONS_SKIPPED} and older revisions are compacted, so reading a revision of
     * the old cluster is an error and never returns another state. Lease ids are skipped, because the old cluster may
     * have granted more leases after the backup.
     *
     * @throws StoreFailedException if the copy cannot be changed
     */
    public static void prepareNewCluster(Path directory) throws IOException {
        prepare(directory, (tables, txn) -> {
            tables.members().drop(txn);
            RecordTable.failover(tables.meta()).clear(txn);
        });
    }

    /**
     * Prepares a copy as the initial state of the next generation of the same cluster. This is like
     * {@link #prepareNewCluster}, but the members stay.
     *
     * @param failover the next version of the state of failover; empty to keep it
     */
    public static void prepareNewGeneration(Path directory, Optional<VersionedRecord> failover) throws IOException {
        prepare(
                directory,
                (tables, txn) -> failover.ifPresent(
                        next -> RecordTable.failover(tables.meta()).set(txn, next.version(), next.state())));
    }

    private static void prepare(Path directory, BiConsumer<Tables, Txn<ByteBuffer>> change) throws IOException {
        try (Tables tables = Tables.open(directory, limits(directory))) {
            try (Txn<ByteBuffer> txn = tables.env().txnWrite()) {
                tables.dedupe().drop(txn);
                new LeaderLeaseTable(tables.meta()).clear(txn);
                change.accept(tables, txn);
                final Counters counters = new Counters();
                counters.load(txn, tables.meta());
                counters.add(Counter.REVISION, REVISIONS_SKIPPED);
                counters.set(Counter.COMPACTED, counters.get(Counter.REVISION));
                counters.add(Counter.LAST_LEASE, LEASES_SKIPPED);
                counters.set(Counter.QUOTA, Counter.QUOTA.initial());
                counters.save(txn, tables.meta());
                txn.commit();
            }
            tables.env().sync(true);
        } catch (LmdbException | UncheckedIOException e) {
            throw new StoreFailedException("could not change \"" + file(directory) + "\": " + e.getMessage(), e);
        }
        DurableFile.sync(file(directory));
    }
}
