package org.pgraft.fauxdb.storage;

import java.time.Duration;
import java.util.HashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.pgraft.fauxdb.query.Path;

/**
 * Remembers for similar queries which {@link Attempt} was enough, and their {@link Template}. Neither can change a
 * result. An entry belongs to one instance of a definition, so users share nothing, and a new index takes effect with
 * its definition. Thread-safe.
 */
final class RecentQueries {
    private static final int MAX_ENTRIES = 1000;

    /** A template costs as much as the text for several queries. */
    private static final int USES_FOR_TEMPLATE = 10;

    static final class Entry {
        volatile Attempt firstAttempt = Attempt.FIRST_ROW;
        private final AtomicInteger uses = new AtomicInteger();
        private volatile Template template;

        void startWith(Attempt attempt) {
            if (attempt.compareTo(firstAttempt) > 0) {
                firstAttempt = attempt;
            }
        }

        /** Counts a use. Returns null while there are few, and if the shape is null or has no template. */
        Template template(Definition collection, QueryShape shape) {
            if (shape != null && uses.get() < USES_FOR_TEMPLATE && uses.incrementAndGet() == USES_FOR_TEMPLATE) {
                template = Template.of(collection, shape);
            }
            return template;
        }
    }

    private record Key(Definition collection, Object kind) {
        @Override
        @SuppressWarnings("ReferenceEquality") // an equal definition can be that of another user
        public boolean equals(Object other) {
            return other instanceof Key key && collection == key.collection && kind.equals(key.kind);
        }

        @Override
        public int hashCode() {
            return 31 * System.identityHashCode(collection) + kind.hashCode();
        }
    }

    private final Map<Key, Entry> entries = new ConcurrentHashMap<>();
    private final Duration lifetime;
    private volatile long startNanos = System.nanoTime();

    /** @param lifetime that of a definition; older entries would only keep memory */
    RecentQueries(Duration lifetime) {
        this.lifetime = lifetime;
    }

    /** @param shape null for a query without one */
    Entry entry(Definition collection, Query query, QueryShape shape) {
        Key key = new Key(collection, shape != null ? shape : hashOfFields(query));
        Entry entry = entries.get(key);
        if (entry != null) {
            return entry;
        }
        if (entries.size() >= MAX_ENTRIES || System.nanoTime() - startNanos > lifetime.toNanos()) {
            entries.clear();
            startNanos = System.nanoTime();
        }
        return entries.computeIfAbsent(key, absent -> new Entry());
    }

    /** The fields could have any size. A collision only selects a more expensive attempt. */
    private static Object hashOfFields(Query query) {
        Set<Path> fields = new HashSet<>();
        Index.collectPaths(query.filter(), fields);
        return Objects.hash(fields, query.sort().keys(), query.limit() == 1, query.groups());
    }
}
