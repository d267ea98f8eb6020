package org.pgraft.fauxdb.session;

import de.bwaldvogel.mongo.bson.Document;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.pgraft.fauxdb.bson.Bson;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.cancel.Cancellation;
import org.pgraft.fauxdb.config.Share;
import org.pgraft.fauxdb.storage.Work;

/**
 * The open cursors. They may hold a {@link Share} of the connections to PostgreSQL. Beyond that, the user's least
 * recently used cursor moves its result to a file. Otherwise, clients that write while they read could wait for each
 * other forever.
 *
 * <p>Thread-safe. A cursor is locked while it is in use; other threads skip it then.
 */
public final class Cursors {
    private static final Duration MAX_IDLE = Duration.ofMinutes(10);
    private static final int MAX_CURSORS = 2000;

    private final Map<Long, Cursor> open = new ConcurrentHashMap<>();
    private final SecureRandom random = new SecureRandom();
    private final int maxConnections;
    private final int maxUserConnections;

    /** Who uses a cursor. The connection is that of the command, or of its transaction. */
    public record Owner(String user, Work work, boolean inTransaction) {}

    public Cursors(int poolSize, int perUser) {
        maxUserConnections = Share.CURSORS.of(perUser);
        maxConnections = Share.CURSORS.of(poolSize);
    }

    public int count() {
        return open.size();
    }

    /** Returns the reply with the first batch, and keeps the rest unless {@code single} is true. */
    public Document open(Owner owner, String namespace, Stream<byte[]> documents, long batchSize, boolean single) {
        Cursor cursor = new Cursor(namespace, owner.user, owner.work, owner.inTransaction, documents);
        long id = 0;
        try {
            List<Bson.Raw> batch = cursor.next(batchSize);
            if (!single && !cursor.isExhausted()) {
                makeRoom(cursor);
                id = random.nextLong(1, Long.MAX_VALUE);
                open.put(id, cursor);
            }
            return reply("firstBatch", batch, id, namespace);
        } finally {
            if (id == 0) {
                cursor.close();
            }
        }
    }

    private void makeRoom(Cursor added) {
        if (open.size() >= MAX_CURSORS) {
            Map<String, Integer> counts = new HashMap<>();
            open.values().forEach(cursor -> counts.merge(cursor.user, 1, Integer::sum));
            int most = counts.values().stream().reduce(0, Math::max);
            oldest(
                    cursor -> counts.getOrDefault(cursor.user, 0) == most && cursor.transaction == null,
                    open.size() - MAX_CURSORS + 1,
                    this::remove);
        }
        if (added.holdsConnection()) {
            // The cursor of another user could take any time.
            Predicate<Cursor> own = cursor -> cursor.holdsConnection() && Objects.equals(cursor.user, added.user);
            long held = open.values().stream().filter(own).count();
            long all = open.values().stream().filter(Cursor::holdsConnection).count();
            long excess = 1 + Math.max(held - maxUserConnections, all - maxConnections);
            oldest(own, excess, Cursor::spillForOthers);
            if (excess > held) {
                added.spill();
            }
        }
    }

    /** Applies an action to so many of the selected cursors that are not in use, the least recently used first. */
    private void oldest(Predicate<Cursor> selected, long count, Consumer<Cursor> action) {
        long done = 0;
        // The times are copied, because they must not change during the sort.
        for (Map.Entry<Long, Cursor> entry : open.values().stream()
                .filter(selected)
                .map(cursor -> Map.entry(cursor.usedNanos, cursor))
                .sorted(Map.Entry.comparingByKey())
                .toList()) {
            Cursor cursor = entry.getValue();
            if (done < count && cursor.lock.tryLock()) {
                try {
                    if (selected.test(cursor)) {
                        action.accept(cursor);
                        done++;
                    }
                } finally {
                    cursor.lock.unlock();
                }
            }
        }
    }

    private void remove(Cursor cursor) {
        open.values().remove(cursor);
        cursor.close();
    }

    private static Document reply(String name, List<Bson.Raw> batch, long id, String namespace) {
        return new Document("cursor", new Document(name, batch).append("id", id).append("ns", namespace));
    }

    private Cursor find(Owner owner, long id) {
        Cursor cursor = open.get(id);
        return cursor != null
                        && Objects.equals(cursor.user, owner.user)
                        && cursor.transaction == (owner.inTransaction ? owner.work : null)
                ? cursor
                : null;
    }

    /** Returns the reply with the next batch. */
    public Document more(Owner owner, long id, long batchSize) {
        Cursor cursor = find(owner, id);
        if (cursor == null) {
            throw Code.CursorNotFound.error("cursor id " + id + " not found");
        }
        boolean keep = false;
        cursor.acquire();
        try {
            if (!open.containsKey(id)) {
                throw Code.CursorNotFound.error("cursor id " + id + " not found");
            }
            Cancellation.check();
            List<Bson.Raw> batch = cursor.next(batchSize);
            keep = !cursor.isExhausted();
            return reply("nextBatch", batch, keep ? id : 0, cursor.namespace);
        } finally {
            if (!keep) {
                open.remove(id);
                cursor.close();
            }
            cursor.lock.unlock();
        }
    }

    /** Closes a cursor, and returns whether it existed. */
    public boolean kill(Owner owner, long id) {
        Cursor cursor = find(owner, id);
        if (cursor != null) {
            cursor.lock.lock();
            try {
                remove(cursor);
            } finally {
                cursor.lock.unlock();
            }
        }
        return cursor != null;
    }

    /**
     * Frees the locks that cursors hold on the collections of a database, so that DROP and ALTER need not wait for
     * their clients.
     */
    public void releaseLocks(String namespacePrefix) {
        oldest(
                cursor -> cursor.holdsConnection() && cursor.namespace.startsWith(namespacePrefix),
                Long.MAX_VALUE,
                Cursor::spillForOthers);
    }

    /** Closes the cursors of a transaction. */
    void endTransaction(Work work) {
        oldest(cursor -> cursor.transaction == work, Long.MAX_VALUE, this::remove);
    }

    public void expire(long nowNanos) {
        oldest(
                cursor -> cursor.transaction == null && nowNanos - cursor.usedNanos > MAX_IDLE.toNanos(),
                Long.MAX_VALUE,
                this::remove);
    }
}
