package org.pgraft.fauxdb.comparison;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.mongodb.client.MongoClient;
import com.mongodb.client.MongoDatabase;
import com.sun.jna.NativeLibrary;
import com.sun.jna.Platform;
import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.bson.BsonArray;
import org.bson.BsonDateTime;
import org.bson.BsonDocument;
import org.bson.BsonInt32;
import org.bson.BsonString;
import org.bson.BsonValue;
import org.bson.RawBsonDocument;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.pgraft.fauxdb.harness.TestFauxdb;
import org.pgraft.fauxdb.harness.TestMongodb;
import org.pgraft.fauxdb.harness.TestPostgres;

/**
 * Sends the queries of tests/grammars/queries.txt to FauxDB and to MongoDB, compares the results, and prints the CPU
 * times for docs/performance.md. The properties "documents", "queries" and "seed" select other ones.
 */
@Tag("long")
final class CostComparisonTest {
    private static final int DOCUMENTS = Integer.getInteger("documents", 10_000);
    private static final int QUERIES = Integer.getInteger("queries", 400);
    private static final long SEED = Long.getLong("seed", 1);
    private static final int QUERIES_PER_SET_OF_INDEXES = 200;

    /** A query is repeated so often, unless that takes more CPU time than the limit. The lowest time counts. */
    private static final int REPETITIONS = 4;

    private static final double REPETITION_MILLIS = 40;

    private final Grammar grammar = new Grammar("queries.txt", SEED);
    private final CostTables tables = new CostTables();
    private final List<String> different = new ArrayList<>();

    private record Server(MongoDatabase database, Supplier<Stream<ProcessHandle>> processes) {
        double millis(BsonDocument query) {
            List<ProcessHandle> all = processes.get().toList();
            double lowest = Double.MAX_VALUE;
            for (int i = 0; i < REPETITIONS && (i == 0 || i * lowest < REPETITION_MILLIS); i++) {
                double[] before = all.stream().mapToDouble(Server::cpuMillis).toArray();
                database.runCommand(query, RawBsonDocument.class);
                // An idle session or a worker of autovacuum can end meanwhile.
                lowest = Math.min(
                        lowest,
                        IntStream.range(0, before.length)
                                .mapToDouble(j -> Math.max(0, cpuMillis(all.get(j)) - before[j]))
                                .sum());
            }
            return lowest;
        }

        /** 0 if the process has ended. Java itself has this time only in steps of 10 ms. */
        private static double cpuMillis(ProcessHandle process) {
            NativeLibrary libc = NativeLibrary.getInstance(Platform.C_LIBRARY_NAME);
            int[] clock = new int[1];
            long[] time = new long[2];
            if (libc.getFunction("clock_getcpuclockid").invokeInt(new Object[] {(int) process.pid(), clock}) == 0) {
                libc.getFunction("clock_gettime").invokeInt(new Object[] {clock[0], time});
            }
            return time[0] * 1e3 + time[1] / 1e6;
        }
    }

    @Test
    void when_queries_are_random_then_the_results_are_equal_and_the_costs_are_printed() throws IOException {
        // The time of a parallel worker would be lost when it ends.
        try (TestPostgres postgres = new TestPostgres("-c fsync=off -c max_parallel_workers_per_gather=0");
                TestFauxdb fauxdb = new TestFauxdb(postgres);
                MongoClient client = fauxdb.connect();
                TestMongodb mongodb = new TestMongodb()) {
            ProcessHandle postmaster = ProcessHandle.of(Long.parseLong(
                            Files.readAllLines(postgres.dataDirectory().resolve("postmaster.pid"))
                                    .get(0)))
                    .orElseThrow();
            Server ours = new Server(
                    client.getDatabase("costs"),
                    () -> Stream.concat(ProcessHandle.of(fauxdb.pid()).stream(), postmaster.children()));
            Server theirs = new Server(mongodb.database("costs"), () -> Stream.of(mongodb.process()));
            List<BsonDocument> documents = documents();
            Stream.of(ours, theirs)
                    .forEach(server -> server.database
                            .getCollection("items", BsonDocument.class)
                            .insertMany(documents));
            for (int i = 0; i < QUERIES; i++) {
                if (i % QUERIES_PER_SET_OF_INDEXES == 0) {
                    BsonArray indexes = grammar.document("indexes").getArray("indexes");
                    Stream.of(ours, theirs).forEach(server -> replaceIndexes(server.database, indexes));
                    postgres.sql("VACUUM ANALYZE costs.items");
                }
                compare(inOneBatch(grammar.document("query")), ours, theirs);
            }
        }
        System.out.println(tables);
        assertEquals(List.of(), different, "queries with different results for the seed " + SEED);
        assertTrue(tables.ratio(50) < 10, "half of the queries cost less than ten times as much as in MongoDB");
    }

    private List<BsonDocument> documents() {
        List<Integer> times = IntStream.range(0, DOCUMENTS).boxed().collect(Collectors.toCollection(ArrayList::new));
        Collections.shuffle(times, new Random(SEED));
        return IntStream.range(0, DOCUMENTS)
                .mapToObj(id -> grammar.document("document")
                        .append("_id", new BsonInt32(id))
                        .append("at", new BsonDateTime(times.get(id))))
                .toList();
    }

    private static void replaceIndexes(MongoDatabase server, BsonArray indexes) {
        server.getCollection("items").dropIndexes();
        for (BsonValue index : indexes) {
            String name = String.join("_", index.asDocument().getDocument("key").keySet());
            index.asDocument().put("name", new BsonString(name));
        }
        server.runCommand(BsonDocument.parse("{createIndexes: 'items'}").append("indexes", indexes));
    }

    private static BsonDocument inOneBatch(BsonDocument query) {
        BsonDocument size = new BsonDocument("batchSize", new BsonInt32(DOCUMENTS + 1));
        if (query.containsKey("find")) {
            query.putAll(size);
        }
        return query.containsKey("aggregate") ? query.append("cursor", size) : query;
    }

    private void compare(BsonDocument query, Server ours, Server theirs) {
        if (!result(theirs.database, query).equals(result(ours.database, query))) {
            different.add(CostTables.abbreviate(query));
        }
        tables.add(query, ours.millis(query), theirs.millis(query));
    }

    /** The part of the reply that the query determines. */
    private static Object result(MongoDatabase server, BsonDocument query) {
        BsonDocument reply = server.runCommand(query, BsonDocument.class);
        if (query.containsKey("count")) {
            return reply.getNumber("n").longValue();
        }
        BsonArray values = query.containsKey("distinct")
                ? reply.getArray("values")
                : reply.getDocument("cursor").getArray("firstBatch");
        if (query.containsKey("sort")) {
            return values;
        }
        return query.containsKey("limit")
                ? values.size()
                : values.stream().collect(Collectors.groupingBy(Function.identity(), Collectors.counting()));
    }
}
