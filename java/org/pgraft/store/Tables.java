package org.pgraft.store;

import static org.lmdbjava.DbiFlags.MDB_CREATE;
import static org.lmdbjava.DbiFlags.MDB_DUPFIXED;
import static org.lmdbjava.DbiFlags.MDB_DUPSORT;

import java.nio.ByteBuffer;
import java.nio.file.Path;
import org.lmdbjava.Dbi;
import org.lmdbjava.DbiFlagSet;
import org.lmdbjava.Env;
import org.lmdbjava.EnvFlags;
import org.lmdbjava.Meta;
import org.lmdbjava.Txn;
import org.pgraft.shared.os.CorruptFileException;

/**
 * An open LMDB environment and its tables.
 *
 * <p>The environment is written without fsync, because the store can be rebuilt from the log (see
 * {@code StoreDirectory}). Read transactions are not bound to threads. Threads: one write transaction at a time and any
 * number of reads; no other use while the environment is closed or its map is resized.
 *
 * @param meta counters and single records, by name
 * @param keys key to the positions of its versions, newest first
 * @param revisions position to version or deletion
 * @param dedupe results of recent batches, by node
 * @param members node to its member record
 * @param leases the TTL leases
 * @param leaseKeys the keys of each TTL lease
 * @param keyGrants the grants on keys
 */
public record Tables(
        Env<ByteBuffer> env,
        Dbi<ByteBuffer> meta,
        Dbi<ByteBuffer> keys,
        Dbi<ByteBuffer> revisions,
        Dbi<ByteBuffer> dedupe,
        Dbi<ByteBuffer> members,
        Dbi<ByteBuffer> leases,
        Dbi<ByteBuffer> leaseKeys,
        Dbi<ByteBuffer> keyGrants)
        implements AutoCloseable {
    /** The data file. */
    public static final String DATA_FILE = "data.mdb";

    /** The lock file, with a slot for each reader. */
    public static final String LOCK_FILE = "lock.mdb";

    // A reader slot takes one cache line (LMDB's MDB_reader). The header with two mutexes takes a few more
    // (MDB_txninfo).
    private static final int SLOT_BYTES = 64;
    private static final int HEADER_SLOTS = 4;
    private static final int PAGE_BYTES = 4096;

    private static final int TABLES_MAX = 9;
    private static final int FILE_MODE = 0600;

    /** @param isNew whether to create the tables */
    private static Tables open(Env<ByteBuffer> env, boolean isNew) {
        final DbiFlagSet flags = isNew ? MDB_CREATE : DbiFlagSet.empty();
        final Dbi<ByteBuffer> meta = table(env, "meta", flags);
        if (!isNew) {
            // A later version can have other tables.
            try (Txn<ByteBuffer> txn = env.txnRead()) {
                Counters.requireKnownVersion(txn, meta);
            }
        }
        final Tables tables = new Tables(
                env,
                meta,
                table(
                        env,
                        "key",
                        isNew
                                ? DbiFlagSet.of(MDB_CREATE, MDB_DUPSORT, MDB_DUPFIXED)
                                : DbiFlagSet.of(MDB_DUPSORT, MDB_DUPFIXED)),
                table(env, "rev", flags),
                table(env, "dedupe", flags),
                table(env, "member", flags),
                table(env, "lease", flags),
                table(env, "lease_key", flags),
                table(env, "key_grant", flags));
        if (isNew) {
            try (Txn<ByteBuffer> txn = env.txnWrite()) {
                new Counters().create(txn, tables.meta());
                txn.commit();
            }
        }
        return tables;
    }

    private static Dbi<ByteBuffer> table(Env<ByteBuffer> env, String name, DbiFlagSet flags) {
        return env.dbiBuilder().name(name).nativeComparator().flags(flags).open();
    }

    /** Checks that the file contains all pages in use. A read beyond its end would crash the process. */
    private static void requireAllPages(Env<ByteBuffer> env, Path file) {
        final long needed = (env.info().lastPageNumber + 1) * env.stat().pageSize;
        if (file.toFile().length() < needed) {
            throw CorruptFileException.unchecked(
                    "file \"" + file + "\" has " + file.toFile().length() + " bytes, but " + needed + " are in use");
        }
    }

    /** Creates an environment in an empty directory. */
    public static Tables create(Path directory, Store.Limits limits) {
        return of(environment(directory, limits), directory.resolve(DATA_FILE), true);
    }

    /**
     * Loads the library, or waits for another thread that does so. That is slow, because lmdbjava generates code for
     * each function.
     */
    public static void loadLibrary() {
        Meta.version();
    }

    private static Env.Builder<ByteBuffer> builder() {
        // Two threads that begin with different classes of lmdbjava could wait for each other's initializers.
        loadLibrary();
        return Env.builder().maxDbs(TABLES_MAX).filePermissions(FILE_MODE);
    }

    /** Opens an existing environment. */
    static Tables open(Path directory, Store.Limits limits) {
        return of(environment(directory, limits), directory.resolve(DATA_FILE), false);
    }

    /** Opens a single data file read-only and without a lock file. No other process or thread may use the file. */
    public static Tables openCopy(Path file) {
        return of(
                builder()
                        .mapSize(file.toFile().length())
                        .flags(EnvFlags.MDB_NOSUBDIR, EnvFlags.MDB_RDONLY_ENV, EnvFlags.MDB_NOLOCK, EnvFlags.MDB_NOTLS)
                        .open(file),
                file,
                false);
    }

    /** The size of a lock file with a slot for each reader, in whole pages. */
    public static int lockBytes(Store.Limits limits) {
        final int bytes = (limits.readersMax() + HEADER_SLOTS) * SLOT_BYTES;
        return (bytes + PAGE_BYTES - 1) / PAGE_BYTES * PAGE_BYTES;
    }

    private static Env<ByteBuffer> environment(Path directory, Store.Limits limits) {
        return builder()
                .mapSize(limits.mapBytes())
                .maxReaders(limits.readersMax())
                .flags(EnvFlags.MDB_NOSYNC, EnvFlags.MDB_NOTLS)
                .open(directory);
    }

    private static Tables of(Env<ByteBuffer> env, Path file, boolean isNew) {
        boolean opened = false;
        try {
            requireAllPages(env, file);
            final Tables tables = open(env, isNew);
            opened = true;
            return tables;
        } finally {
            if (!opened) {
                env.close();
            }
        }
    }

    /** Copies bytes to a direct buffer, which LMDB requires. */
    static ByteBuffer direct(byte[] bytes) {
        return ByteBuffer.allocateDirect(bytes.length).put(bytes).flip();
    }

    @Override
    public void close() {
        env.close();
    }
}
