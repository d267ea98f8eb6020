package org.pgraft.fauxdb.command;

import de.bwaldvogel.mongo.bson.Document;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.pgraft.fauxdb.command.Operation.State;
import org.pgraft.fauxdb.storage.Account;
import org.pgraft.fauxdb.storage.Accounts;

/**
 * The operations in progress, and the counters of connections, bytes and commands for {@code serverStatus}.
 * Thread-safe.
 */
public final class Activity {
    private static final Map<String, String> BATCHES =
            Map.of("insert", "documents", "update", "updates", "delete", "deletes");
    private static final Set<String> READS = Set.of("find", "getMore", "aggregate", "count", "distinct");
    private static final Set<String> WRITES = Set.of("insert", "update", "delete", "findAndModify", "findandmodify");

    final Latencies latencies = new Latencies();

    private final Map<String, LongAdder> operations = new LinkedHashMap<>();
    private final Set<Operation> inProgress = ConcurrentHashMap.newKeySet();
    /** The start is random, so that an ID from another instance or from before a restart names no operation. */
    private final AtomicInteger lastId =
            new AtomicInteger(ThreadLocalRandom.current().nextInt());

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

    /** Starts an operation and its time limit. The caller must {@link #end} it. */
    public Operation begin(Client client, Request request) {
        Operation operation = new Operation(lastId.incrementAndGet() & Integer.MAX_VALUE, client, request);
        inProgress.add(operation);
        return operation;
    }

    /** Ends an operation whose reply is complete. */
    public void end(Operation operation) {
        inProgress.remove(operation);
        operation.cancellation.end();
    }

    /** Cancels the commands of users who have lost their access. Other users cannot end them. */
    public void cancelLoggedOut(Accounts accounts) {
        for (Operation operation : inProgress) {
            Account account = operation.client.account;
            if (account != null && operation.isShown() && !accounts.isValid(account)) {
                operation.cancellation.cancel(Accounts.loggedOut(account.name()));
            }
        }
    }

    Stream<Operation> inProgress() {
        return inProgress.stream();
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
                .append("active", count(State.RUNNING, name -> true));
    }

    Document network() {
        return new Document("bytesIn", bytesIn.sum())
                .append("bytesOut", bytesOut.sum())
                .append("numRequests", requests.sum());
    }

    Document load() {
        return new Document("currentQueue", clients(State.QUEUED)).append("activeClients", clients(State.RUNNING));
    }

    private int count(State state, Predicate<String> command) {
        return (int) inProgress()
                .filter(operation -> operation.state() == state
                        && command.test(operation.request().name()))
                .count();
    }

    private Document clients(State state) {
        int reading = count(state, READS::contains);
        int writing = count(state, WRITES::contains);
        return new Document("total", reading + writing)
                .append("readers", reading)
                .append("writers", writing);
    }
}
