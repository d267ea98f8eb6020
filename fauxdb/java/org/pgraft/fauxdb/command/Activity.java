package org.pgraft.fauxdb.command;

import de.bwaldvogel.mongo.bson.Document;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Consumer;
import java.util.stream.Stream;

/** Counts the connections, bytes and commands of an instance for {@code serverStatus}. Thread-safe. */
public final class Activity {
    private static final Map<String, String> BATCHES =
            Map.of("insert", "documents", "update", "updates", "delete", "deletes");

    /** The commands that wait for a thread, and those that have one. */
    private record Load(AtomicInteger queued, AtomicInteger active) {
        Load() {
            this(new AtomicInteger(), new AtomicInteger());
        }
    }

    final Latencies latencies = new Latencies();

    private final Map<String, LongAdder> operations = new LinkedHashMap<>();
    private final Load readers = new Load();
    private final Load writers = new Load();
    private final Load others = new Load();
    private final AtomicInteger connections = new AtomicInteger();
    private final LongAdder created = new LongAdder();
    private final LongAdder requests = new LongAdder();
    private final LongAdder bytesIn = new LongAdder();
    private final LongAdder bytesOut = new LongAdder();

    Activity() {
        Stream.of("insert", "query", "update", "delete", "getmore", "command")
                .forEach(name -> operations.put(name, new LongAdder()));
    }

    /** Counts a new connection of a client. */
    public void connected() {
        connections.incrementAndGet();
        created.increment();
    }

    /** Counts the end of a connection. */
    public void disconnected() {
        connections.decrementAndGet();
    }

    /** Counts bytes from a client. */
    public void received(int bytes) {
        bytesIn.add(bytes);
    }

    /** Counts bytes for a client. */
    public void sent(int bytes) {
        bytesOut.add(bytes);
    }

    /** A request counts as queued until the returned task starts, so the caller must run that task. */
    public <T> Consumer<T> track(Request request, Consumer<T> execution) {
        Load load = switch (request.name()) {
            case "find", "getMore", "aggregate", "count", "distinct" -> readers;
            case "insert", "update", "delete", "findAndModify", "findandmodify" -> writers;
            default -> others;
        };
        load.queued.incrementAndGet();
        return argument -> {
            load.queued.decrementAndGet();
            load.active.incrementAndGet();
            try {
                execution.accept(argument);
            } finally {
                load.active.decrementAndGet();
            }
        };
    }

    /**
     * Counts a request. As in MongoDB, each statement of a batch is an operation. The request has not been validated
     * yet.
     */
    public void count(Request request) {
        requests.increment();
        String name = request.name();
        String field = BATCHES.get(name);
        if (field == null) {
            operations
                    .get(name.equals("find") ? "query" : name.equals("getMore") ? "getmore" : "command")
                    .increment();
        } else if (request.sequences().containsKey(field)) {
            operations.get(name).add(request.sequences().get(field).size());
        } else if (request.body().get(field) instanceof List<?> batch) {
            operations.get(name).add(batch.size());
        }
    }

    Document operations() {
        Document counts = new Document();
        operations.forEach((name, count) -> counts.put(name, count.sum()));
        return counts;
    }

    Document connections(int limit) {
        int current = connections.get();
        return new Document("current", current)
                .append("available", Math.max(0, limit - current))
                .append("totalCreated", created.sum())
                .append("active", readers.active.get() + writers.active.get() + others.active.get());
    }

    Document network() {
        return new Document("bytesIn", bytesIn.sum())
                .append("bytesOut", bytesOut.sum())
                .append("numRequests", requests.sum());
    }

    Document load() {
        return new Document("currentQueue", clients(readers.queued.get(), writers.queued.get()))
                .append("activeClients", clients(readers.active.get(), writers.active.get()));
    }

    private static Document clients(int reading, int writing) {
        return new Document("total", reading + writing)
                .append("readers", reading)
                .append("writers", writing);
    }
}
