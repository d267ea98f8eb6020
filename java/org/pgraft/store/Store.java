package org.pgraft.store;

import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import org.lmdbjava.CopyFlags;
import org.lmdbjava.LmdbException;
import org.lmdbjava.Txn;
import org.pgraft.node.protocol.BatchResult;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Request;
import org.pgraft.node.runtime.StoreFailedException;
import org.pgraft.shared.version.LaterVersionException;
import org.pgraft.shared.version.Version;

/**
 * The replicated state machine, in LMDB. It contains the keys with their history, TTL leases, grants on keys, members,
 * the last acquisition of the leader lease, the results of recent batches, and the applied log position. It applies log
 * entries ({@link Applier}) and answers reads ({@link StoreReader}).
 *
 * <p>An LMDB transaction applies one or more entries, and also writes the applied position. There is no fsync, because
 * the store can be rebuilt from a snapshot and the log; see {@code StoreDirectory}. After a failure the store applies
 * no more entries ({@link StoreFailedException}), and it is rebuilt when it is opened the next time.
 *
 * <p>Threads: {@link #apply} and {@link #advance} are called by one thread at a time, in log order. All other methods
 * are thread-safe. The monitor of this object serializes apply and close; reads do not take it.
 */
public final class Store implements AutoCloseable {
    private static final long CLOSE_MILLIS = 2000;
    private static final long GROW_MILLIS = 10;

    /**
     * How an environment is opened. These values are local to a node; no result of a request depends on them.
     *
     * @param mapBytes size of the memory map, in bytes
     * @param readersMax maximum number of concurrent readers, in all processes
     */
    public record Limits(long mapBytes, int readersMax) {
        private static final long GIB = 1L << 30;
        private static final long MIB = 1L << 20;
        private static final long MAP_PER_QUOTA = 4;

        /**
         * The map size for a quota, in bytes. The map is several times larger than the quota: pages are not full, a
         * transaction writes new pages before it frees old ones, pages that a reader still uses cannot be reused, and
         * the results of batches do not count against the quota. The map only costs address space.
         */
        public static long mapBytesFor(long quota) {
            final long bytes = Math.min(quota, Long.MAX_VALUE / MAP_PER_QUOTA / 2) * MAP_PER_QUOTA
                    + Dedupe.RESULTS_BYTES_MAX
                    + GIB;
            return (bytes + MIB - 1) / MIB * MIB;
        }
    }

    /** Called when a store ends. */
    @FunctionalInterface
    public interface Listener {
        /**
         * @param clean true if the store was closed and all applied entries are on stable storage; false if it failed
         */
        void ended(boolean clean);
    }

    /**
     * A committed log entry.
     *
     * @param batch the encoded batch
     */
    public record Entry(long term, long index, ByteBuffer batch) {}

    /** The published state after one entry. */
    private record Published(
            Version version,
            StoreStats stats,
            Optional<LeaderLeaseRecord> lease,
            VersionedRecord failover,
            VersionedRecord configuration,
            List<MemberRecord> members) {}

    private final Tables tables;
    private final long generation;
    private final Path directory;
    private final Listener listener;
    private final Gate gate = new Gate();
    private final Counters counters = new Counters();
    private final Applier applier;
    private final StoreReader reader;
    private final AtomicReference<StoreFailedException> failure = new AtomicReference<>();

    private long mapBytes;
    private boolean closed;
    private volatile Published published;

    private Store(Tables tables, long generation, Path directory, long mapBytes, Listener listener) {
        this.tables = tables;
        this.generation = generation;
        this.directory = directory;
        this.mapBytes = mapBytes;
        this.listener = listener;
        this.applier = new Applier(
                tables,
                counters,
                new Dedupe(tables.dedupe()),
                new MemberTable(tables.members()),
                new LeaderLeaseTable(tables.meta()),
                RecordTable.failover(tables.meta()),
                RecordTable.configuration(tables.meta()),
                new TtlLeases(tables),
                new KeyGrants(tables),
                new Scratch());
        this.reader = new StoreReader(
                tables, gate, cause -> failed("could not read the store in \"" + directory + "\"", cause));
    }

    /**
     * Opens an existing environment.
     *
     * @throws StoreFailedException if it cannot be opened or is corrupted
     */
    public static Store open(Path directory, long generation, Limits limits, Listener listener)
            throws StoreFailedException {
        Tables tables = null;
        boolean started = false;
        try {
            tables = Tables.open(directory, limits);
            tables.env().readerCheck();
            final Store store = new Store(tables, generation, directory, limits.mapBytes(), listener);
            store.load();
            started = true;
            return store;
        } catch (LmdbException | UncheckedIOException e) {
            throw new StoreFailedException(
                    "could not open the store \"" + directory.resolve(Tables.DATA_FILE) + "\": " + e.getMessage()
                            + "; delete its directory to rebuild the store from the last snapshot and the log",
                    e);
        } finally {
            if (tables != null && !started) {
                tables.close();
            }
        }
    }

    private void load() {
        try (Txn<ByteBuffer> txn = tables.env().txnRead()) {
            counters.load(txn, tables.meta());
            applier.dedupe().load(txn);
            applier.members().load(txn);
            applier.leaderLease().load(txn);
            applier.failover().load(txn);
            applier.configuration().load(txn);
            applier.ttlLeases().load(txn);
            applier.keyGrants().load(txn);
        }
        publish();
        growMap();
    }

    private void publish() {
        published = new Published(
                counters.version(),
                new StoreStats(
                        counters.position(),
                        counters.get(Counter.REVISION),
                        counters.get(Counter.COMPACTED),
                        counters.get(Counter.KEYS),
                        counters.get(Counter.KEY_BYTES),
                        counters.get(Counter.STORED_BYTES),
                        counters.get(Counter.LIVE_BYTES),
                        counters.get(Counter.QUOTA),
                        counters.get(Counter.PUTS),
                        counters.get(Counter.DELETES)),
                applier.leaderLease().last(),
                applier.failover().current(),
                applier.configuration().current(),
                applier.members().all());
    }

    /** Enlarges the map if the replicated quota is larger than this node's setting. */
    private void growMap() {
        final long needed = Limits.mapBytesFor(counters.get(Counter.QUOTA));
        // A copy can take minutes. The old map has room beyond the old quota, so the next entry can retry.
        if (needed > mapBytes
                && gate.runExclusively(GROW_MILLIS, () -> tables.env().setMapSize(needed))) {
            mapBytes = needed;
        }
    }

    /** Applies a single entry. See {@link #apply(Iterator)}. The result is empty if the entry was applied before. */
    public Optional<BatchResult> apply(long term, long index, ByteBuffer batch) throws StoreFailedException {
        return apply(List.of(new Entry(term, index, batch)).iterator()).stream().findFirst();
    }

    /**
     * Applies consecutive entries in one transaction. If one of them fails, none is applied.
     *
     * @param entries at least one entry; each is taken after the previous one was applied
     * @return one result for each entry, with one response for each request; empty if the first entry was applied
     *     before
     * @throws StoreFailedException if the store failed; there are no results, and this node must stop applying
     * @throws StoreClosedException if the store is closed; nothing was applied
     */
    public synchronized List<BatchResult> apply(Iterator<Entry> entries) throws StoreFailedException {
        final List<BatchResult> results = new ArrayList<>();
        final Entry first = entries.next();
        if (isNew(first.index())) {
            write(txn -> {
                results.add(apply(txn, first));
                while (entries.hasNext()) {
                    results.add(apply(txn, entries.next()));
                }
            });
        }
        return results;
    }

    private BatchResult apply(Txn<ByteBuffer> txn, Entry entry) throws StoreFailedException, LaterVersionException {
        moveTo(entry.term(), entry.index());
        return applier.apply(txn, counters.position(), entry.batch());
    }

    /**
     * Sets the applied position to a log entry that does not change the store. Does nothing if the entry was applied
     * before.
     *
     * @throws StoreFailedException if the store failed
     * @throws StoreClosedException if the store is closed
     */
    public synchronized void advance(long term, long index) throws StoreFailedException {
        if (isNew(index)) {
            write(txn -> moveTo(term, index));
        }
    }

    private boolean isNew(long index) throws StoreFailedException {
        if (closed) {
            throw new StoreClosedException();
        }
        final StoreFailedException before = failure.get();
        if (before != null) {
            throw new StoreFailedException(before.getMessage(), before);
        }
        return index > counters.position().index();
    }

    /** Moves the position to the next entry, within a transaction. */
    private void moveTo(long term, long index) throws StoreFailedException {
        final LogPosition position = counters.position();
        if (index != position.index() + 1 || term < position.term()) {
            throw failed(
                    "the next log entry has index " + index + " and term " + term
                            + ", but the last entry applied to the store in \"" + directory + "\" has index "
                            + position.index() + " and term " + position.term(),
                    null);
        }
        counters.set(Counter.APPLIED_TERM, term);
        counters.set(Counter.APPLIED_INDEX, index);
    }

    /** A change in a write transaction. */
    @FunctionalInterface
    private interface Change {
        void make(Txn<ByteBuffer> txn) throws StoreFailedException, LaterVersionException;
    }

    private void write(Change change) throws StoreFailedException {
        final long first = position().index() + 1;
        boolean done = false;
        try {
            try (Txn<ByteBuffer> txn = tables.env().txnWrite()) {
                change.make(txn);
                counters.save(txn, tables.meta());
                txn.commit();
            }
            publish();
            growMap();
            done = true;
        } catch (LaterVersionException e) {
            // The files are intact, so the listener is not called, and a later version continues with them.
            final StoreFailedException stopped = new StoreFailedException(e.getMessage(), e);
            failure.compareAndSet(null, stopped);
            throw stopped;
        } catch (RuntimeException e) {
            throw failed("could not apply log entries from " + first + " on to the store in \"" + directory + "\"", e);
        } finally {
            if (!done && failure.get() == null) {
                // A java.lang.Error, which propagates. The state in memory may be inconsistent and must not be used
                // again.
                failed("could not finish applying log entries from " + first + " on", null);
            }
        }
    }

    private StoreFailedException failed(String what, Exception cause) {
        final StoreFailedException failed = cause == null
                ? new StoreFailedException(what)
                : new StoreFailedException(what + ": " + cause.getMessage(), cause);
        if (failure.compareAndSet(null, failed)) {
            listener.ended(false);
        }
        return failed;
    }

    /**
     * Reads keys at the current or an older revision. Checks the grants version in the same snapshot.
     *
     * @param request a {@link Request.Range}, in an {@link org.pgraft.node.protocol.Authorized} envelope or without one
     * @return the response: the store's revision (8 bytes), then the keys
     * @throws PgraftException if the revision is not available, the result is too long, the grants changed, or the
     *     store cannot be read
     */
    public ByteBuffer range(Request request) throws PgraftException {
        return reader.range(request);
    }

    /**
     * Computes a checksum of the keys at a revision. All nodes compute the same value. Reads every key.
     *
     * @param revision 0 for the current revision
     * @return the response: the revision (8 bytes), the checksum (8)
     * @throws PgraftException if the revision is not available, or the store cannot be read
     */
    public ByteBuffer hash(long revision) throws PgraftException {
        return reader.hash(revision);
    }

    /**
     * Copies a consistent snapshot of the store, without free pages, to an empty directory. Syncs the store first,
     * because only fsync reports earlier write errors.
     *
     * @throws StoreFailedException if the store cannot be synced or copied
     * @throws StoreClosedException if the store is closed
     */
    public void copy(Path emptyDirectory) throws StoreFailedException {
        if (!gate.enter()) {
            throw new StoreClosedException();
        }
        try {
            sync();
            tables.env().copy(emptyDirectory, CopyFlags.MDB_CP_COMPACT);
        } catch (LmdbException e) {
            // The target may be full. The store itself has not failed.
            throw new StoreFailedException("could not copy the store in \"" + directory + "\": " + e.getMessage(), e);
        } finally {
            gate.leave();
        }
    }

    private void sync() throws StoreFailedException {
        try {
            tables.env().sync(true);
        } catch (LmdbException e) {
            throw failed("could not sync the store in \"" + directory + "\"", e);
        }
    }

    /** Releases the reader slots of sessions that were killed during a read. Returns their number. */
    public int clearStaleReaders() {
        if (!gate.enter()) {
            return 0;
        }
        try {
            return tables.env().readerCheck();
        } finally {
            gate.leave();
        }
    }

    /** Why the store failed; empty if it has not failed. */
    public Optional<StoreFailedException> failure() {
        return Optional.ofNullable(failure.get());
    }

    /** The number of the store's directory. Sessions use it to find the environment. */
    public long generation() {
        return generation;
    }

    /** The version of the cluster. */
    public Version version() {
        return published.version();
    }

    /**
     * Checks that all members have last started with a version, or a later one.
     *
     * @throws PgraftException if one has not
     */
    public void requireMembersOf(Version wanted) throws PgraftException {
        MemberTable.requireVersion(members(), wanted);
    }

    /** All statistics after the last applied entry. */
    public StoreStats stats() {
        return published.stats();
    }

    /** The last applied log entry. */
    public LogPosition position() {
        return published.stats().position();
    }

    /** The data file. */
    Path file() {
        return directory.resolve(Tables.DATA_FILE);
    }

    /** The size of the data file, in bytes. */
    public long fileBytes() {
        return file().toFile().length();
    }

    /** The last acquisition of the leader lease. */
    public Optional<LeaderLeaseRecord> lease() {
        return published.lease();
    }

    /** The state of failover. */
    public VersionedRecord failover() {
        return published.failover();
    }

    /** The configuration of the cluster. */
    public VersionedRecord configuration() {
        return published.configuration();
    }

    /**
     * The TTL leases, in the order of their ids. This is a live view: it can contain changes of an entry that is still
     * being applied.
     */
    public Collection<TtlLease> ttlLeases() {
        return applier.ttlLeases().all();
    }

    /**
     * Lists the keys of a TTL lease.
     *
     * @return the response: number of keys (4 bytes), keys
     * @throws PgraftException if the lease does not exist, or the store cannot be read
     */
    public ByteBuffer leaseKeys(long lease) throws PgraftException {
        requireTtlLease(lease);
        return reader.leaseKeys(lease);
    }

    /**
     * Returns an existing TTL lease.
     *
     * @throws PgraftException if the lease does not exist
     */
    public TtlLease requireTtlLease(long lease) throws PgraftException {
        return applier.ttlLeases().require(lease);
    }

    /** All current and former members, in the order of their ids. */
    public List<MemberRecord> members() {
        return published.members();
    }

    /** The record of a node. */
    public Optional<MemberRecord> member(int node) {
        return members().stream().filter(member -> member.node() == node).findFirst();
    }

    /**
     * Syncs and closes the environment. Waits briefly for active readers. If a long operation such as a copy is still
     * running, the environment is closed when it ends.
     */
    @Override
    public void close() {
        synchronized (this) {
            if (closed) {
                return;
            }
            closed = true;
        }
        if (failure.get() == null) {
            try {
                tables.env().sync(true);
                listener.ended(true);
            } catch (LmdbException e) {
                failed("could not sync the store in \"" + directory + "\"", e);
            }
        }
        gate.close(CLOSE_MILLIS, tables::close);
    }
}
