package org.pgraft.store;

import java.io.UncheckedIOException;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.List;
import java.util.function.Consumer;
import org.lmdbjava.Env;
import org.lmdbjava.LmdbException;
import org.lmdbjava.Txn;
import org.pgraft.node.protocol.Limits;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Request;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.protocol.SqlState;
import org.pgraft.node.protocol.WireWriter;

/**
 * Reads of a {@link Store}. Each read is one LMDB read transaction, so it sees a consistent, committed snapshot.
 *
 * <p>If LMDB fails or the data is corrupted, the store fails. If the store is closed or all reader slots are in use,
 * only the request is rejected.
 *
 * <p>Threads: thread-safe. A read holds the {@link Gate}, so the environment is not closed or remapped during the read.
 * The monitor of this object only guards the pool of buffers.
 */
final class StoreReader {
    private static final int SCRATCHES_MAX = 8;

    private final Tables tables;
    private final Gate gate;
    private final Consumer<RuntimeException> unreadable;
    private final ArrayDeque<Scratch> scratches = new ArrayDeque<>();

    /**
     * @param gate entered for each read
     * @param unreadable called by the reading thread when the store must not be used again
     */
    StoreReader(Tables tables, Gate gate, Consumer<RuntimeException> unreadable) {
        this.tables = tables;
        this.gate = gate;
        this.unreadable = unreadable;
    }

    /** A read in a transaction. */
    @FunctionalInterface
    private interface Read {
        ByteBuffer from(Txn<ByteBuffer> txn, Versions versions, long newest, long compacted) throws PgraftException;
    }

    /** See {@link Store#range}. */
    ByteBuffer range(Request envelope) throws PgraftException {
        return read((txn, versions, newest, compacted) -> {
            final Request.Range request = (Request.Range) GrantChanges.authorize(
                    envelope,
                    Counters.read(txn, tables.meta(), Counter.GRANTS_ENFORCED) != 0,
                    Counters.read(txn, tables.meta(), Counter.GRANTS_VERSION));
            final long at = Revisions.readable(request.revision(), newest, compacted);
            final WireWriter out = Responses.begin().i64(newest);
            RangeReader.write(versions, request.at(at), out, Limits.RESPONSE_BYTES_MAX, true);
            return out.done();
        });
    }

    /** See {@link Store#hash}. */
    ByteBuffer hash(long revision) throws PgraftException {
        return read((txn, versions, newest, compacted) -> {
            final long at = Revisions.readable(revision, newest, compacted);
            return Responses.begin().i64(at).i64(Checksum.of(versions, at)).done();
        });
    }

    /** The keys of a lease; none if the lease does not exist. See {@link Store#leaseKeys}. */
    ByteBuffer leaseKeys(long lease) throws PgraftException {
        return read((txn, versions, newest, compacted) -> {
            final List<ByteBuffer> keys = versions.attachedTo(lease);
            final WireWriter out = Responses.begin().i32(keys.size());
            keys.forEach(out::bytes);
            return out.done();
        });
    }

    private ByteBuffer read(Read read) throws PgraftException {
        if (!gate.enter()) {
            throw new PgraftException(
                    SqlState.NOT_ACCEPTED, "the store is closed", "Nothing was changed.", "Retry the request.");
        }
        final Scratch scratch = acquire();
        try (Txn<ByteBuffer> txn = tables.env().txnRead();
                Versions versions = new Versions(tables, txn, scratch)) {
            final ByteBuffer result = read.from(
                    txn,
                    versions,
                    Counters.read(txn, tables.meta(), Counter.REVISION),
                    Counters.read(txn, tables.meta(), Counter.COMPACTED));
            // LMDB releases the snapshot without a barrier. The writer could reuse a page before it has been read.
            VarHandle.acquireFence();
            return result;
        } catch (Env.ReadersFullException e) {
            throw new PgraftException(
                    SqlState.NOT_ACCEPTED, "too many concurrent reads of the store", "", "Retry the request.");
        } catch (LmdbException | UncheckedIOException e) {
            unreadable.accept(e);
            throw new PgraftException(
                    SqlState.CORRUPTION,
                    "could not read the store",
                    String.valueOf(e.getMessage()),
                    "The store is rebuilt automatically. Check the server log for the reason.");
        } finally {
            release(scratch);
            gate.leave();
        }
    }

    private synchronized Scratch acquire() {
        final Scratch kept = scratches.poll();
        return kept != null ? kept : new Scratch();
    }

    private synchronized void release(Scratch scratch) {
        if (scratches.size() < SCRATCHES_MAX) {
            scratches.push(scratch);
        }
    }
}
