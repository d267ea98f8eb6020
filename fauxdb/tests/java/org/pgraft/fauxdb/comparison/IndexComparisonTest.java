package org.pgraft.fauxdb.comparison;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.mongodb.client.MongoDatabase;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.bson.BsonArray;
import org.bson.BsonDocument;
import org.bson.BsonInt32;
import org.bson.BsonString;
import org.bson.BsonValue;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.pgraft.fauxdb.harness.TestMongodb;
import org.pgraft.fauxdb.harness.WithServer;

/** Compares how many documents FauxDB and MongoDB examine for the queries of tests/grammars/indexes.txt. */
@Tag("long")
class IndexComparisonTest extends WithServer {
    private static final int DOCUMENTS = 4000;
    private static final int ROUNDS = Integer.getInteger("rounds", 4);
    private static final int QUERIES_PER_KIND = Integer.getInteger("queries", 10);

    private final Grammar grammar = new Grammar("indexes.txt", Long.getLong("seed", 1));

    /** By kind. */
    private final Map<String, Integer> compared = new TreeMap<>();

    private final Map<String, List<String>> worse = new TreeMap<>();

    @Test
    void when_mongodb_uses_an_index_then_fauxdb_rarely_examines_many_more_documents() {
        try (TestMongodb mongodb = new TestMongodb()) {
            MongoDatabase peer = mongodb.database("peer");
            List<BsonDocument> stored = IntStream.range(0, DOCUMENTS)
                    .mapToObj(id -> grammar.document("document").append("_id", new BsonInt32(id)))
                    .toList();
            items.insertMany(stored);
            peer.getCollection("items", BsonDocument.class).insertMany(stored);
            for (int round = 0; round < ROUNDS; round++) {
                BsonArray indexes = grammar.document("indexes").getArray("indexes");
                List.of(database, peer).forEach(server -> replaceIndexes(server, indexes));
                for (String kind : grammar.alternatives("kinds")) {
                    for (int i = 0; i < QUERIES_PER_KIND; i++) {
                        compare(kind, grammar.document(kind), peer);
                    }
                }
            }
        }
        int all = compared.values().stream().mapToInt(Integer::intValue).sum();
        int misses = worse.values().stream().mapToInt(List::size).sum();
        worse.forEach((kind, queries) -> System.out.printf(
                "%s: %d of %d%n  %s%n", kind, queries.size(), compared.get(kind), String.join("\n  ", queries)));
        System.out.println(misses + " of " + all + " queries are worse");
        assertTrue(all > ROUNDS * QUERIES_PER_KIND * 10, "MongoDB uses an index for most queries");
        // docs/performance.md lists the known cases.
        assertTrue(misses <= all * 5 / 100);
    }

    private static void replaceIndexes(MongoDatabase server, BsonArray indexes) {
        server.getCollection("items").dropIndexes();
        for (BsonValue index : indexes) {
            String name = String.join("_", index.asDocument().getDocument("key").keySet());
            index.asDocument().put("name", new BsonString(name));
        }
        server.runCommand(json("{createIndexes: 'items'}").append("indexes", indexes));
    }

    private void compare(String kind, BsonDocument query, MongoDatabase peer) {
        BsonDocument theirs = explain(peer, query);
        String plan =
                theirs.getDocument("queryPlanner").getDocument("winningPlan").toJson();
        if (plan.contains("COLLSCAN")) {
            return;
        }
        compared.merge(kind, 1, Integer::sum);
        assertEquals(results(peer, query), results(database, query), query.toJson());
        int expected = examined(theirs);
        int actual = examined(explain(database, query));
        if (actual > 3 * expected + 100) {
            worse.computeIfAbsent(kind, key -> new ArrayList<>())
                    .add("%d instead of %d: %s with %s"
                            .formatted(
                                    actual,
                                    expected,
                                    query.toJson(Player.SHELL),
                                    plan.replaceAll(".*?\"indexName\": \"(.*?)\"|.+", "$1 ")));
        }
    }

    /** For a pipeline, this is its first part, which reads the collection. */
    private static BsonDocument explain(MongoDatabase server, BsonDocument query) {
        BsonDocument plan = server.runCommand(
                new BsonDocument("explain", query).append("verbosity", new BsonString("executionStats")),
                BsonDocument.class);
        return plan.get("stages") instanceof BsonArray stages
                ? stages.get(0).asDocument().getDocument("$cursor")
                : plan;
    }

    private static int examined(BsonDocument plan) {
        return plan.getDocument("executionStats").getNumber("totalDocsExamined").intValue();
    }

    /** The number in the first batch. The documents of a page can differ because of ties. */
    private static int results(MongoDatabase server, BsonDocument query) {
        BsonDocument reply = server.runCommand(query, BsonDocument.class);
        return reply.containsKey("n")
                ? reply.getNumber("n").intValue()
                : reply.getDocument("cursor").getArray("firstBatch").size();
    }
}
