package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.mongodb.client.MongoDatabase;
import com.mongodb.client.model.IndexOptions;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.bson.BsonDocument;
import org.bson.BsonInt32;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.pgraft.fauxdb.harness.TestMongodb;
import org.pgraft.fauxdb.harness.WithServer;

/** For random indexes and queries, FauxDB finds the same documents as MongoDB, and examines not many more. */
@Tag("long")
class IndexComparisonTest extends WithServer {
    private static final int DOCUMENTS = 4000;
    private static final List<String> SCALARS = List.of("n", "few", "name", "at", "sub.n", "rare");
    private static final List<String> ARRAYS = List.of("tags", "lines.n");

    private final Random random = new Random(Long.getLong("seed", 1));

    private <T> T one(List<T> choices) {
        return choices.get(random.nextInt(choices.size()));
    }

    private static String value(String field, int number) {
        return switch (field) {
            case "few" -> "" + number % 5;
            case "name", "tags" -> "'v%04d'".formatted(number);
            case "at" -> "new Date(" + number * 1_000_003L + ")";
            default -> "" + number;
        };
    }

    private String value(String field) {
        return value(field, random.nextInt(DOCUMENTS));
    }

    private BsonDocument document(int id) {
        Object[] values = Stream.of("n", "few", "name", "at", "n", "tags", "tags", "n", "n")
                .map(this::value)
                .toArray();
        return json("{n: %s, few: %s, name: %s, at: %s, sub: {n: %s}, tags: [%s, %s], lines: [{n: %s}, {n: %s}]}"
                        .formatted(values))
                .append("_id", new BsonInt32(id))
                .append(id % 200 == 0 ? "rare" : "usual", new BsonInt32(id));
    }

    private String condition(String field) {
        int low = random.nextInt(DOCUMENTS);
        return "'" + field + "': "
                + switch (random.nextInt(8)) {
                    case 0 -> "{$in: [" + value(field) + ", " + value(field) + "]}";
                    case 1 -> "{$gt: " + value(field, DOCUMENTS - 20) + "}";
                    case 2 -> "{$lte: " + value(field, 20) + "}";
                    case 3 -> "{$gte: " + value(field, low) + ", $lt: " + value(field, low + 20) + "}";
                    case 4 -> one(List.of("null", "{$ne: null}", "{$exists: true}", "{$exists: false}", "/^v012/"));
                    default -> value(field);
                };
    }

    private String query(List<String> fields) {
        String first = "{" + condition(one(fields)) + "}";
        String second = "{" + condition(one(fields)) + "}";
        return one(List.of(
                        first,
                        first,
                        "{$and: [" + first + ", " + second + "]}",
                        "{$or: [" + first + ", " + second + "]}"))
                + (random.nextInt(3) > 0
                        ? ""
                        : ", limit: 10, sort: {'" + one(SCALARS) + "': " + one(List.of(1, -1)) + "}");
    }

    /** Creates the same indexes on both servers, and returns their fields. */
    private List<String> createIndexes(MongoDatabase peer) {
        List<String> leading =
                new ArrayList<>(Stream.concat(SCALARS.stream(), ARRAYS.stream()).toList());
        Collections.shuffle(leading, random);
        List<String> fields = new ArrayList<>();
        List.of(database, peer).forEach(server -> server.getCollection("items").dropIndexes());
        for (String field : leading.subList(0, 4)) {
            BsonDocument key =
                    json("{'" + field + "': 1" + (random.nextBoolean() ? "" : ", '" + one(SCALARS) + "': -1") + "}");
            IndexOptions options = new IndexOptions().sparse(field.equals("rare"));
            List.of(database, peer)
                    .forEach(server -> server.getCollection("items").createIndex(key, options));
            fields.addAll(key.keySet());
        }
        return fields;
    }

    private static BsonDocument explain(MongoDatabase server, String query) {
        return server.runCommand(json("{explain: {find: 'items', filter: " + query + "}}"), BsonDocument.class);
    }

    private static Set<BsonDocument> found(MongoDatabase server, String filter) {
        return Set.copyOf(all(server.getCollection("items", BsonDocument.class).find(json(filter))));
    }

    private static int count(BsonDocument plan, String name) {
        return plan.getDocument("executionStats").getNumber(name).intValue();
    }

    @Test
    void when_mongodb_examines_few_documents_then_fauxdb_does_too() {
        try (TestMongodb mongodb = new TestMongodb()) {
            MongoDatabase peer = mongodb.database("peer");
            List<BsonDocument> stored =
                    IntStream.range(0, DOCUMENTS).mapToObj(this::document).toList();
            items.insertMany(stored);
            peer.getCollection("items", BsonDocument.class).insertMany(stored);
            List<String> worse = new ArrayList<>();
            int compared = 0;
            for (int round = 0; round < 8; round++) {
                List<String> fields = createIndexes(peer);
                for (int i = 0; i < 60; i++) {
                    String query = query(fields);
                    BsonDocument theirs = explain(peer, query);
                    int few = count(theirs, "totalDocsExamined");
                    if (few <= 100) {
                        BsonDocument ours = explain(database, query);
                        assertEquals(count(theirs, "nReturned"), count(ours, "nReturned"), query);
                        if (!query.contains("limit")) {
                            assertEquals(found(peer, query), found(database, query), query);
                        }
                        compared++;
                        int examined = count(ours, "totalDocsExamined");
                        if (examined > 5 * few + 250) {
                            worse.add("%d instead of %d: %s with %s"
                                    .formatted(
                                            examined,
                                            few,
                                            query,
                                            all(items.listIndexes().map(index -> index.getString("name")))));
                        }
                    }
                }
            }
            System.out.println(
                    compared + " queries compared, " + worse.size() + " worse:\n" + String.join("\n", worse));
            assertTrue(compared > 200);
            // docs/performance.md lists the known cases.
            assertTrue(worse.size() <= compared / 100);
        }
    }
}
