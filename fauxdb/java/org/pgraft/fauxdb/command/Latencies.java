package org.pgraft.fauxdb.command;

import de.bwaldvogel.mongo.bson.Document;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLongArray;

/** Counts the successful commands of each collection and their time, for {@code $collStats}. Thread-safe. */
final class Latencies {
    /** Clients choose the names, so the counting starts again beyond this number. */
    private static final int MAX_COLLECTIONS = 10_000;

    private static final int MAX_NAME = 255;
    private static final List<String> KINDS = List.of("reads", "writes", "commands");

    /** For each kind, the microseconds and the number. */
    private final Map<String, AtomicLongArray> collections = new ConcurrentHashMap<>();

    void add(Request request, long nanos) {
        if (!(request.body().get(request.name()) instanceof String collection)) {
            return;
        }
        String name = request.body().get("$db") + "." + collection;
        if (request.name().equals("drop") || name.length() > MAX_NAME) {
            collections.remove(name);
            return;
        } else if (collections.size() >= MAX_COLLECTIONS) {
            collections.clear();
        }
        int kind = switch (request.name()) {
            case "find", "aggregate", "count", "distinct" -> 0;
            case "insert", "update", "delete", "findAndModify", "findandmodify" -> 1;
            default -> 2;
        };
        AtomicLongArray sums = collections.computeIfAbsent(name, key -> new AtomicLongArray(2 * KINDS.size()));
        sums.addAndGet(2 * kind, nanos / 1000);
        sums.incrementAndGet(2 * kind + 1);
    }

    /** The field {@code latencyStats}. */
    Document of(String namespace) {
        AtomicLongArray sums = collections.getOrDefault(namespace, new AtomicLongArray(2 * KINDS.size()));
        Document result = new Document();
        for (int kind = 0; kind < KINDS.size(); kind++) {
            result.put(
                    KINDS.get(kind), new Document("latency", sums.get(2 * kind)).append("ops", sums.get(2 * kind + 1)));
        }
        return result;
    }
}
