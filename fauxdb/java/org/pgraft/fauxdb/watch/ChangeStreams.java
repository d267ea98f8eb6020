package org.pgraft.fauxdb.watch;

import de.bwaldvogel.mongo.bson.Document;
import java.security.SecureRandom;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.cancel.Cancellation;
import org.pgraft.fauxdb.storage.Catalog;
import org.pgraft.fauxdb.storage.History;
import org.pgraft.fauxdb.storage.History.News;
import org.pgraft.fauxdb.storage.Namespace;
import org.pgraft.fauxdb.storage.Postgres;
import org.pgraft.fauxdb.storage.Work;

/**
 * The open change streams. One query per instance looks for new changes, and wakes the streams that they concern. On
 * the primary, the same query gives the changes their positions.
 *
 * <p>Thread-safe. Only one thread calls {@link #pollWhenDue}. No other thread waits for it, because a large transaction
 * can keep it busy.
 */
public final class ChangeStreams {
    /** This is the usual delay of an event. */
    private static final Duration INTERVAL = Duration.ofMillis(50);

    private static final Duration INTERVAL_WHILE_DISABLED = Duration.ofSeconds(1);
    /**
     * After a crash, PostgreSQL can use transaction IDs again. Usually a poll fails then, but a paused instance would
     * not notice.
     */
    private static final Duration FULL_POLL_INTERVAL = Duration.ofMinutes(1);

    private static final Duration MAX_IDLE = Duration.ofMinutes(10);
    private static final long MAX_WAIT_MILLIS = 60_000;
    private static final long MAX_BYTES = 64 << 20;
    private static final long UNKNOWN = Long.MAX_VALUE;

    private final Map<Long, ChangeStream> open = new ConcurrentHashMap<>();
    private final SecureRandom random = new SecureRandom();
    private final Postgres postgres;
    private final Catalog catalog;
    /** The last position. It is unknown if change streams are not enabled, and after a failure. */
    private volatile long head = UNKNOWN;

    private long leastXid;
    private long fullPollNanos = System.nanoTime();
    private final Semaphore requests = new Semaphore(0);
    private volatile CompletableFuture<Void> nextPoll = new CompletableFuture<>();

    public ChangeStreams(Postgres postgres, Catalog catalog) {
        this.postgres = postgres;
        this.catalog = catalog;
    }

    public int count() {
        return open.size();
    }

    /**
     * Completes after the next poll. On the primary, a stream that starts then has no change that committed before this
     * call.
     */
    public CompletableFuture<Void> refresh() {
        CompletableFuture<Void> done = nextPoll;
        requests.release();
        return done;
    }

    /** Waits for the interval or for {@link #refresh}, and looks for new changes. */
    public void pollWhenDue(Clock clock) {
        try {
            requests.tryAcquire(
                    (head == UNKNOWN ? INTERVAL_WHILE_DISABLED : INTERVAL).toMillis(), TimeUnit.MILLISECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return;
        }
        requests.drainPermits();
        CompletableFuture<Void> done = nextPoll;
        nextPoll = new CompletableFuture<>();
        if (System.nanoTime() - fullPollNanos > FULL_POLL_INTERVAL.toNanos()) {
            fullPollNanos = System.nanoTime();
            leastXid = 0;
        }
        News news = null;
        try (Work work = postgres.openOwn()) {
            news = History.poll(work, clock.instant(), head, leastXid);
        } finally {
            publish(news);
            done.complete(null);
        }
    }

    /** @param news null if change streams are not enabled, and after a failure */
    private void publish(News news) {
        long seen = head;
        head = news == null ? UNKNOWN : news.head();
        leastXid = news == null ? 0 : news.leastXid();
        if (head != seen) {
            open.values().stream()
                    .filter(stream -> news == null
                            || head < seen
                            || news.changed().stream().anyMatch(stream.scope::overlaps))
                    .forEach(ChangeStream::wake);
        }
    }

    /** Deletes old changes. Only the primary may call this. */
    public void trim(Instant now) {
        if (head != UNKNOWN) {
            try (Work work = postgres.openOwn()) {
                History.trim(work, now);
            }
        }
    }

    /** Opens a stream, and returns the reply with its first batch. */
    public Document open(Work work, ChangeStream.Request request, long batchSize) {
        ChangeStream stream = new ChangeStream(request);
        // A write describes its changed fields only if the catalog says that they are recorded.
        catalog.forget();
        if (request.collection() != null) {
            // This fails for a view.
            catalog.find(work, new Namespace(request.database(), request.collection()));
        }
        History.checkComplete(work, stream.scope);
        long id = random.nextLong(1, Long.MAX_VALUE);
        makeRoom(stream.size);
        open.put(id, stream);
        return next(work, "firstBatch", id, stream, batchSize);
    }

    /**
     * Closes the least recently used streams of the user who has the most. Their drivers resume them if they are still
     * in use.
     */
    private void makeRoom(long size) {
        while (!open.isEmpty()
                && size
                                + open.values().stream()
                                        .mapToLong(stream -> stream.size)
                                        .sum()
                        > MAX_BYTES) {
            Map<String, Long> sizes = new HashMap<>();
            open.values().forEach(stream -> sizes.merge(stream.request.user(), stream.size, Long::sum));
            long most = sizes.values().stream().reduce(0L, Math::max);
            open.values().stream()
                    .filter(stream -> sizes.getOrDefault(stream.request.user(), 0L) == most)
                    .min(Comparator.comparingLong(stream -> stream.usedNanos))
                    .ifPresent(this::close);
        }
    }

    private void close(ChangeStream stream) {
        open.values().remove(stream);
        stream.wake();
    }

    private ChangeStream find(String user, long id) {
        ChangeStream stream = open.get(id);
        return stream != null && Objects.equals(stream.request.user(), user) ? stream : null;
    }

    public boolean isOpen(String user, long id) {
        return find(user, id) != null;
    }

    /** Completes when the stream may have events, or after the time. Never blocks. */
    public CompletableFuture<Void> ready(String user, long id, long millis) {
        ChangeStream stream = find(user, id);
        return stream == null
                ? CompletableFuture.completedFuture(null)
                : stream.await(Math.min(millis, MAX_WAIT_MILLIS));
    }

    /** Returns the reply with the next batch, which may be empty. */
    public Document more(String user, long id, long batchSize) {
        ChangeStream stream = find(user, id);
        if (stream == null) {
            throw Code.CursorNotFound.error("cursor id " + id + " not found");
        }
        try (Work work = postgres.open(user)) {
            return next(work, "nextBatch", id, stream, batchSize);
        } catch (Cancellation.Canceled e) {
            close(stream);
            throw e;
        }
    }

    private Document next(Work work, String name, long id, ChangeStream stream, long batchSize) {
        boolean keep = false;
        try {
            ChangeStream.Batch batch = stream.next(work, catalog, batchSize);
            keep = batch.token().kind() != Token.Kind.INVALIDATE;
            return new Document(
                    "cursor",
                    new Document(name, batch.events())
                            .append("postBatchResumeToken", batch.token().toDocument())
                            .append("id", keep ? id : 0L)
                            .append("ns", stream.namespace()));
        } finally {
            if (!keep) {
                close(stream);
            }
        }
    }

    /** Closes a stream, and returns whether it existed. */
    public boolean kill(String user, long id) {
        ChangeStream stream = find(user, id);
        if (stream != null && !stream.kill()) {
            close(stream);
        }
        return stream != null;
    }

    public void expire(long nowNanos) {
        open.values().removeIf(stream -> nowNanos - stream.usedNanos > MAX_IDLE.toNanos());
    }
}
