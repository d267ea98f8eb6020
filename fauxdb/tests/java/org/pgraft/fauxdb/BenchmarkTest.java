package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertEquals;

import com.mongodb.client.MongoClient;
import com.mongodb.client.MongoClients;
import com.mongodb.client.MongoCollection;
import com.mongodb.client.MongoDatabase;
import com.mongodb.client.model.Filters;
import com.mongodb.client.model.Indexes;
import com.mongodb.client.model.Sorts;
import com.mongodb.client.model.Updates;
import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.IntConsumer;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.bson.Document;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.pgraft.fauxdb.harness.Orders;
import org.pgraft.fauxdb.harness.Programs;
import org.pgraft.fauxdb.harness.TestFauxdb;
import org.pgraft.fauxdb.harness.TestMongodb;
import org.pgraft.fauxdb.harness.TestPostgres;

/** Measures FauxDB and MongoDB in turns, both durable, and prints the medians. docs/performance.md has the results. */
@Tag("bench")
final class BenchmarkTest {
    private static final int CLIENTS = 16;
    private static final int COLLECTIONS = 8;
    private static final int SMALL = 10_000;
    private static final int BULK = 100_000;
    private static final int LARGE = Integer.getInteger("documents", 1_000_000);
    private static final int ROUNDS = 3;
    private static final long ROUND_NANOS = 2_000_000_000L;

    private static final String QUERIES = """
        find: 'orders', filter: {$expr: {$and: [{$eq: ['$_id', {$literal: 7}]}, {$ne: ['$_id', '$$REMOVE']}]}}
        find: 'orders', filter: {mail: 'USER7@example.com'}, collation: {locale: 'en', strength: 2}
        find: 'orders', filter: {'items.q': {$gte: 199990}}
        find: 'orders', filter: {tags: 'red'}, sort: {at: -1}, limit: 20
        find: 'orders', filter: {rare: {$exists: true}}
        find: 'orders', filter: {items: {$elemMatch: {q: {$gte: 2000, $lt: 2010}}}}
        find: 'orders', filter: {$expr: {$eq: ['$_id', {$toInt: '7'}]}}
        find: 'orders', filter: {$or: [{n: {$lt: 9000}}, {n: 9000, _id: {$lt: 5}}]}, sort: {n: -1, _id: -1}, limit: 20
        aggregate: 'orders', cursor: {}, pipeline: [\
        {$lookup: {from: 'orders', localField: 'n', foreignField: '_id', as: 'same'}}, {$match: {_id: 7}}]
        distinct: 'orders', key: 'status'
        aggregate: 'orders', cursor: {}, pipeline: [{$sample: {size: 100}}]
        aggregate: 'orders', cursor: {batchSize: 5001}, pipeline: [{$limit: 5000}, \
        {$lookup: {from: 'orders', localField: 'n', foreignField: '_id', as: 'same'}}]
        """;

    /** Operations per second, and microseconds of CPU time per operation. */
    private record Result(double rate, double postgres, double fauxdb, double mongodb) {}

    private final TestPostgres postgres = new TestPostgres("-c shared_buffers=2GB -c max_wal_size=8GB");
    private final TestFauxdb fauxdb = new TestFauxdb(postgres);
    private final MongoClient client = fauxdb.connect();
    private final TestMongodb mongodb = new TestMongodb();
    private final AtomicInteger next = new AtomicInteger(SMALL);
    private ProcessHandle postmaster;

    private static Document document(int id) {
        return new Document("_id", id)
                .append("n", id)
                .append("name", "customer " + id)
                .append("visits", 0)
                .append("tags", List.of("new", "retail"))
                .append("address", new Document("street", "Main Street " + id % 500).append("city", "Springfield"))
                .append("note", "x".repeat(150));
    }

    private static int any(int count) {
        return ThreadLocalRandom.current().nextInt(count);
    }

    private MongoCollection<Document> collection(String name) {
        MongoCollection<Document> collection = client.getDatabase("bench").getCollection(name);
        collection.createIndex(Indexes.ascending("n"));
        return collection;
    }

    private static double micros(Stream<ProcessHandle> processes) {
        return processes
                .flatMap(process -> process.info().totalCpuDuration().stream())
                .mapToLong(time -> time.toNanos() / 1000)
                .sum();
    }

    private Result run(IntConsumer operation, int clients, long nanos) {
        List<ProcessHandle> proxy = ProcessHandle.of(fauxdb.pid()).stream().toList();
        double postgresBefore = micros(postmaster.children());
        double fauxdbBefore = micros(proxy.stream());
        double mongodbBefore = micros(Stream.of(mongodb.process()));
        LongAdder count = new LongAdder();
        long start = System.nanoTime();
        Programs.inParallel(clients, number -> {
            while (System.nanoTime() - start < nanos) {
                operation.accept(number);
                count.increment();
            }
        });
        return new Result(
                count.sum() * 1e9 / (System.nanoTime() - start),
                (micros(postmaster.children()) - postgresBefore) / count.sum(),
                (micros(proxy.stream()) - fauxdbBefore) / count.sum(),
                (micros(Stream.of(mongodb.process())) - mongodbBefore) / count.sum());
    }

    /** The rounds with the median rate of two operations, after a warm-up. */
    private List<Result> inTurns(int clients, int warmUpRounds, IntConsumer first, IntConsumer second) {
        run(first, clients, ROUND_NANOS);
        run(second, clients, warmUpRounds * ROUND_NANOS);
        List<List<Result>> rounds = Stream.generate(
                        () -> List.of(run(first, clients, ROUND_NANOS), run(second, clients, ROUND_NANOS)))
                .limit(ROUNDS)
                .toList();
        return IntStream.of(0, 1)
                .mapToObj(side -> rounds.stream()
                        .map(round -> round.get(side))
                        .sorted(Comparator.comparingDouble(Result::rate))
                        .toList()
                        .get(ROUNDS / 2))
                .toList();
    }

    /** Each operation chooses one of so many collections. */
    private void compare(String name, int clients, int collections, Consumer<MongoCollection<Document>> operation) {
        Function<MongoDatabase, IntConsumer> on = database -> {
            List<MongoCollection<Document>> all = IntStream.range(0, collections)
                    .mapToObj(number -> database.getCollection("items" + number))
                    .toList();
            return client -> operation.accept(all.get(any(collections)));
        };
        List<Result> results =
                inTurns(clients, 6, on.apply(mongodb.database("bench")), on.apply(client.getDatabase("bench")));
        print(name + ", clients: " + clients + ", collections: " + collections, results.get(1), results.get(0));
    }

    private static void print(String name, Result ours, Result theirs) {
        System.out.printf(
                "%s: CPU %.0f us in PostgreSQL and %.0f us in FauxDB, MongoDB %.0f us (%.2f);"
                        + " %.0f per second, MongoDB %.0f%n",
                name,
                ours.postgres,
                ours.fauxdb,
                theirs.mongodb,
                (ours.postgres + ours.fauxdb) / theirs.mongodb,
                ours.rate,
                theirs.rate);
    }

    private static void insert(MongoCollection<Document> collection, int first, int end) {
        List<Document> documents =
                IntStream.range(first, end).mapToObj(BenchmarkTest::document).toList();
        collection.insertMany(documents);
    }

    @BeforeEach
    void findServer() throws IOException {
        postmaster = ProcessHandle.of(Long.parseLong(
                        Files.readAllLines(postgres.dataDirectory().resolve("postmaster.pid"))
                                .get(0)))
                .orElseThrow();
    }

    @AfterEach
    void stop() {
        client.close();
        fauxdb.close();
        mongodb.close();
        postgres.close();
    }

    @Test
    void when_many_clients_work_then_the_cpu_times_are_printed() {
        for (int number = 0; number < COLLECTIONS; number++) {
            MongoCollection<Document> theirs = mongodb.database("bench").getCollection("items" + number);
            theirs.createIndex(Indexes.ascending("n"));
            insert(theirs, 0, SMALL);
            insert(collection("items" + number), 0, SMALL);
        }
        postgres.sql("VACUUM ANALYZE");
        Consumer<MongoCollection<Document>> find =
                items -> items.find(Filters.eq("n", any(SMALL))).first();
        for (int collections : new int[] {1, COLLECTIONS}) {
            compare("find", CLIENTS, collections, find);
            compare(
                    "update",
                    CLIENTS,
                    collections,
                    items -> items.updateOne(Filters.eq("_id", any(SMALL)), Updates.inc("visits", 1)));
            compare("insert", CLIENTS, collections, items -> items.insertOne(document(next.getAndIncrement())));
        }
        compare("find", 1, 1, find);
        measureMemory();
    }

    @Test
    void when_queries_have_indexes_then_their_cpu_times_are_printed() {
        MongoDatabase ours = client.getDatabase("bench");
        MongoDatabase theirs = mongodb.database("bench");
        Orders.create(ours, 200_000);
        Orders.create(theirs, 200_000);
        postgres.sql("VACUUM ANALYZE");
        for (String query : QUERIES.lines().toList()) {
            Document command = Document.parse("{" + query + "}");
            run(c -> ours.runCommand(command), 1, 2 * ROUND_NANOS);
            print(
                    query,
                    run(c -> ours.runCommand(command), 1, ROUND_NANOS),
                    run(c -> theirs.runCommand(command), 1, ROUND_NANOS));
        }
    }

    @Test
    void when_sizes_and_features_vary_then_their_costs_are_printed() {
        measureRecording();
        measureProjection();
        measureSizes();
    }

    private void measureMemory() {
        try (MongoClient many = MongoClients.create(fauxdb.uri() + "?minPoolSize=100")) {
            run(
                    c -> many.getDatabase("bench")
                            .getCollection("items0")
                            .find(Filters.eq("n", any(SMALL)))
                            .first(),
                    100,
                    ROUND_NANOS);
            System.out.printf("memory with 100 busy connections: %d MB%n", fauxdb.residentMegabytes());
        }
    }

    /** The same writes to two collections, of which only the second has the triggers for change streams. */
    private void measureRecording() {
        List<MongoCollection<Document>> both = List.of(collection("silent"), collection("recorded"));
        both.forEach(collection -> insert(collection, 0, SMALL));
        postgres.sql("SELECT fauxdb.enable_change_streams(); ALTER TABLE bench.silent DISABLE TRIGGER \"$changes\";"
                + " ANALYZE");
        Function<Integer, IntConsumer> update =
                side -> c -> both.get(side).updateOne(Filters.eq("_id", any(SMALL)), Updates.inc("visits", 1));
        Function<Integer, IntConsumer> insert = side -> c -> both.get(side).insertOne(document(next.getAndIncrement()));
        for (Function<Integer, IntConsumer> operation : List.of(update, insert)) {
            List<Result> results = inTurns(CLIENTS, 2, operation.apply(0), operation.apply(1));
            System.out.printf(
                    "%s with change streams: %.0f per second, without %.0f (%.2f)%n",
                    operation == update ? "update" : "insert",
                    results.get(1).rate,
                    results.get(0).rate,
                    results.get(1).rate / results.get(0).rate);
        }
        postgres.sql("SELECT fauxdb.disable_change_streams()");
    }

    /**
     * A page of 20 documents with one large field that is not needed. With an expression, the projection runs in FauxDB
     * alone.
     */
    private void measureProjection() {
        for (int bytes : new int[] {10_000, 100_000}) {
            MongoCollection<Document> articles = collection("articles" + bytes);
            articles.insertMany(IntStream.range(0, 20)
                    .mapToObj(id -> document(id)
                            .append(
                                    "body",
                                    ThreadLocalRandom.current()
                                            .ints(bytes, 'a', 'z')
                                            .mapToObj(Character::toString)
                                            .collect(Collectors.joining())))
                    .toList());
            Function<Object, IntConsumer> page = name ->
                    c -> articles.find().projection(new Document("name", name)).into(new ArrayList<>());
            List<Result> results = inTurns(1, 1, page.apply("$name"), page.apply(1));
            System.out.printf(
                    "projection of 20 documents with %d bytes: %.0f us, in FauxDB alone %.0f us%n",
                    bytes, 1e6 / results.get(1).rate, 1e6 / results.get(0).rate);
        }
    }

    private void measureSizes() {
        MongoCollection<Document> small = collection("small");
        MongoCollection<Document> large = collection("large");
        insert(small, 0, SMALL);
        for (int first = 0; first < LARGE; first += BULK) {
            insert(large, first, first + BULK);
        }
        postgres.sql("VACUUM ANALYZE");
        postgres.sql("CHECKPOINT");
        for (int limit : new int[] {1, 20}) {
            List<Result> results = inTurns(
                    1, 1, c -> read(small, any(SMALL - limit), limit), c -> read(large, any(LARGE - limit), limit));
            System.out.printf(
                    "%s: %.0f us in %d documents, %.0f us in %d (%.2f)%n",
                    limit == 1 ? "find" : "sorted page",
                    1e6 / results.get(1).rate,
                    LARGE,
                    1e6 / results.get(0).rate,
                    SMALL,
                    results.get(0).rate / results.get(1).rate);
        }
    }

    private static void read(MongoCollection<Document> collection, int n, int limit) {
        assertEquals(
                limit,
                (limit == 1
                                ? collection.find(Filters.eq("n", n))
                                : collection
                                        .find(Filters.gte("n", n))
                                        .sort(Sorts.ascending("n"))
                                        .limit(limit))
                        .into(new ArrayList<>())
                        .size());
    }
}
