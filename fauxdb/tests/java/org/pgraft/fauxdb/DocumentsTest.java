package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.mongodb.MongoBulkWriteException;
import com.mongodb.MongoException;
import com.mongodb.client.gridfs.GridFSBucket;
import com.mongodb.client.gridfs.GridFSBuckets;
import com.mongodb.client.model.CreateCollectionOptions;
import com.mongodb.client.model.FindOneAndUpdateOptions;
import com.mongodb.client.model.InsertManyOptions;
import com.mongodb.client.model.UpdateOptions;
import com.mongodb.client.model.ValidationOptions;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.bson.BsonDocument;
import org.bson.json.JsonMode;
import org.bson.json.JsonWriterSettings;
import org.junit.jupiter.api.Test;
import org.pgraft.fauxdb.harness.Programs;
import org.pgraft.fauxdb.harness.WithServer;

/** Writing and reading documents, with a driver and with SQL. */
final class DocumentsTest extends WithServer {
    private static final String ALL_TYPES = """
        {_id: 1, z: NumberLong(1), y: 1.0, x: NumberDecimal('1.50'), w: BinData(128, 'AQ=='),
         v: UUID('00112233-4455-6677-8899-aabbccddeeff'), u: /a/i,
         t: Timestamp(1, 2), s: ISODate('2024-01-01T00:00:00.001Z'), r: ObjectId('000000000000000000000001'),
         q: MinKey, p: {$code: 'f', $scope: {a: 1}},
         o: {$undefined: true}, n: 'a\\u0000b', m: NaN, l: [{b: 1, a: 2}], count: 0}\
        """;

    private static String exactly(BsonDocument document) {
        return document.toJson(
                JsonWriterSettings.builder().outputMode(JsonMode.EXTENDED).build());
    }

    @Test
    void when_a_document_is_inserted_and_updated_then_it_keeps_its_types_and_order_of_fields() {
        items.insertOne(json(ALL_TYPES));
        assertEquals(exactly(json(ALL_TYPES)), exactly(items.find().first()));
        items.updateOne(json("{_id: 1}"), json("{$inc: {count: 1}}"));
        assertEquals(
                exactly(json(ALL_TYPES.replace("count: 0", "count: 1"))),
                exactly(items.find().first()));
    }

    @Test
    void when_documents_are_stored_then_sql_can_read_join_and_change_them() {
        items.insertOne(json("{_id: 1, name: 'tea', price: 2.0, at: ISODate('2024-01-01T00:00:00Z'), maker:"
                + " ObjectId('000000000000000000000001')}"));
        assertEquals(
                List.of("tea: hot"),
                POSTGRES.sql("SELECT name || ': ' || note FROM " + table
                        + " JOIN (VALUES ('tea', 'hot')) n(name, note) ON name = doc->>'name'"));

        POSTGRES.sql("UPDATE " + table + " SET doc = doc || '{\"name\": \"green tea\"}'");
        assertEquals(
                json("{_id: 1, name: 'green tea', price: 2.0, at: ISODate('2024-01-01T00:00:00Z'), maker:"
                        + " ObjectId('000000000000000000000001')}"),
                items.find(json("{name: 'green tea'}")).first());

        POSTGRES.sql("INSERT INTO " + table
                + " VALUES ('{\"_id\": 2, \"at\": {\"$date\": \"2024-06-01T02:00:00+02:00\"}}')");
        items.updateOne(json("{at: ISODate('2024-06-01T00:00:00Z')}"), json("{$set: {name: 'coffee'}}"));
        assertEquals(List.of("coffee"), POSTGRES.sql("SELECT doc->>'name' FROM " + table + " WHERE doc->'_id' = '2'"));
        assertTrue(
                assertThrows(IllegalStateException.class, () -> POSTGRES.sql("INSERT INTO " + table + " VALUES ('{}')"))
                        .getMessage()
                        .contains("no valid _id"));
    }

    @Test
    void when_a_batch_has_duplicates_then_it_reports_each_and_keeps_the_other_documents() {
        List<BsonDocument> batch = documents("{_id: 1}", "{_id: 1.0}", "{_id: 2}", "{_id: 2}", "{_id: 3}");
        MongoBulkWriteException ordered = assertThrows(MongoBulkWriteException.class, () -> items.insertMany(batch));
        assertEquals(
                "E11000 duplicate key error collection: " + table + " index: _id_ dup key: { _id: 1.0 }",
                ordered.getWriteErrors().get(0).getMessage());
        assertEquals(documents("{_id: 1}"), all(items.find()));

        MongoBulkWriteException unordered = assertThrows(
                MongoBulkWriteException.class, () -> items.insertMany(batch, new InsertManyOptions().ordered(false)));
        assertEquals(
                List.of(0, 1, 3),
                unordered.getWriteErrors().stream()
                        .map(error -> error.getIndex())
                        .toList());
        assertEquals(documents("{_id: 1}", "{_id: 2}", "{_id: 3}"), all(items.find()));
    }

    @Test
    void when_upserts_are_concurrent_then_they_create_the_collection_and_lose_no_increment() {
        Programs.inParallel(8, client -> {
            for (int i = 0; i < 25; i++) {
                items.updateOne(json("{_id: 'counter'}"), json("{$inc: {n: 1}}"), new UpdateOptions().upsert(true));
            }
        });
        assertEquals(documents("{_id: 'counter', n: 200}"), all(items.find()));
    }

    @Test
    void when_several_workers_take_jobs_then_each_job_is_taken_once() {
        items.insertMany(numbered(60, "state: 'new'"));
        Set<BsonDocument> taken = ConcurrentHashMap.newKeySet();
        Programs.inParallel(6, worker -> {
            for (int i = 0; i < 10; i++) {
                taken.add(items.findOneAndUpdate(
                        json("{state: 'new'}"),
                        json("{$set: {state: 'taken'}}"),
                        new FindOneAndUpdateOptions().sort(json("{_id: 1}"))));
            }
        });
        assertEquals(Set.copyOf(numbered(60, "state: 'new'")), taken);
    }

    @Test
    void when_arithmetic_yields_an_equal_number_then_the_document_is_not_modified() {
        BsonDocument stored = json("{_id: 1, zero: 0.0, price: NumberDecimal('1.5')}");
        items.insertOne(stored);
        BsonDocument update = json("{$mul: {zero: -2, price: NumberDecimal('1.00')}}");
        assertEquals(0, items.updateOne(json("{}"), update).getModifiedCount());
        assertEquals(stored, items.find().first());
    }

    @Test
    void when_an_update_has_positional_operators_or_a_pipeline_then_it_changes_the_right_values() {
        items.insertOne(json("{_id: 1, tags: ['x'], lines: [{sku: 'a', n: 1}, {sku: 'b', n: 5}, {sku: 'c', n: 9}]}"));
        items.updateOne(json("{tags: 'x', lines: {$elemMatch: {sku: 'b', n: 5}}}"), json("{$inc: {'lines.$.n': 1}}"));
        items.updateMany(
                json("{}"),
                json("{$set: {'lines.$[big].n': 0}}"),
                new UpdateOptions().arrayFilters(documents("{'big.n': {$gt: 8}}")));
        items.updateOne(json("{}"), pipeline("{$set: {total: {$sum: '$lines.n'}}}, {$unset: 'tags'}"));
        assertEquals(
                json("{_id: 1, lines: [{sku: 'a', n: 1}, {sku: 'b', n: 6}, {sku: 'c', n: 0}], total: 7}"),
                items.find().first());
        assertEquals(
                json("{_id: 1, lines: [{sku: 'c', n: 0}]}"),
                items.find(json("{'lines.sku': 'c'}"))
                        .projection(json("{'lines.$': 1}"))
                        .first());
    }

    @Test
    void when_push_sorts_then_it_orders_binary_values_and_compares_arrays_as_a_whole() {
        items.insertOne(
                json("{_id: 1, a: [BinData(128, 'Ag=='), 1], b: [{x: [1, 9]}, {x: BinData(128, 'AQ==')}, {x: 2}]}"));
        items.updateOne(
                json("{}"),
                json("{$push: {a: {$each: [BinData(128, 'AQ==')], $sort: 1}, b: {$each: [7], $sort: {x: -1},"
                        + " $slice: -3}}}"));
        assertEquals(
                json("{_id: 1, a: [1, BinData(128, 'AQ=='), BinData(128, 'Ag==')], b: [{x: [1, 9]}, {x: 2}, 7]}"),
                items.find().first());
    }

    private BsonDocument evaluate(String expression) {
        return database.aggregate(
                        pipeline("{$documents: [{}]}, {$project: {r: " + expression + "}}"), BsonDocument.class)
                .first();
    }

    @Test
    void when_the_target_type_of_a_conversion_is_null_then_the_result_is_null() {
        assertEquals(json("{r: null}"), evaluate("{$convert: {input: 1, to: null, onNull: 5}}"));
        assertEquals(json("{r: null}"), evaluate("{$convert: {input: 1, to: '$missing'}}"));
        assertEquals(json("{r: 5}"), evaluate("{$convert: {input: null, to: null, onNull: 5}}"));
        assertEquals(9, code(() -> evaluate("{$convert: {input: 1}}")));
    }

    @Test
    void when_a_string_has_a_date_in_a_usual_form_then_it_can_be_converted() {
        for (String text : List.of(
                "2018-03-20 16:00:00 +0100",
                "20180320T150000Z",
                "2018/3/20 15:00",
                "03/20/18 10:00 EST",
                "20.03.2018 15:00",
                "March 20th, 2018 3pm",
                "Tue, 20 Mar 2018 15:00:00 GMT",
                "Tue Mar 20 15:00:00 UTC 2018",
                "@1521558000")) {
            assertEquals(json("{r: ISODate('2018-03-20T15:00:00Z')}"), evaluate("{$toDate: '" + text + "'}"), text);
        }
        for (String text : List.of("", "unknown", "2018", "2018-02-30", "20/03/2018")) {
            assertEquals(json("{r: 0}"), evaluate("{$convert: {input: '" + text + "', to: 'date', onError: 0}}"), text);
        }
        assertEquals(115, code(() -> evaluate("{$convert: {input: '2018-03-20 +1 day', to: 'date', onError: 0}}")));
    }

    @Test
    void when_a_filter_has_an_empty_list_of_types_then_it_fails() {
        items.insertOne(json("{a: 1}"));
        assertEquals(9, code(() -> items.find(json("{a: {$type: []}}")).first()));
    }

    @Test
    void when_a_pipeline_groups_and_joins_then_it_can_write_its_result() {
        items.insertMany(documents(
                "{_id: 1, shop: 'a', price: NumberDecimal('0.10')}",
                "{_id: 2, shop: 'a', price: NumberDecimal('0.20')}",
                "{_id: 3, shop: 'b'}"));
        database.getCollection("shops", BsonDocument.class)
                .insertOne(json("{_id: 'a', since: ISODate('2024-02-29T00:00:00Z'), note: '$5'}"));
        items.aggregate(pipeline("""
            {$match: {price: {$gt: 0}}}, {$group: {_id: '$shop', mean: {$avg: '$price'}}},
            {$lookup: {from: 'shops', localField: '_id', foreignField: '_id', as: 's'}},
            {$unwind: '$s'}, {$project: {mean: 1, day: {$dayOfWeek: '$s.since'}, note: {$toString: '$s.note'}}},
            {$merge: 'report'}\
            """)).toCollection();
        assertEquals(
                documents("{_id: 'a', mean: NumberDecimal('0.15'), day: 5, note: '$5'}"),
                all(database.getCollection("report", BsonDocument.class).find()));
        items.aggregate(pipeline("{$match: {shop: 'b'}}, {$out: 'items'}")).toCollection();
        assertEquals(documents("{_id: 3, shop: 'b'}"), all(items.find()));
    }

    @Test
    void when_a_pipeline_replaces_its_own_source_then_it_keeps_large_documents() {
        items.insertMany(numbered(3, "text: '" + "x".repeat(40_000) + "'"));
        items.aggregate(pipeline("{$lookup: {from: 'items', localField: '_id', foreignField: '_id', as: 'n'}},"
                        + " {$project: {n: {$size: '$n'}}}, {$out: 'items'}"))
                .toCollection();
        assertEquals(numbered(3, "n: 1"), all(items.find()));
    }

    @Test
    void when_a_filter_or_a_time_is_null_then_nothing_is_deleted() {
        items.insertOne(json("{at: new Date(0)}"));
        for (String command : List.of(
                "delete: 'items', deletes: [{q: null, limit: 0}]",
                "update: 'items', updates: [{q: null, u: {}}]",
                "createIndexes: 'items', indexes: [{key: {at: 1}, name: 'a', expireAfterSeconds: null}]",
                "createIndexes: 'items', indexes: [{key: {at: 1}, name: 'a', expireAfterSeconds: NaN}]")) {
            assertThrows(MongoException.class, () -> database.runCommand(json("{" + command + "}")), command);
        }
        assertEquals(1, items.countDocuments(json("{at: new Date(0)}")));
    }

    @Test
    void when_a_document_violates_the_validator_then_it_is_rejected() {
        database.createCollection(
                "items",
                new CreateCollectionOptions()
                        .validationOptions(new ValidationOptions().validator(json("{n: {$gt: 0}}"))));
        items.insertOne(json("{_id: 1, n: 1}"));
        assertEquals(121, code(() -> items.insertOne(json("{n: 0}"))));
        assertEquals(121, code(() -> items.updateOne(json("{}"), json("{$inc: {n: -1}}"))));
    }

    @Test
    void when_gridfs_stores_a_file_then_it_returns_the_same_bytes() {
        byte[] content = new byte[3_000_000];
        new Random(1).nextBytes(content);
        GridFSBucket files = GridFSBuckets.create(database);
        ByteArrayOutputStream read = new ByteArrayOutputStream();
        files.downloadToStream(files.uploadFromStream("picture", new ByteArrayInputStream(content)), read);
        assertArrayEquals(content, read.toByteArray());
    }

    @Test
    void when_a_database_is_dropped_then_tables_that_are_not_collections_remain() {
        items.insertOne(json("{_id: 1}"));
        POSTGRES.sql("CREATE TABLE " + database.getName() + ".accounts AS SELECT 1 AS n; GRANT ALL ON "
                + database.getName() + ".accounts TO fauxdb");
        assertEquals(
                48,
                code(() ->
                        database.getCollection("accounts", BsonDocument.class).insertOne(json("{}"))));
        database.drop();
        assertNull(items.find().first());
        assertEquals(List.of("1"), POSTGRES.sql("SELECT n FROM " + database.getName() + ".accounts"));
    }

    @Test
    void when_sql_has_dropped_a_collection_then_an_insert_creates_it_again() {
        items.insertOne(json("{_id: 1}"));
        items.find().first();
        POSTGRES.sql("DROP TABLE " + table);
        items.insertOne(json("{_id: 2}"));
        assertEquals(documents("{_id: 2}"), all(items.find()));
    }

    @Test
    void when_a_feature_is_not_supported_then_the_error_names_it() {
        items.insertOne(json("{_id: 1}"));
        for (String[] example : new String[][] {
            {"find: 'items', filter: {$where: 'true'}", "$where"},
            {"find: 'items', min: {a: 1}", "'min'"},
            {"mapReduce: 'items'", "mapReduce"},
            {"aggregate: 'items', cursor: {}, pipeline: [{$bucketAuto: {}}]", "$bucketAuto"},
            {"aggregate: 'items', cursor: {}, pipeline: [{$set: {a: {$function: {}}}}]", "$function"}
        }) {
            String message = assertThrows(MongoException.class, () -> database.runCommand(json("{" + example[0] + "}")))
                    .getMessage();
            assertTrue(message.contains("FauxDB does not support") && message.contains(example[1]), message);
        }
    }

    @Test
    void when_a_graph_lookup_starts_with_null_then_documents_without_the_field_are_not_joined() {
        items.insertMany(documents("{_id: 1, parent: null}", "{_id: 2}"));
        assertEquals(documents("{_id: 1, found: [1]}"), all(items.aggregate(pipeline("""
                {$match: {_id: 1}},
                {$graphLookup: {from: 'items', startWith: null, connectFromField: 'none',
                                connectToField: 'parent', as: 'g'}},
                {$project: {found: '$g._id'}}
                """))));
    }
}
