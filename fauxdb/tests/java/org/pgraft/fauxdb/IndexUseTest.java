package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertIterableEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.mongodb.client.MongoClient;
import com.mongodb.client.MongoCollection;
import com.mongodb.client.MongoDatabase;
import com.mongodb.client.model.UpdateOptions;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.bson.BsonDocument;
import org.bson.BsonInt32;
import org.bson.BsonValue;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.pgraft.fauxdb.harness.Examples;
import org.pgraft.fauxdb.harness.Orders;
import org.pgraft.fauxdb.harness.Programs;
import org.pgraft.fauxdb.harness.TestFauxdb;
import org.pgraft.fauxdb.harness.WithServer;

/** Queries for which MongoDB uses an index read few documents, and the shortcuts do not change their results. */
class IndexUseTest extends WithServer {
    private static final MongoDatabase SHOP = CLIENT.getDatabase("index_use");

    @BeforeAll
    static void fill() {
        Orders.create(SHOP, 5000);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '"', textBlock = """
         1 | {$expr: {$and: [{$eq: ['$_id', {$literal: 7}]}, {$ne: ['$_id', '$$REMOVE']}]}}
         3 | {$expr: {$or: [{$eq: [1, '$n']}, {$in: ['$n', [2, 3]]}]}}
         9 | {$expr: {$lt: [4990, '$n']}}
         1 | {mail: 'USER7@example.com'}, collation: {locale: 'en', strength: 2}
        11 | {mail: {$gt: 'user99'}}, collation: {locale: 'en', strength: 2}
        10 | {'items.q': {$gte: 4990}}
         9 | {items: {$elemMatch: {q: {$gt: 4990}}}}
        11 | {tags: /^t499/}
        20 | {tags: 'red'}, sort: {at: -1}, limit: 20
         1 | {tags: 't7'}, sort: {at: -1}, limit: 2
         1 | {'items.q': 4000}, sort: {n: 1}, limit: 5
         6 | {$or: [{n: {$gte: 2000, $lt: 2005}}, {tags: 't7'}]}
         3 | {rare: {$exists: true}}
         3 | {rare: {$ne: null}}
            4  | {$or: [{n: 8}, {rare: {$ne: null}}]}
            0  | {tags: {$exists: false}}
         3 | {rare: {$type: 'string'}}
        10 | {items: {$elemMatch: {q: {$gte: 2000, $lt: 2010}}}}
         1 | {$expr: {$eq: ['$_id', {$toInt: '7'}]}}
         5 | {$or: [{n: {$lt: 900}}, {n: 900, _id: {$lt: 5}}]}, sort: {n: -1, _id: -1}, limit: 5
        10 | {status: {$in: ['s1', 's2']}}, limit: 10
         5 | {tags: 'red'}, sort: {n: -1}, limit: 5
         1 | {tags: 'red'}, limit: 1
        11 | {tags: /^T499/i}
         5 | {n: {$not: {$gte: 5}}}
        """)
    void when_an_index_fits_then_the_query_examines_few_documents(int results, String query) {
        BsonDocument plan =
                SHOP.runCommand(json("{explain: {find: 'orders', filter: " + query + "}}"), BsonDocument.class);
        BsonDocument statistics = plan.getDocument("executionStats");
        assertEquals(results, statistics.getNumber("nReturned").intValue());
        int examined = statistics.getNumber("totalDocsExamined").intValue();
        assertTrue(
                examined >= results && examined <= 100,
                () -> plan.getDocument("queryPlanner").getDocument("winningPlan").get("plan").asArray().stream()
                        .map(line -> line.asString().getValue())
                        .collect(Collectors.joining("\n")));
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
