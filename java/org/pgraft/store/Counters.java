package org.pgraft.store;

import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import org.lmdbjava.Dbi;
import org.lmdbjava.Txn;
import org.pgraft.shared.os.CorruptFileException;
import org.pgraft.shared.version.LaterVersionException;
import org.pgraft.shared.version.Version;

/**
 * The values of {@link Counter}: in memory while an entry is applied, and in the table "meta" afterwards.
 *
 * <p>Not thread-safe.
 */
public final class Counters {
    private static final Counter[] ALL = Counter.values();

    /** Shared by all threads, because LMDB only reads them. */
    private static final ByteBuffer[] KEYS = new ByteBuffer[ALL.length];

    static {
        for (Counter counter : ALL) {
            KEYS[counter.ordinal()] = Tables.direct(counter.key().getBytes(StandardCharsets.US_ASCII));
        }
    }

    private final long[] values = new long[ALL.length];
    private final long[] stored = new long[ALL.length];
    private final ByteBuffer value = ByteBuffer.allocateDirect(Long.BYTES);

    long get(Counter counter) {
        return values[counter.ordinal()];
    }

    void set(Counter counter, long number) {
        values[counter.ordinal()] = number;
    }

    void add(Counter counter, long number) {
        values[counter.ordinal()] += number;
    }

    /** The version of the cluster. */
    Version version() {
        return new Version((int) get(Counter.VERSION));
    }

    /**
     * Raises the version of the cluster. Returns false if it is not lower.
     *
     * @throws LaterVersionException if this node does not have the version
     */
    boolean raise(Version wanted) throws LaterVersionException {
        if (!wanted.isAfter(version())) {
            return false;
        }
        set(Counter.VERSION, wanted.requireKnown("the cluster").number());
        return true;
    }

    public LogPosition position() {
        return new LogPosition(get(Counter.APPLIED_TERM), get(Counter.APPLIED_INDEX));
    }

    /** Writes the values of an empty store. */
    void create(Txn<ByteBuffer> txn, Dbi<ByteBuffer> meta) {
        for (Counter counter : ALL) {
            write(txn, meta, counter.ordinal(), counter.initial());
        }
    }

    /** @throws UncheckedIOException with a {@link LaterVersionException} if the store has a later version */
    static void requireKnownVersion(Txn<ByteBuffer> txn, Dbi<ByteBuffer> meta) {
        try {
            new Version((int) read(txn, meta, Counter.VERSION)).requireKnown("the store");
        } catch (LaterVersionException e) {
            throw new UncheckedIOException(e.getMessage(), e);
        }
    }

    /**
     * Reads all values.
     *
     * @throws UncheckedIOException if a value is missing
     */
    public void load(Txn<ByteBuffer> txn, Dbi<ByteBuffer> meta) {
        for (Counter counter : ALL) {
            final long number = read(txn, meta, counter);
            values[counter.ordinal()] = number;
            stored[counter.ordinal()] = number;
        }
    }

    /**
     * Reads one value.
     *
     * @throws UncheckedIOException if it is missing
     */
    static long read(Txn<ByteBuffer> txn, Dbi<ByteBuffer> meta, Counter counter) {
        final ByteBuffer found = meta.get(txn, KEYS[counter.ordinal()]);
        if (found == null || found.remaining() != Long.BYTES) {
            throw CorruptFileException.unchecked("counter \"" + counter.key() + "\" is missing");
        }
        return found.getLong(0);
    }

    /** Writes the changed values. */
    void save(Txn<ByteBuffer> txn, Dbi<ByteBuffer> meta) {
        for (int i = 0; i < values.length; i++) {
            if (values[i] != stored[i]) {
                write(txn, meta, i, values[i]);
            }
        }
    }

    private void write(Txn<ByteBuffer> txn, Dbi<ByteBuffer> meta, int at, long number) {
        value.putLong(0, number);
        meta.put(txn, KEYS[at], value);
        values[at] = number;
        stored[at] = number;
    }
}
