package org.pgraft.fauxdb.watch;

import de.bwaldvogel.mongo.bson.Document;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.storage.Catalog;
import org.pgraft.fauxdb.storage.History;
import org.pgraft.fauxdb.storage.History.News;
import org.pgraft.fauxdb.storage.Namespace;
import org.pgraft.fauxdb.storage.Postgres;
import org.pgraft.fauxdb.storage.Work;

/**
 * The open change streams. One query per instance looks for new changes, and wakes the streams that they concern. On the primary,
 * the same query gives the changes their positions.
 *
 * <p>Thread-safe. {@link #poll} runs under the lock of this object; a caller must not hold a connection, because it takes one.
 */
public final class ChangeStreams {
  /** How often {@link #check} is to be called. This is the delay of an event. */
  public static final Duration INTERVAL = Duration.ofMillis(50);
  private static final Duration INTERVAL_WHILE_DISABLED = Duration.ofSeconds(1);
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
  private volatile long polledNanos = System.nanoTime();

  public ChangeStreams(Postgres postgres, Catalog catalog) {
    this.postgres = postgres;
    this.catalog = catalog;
  }

  public int count() {
    return open.size();
  }

  /** Looks for new changes. While change streams are not enabled, most calls do nothing. */
  public void check(Instant now) {
    if (head != UNKNOWN || System.nanoTime() - polledNanos > INTERVAL_WHILE_DISABLED.toNanos()) {
      poll(now);
    }
  }

  /** Returns the last position. On the primary, it is after all changes that have committed before the call. */
  private synchronized long poll(Instant now) {
    polledNanos = System.nanoTime();
    long seen = head;
    News news = null;
    try (Work work = postgres.open(null)) {
      news = History.poll(work, now, seen);
    } finally {
      head = news == null ? UNKNOWN : news.head();
      for (ChangeStream stream : head == seen ? List.<ChangeStream>of() : open.values()) {
        if (news == null || head < seen || news.changed().stream().anyMatch(stream.scope::overlaps)) {
          stream.wake();
        }
      }
    }
    return head;
  }

  /** Deletes old changes. Only the primary may call this. */
  public void trim(Instant now) {
    if (head != UNKNOWN) {
      try (Work work = postgres.open(null)) {
        History.trim(work, now);
      }
    }
  }

  /** Opens a stream, and returns the reply with its first batch. */
  public Document open(ChangeStream.Request request, long batchSize, Instant now) {
    ChangeStream stream = new ChangeStream(request, poll(now));
    // A write describes its changed fields only if the catalog says that they are recorded.
    catalog.forget();
    long id = random.nextLong(1, Long.MAX_VALUE);
    makeRoom(stream.size);
    open.put(id, stream);
    return next("firstBatch", id, stream, batchSize, work -> {
      if (request.collection() != null) {
        catalog.find(work, new Namespace(request.database(), request.collection()));
      }
      History.checkRecorded(work, stream.scope);
    });
  }

  /** Closes the least recently used streams. Their drivers resume them if they are still in use. */
  private void makeRoom(long size) {
    while (!open.isEmpty() && size + open.values().stream().mapToLong(stream -> stream.size).sum() > MAX_BYTES) {
      open.values().stream().min(Comparator.comparingLong(stream -> stream.usedNanos)).ifPresent(this::close);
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
    return stream == null ? CompletableFuture.completedFuture(null) : stream.await(Math.min(millis, MAX_WAIT_MILLIS));
  }

  /** Returns the reply with the next batch, which may be empty. */
  public Document more(String user, long id, long batchSize) {
    ChangeStream stream = find(user, id);
    if (stream == null) {
      throw Code.CursorNotFound.error("cursor id " + id + " not found");
    }
    return next("nextBatch", id, stream, batchSize, work -> { });
  }

  /** @param check runs after the read, whose errors are more general */
  private Document next(String name, long id, ChangeStream stream, long batchSize, Consumer<Work> check) {
    boolean keep = false;
    try (Work work = postgres.open(stream.request.user())) {
      ChangeStream.Batch batch = stream.next(work, catalog, batchSize);
      check.accept(work);
      keep = batch.token().kind() != Token.Kind.INVALIDATE;
      return new Document("cursor", new Document(name, batch.events()).append("postBatchResumeToken", batch.token().toDocument())
          .append("id", keep ? id : 0L).append("ns", stream.namespace()));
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
