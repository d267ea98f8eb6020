package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.mongodb.MongoWriteException;
import com.mongodb.client.ClientSession;
import com.mongodb.client.MongoClient;
import com.mongodb.client.MongoClients;
import com.mongodb.client.MongoCollection;
import com.mongodb.client.MongoDatabase;
import com.mongodb.client.MongoIterable;
import com.mongodb.client.model.Collation;
import com.mongodb.client.model.CollationStrength;
import com.mongodb.client.model.FindOneAndDeleteOptions;
import com.mongodb.client.model.UpdateOptions;
import java.io.IOException;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.bson.BsonDocument;
import org.junit.jupiter.api.Test;
import org.pgraft.fauxdb.harness.Programs;
import org.pgraft.fauxdb.harness.WithServer;

/**
 * What the test suites of drivers expect from a server. Those suites are too slow for each build; see docs/suites.md.
 */
final class DriverExpectationsTest extends WithServer {
    private static final Collation IGNORE_CASE = Collation.builder()
            .locale("en")
            .collationStrength(CollationStrength.SECONDARY)
            .build();

    private BsonDocument run(String command) {
        return database.runCommand(json(command), BsonDocument.class);
    }

    private String errorOfUpdate(String update) {
        return assertThrows(MongoWriteException.class, () -> items.updateOne(json("{}"), json(update)))
                .getError()
                .getMessage();
    }

    private static List<Integer> ids(MongoIterable<BsonDocument> result) {
        return all(result.map(document -> document.getInt32("_id").getValue()));
    }

    @Test
    void when_a_query_has_a_hint_then_it_gets_the_order_and_the_documents_of_that_index() {
        items.insertMany(documents("{_id: 1, a: 1}", "{_id: 2}", "{_id: 3, a: 3}"));
        run("{createIndexes: 'items', indexes: [{key: {a: -1}, name: 'a', sparse: true}]}");
        assertEquals(List.of(3, 1), ids(items.find().hintString("a")));
        assertEquals(List.of(3, 1), ids(items.aggregate(List.of()).hintString("a")));
    }

    @Test
    void when_a_field_starts_with_a_dollar_then_an_upsert_can_create_it() {
        items.updateOne(json("{_id: 1}"), json("{$set: {$price: 2}}"), new UpdateOptions().upsert(true));
        assertEquals(documents("{_id: 1, $price: 2}"), all(items.find()));
    }

    @Test
    void when_the_operand_of_pop_is_invalid_then_the_error_has_the_text_of_mongodb() {
        assertEquals("Expected a number in: a.b: null", errorOfUpdate("{$pop: {'a.b': null}}"));
        assertEquals("Expected a number in: a.b: \"x\"", errorOfUpdate("{$pop: {'a.b': 'x'}}"));
        assertEquals("$pop expects 1 or -1, found: 2", errorOfUpdate("{$pop: {'a.b': 2}}"));
    }

    @Test
    void when_an_operand_is_invalid_then_the_update_fails_even_if_no_document_has_the_field() {
        items.insertOne(json("{_id: 1}"));
        for (String update : List.of(
                "{$pull: {a: {$type: 0.5}}}",
                "{$pull: {a: {x: {$bad: 1}}}}",
                "{$pullAll: {a: 1}}",
                "{$addToSet: {a: {$each: 1}}}",
                "{$addToSet: {a: {$each: [1], $slice: 1}}}",
                "{$currentDate: {a: 1}}",
                "{$currentDate: {a: {$type: 'x'}}}",
                "{$rename: {a: 'a'}}",
                "{$rename: {a: ''}}",
                "{$push: {a: {$each: 1}}}",
                "{$pop: {a: 2}}",
                "{$bit: {a: 1}}")) {
            for (String filter : List.of("{_id: 1}", "{_id: 2}")) {
                assertThrows(MongoWriteException.class, () -> items.updateOne(json(filter), json(update)), update);
            }
        }
        assertEquals(documents("{_id: 1}"), all(items.find()));
    }

    @Test
    void when_an_old_driver_sends_a_query_then_it_gets_a_failure_and_not_a_document() throws IOException {
        byte[] name = "shop.items\0".getBytes(StandardCharsets.UTF_8);
        ByteBuffer query = ByteBuffer.allocate(33 + name.length).order(ByteOrder.LITTLE_ENDIAN);
        query.putInt(query.capacity())
                .putInt(1)
                .putInt(0)
                .putInt(2004)
                .putInt(0)
                .put(name)
                .putLong(0)
                .putInt(5);
        try (Socket socket = new Socket("127.0.0.1", FAUXDB.port())) {
            socket.getOutputStream().write(query.array());
            int flags = socket.getInputStream().readNBytes(20)[16];
            assertEquals(2, flags);
        }
    }

    @Test
    void when_a_fail_point_is_set_then_it_selects_commands_by_application_and_in_any_spelling() {
        try (MongoClient selected = MongoClients.create(FAUXDB.uri() + "?appName=selected")) {
            run("{configureFailPoint: 'failCommand', mode: {times: 1}, data: {failCommands: ['buildInfo'],"
                    + " errorCode: 8, appName: 'selected'}}");
            run("{buildinfo: 1}");
            assertEquals(8, code(() -> selected.getDatabase("admin").runCommand(json("{buildinfo: 1}"))));
        } finally {
            run("{configureFailPoint: 'failCommand', mode: 'off'}");
        }
    }

    @Test
    void when_a_committed_write_is_retried_then_it_passes_the_fail_point() {
        run("{configureFailPoint: 'onPrimaryTransactionalWrite', mode: 'alwaysOn'}");
        try {
            items.insertOne(json("{_id: 1}"));
        } finally {
            run("{configureFailPoint: 'onPrimaryTransactionalWrite', mode: 'off'}");
        }
        assertEquals(List.of(1), ids(items.find()));
    }

    @Test
    void when_a_pipeline_writes_in_a_transaction_then_it_fails() {
        try (ClientSession session = CLIENT.startSession()) {
            session.startTransaction();
            assertEquals(
                    263,
                    code(() ->
                            items.aggregate(session, pipeline("{$out: 'copy'}")).toCollection()));
        }
    }

    @Test
    void when_a_write_is_unacknowledged_then_get_last_error_reports_its_result() {
        try (MongoClient single = MongoClients.create(FAUXDB.uri() + "?maxPoolSize=1&w=0")) {
            MongoDatabase same = single.getDatabase(database.getName());
            for (String expected : new String[] {null, "DuplicateKey"}) {
                same.getCollection("items", BsonDocument.class).insertOne(json("{_id: 1}"));
                assertEquals(
                        expected, same.runCommand(json("{getLastError: 1}")).getString("codeName"));
            }
        }
    }

    @Test
    void when_a_json_schema_is_used_then_it_validates_writes_and_finds_documents() {
        String schema = """
            {$jsonSchema: {required: ['name'], additionalProperties: false, properties: {_id: {},
              name: {bsonType: 'string', minLength: 2, pattern: '^[a-z]'},
              age: {type: 'number', minimum: 0, exclusiveMinimum: true, multipleOf: 0.5},
              tags: {uniqueItems: true, items: {enum: ['a', {x: 1, y: 2}]}},
              code: {oneOf: [{bsonType: 'int'}, {type: 'number'}]}}, dependencies: {code: ['age']}}}\
            """;
        run("{create: 'items', validator: " + schema + "}");
        items.insertOne(json("{_id: 1, name: 'bo', age: 1.5, tags: ['a', {y: 2, x: 1}], code: 0.5}"));
        for (String invalid : List.of(
                "",
                "name: ['bo']",
                "name: 'b'",
                "name: 'Bo'",
                "name: 'bo', other: 1",
                "name: 'bo', age: 0",
                "name: 'bo', age: 0.7",
                "name: 'bo', tags: ['b']",
                "name: 'bo', tags: ['a', 'a']",
                "name: 'bo', age: 1, code: 1",
                "name: 'bo', code: 0.5")) {
            assertEquals(121, code(() -> items.insertOne(json("{" + invalid + "}"))), invalid);
        }
        run("{insert: 'items', documents: [{_id: 2}], bypassDocumentValidation: true}");
        assertEquals(List.of(2), ids(items.find(json("{$nor: [" + schema + "]}"))));
        assertEquals(9, code(() -> run("{create: 'other', validator: {$jsonSchema: {format: 'email'}}}")));
    }

    @Test
    void when_a_command_has_a_collation_then_it_applies_to_filters_sorts_groups_and_updates() {
        items.insertMany(
                documents("{_id: 1, a: 'b'}", "{_id: 2, a: 'C'}", "{_id: 3, a: 'B', list: ['x']}", "{_id: 4, a: 'a'}"));
        assertEquals(List.of(1, 3), ids(items.find(json("{a: 'b'}")).collation(IGNORE_CASE)));
        assertEquals(List.of(2), ids(items.find(json("{a: {$gt: 'b'}}")).collation(IGNORE_CASE)));
        assertEquals(
                List.of(1, 3),
                ids(items.find().sort(json("{a: 1, _id: 1}")).skip(1).limit(2).collation(IGNORE_CASE)));
        assertEquals(
                3, all(items.distinct("a", String.class).collation(IGNORE_CASE)).size());
        assertEquals(
                3,
                all(items.aggregate(pipeline("{$group: {_id: '$a'}}")).collation(IGNORE_CASE))
                        .size());
        assertEquals(
                115,
                code(() -> items.find(json("{$expr: {$eq: ['$a', 'b']}}"))
                        .collation(IGNORE_CASE)
                        .first()));

        UpdateOptions upsert = new UpdateOptions().collation(IGNORE_CASE).upsert(true);
        assertEquals(
                0,
                items.updateOne(json("{list: 'X'}"), json("{$addToSet: {list: 'X'}}"), upsert)
                        .getModifiedCount());
        items.updateOne(json("{a: 'New'}"), json("{$set: {_id: 5}}"), upsert);
        assertEquals(json("{_id: 5, a: 'New'}"), items.find(json("{_id: 5}")).first());
        assertEquals(
                json("{_id: 4, a: 'a'}"),
                items.findOneAndDelete(
                        json("{}"),
                        new FindOneAndDeleteOptions().sort(json("{a: 1}")).collation(IGNORE_CASE)));
    }

    @Test
    void when_a_collection_has_a_collation_then_it_applies_to_queries_and_unique_indexes() {
        run("{create: 'items', collation: {locale: 'en', strength: 2}}");
        run("{createIndexes: 'items', indexes: [{key: {mail: 1}, name: 'mail', unique: true}]}");
        items.insertMany(
                documents("{_id: 1, mail: 'Ann'}", "{_id: 2, mail: 'änn'}", "{_id: 3, mail: ''}", "{_id: 4, mail: 7}"));
        assertEquals(11000, code(() -> items.insertOne(json("{mail: 'aNN'}"))));
        assertEquals(11000, code(() -> items.insertOne(json("{mail: 7.0}"))));
        assertEquals(115, code(() -> items.insertOne(json("{_id: 'text'}"))));
        assertEquals(List.of(1), ids(items.find(json("{mail: 'ann'}"))));
        assertEquals(
                List.of(),
                ids(items.find(json("{mail: 'ann'}"))
                        .collation(Collation.builder().locale("simple").build())));
        database.drop();
        assertEquals(
                List.of(), POSTGRES.sql("SELECT 1 FROM pg_namespace WHERE nspname = '" + database.getName() + "'"));
    }

    @Test
    void when_a_partial_index_selects_a_type_then_only_values_of_that_type_must_be_unique() {
        run("{createIndexes: 'items', indexes: [{key: {a: 1}, name: 'a', unique: true, partialFilterExpression:"
                + " {a: {$type: 'string'}}}]}");
        items.insertMany(documents("{a: null}", "{a: null}", "{a: 1}", "{a: 1}", "{a: ''}"));
        assertEquals(11000, code(() -> items.insertOne(json("{a: ''}"))));
    }

    @Test
    void when_a_view_is_created_then_it_can_be_read_and_joined_but_not_written() {
        items.insertMany(documents("{_id: 1, a: 1, secret: 1}", "{_id: 2, a: 2, secret: 2}", "{_id: 3, a: 3}"));
        database.createView("large", "items", pipeline("{$match: {a: {$gt: 1}}}"));
        database.createView("shown", "large", pipeline("{$unset: 'secret'}"));
        MongoCollection<BsonDocument> view = database.getCollection("shown", BsonDocument.class);
        assertEquals(
                documents("{_id: 2, a: 2}"),
                all(view.find().sort(json("{a: -1}")).skip(1)));
        assertEquals(0, view.countDocuments(json("{secret: 2}")));
        assertEquals(2, view.estimatedDocumentCount());
        assertEquals(
                List.of(1),
                ids(items.aggregate(pipeline("{$lookup: {from: 'shown', localField: 'a', foreignField: 'a', as: 'b'}},"
                        + " {$match: {b: []}}"))));
        assertEquals(166, code(() -> view.insertOne(json("{}"))));
        assertEquals(166, code(() -> view.createIndex(json("{a: 1}"))));
        run("{collMod: 'large', viewOn: 'shown', pipeline: []}");
        assertEquals(165, code(() -> view.find().first()));
        view.drop();
        assertEquals(
                List.of("large"),
                all(database.listCollections().filter(json("{type: 'view'}")).map(entry -> entry.getString("name"))));
    }

    @Test
    void when_the_time_of_a_ttl_index_changes_then_the_new_time_applies() {
        items.insertMany(documents(
                "{_id: 1, at: {$date: '2020-01-01T00:00:00Z'}}", "{_id: 2, at: {$date: '2999-01-01T00:00:00Z'}}"));
        run("{createIndexes: 'items', indexes: [{key: {at: 1}, name: 'at', expireAfterSeconds: 2000000000}]}");
        run("{collMod: 'items', index: {keyPattern: {at: 1}, expireAfterSeconds: 1}}");
        Programs.await("the old document expires", () -> ids(items.find()).equals(List.of(2)));
    }

    @Test
    void when_a_tool_asks_for_statistics_then_it_gets_sizes_and_the_use_of_indexes() {
        items.insertMany(documents("{_id: 1}", "{_id: 2}"));
        run("{createIndexes: 'items', indexes: [{key: {a: 1}, name: 'a', background: false}]}");
        assertFalse(all(items.listIndexes()).get(1).getBoolean("background"));
        BsonDocument sizes = items.aggregate(
                        pipeline("{$collStats: {storageStats: {}}}, {$replaceWith: '$storageStats'}"))
                .first();
        assertEquals(28, sizes.getInt32("size").getValue());
        assertEquals(
                List.of("_id_", "a"),
                List.copyOf(sizes.getDocument("indexSizes").keySet()));
        Programs.await(
                "PostgreSQL counts a scan",
                () -> items.find(json("{a: 1}")).first() == null
                        && items.aggregate(pipeline(
                                                "{$indexStats: {}}, {$match: {name: 'a', 'accesses.ops': {$gt: 0}}}"))
                                        .first()
                                != null);
        assertTrue(run("{serverStatus: 1}")
                .getDocument("metrics")
                .getDocument("cursor")
                .getDocument("open")
                .isInt64("total"));
        assertEquals(
                "PRIMARY",
                run("{replSetGetStatus: 1}")
                        .getArray("members")
                        .get(0)
                        .asDocument()
                        .getString("stateStr")
                        .getValue());
        assertEquals(
                List.of(7),
                ids(database.aggregate(pipeline("{$documents: [{_id: {$add: [3, 4]}}]}"), BsonDocument.class)));
    }
}
