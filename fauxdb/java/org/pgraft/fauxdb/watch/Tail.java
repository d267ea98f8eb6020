package org.pgraft.fauxdb.watch;

import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Stream;
import org.pgraft.fauxdb.bson.Bson;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.query.Metadata;
import org.pgraft.fauxdb.query.Projection;
import org.pgraft.fauxdb.storage.Capped;
import org.pgraft.fauxdb.storage.Collection;
import org.pgraft.fauxdb.storage.Namespace;
import org.pgraft.fauxdb.storage.Query;
import org.pgraft.fauxdb.storage.Row;

/** A tailable cursor. Between batches it is only a position in a capped collection. Thread-safe. */
public final class Tail {
    /**
     * What a client has asked for.
     *
     * @param projection null without one
     * @param awaitData whether a getMore waits for documents
     * @param bytes the memory that the command takes
     */
    public record Request(
            String user, Namespace namespace, Query query, Projection projection, boolean awaitData, long bytes) {}

    private static final int BATCH_BYTES = 4 << 20;

    final Request request;
    final long table;
    volatile long usedNanos = System.nanoTime();

    /** All documents up to here were returned, or do not match. */
    private volatile long position;

    private volatile boolean atEnd;
    private final AtomicReference<CompletableFuture<Void>> waiter =
            new AtomicReference<>(CompletableFuture.completedFuture(null));
    private long skipped;
    private long returned;

    Tail(Request request, Capped.State state) {
        this.request = request;
        table = state.table();
        position = state.evicted();
    }

    /** Reads the next batch. The state and the collection must be from one snapshot. */
    synchronized List<Bson.Raw> next(Collection collection, Capped.State state, long batchSize) {
        if (collection == null || state == null || state.table() != table) {
            throw Code.QueryPlanKilled.error("collection " + request.namespace + " was dropped or renamed");
        } else if (state.evicted() > position) {
            throw Code.CappedPositionLost.error(
                    "capped collection " + request.namespace + " has deleted documents before the cursor read them");
        }
        usedNanos = System.nanoTime();
        List<Bson.Raw> batch = new ArrayList<>();
        long bytes = 0;
        try (Stream<Row> found = collection.find(Capped.after(position, request.query.filter()))) {
            for (Iterator<Row> rows = found.iterator(); rows.hasNext(); ) {
                Row row = rows.next();
                if (skipped < request.query.skip()) {
                    skipped++;
                } else {
                    byte[] bson = project(row);
                    bytes += bson.length + 16;
                    if (batch.size() >= batchSize || isExhausted() || (bytes > BATCH_BYTES && !batch.isEmpty())) {
                        atEnd = false;
                        return batch;
                    }
                    batch.add(new Bson.Raw(bson));
                    returned++;
                }
                position = (Long) row.metadata().get(Metadata.POSITION.field());
            }
        }
        position = state.newest();
        atEnd = true;
        return batch;
    }

    private byte[] project(Row row) {
        return request.projection == null ? row.bson() : Bson.encode(request.projection.apply(row.document()));
    }

    synchronized boolean isExhausted() {
        return returned >= request.query.limit();
    }

    /** Completes when there may be documents, or after the time. Never blocks. */
    CompletableFuture<Void> await(long millis) {
        if (!request.awaitData || !atEnd) {
            return CompletableFuture.completedFuture(null);
        }
        usedNanos = System.nanoTime();
        CompletableFuture<Void> next = new CompletableFuture<>();
        waiter.getAndSet(next).complete(null);
        return next.completeOnTimeout(null, millis, TimeUnit.MILLISECONDS);
    }

    boolean isWaiting() {
        return !waiter.get().isDone();
    }

    boolean isBefore(long newest) {
        return position < newest;
    }

    void wake() {
        waiter.get().complete(null);
    }
}
