package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertIterableEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.mongodb.client.MongoClient;
import com.mongodb.client.MongoCollection;
import com.mongodb.client.MongoDatabase;
import com.mongodb.client.model.UpdateOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.function.IntToLongFunction;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.bson.BsonDocument;
import org.bson.BsonInt32;
import org.bson.BsonValue;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.pgraft.fauxdb.harness.Cost;
import org.pgraft.fauxdb.harness.Examples;
import org.pgraft.fauxdb.harness.Orders;
import org.pgraft.fauxdb.harness.Programs;
import org.pgraft.fauxdb.harness.TestFauxdb;
import org.pgraft.fauxdb.harness.WithServer;

/** Queries for which MongoDB uses an index read few documents, and the shortcuts do not change their results. */
class IndexUseTest extends WithServer {
    private static final MongoDatabase SHOP = CLIENT.getDatabase("index_use");
    private static final Path COSTS = Path.of("tests/costs.txt");
    private static final Pattern ENTRY = Pattern.compile(" *(\\d+) +(\\d+) +(\\d+) +(\\d+) +(\\d+) +(.*)");
    private static final Pattern NUMBERS = Pattern.compile("(\\d+)\\.\\.(\\d+)");

    /** The tables are so small that ANALYZE reads all rows. So the statistics are the same in each run. */
    @BeforeAll
    static void fill() {
        Orders.create(SHOP, 5000);
        SHOP.getCollection("people", BsonDocument.class)
                .insertMany(
                        IntStream.range(0, 3000).mapToObj(IndexUseTest::person).toList());
        SHOP.runCommand(json("""
        {createIndexes: 'people', indexes: [
          {name: 'user', key: {user: 1}, unique: true}, {name: 'team', key: {team: 1, joined: -1}},
          {name: 'age', key: {age: 1}}, {name: 'city', key: {'address.city': 1}}, {name: 'level', key: {level: 1}},
          {name: 'scores', key: {scores: 1}}, {name: 'visits', key: {'log.visits': 1}},
          {name: 'token', key: {token: 1}, partialFilterExpression: {token: {$exists: true}}}]}
        """));
        Cost.createMeter(POSTGRES, SHOP);
        POSTGRES.sql("VACUUM ANALYZE index_use.orders, index_use.people");
    }

    private static BsonDocument person(int id) {
        return json("""
        {_id: %1$d, user: 'u%1$d', team: %2$d, joined: new Date(%1$d000), age: %3$d, address: {city: 'c%4$d'},
         level: %5$s, scores: [%4$d, %6$d], log: {visits: [new Date(%6$d000)]}, %7$s: 'x%1$d'}
        """.formatted(
                        id,
                        id % 10,
                        18 + id * 7 % 60,
                        id * 13 % 100,
                        id % 100 == 50 ? "[1, 2]" : id % 5,
                        id * 37 % 1000,
                        id % 20 == 0 ? "token" : "note"));
    }

    @Test
    void when_the_listed_queries_run_then_none_costs_much_more_than_recorded() throws IOException {
        List<String> lines = new ArrayList<>(Files.readAllLines(COSTS));
        List<String> worse = new ArrayList<>();
        int queries = 0;
        for (int i = 0; i < lines.size(); i++) {
            if (lines.get(i).isEmpty() || lines.get(i).startsWith("#")) {
                continue;
            }
            Matcher entry = ENTRY.matcher(lines.get(i));
            assertTrue(entry.matches(), lines.get(i));
            IntToLongFunction column = number -> Long.parseLong(entry.group(number));
            Cost recorded = new Cost(
                    column.applyAsLong(1),
                    column.applyAsLong(2),
                    column.applyAsLong(3),
                    column.applyAsLong(4),
                    column.applyAsLong(5));
            String command = entry.group(6);
            Cost cost = Cost.of(CLIENT, SHOP, json("{" + withNumbers(command) + "}"));
            if (!cost.isWithin(recorded)) {
                worse.add(command + ": " + cost + " instead of " + recorded);
            }
            lines.set(
                    i,
                    "%5d %5d %6d %6d %2d  %s"
                            .formatted(
                                    cost.results(),
                                    cost.rows(),
                                    cost.buffers(),
                                    cost.calls(),
                                    cost.searches(),
                                    command));
            queries++;
        }
        assertTrue(queries >= 100);
        if (Boolean.getBoolean("rewrite")) {
            Files.write(COSTS, lines);
        } else {
            assertTrue(worse.isEmpty(), () -> worse.size() + " queries differ:\n" + String.join("\n", worse));
        }
    }

    @Test
    void when_a_collection_has_row_security_then_a_sorted_page_reads_few_rows() {
        items.insertMany(numbered(300, "n: 1"));
        items.createIndex(json("{n: 1}"));
        Cost.createMeter(POSTGRES, database);
        POSTGRES.sql("ALTER TABLE %1$s ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;".formatted(table)
                + " CREATE POLICY visible ON " + table + " USING (bson IS NOT NULL)");
        Cost cost = Cost.of(CLIENT, database, json("{find: 'items', sort: {n: 1}, limit: 5}"));
        assertTrue(cost.results() == 5 && cost.rows() < 50, cost::toString);
    }

    /** Replaces 1..3 with 1, 2, 3. */
    private static String withNumbers(String command) {
        return NUMBERS.matcher(command)
                .replaceAll(range -> IntStream.rangeClosed(
                                Integer.parseInt(range.group(1)), Integer.parseInt(range.group(2)))
                        .mapToObj(Integer::toString)
                        .collect(Collectors.joining(", ")));
    }

    @Test
    void when_a_query_is_explained_then_it_reports_the_returned_and_the_examined_documents() {
        BsonDocument statistics = SHOP.runCommand(
                        json("{explain: {find: 'orders', filter: {n: {$lt: 20}, usual: 'a note'}}}"),
                        BsonDocument.class)
                .getDocument("executionStats");
        assertEquals(19, statistics.getNumber("nReturned").intValue());
        assertEquals(20, statistics.getNumber("totalDocsExamined").intValue());
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "{$lookup: {from: 'orders', localField: 'n', foreignField: 'n', as: 'same'}}, {$match: {_id: 7}}",
                "{$set: {m: '$n'}}, {$unwind: '$tags'}, {$match: {n: 7, tags: 'red'}}",
                "{$project: {n: 1}}, {$sort: {n: -1}}, {$set: {m: 1}}, {$limit: 9}, {$skip: 2}"
            })
    void when_a_filter_or_a_page_follows_other_stages_then_it_runs_first(String stages) {
        BsonDocument plan = SHOP.runCommand(
                json("{explain: {aggregate: 'orders', cursor: {}, pipeline: [" + stages + "]}}"), BsonDocument.class);
        assertTrue(
                plan.getDocument("executionStats")
                                .getNumber("totalDocsExamined")
                                .intValue()
                        <= 100,
                plan::toJson);
    }

    @Test
    void when_the_field_of_an_element_is_an_array_then_two_of_its_values_can_satisfy_a_range() {
        items.createIndex(json("{'a.q': 1}"));
        items.insertMany(documents("{_id: 1, a: [{q: [1, 9]}]}", "{_id: 2, a: [{q: 1}, {q: 9}]}"));
        assertEquals(
                documents("{_id: 1, a: [{q: [1, 9]}]}"),
                all(items.find(json("{a: {$elemMatch: {q: {$gt: 4, $lt: 6}}}}"))));
    }

    @Test
    void when_a_filter_is_too_large_for_sql_then_each_document_still_comes_once() {
        items.createIndex(json("{name: 1}"));
        items.insertOne(json("{_id: 1, name: 'abc'}"));
        String many = IntStream.range(0, 1500)
                .mapToObj(i -> "{x: {$ne: " + i + "}}")
                .toList()
                .toString();
        assertEquals(
                1, all(items.find(json("{name: /^ab/i, $and: " + many + "}"))).size());
    }

    @ParameterizedTest
    @ValueSource(strings = {"previous", "found", "ring"})
    void when_a_collection_has_the_name_of_a_subquery_then_its_indexes_work(String name) {
        MongoCollection<BsonDocument> places = database.getCollection(name, BsonDocument.class);
        List<BsonDocument> stored = documents("{_id: 1, kind: 2, at: [3, 4]}");
        places.insertMany(stored);
        documents("{kind: 1}", "{at: '2d'}").forEach(places::createIndex);
        assertEquals(documents("{_id: 2}"), all(places.aggregate(pipeline("{$group: {_id: '$kind'}}"))));
        assertEquals(List.of(2), all(places.distinct("kind", Integer.class)));
        assertEquals(stored, all(places.find(json("{at: {$near: [0, 0]}}"))));
    }

    @Test
    void when_a_sample_is_small_then_it_has_different_documents_from_the_whole_collection() {
        List<Integer> ids = all(SHOP.getCollection("orders")
                .aggregate(pipeline("{$sample: {size: 100}}"))
                .map(order -> order.getInteger("_id")));
        assertEquals(100, Set.copyOf(ids).size());
        assertTrue(Collections.max(ids) - Collections.min(ids) > 2500, ids::toString);
    }

    @Test
    void when_indexes_are_added_then_random_commands_have_the_same_results() {
        Examples examples = new Examples(3);
        items.insertMany(IntStream.range(0, 300)
                .mapToObj(id -> examples.document(id).append("at", new BsonInt32(id * 7 % 300)))
                .toList());
        List<String> commands = new ArrayList<>();
        commands.add("find: 'items', filter: {'a.b': {$exists: false}}, sort: {at: 1}, batchSize: 301");
        commands.add("find: 'items', filter: {$or: [{a: {$ne: null}}, {'a.b': 1}]}, sort: {at: 1}, batchSize: 301");
        for (String value : List.of("1", "'A'", "'ab'", "null")) {
            commands.add("find: 'items', filter: {a: " + value + "}, sort: {at: -1}, skip: 1, limit: 3");
            for (String operator : List.of("$eq", "$gt", "$lte")) {
                commands.add("find: 'items', filter: {b: {%s: %s}}, sort: {at: 1}, %s"
                        .formatted(operator, value, Orders.COLLATION));
                // In $not, the comparison does not narrow the search.
                String comparison = "{%s: ['$a.b', %s]}".formatted(operator, value);
                assertEquals(
                        300 - items.countDocuments(json("{$expr: {$not: [" + comparison + "]}}")),
                        items.countDocuments(json("{$expr: " + comparison + "}")),
                        comparison);
            }
        }
        Supplier<List<?>> results = () -> Stream.concat(
                        commands.stream()
                                .map(command -> database.runCommand(json("{" + command + "}"), BsonDocument.class)
                                        .getDocument("cursor")
                                        .get("firstBatch")),
                        Stream.of("a", "a.b")
                                .map(field -> all(items.distinct(field, BsonValue.class))
                                        .size()))
                .toList();
        List<?> before = results.get();
        documents("{a: 1, at: 1}", "{'a.b': 1}").forEach(items::createIndex);
        database.runCommand(
                json("{createIndexes: 'items', indexes: [{name: 'b', key: {b: 1}, " + Orders.COLLATION + "}]}"));
        assertIterableEquals(before, results.get());
    }

    @Test
    void when_a_lookup_reads_in_batches_then_each_document_gets_its_own_matches() {
        for (String field : List.of("n", "status")) {
            assertEquals(
                    documents(field.equals("n") ? "{_id: 1, count: 300}" : "{_id: 1250, count: 5}"),
                    all(SHOP.getCollection("orders", BsonDocument.class)
                            .aggregate(pipeline("""
        {$limit: %d}, {$lookup: {from: 'orders', localField: '%2$s', foreignField: '%2$s', as: 'same'}},
        {$match: {$expr: {$in: ['$_id', '$same._id']}}}, {$sortByCount: {$size: '$same'}}
        """.formatted(field.equals("n") ? 300 : 5, field)))));
        }
    }

    @Test
    void when_an_expression_narrows_the_search_then_it_affects_neither_upserts_nor_positions() {
        items.updateOne(
                json("{_id: 1, $expr: {$eq: ['$n', 5]}}"),
                json("{$inc: {n: 1}, $set: {list: [{k: 1}, {k: 2}]}}"),
                new UpdateOptions().upsert(true));
        items.updateOne(
                json("{'list.k': 2, $expr: {$or: [{$eq: ['$list.k', 1]}, {$eq: ['$n', 1]}]}}"),
                json("{$set: {'list.$.k': 9}}"));
        assertEquals(
                json("{_id: 1, n: 1, list: [{k: 1}, {k: 9}]}"), items.find().first());
    }

    @Test
    void when_values_samples_and_joins_are_requested_then_few_rows_are_read() {
        String orders = database.getName() + ".orders";
        database.createCollection("orders");
        database.getCollection("orders").createIndex(json("{status: 1}"));
        database.getCollection("orders").createIndex(json("{n: 1}"));
        POSTGRES.sql("INSERT INTO " + orders + " SELECT doc, bson FROM index_use.orders; ANALYZE " + orders);

        // Its session reports the statistics at the latest when it ends.
        try (TestFauxdb own = new TestFauxdb(POSTGRES);
                MongoClient client = own.connect()) {
            MongoCollection<BsonDocument> copy =
                    client.getDatabase(database.getName()).getCollection("orders", BsonDocument.class);
            all(copy.distinct("status", String.class));
            all(copy.aggregate(pipeline("{$sample: {size: 10}}")));
            all(copy.aggregate(pipeline(
                    "{$limit: 10}, {$lookup: {from: 'orders', localField: 'n', foreignField: 'n', as: 'same'}}")));
        }
        Programs.await(
                "the join has been counted",
                () -> !POSTGRES.sql("SELECT 1 FROM pg_stat_user_indexes WHERE idx_scan > 0"
                                + " AND indexrelname ~ 'n_1' AND relid = '" + orders + "'::regclass")
                        .isEmpty());

        long rows = Long.parseLong(POSTGRES.sql("SELECT seq_tup_read + idx_tup_fetch FROM pg_stat_user_tables"
                        + " WHERE relid = '" + orders + "'::regclass")
                .get(0));
        assertTrue(rows < 2500, rows + " of 5000 rows");
    }
}
