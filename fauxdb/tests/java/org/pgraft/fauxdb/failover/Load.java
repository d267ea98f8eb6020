package org.pgraft.fauxdb.failover;

import static com.mongodb.client.model.Filters.eq;
import static com.mongodb.client.model.Updates.inc;
import static org.junit.jupiter.api.Assertions.assertEquals;

import com.mongodb.client.ClientSession;
import com.mongodb.client.MongoChangeStreamCursor;
import com.mongodb.client.MongoClient;
import com.mongodb.client.MongoClients;
import com.mongodb.client.MongoCollection;
import com.mongodb.client.MongoCursor;
import com.mongodb.client.MongoDatabase;
import com.mongodb.client.model.changestream.ChangeStreamDocument;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;
import org.bson.Document;
import org.pgraft.fauxdb.harness.Programs;

/**
 * Applications with three drivers and their default settings. They never repeat an operation themselves. A round of a
 * worker is an insert, an increment of a counter that all share, findOneAndUpdate, a read, and a transaction with two
 * writes. Each driver also watches the orders with a change stream, until each worker has inserted one that is marked
 * as its last.
 *
 * <p>A worker reports "round WORKER NUMBER MILLISECONDS", with the time of the slowest operation. A stream reports
 * "event DRIVER WORKER-NUMBER" for each order. Each other line is an error.
 */
final class Load implements AutoCloseable {
    static final int OPERATIONS_PER_ROUND = 5;
    private static final List<String> WORKERS = List.of("java1", "java2", "node1", "node2", "python1", "python2");

    private static final List<String> DRIVERS = List.of("java", "node", "python");
    private static final String MONGOOSE = "9.15.1";

    /** While this file exists, the workers of all drivers pause after each round. */
    private static final Path SLOW = Path.of("target/slow-load");

    private final Map<String, Integer> rounds = new ConcurrentHashMap<>();
    /** The last order of each worker in the stream of each driver. */
    private final Map<String, Integer> events = new ConcurrentHashMap<>();

    private final List<String> errors = new CopyOnWriteArrayList<>();
    private final AtomicLong longestMillis = new AtomicLong();
    private final List<Process> processes = new ArrayList<>();
    private final List<Thread> threads = new ArrayList<>();
    private final MongoClient client;
    private final MongoDatabase shop;
    private final MongoCollection<Document> counters;
    private volatile boolean stopping;

    /** @param workaround whether mongoose gets the listener that it needs if the process of FauxDB fails */
    Load(String uri, boolean workaround) throws IOException {
        Path node = Path.of("target/mongoose-" + MONGOOSE).toAbsolutePath();
        if (!Files.exists(node.resolve("package.json"))) {
            Programs.run(List.of(
                    "npm",
                    "install",
                    "--prefix",
                    Files.createDirectories(node).toString(),
                    "--ignore-scripts",
                    "--no-audit",
                    "mongoose@" + MONGOOSE));
        }
        client = MongoClients.create(uri);
        shop = client.getDatabase("shop");
        shop.drop();
        shop.createCollection("orders");
        shop.createCollection("payments");
        counters = shop.getCollection("counters");
        counters.insertOne(new Document("_id", "all").append("orders", 0));
        for (String worker : WORKERS) {
            counters.insertOne(new Document("_id", worker).append("tickets", 0).append("paid", 0));
            rounds.put(worker, 0);
        }
        // All streams start here, however long their drivers need to connect.
        MongoChangeStreamCursor<ChangeStreamDocument<Document>> stream =
                shop.getCollection("orders").watch().cursor();
        stream.tryNext();
        String token = stream.getResumeToken().getString("_data").getValue();
        start(() -> watch(stream));
        start(
                "env",
                "WORKAROUND=" + workaround,
                "NODE_PATH=" + node.resolve("node_modules"),
                "node",
                "tests/failover/load.js",
                uri,
                token,
                "node1",
                "node2");
        start("/usr/bin/python3", "tests/failover/load.py", uri, token, "python1", "python2");
        start(() -> work("java1"));
        start(() -> work("java2"));
    }

    private void start(String... command) throws IOException {
        // Background threads of pymongo print their failed connections, which no operation sees.
        Process process = new ProcessBuilder(command)
                .redirectError(ProcessBuilder.Redirect.appendTo(
                        Path.of("target/logs/load.log").toFile()))
                .start();
        processes.add(process);
        start(() -> process.inputReader().lines().forEach(this::report));
    }

    private void start(Runnable body) {
        Thread thread = new Thread(body);
        threads.add(thread);
        thread.start();
    }

    private void work(String worker) {
        try {
            int number = 1;
            while (!stopping) {
                play(worker, number++);
                if (Files.exists(SLOW)) {
                    Thread.sleep(1000);
                }
            }
            shop.getCollection("orders").insertOne(new Document("_id", worker + "-" + number).append("last", true));
        } catch (InterruptedException | RuntimeException | AssertionError e) {
            report("error " + worker + " " + e);
        }
    }

    private void watch(MongoCursor<ChangeStreamDocument<Document>> stream) {
        try (stream) {
            for (int finished = 0; finished < WORKERS.size(); ) {
                Document order = stream.next().getFullDocument();
                report("event java " + order.get("_id"));
                finished += order.containsKey("last") ? 1 : 0;
            }
        } catch (RuntimeException e) {
            report("error in the stream of java " + e);
        }
    }

    private void play(String worker, int number) {
        Document order = new Document("_id", worker + "-" + number).append("worker", worker);
        long longest = 0;
        for (Runnable operation : List.<Runnable>of(
                () -> shop.getCollection("orders").insertOne(order),
                () -> counters.updateOne(eq("all"), inc("orders", 1)),
                () -> assertEquals(
                        number - 1,
                        counters.findOneAndUpdate(eq(worker), inc("tickets", 1)).getInteger("tickets")),
                () -> assertEquals(
                        order,
                        shop.getCollection("orders").find(eq(order.get("_id"))).first()),
                () -> pay(order))) {
            long start = System.nanoTime();
            operation.run();
            longest = Math.max(longest, System.nanoTime() - start);
        }
        report("round " + worker + " " + number + " " + longest / 1_000_000);
    }

    private void pay(Document order) {
        try (ClientSession session = client.startSession()) {
            session.withTransaction(() -> {
                shop.getCollection("payments").insertOne(session, order);
                return counters.updateOne(session, eq(order.get("worker")), inc("paid", 1));
            });
        }
    }

    private void report(String line) {
        String[] words = line.split(" ");
        if (words[0].equals("round")) {
            longestMillis.accumulateAndGet(Long.parseLong(words[3]), Math::max);
            rounds.put(words[1], Integer.parseInt(words[2]));
        } else if (!words[0].equals("event")
                || events.merge(words[1] + " " + words[2].split("-")[0], 1, Integer::sum)
                        != Integer.parseInt(words[2].split("-")[1])) {
            errors.add(line);
        }
    }

    /** Lets the workers pause between rounds until the next {@link #awaitProgress}, so that servers restart faster. */
    void slowDown() throws IOException {
        Files.writeString(SLOW, "");
    }

    /**
     * Waits until each worker has completed some more rounds. Returns the longest time of an operation since the last
     * call.
     */
    long awaitProgress() throws IOException {
        Files.deleteIfExists(SLOW);
        Map<String, Integer> before = Map.copyOf(rounds);
        Programs.await(
                "all workers continue after " + before,
                () -> !errors.isEmpty()
                        || WORKERS.stream().allMatch(worker -> rounds.get(worker) >= before.get(worker) + 5));
        assertEquals(List.of(), errors);
        return longestMillis.getAndSet(0);
    }

    /**
     * Lets the workers finish, and checks that each acknowledged write is there exactly once. Returns the number of
     * rounds.
     */
    int verify() throws IOException {
        stopping = true;
        for (Process process : processes) {
            process.getOutputStream().close();
        }
        Programs.await(
                "the workers have finished",
                () -> !errors.isEmpty() || threads.stream().noneMatch(Thread::isAlive));
        assertEquals(List.of(), errors);
        rounds.forEach((worker, count) -> {
            DRIVERS.forEach(driver -> assertEquals(
                    count + 1,
                    events.get(driver + " " + worker),
                    "events of " + worker + " in the stream of " + driver));
            assertEquals(
                    (long) count,
                    shop.getCollection("orders").countDocuments(eq("worker", worker)),
                    "orders of " + worker);
            assertEquals(
                    (long) count,
                    shop.getCollection("payments").countDocuments(eq("worker", worker)),
                    "payments of " + worker);
            assertEquals(
                    new Document("_id", worker).append("tickets", count).append("paid", count),
                    counters.find(eq(worker)).first());
        });
        int total = rounds.values().stream().mapToInt(Integer::intValue).sum();
        assertEquals(total, counters.find(eq("all")).first().getInteger("orders"));
        return total;
    }

    @Override
    public void close() {
        stopping = true;
        processes.forEach(Process::destroyForcibly);
        client.close();
    }
}
