package org.pgraft.fauxdb.watch;

import de.bwaldvogel.mongo.bson.Document;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.pgraft.fauxdb.bson.Bson;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.storage.Capped;
import org.pgraft.fauxdb.storage.Catalog;
import org.pgraft.fauxdb.storage.Collection;
import org.pgraft.fauxdb.storage.Postgres;
import org.pgraft.fauxdb.storage.Work;

/**
 * The open tailable cursors. A waiting getMore is a future, and holds no thread and no connection. One query looks for
 * new documents for all of them. Thread-safe.
 */
public final class Tails {
    /** The time between two calls of {@link #poll}, and so the longest usual delay of a document. */
    public static final Duration INTERVAL = Duration.ofMillis(50);

    private static final Duration MAX_IDLE = Duration.ofMinutes(10);
    private static final long MAX_WAIT_MILLIS = 60_000;
    private static final long MAX_BYTES_PER_USER = 16 << 20;
    private static final int MAX_CURSORS_PER_USER = 1000;

    private final Map<Long, Tail> open = new ConcurrentHashMap<>();
    private final SecureRandom random = new SecureRandom();
    private final Postgres postgres;
    private final Catalog catalog;

    public Tails(Postgres postgres, Catalog catalog) {
        this.postgres = postgres;
        this.catalog = catalog;
    }

    /** Returns the reply with the first batch. As in MongoDB, a cursor on a new, empty collection ends at once. */
    public Document open(Work work, Tail.Request request, long batchSize) {
        Collection collection = catalog.find(work, request.namespace());
        work.beginSnapshot();
        Capped.State state = collection == null ? null : Capped.state(work, request.namespace());
        if (collection != null && state == null) {
            throw Code.BadValue.error("tailable cursor requested on non capped collection");
        } else if (state == null || state.newest() == 0) {
            return reply("firstBatch", List.of(), 0, request);
        }
        Tail tail = new Tail(request, state);
        List<Bson.Raw> batch = tail.next(collection, state, batchSize);
        return reply("firstBatch", batch, tail.isExhausted() ? 0 : register(tail), request);
    }

    /** Adds a cursor. Beyond the limits, this closes the least recently used cursors of the same user. */
    private synchronized long register(Tail tail) {
        List<Tail> own = new ArrayList<>(open.values());
        own.removeIf(other -> !Objects.equals(other.request.user(), tail.request.user()));
        long bytes = tail.request.bytes()
                + own.stream().mapToLong(other -> other.request.bytes()).sum();
        while (own.size() >= MAX_CURSORS_PER_USER || (bytes > MAX_BYTES_PER_USER && !own.isEmpty())) {
            Tail oldest = Collections.min(own, Comparator.comparingLong(other -> other.usedNanos));
            own.remove(oldest);
            bytes -= oldest.request.bytes();
            close(oldest);
        }
        long id = random.nextLong(1, Long.MAX_VALUE);
        open.put(id, tail);
        return id;
    }

    private static Document reply(String name, List<Bson.Raw> batch, long id, Tail.Request request) {
        return new Document(
                "cursor",
                new Document(name, batch)
                        .append("id", id)
                        .append("ns", request.namespace().toString()));
    }

    private Tail find(String user, long id) {
        Tail tail = open.get(id);
        return tail != null && Objects.equals(tail.request.user(), user) ? tail : null;
    }

    public int count() {
        return open.size();
    }

    public boolean isOpen(String user, long id) {
        return find(user, id) != null;
    }

    /** Completes when the cursor may have documents, or after the time. Never blocks. */
    public CompletableFuture<Void> ready(String user, long id, long millis) {
        Tail tail = find(user, id);
        return tail == null ? CompletableFuture.completedFuture(null) : tail.await(Math.min(millis, MAX_WAIT_MILLIS));
    }

    /** Returns the reply with the next batch, which may be empty. An error closes the cursor. */
    public Document more(String user, long id, long batchSize) {
        Tail tail = find(user, id);
        if (tail == null) {
            throw Code.CursorNotFound.error("cursor id " + id + " not found");
        }
        boolean keep = false;
        try (Work work = postgres.open(user)) {
            Collection collection = catalog.find(work, tail.request.namespace());
            work.beginSnapshot();
            List<Bson.Raw> batch = tail.next(collection, Capped.state(work, tail.request.namespace()), batchSize);
            keep = !tail.isExhausted();
            return reply("nextBatch", batch, keep ? id : 0, tail.request);
        } finally {
            if (!keep) {
                close(tail);
            }
        }
    }

    /** Closes a cursor, and returns whether it existed. */
    public boolean kill(String user, long id) {
        Tail tail = find(user, id);
        if (tail != null) {
            close(tail);
        }
        return tail != null;
    }

    private void close(Tail tail) {
        open.values().remove(tail);
        tail.wake();
    }

    /** Closes idle cursors, and wakes those whose collection has new documents. */
    public void poll() {
        open.values().removeIf(tail -> System.nanoTime() - tail.usedNanos > MAX_IDLE.toNanos());
        List<Tail> waiting = open.values().stream().filter(Tail::isWaiting).toList();
        if (!waiting.isEmpty()) {
            Map<Long, Long> newest;
            try (Work work = postgres.openOwn()) {
                newest = Capped.newest(
                        work,
                        waiting.stream()
                                .mapToLong(tail -> tail.table)
                                .distinct()
                                .toArray());
            }
            waiting.stream()
                    .filter(tail -> tail.isBefore(newest.getOrDefault(tail.table, 0L)))
                    .forEach(Tail::wake);
        }
    }
}
