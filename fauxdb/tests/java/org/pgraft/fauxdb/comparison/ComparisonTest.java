package org.pgraft.fauxdb.comparison;

import static org.junit.jupiter.api.Assertions.assertEquals;

import com.mongodb.MongoException;
import com.mongodb.client.MongoCollection;
import com.mongodb.client.model.IndexOptions;
import com.mongodb.client.model.ReplaceOptions;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.bson.BsonDocument;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.pgraft.fauxdb.harness.TestMongodb;
import org.pgraft.fauxdb.harness.WithServer;

/**
 * Compares FauxDB with MongoDB where {@link DifferentialTest} cannot: dates as text, changes of the clocks, and unique
 * indexes. The results must be equal, or both must be errors. FauxDB may also say that it does not support something.
 */
@Tag("long")
final class ComparisonTest extends WithServer {
    private final long seed = Long.getLong("seed", 1);
    private final TestMongodb mongodb = new TestMongodb();
    private final MongoCollection<BsonDocument> original =
            mongodb.database("peer").getCollection("items", BsonDocument.class);
    private final List<String> differences = new ArrayList<>();
    private int compared;

    @AfterEach
    void there_are_no_differences() {
        mongodb.close();
        differences.forEach(System.out::println);
        assertEquals(0, differences.size(), "differences in " + compared + " commands with seed " + seed);
    }

    private static String outcome(
            MongoCollection<BsonDocument> collection, Function<MongoCollection<BsonDocument>, List<?>> command) {
        try {
            return command.apply(collection).stream()
                    .map(value -> value instanceof BsonDocument document ? document.toJson(Player.SHELL) : value)
                    .toList()
                    .toString();
        } catch (MongoException e) {
            return e.getMessage().contains("FauxDB does not support")
                    ? "unsupported"
                    : e.getCode() == 1 ? e.getMessage() : "error";
        }
    }

    private void compare(String what, Function<MongoCollection<BsonDocument>, List<?>> command) {
        String expected = outcome(original, command);
        String actual = outcome(items, command);
        compared++;
        if (!expected.equals(actual) && !actual.equals("unsupported")) {
            differences.add(what + "\n  MongoDB: " + expected + "\n  FauxDB:  " + actual);
        }
    }

    private void store(List<BsonDocument> documents) {
        List.of(original, items).forEach(collection -> collection.insertMany(documents));
    }

    @Test
    void when_strings_are_converted_to_dates_then_the_results_are_as_in_mongodb() {
        store(documents("{_id: 1}"));
        for (String date : List.of(
                "2018-03-20",
                "2018-3-2",
                "18-03-20",
                "2018-03",
                "20180320",
                "2018/3/20",
                "3/2/69",
                "03/20/2018",
                "20/03/2018",
                "20-03-2018",
                "2.3.2018",
                "2018-02-30",
                "Mar 2nd, 2018",
                "20-Mar-18",
                "Mon, 20 March 2018",
                "2018-Mar-20",
                "March 2018",
                "+12018-03-20")) {
            for (String time : List.of(
                    "",
                    "T12",
                    " 1:02",
                    "T01:02:03",
                    " 11:00:06.9999",
                    " 3pm",
                    " 12:04:05 AM",
                    " 13:00 pm",
                    "T24:00:00",
                    "T120000")) {
                for (String zone : List.of("", "Z", " UTC", " PDT", "+05", " -0530", "-5", " GMT+02:00")) {
                    String stage = "{$project: {r: {$toDate: '" + date + time + zone + "'}}}";
                    compare(stage, collection -> all(collection.aggregate(pipeline(stage))));
                }
            }
        }
    }

    @Test
    void when_dates_are_near_a_change_of_the_clocks_then_calculations_are_as_in_mongodb() {
        store(documents("{_id: 1}"));
        Random random = new Random(seed);
        Function<String, String> any = words -> words.split(" ")[random.nextInt(words.split(" ").length)];
        Supplier<Instant> time = () -> Instant.parse(
                        any.apply("2024-03-31T01 2024-10-27T01 2024-03-10T07 2024-11-03T06 1999-12-31T23") + ":00:00Z")
                .plus(Duration.ofDays(random.nextInt(-1, 2)))
                .plusMillis(random.nextInt(-5_000_000, 5_000_000));
        for (int i = 0; i < 400; i++) {
            Instant start = time.get();
            String zone = ", timezone: '" + any.apply("UTC Europe/Berlin America/New_York Asia/Kolkata -03:30") + "'";
            String date = "{$date: " + start.toEpochMilli() + "}" + zone;
            String unit =
                    ", unit: '" + any.apply("year quarter month week day day hour minute second millisecond") + "'";
            String week = unit + ", startOfWeek: '" + any.apply("sun Monday SAT") + "'";
            for (String call : List.of(
                    "$dateAdd: {startDate: " + date + unit + ", amount: " + random.nextInt(-2, 3),
                    "$dateSubtract: {startDate: " + date + ", unit: 'day', amount: " + any.apply("1 -1"),
                    "$dateDiff: {startDate: " + date + week + ", endDate: {$date: "
                            + time.get().toEpochMilli() + "}",
                    "$dateTrunc: {date: " + date + week + ", binSize: " + random.nextInt(1, 6),
                    "$dateToParts: {date: " + date + ", iso8601: " + random.nextBoolean(),
                    "$dateToString: {date: " + date,
                    "$dateFromParts: {year: 2024, day: " + any.apply("70 91 301 308") + ", hour: " + i % 4 + zone,
                    "$dateFromString: {dateString: '" + start.toString().replace("Z", "'") + zone)) {
                compare(
                        start + " " + call,
                        collection -> all(collection.aggregate(pipeline("{$project: {r: {" + call + "}}}}"))));
            }
        }
    }

    private static String nested(Random random, int depth) {
        return switch (random.nextInt(depth == 0 ? 3 : 8)) {
            case 0, 1 -> "" + random.nextInt(6);
            case 2 -> List.of("null", "'x'", "'X'", "2.0", "[]", "{}").get(random.nextInt(6));
            case 3 -> "{x: " + nested(random, depth - 1) + "}";
            case 4 -> "{x: " + nested(random, depth - 1) + ", y: " + nested(random, 0) + "}";
            case 5 ->
                "[{x: " + nested(random, depth - 1) + ", y: " + nested(random, 0) + "}, {x: " + nested(random, 0)
                        + "}]";
            default ->
                IntStream.range(0, random.nextInt(4))
                        .mapToObj(i -> nested(random, depth - 1))
                        .toList()
                        .toString();
        };
    }

    private static List<?> errorCode(Runnable command) {
        try {
            command.run();
            return List.of();
        } catch (MongoException e) {
            return List.of(e.getCode());
        }
    }

    @Test
    void when_a_collection_has_a_unique_index_then_writes_have_the_same_results_as_in_mongodb() {
        Random random = new Random(seed);
        for (String keys : List.of(
                "{a: 1}",
                "{'a.x': 1}",
                "{a: 1, b: -1}",
                "{'a.x': 1, 'a.y': 1}",
                "{b: 1, 'a.x.x': 1}",
                "{a: 1, 'a.x': 1}")) {
            for (IndexOptions options : List.of(
                    new IndexOptions(),
                    new IndexOptions().sparse(true),
                    new IndexOptions().partialFilterExpression(json("{c: {$gt: 0}}")))) {
                List.of(original, items).forEach(MongoCollection::drop);
                int before = differences.size();
                for (int i = 0; i < 200 && differences.size() == before; i++) {
                    BsonDocument id = json("{_id: " + random.nextInt(12) + "}");
                    BsonDocument document = json("{" + (random.nextInt(8) == 0 ? "" : "a: " + nested(random, 2) + ", ")
                            + (random.nextBoolean() ? "" : "b: " + nested(random, random.nextInt(2)) + ", ") + "c: "
                            + random.nextInt(4) + "}");
                    BsonDocument push = json("{$push: {a: " + nested(random, 1) + "}}");
                    int kind = i == 0 ? 0 : random.nextInt(20);
                    String what = keys + " " + options + ": write " + kind + " of " + id + " " + document + " " + push
                            + " in " + all(original.find());
                    compare(what, collection -> {
                        List<?> code = errorCode(() -> {
                            switch (kind) {
                                case 0 -> {
                                    collection.dropIndexes();
                                    collection.createIndex(json(keys), options.unique(true));
                                }
                                case 1, 2, 3 -> collection.deleteOne(id);
                                case 4, 5, 6 -> collection.updateOne(id, push);
                                default -> collection.replaceOne(id, document, new ReplaceOptions().upsert(true));
                            }
                        });
                        return List.of(code, all(collection.find().sort(json("{_id: 1}"))));
                    });
                }
            }
        }
    }
}
