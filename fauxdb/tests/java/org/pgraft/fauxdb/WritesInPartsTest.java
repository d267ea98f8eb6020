package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.mongodb.MongoCommandException;
import com.mongodb.MongoException;
import com.mongodb.MongoNamespace;
import com.mongodb.client.ClientSession;
import com.mongodb.client.MongoClient;
import com.mongodb.client.MongoClients;
import com.mongodb.client.MongoCollection;
import com.mongodb.client.MongoCursor;
import com.mongodb.client.MongoDatabase;
import com.mongodb.client.model.IndexOptions;
import com.mongodb.client.model.RenameCollectionOptions;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.bson.BsonDocument;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.pgraft.fauxdb.harness.Programs;
import org.pgraft.fauxdb.harness.TestFauxdb;
import org.pgraft.fauxdb.harness.TestPostgres;
import org.pgraft.fauxdb.harness.WithServer;

/** Outside a transaction, updateMany, deleteMany and dropDatabase commit in parts. */
class WritesInPartsTest extends WithServer {
    private static final String INCREMENT_ALL = "{q: {}, u: {$inc: {n: 1}}, multi: true}";

    private Connection lock(int id) throws SQLException {
        return POSTGRES.begin("SELECT FROM " + table + " WHERE doc -> '_id' = '" + id + "' FOR UPDATE");
    }

    /** The reply, also if it is an error. */
    private static CompletableFuture<BsonDocument> start(MongoDatabase database, String command) {
        return CompletableFuture.supplyAsync(
                () -> {
                    try {
                        return database.runCommand(json(command), BsonDocument.class);
                    } catch (MongoCommandException e) {
                        return e.getResponse();
                    }
                },
                body -> new Thread(body).start());
    }

    private CompletableFuture<BsonDocument> update(String statements, String options) {
        return start(database, "{update: 'items', updates: [" + statements + "], " + options + "}");
    }

    /** The reply has these fields, apart from messages and times. */
    private static void assertReply(String expected, CompletableFuture<BsonDocument> command) {
        BsonDocument reply = command.join().clone();
        List.of("ok", "errmsg", "codeName", "$clusterTime", "operationTime", "topologyVersion")
                .forEach(reply::remove);
        if (reply.containsKey("writeErrors")) {
            reply.getArray("writeErrors")
                    .forEach(error -> error.asDocument().keySet().retainAll(List.of("index", "code", "keyValue")));
        }
        assertEquals(json(expected), reply);
    }

    private long count(String filter) {
        return items.countDocuments(json(filter));
    }

    private void awaitCount(String filter, int expected) {
        Programs.await(expected + " documents match " + filter, () -> count(filter) == expected);
    }

    /** Runs PL/pgSQL after each update of a document. */
    private void onUpdate(String body) {
        POSTGRES.sql("CREATE FUNCTION " + table + "() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER AS $$ BEGIN "
                + body + "; RETURN NULL; END $$; CREATE TRIGGER test AFTER UPDATE ON " + table
                + " FOR EACH ROW EXECUTE FUNCTION " + table + "(); ALTER TABLE " + table
                + " ENABLE ALWAYS TRIGGER test");
    }

    @Test
    void when_update_many_waits_for_a_document_then_others_can_write_and_each_match_changes_once() throws Exception {
        items.createIndex(json("{n: 1}"));
        items.insertMany(numbered(300, "n: 0"));
        CompletableFuture<BsonDocument> reply;
        try (Connection holder = lock(150)) {
            // The update moves each document ahead in the index that finds it.
            reply = update("{q: {n: {$gte: 0}}, u: {$inc: {n: 1}, $currentDate: {at: true}}, multi: true}", "");
            awaitCount("{n: 1}", 150);
            items.updateOne(json("{_id: 0}"), json("{$set: {seen: true}}"));
            items.updateOne(json("{_id: 160}"), json("{$set: {n: -5}}"));
            items.updateOne(json("{_id: 260}"), json("{$set: {n: -5}}"));
            items.updateOne(json("{_id: 270}"), json("{$set: {n: 10}}"));
            items.deleteOne(json("{_id: 280}"));
            assertFalse(reply.isDone());
            holder.commit();
        }
        assertReply("{n: 297, nModified: 297}", reply);
        assertEquals(List.of(296L, 2L, 1L), List.of(count("{n: 1}"), count("{n: -5}"), count("{n: 11}")));
    }

    @Test
    void when_delete_many_waits_for_a_document_then_it_keeps_those_that_no_longer_match() throws Exception {
        items.createIndex(json("{kind: 'text'}"));
        for (String filter : List.of("{kind: 'old'}", "{kind: /l/}", "{$text: {$search: 'old'}}")) {
            items.deleteMany(json("{}"));
            items.insertMany(numbered(300, "kind: 'old'"));
            CompletableFuture<BsonDocument> reply;
            try (Connection holder = lock(150)) {
                reply = start(database, "{delete: 'items', deletes: [{q: " + filter + ", limit: 0}]}");
                awaitCount("{}", 150);
                items.updateOne(json("{_id: 260}"), json("{$set: {kind: 'new'}}"));
                items.updateOne(json("{_id: 270}"), json("{$set: {seen: true}}"));
                items.deleteOne(json("{_id: 280}"));
                holder.commit();
            }
            assertReply("{n: 298}", reply);
            assertEquals(documents("{_id: 260, kind: 'new'}"), all(items.find()));
        }
    }

    @Test
    void when_a_role_cannot_update_then_its_delete_many_still_deletes_a_document_that_has_changed() throws Exception {
        items.insertMany(numbered(2, "n: 0"));
        POSTGRES.sql("CREATE ROLE cleaner LOGIN PASSWORD 'secret' IN ROLE fauxdb_users; GRANT USAGE ON SCHEMA "
                + database.getName() + " TO cleaner; GRANT SELECT, DELETE ON " + table + " TO cleaner");
        try (MongoClient cleaner = MongoClients.create(FAUXDB.uri().replace("//", "//cleaner:secret@"));
                Connection holder = POSTGRES.begin("UPDATE " + table + " SET doc = doc WHERE doc -> '_id' = '1'")) {
            CompletableFuture<BsonDocument> reply = start(
                    cleaner.getDatabase(database.getName()), "{delete: 'items', deletes: [{q: {n: 0}, limit: 0}]}");
            awaitCount("{}", 1);
            holder.commit();
            assertReply("{n: 2}", reply);
        }
    }

    @Test
    void when_update_many_searches_a_text_then_it_tests_changed_documents_again() throws Exception {
        items.createIndex(json("{kind: 'text'}"));
        items.insertMany(numbered(220, "kind: 'old'"));
        CompletableFuture<BsonDocument> reply;
        try (Connection holder = lock(1)) {
            reply = update("{q: {$text: {$search: 'old'}}, u: {$inc: {n: 1}}, multi: true}", "");
            awaitCount("{n: 1}", 1);
            items.updateOne(json("{_id: 150}"), json("{$set: {kind: 'new'}}"));
            items.updateOne(json("{_id: 160}"), json("{$set: {seen: true}}"));
            holder.commit();
        }
        assertReply("{n: 219, nModified: 219}", reply);
        assertEquals(219, count("{n: 1, kind: 'old'}"));
    }

    @Test
    void when_update_many_fails_in_a_transaction_then_the_error_names_the_key_and_nothing_changes() {
        items.createIndex(json("{u: 1}"), new IndexOptions().unique(true).sparse(true));
        items.insertMany(numbered(3, "n: 0"));
        try (ClientSession session = CLIENT.startSession()) {
            session.startTransaction();
            MongoException error = assertThrows(
                    MongoException.class, () -> items.updateMany(session, json("{}"), json("{$set: {u: 7}}")));
            assertTrue(error.getMessage().contains("dup key: { u: 7 }"), error::getMessage);
        }
        assertEquals(0, count("{u: 7}"));
    }

    @Test
    void when_update_many_is_slow_then_it_commits_in_parts_unless_it_is_retryable_or_in_a_transaction() {
        items.insertMany(numbered(250, "n: 0"));
        String log = database.getName() + ".transactions";
        POSTGRES.sql("CREATE TABLE " + log + " (n jsonb, id xid8)");
        onUpdate("INSERT INTO " + log + " VALUES (NEW.doc -> 'n', pg_current_xact_id());"
                + " PERFORM pg_sleep(0.06) WHERE NEW.doc -> '_id' = '0'");

        assertReply("{n: 250, nModified: 250}", update(INCREMENT_ALL, ""));
        try (ClientSession session = CLIENT.startSession()) {
            session.withTransaction(() -> items.updateMany(session, json("{}"), json("{$inc: {n: 1}}")));
            // The session is from the pool of the driver, so other tests have used some numbers.
            long number = session.getServerSession().advanceTransactionNumber();
            BsonDocument retryable =
                    json("{update: 'items', updates: [" + INCREMENT_ALL + "], txnNumber: NumberLong(" + number + ")}");
            database.runCommand(session, retryable);
            database.runCommand(session, retryable);
        }
        assertEquals(
                List.of("t", "f", "f"),
                POSTGRES.sql("SELECT count(DISTINCT id) > 1 FROM " + log + " GROUP BY n ORDER BY n"));
        assertEquals(250, count("{n: 3}"));
    }

    @Test
    void when_a_later_statement_of_a_batch_waits_then_the_earlier_ones_are_not_repeated() throws Exception {
        items.insertMany(numbered(4, "n: 0"));
        CompletableFuture<BsonDocument> reply;
        try (Connection holder = lock(3)) {
            reply = update(
                    "{q: {_id: {$lt: 3}}, u: {$inc: {n: 1}}, multi: true}, {q: {_id: 0}, u: {$push: {n: 1}}},"
                            + " {q: {_id: 9}, u: {$inc: {n: 7}}, upsert: true, multi: true},"
                            + " {q: {_id: 3}, u: {$inc: {n: 1}}}, {q: {_id: 0}, u: {$set: {n: 1}}}",
                    "ordered: false");
            awaitCount("{n: {$gt: 0}}", 4);
            holder.commit();
        }
        assertReply("{n: 6, nModified: 4, upserted: [{index: 2, _id: 9}], writeErrors: [{index: 1, code: 2}]}", reply);
        assertEquals(List.of(4L, 1L), List.of(count("{n: 1}"), count("{n: 7}")));
    }

    @Test
    void when_an_upsert_of_many_waits_for_the_insert_of_its_document_then_it_updates_that() throws Exception {
        items.insertOne(json("{_id: 0, n: 0}"));
        CompletableFuture<BsonDocument> reply;
        try (Connection holder = POSTGRES.begin("INSERT INTO " + table + " VALUES ('{\"_id\": 1, \"n\": 5}')")) {
            reply = update(INCREMENT_ALL + ", {q: {_id: 1}, u: {$inc: {n: 1}}, multi: true, upsert: true}", "");
            awaitCount("{n: 1}", 1);
            holder.commit();
        }
        assertReply("{n: 2, nModified: 2}", reply);
        assertEquals(documents("{_id: 0, n: 1}", "{_id: 1, n: 6}"), all(items.find()));
    }

    @Test
    void when_a_document_in_the_middle_fails_then_those_before_it_stay_changed_and_are_counted() {
        items.createIndex(json("{u: 1}"), new IndexOptions().unique(true).sparse(true));
        items.insertMany(numbered(200, "n: 0"));
        items.updateOne(json("{_id: 199}"), json("{$set: {u: 130}}"));
        String duplicate = "{q: {}, u: [{$set: {u: '$_id', n: {$add: ['$n', 1]}}}], multi: true, upsert: true}";
        assertReply(
                "{n: 130, nModified: 130, writeErrors: [{index: 0, code: 11000, keyValue: {u: 130}}]}",
                update(duplicate + ", " + INCREMENT_ALL, ""));
        assertEquals(List.of(130L, 70L), List.of(count("{n: 1}"), count("{n: 0}")));

        database.runCommand(json("{collMod: 'items', validator: {_id: {$ne: 20}}}"));
        assertReply(
                "{n: 21, nModified: 21, writeErrors: [{index: 0, code: 121}]}",
                update(INCREMENT_ALL + ", {q: {_id: 21}, u: {$inc: {n: 1}}}", "ordered: false"));
        assertEquals(21, count("{n: 2}"));
    }

    @Test
    void when_a_later_statement_is_malformed_then_the_command_changes_nothing() {
        items.insertMany(numbered(2, "n: 0"));
        onUpdate("PERFORM pg_sleep(0.03)");
        assertEquals(
                0,
                update(INCREMENT_ALL + ", {u: {}}", "").join().getNumber("ok").intValue());
        assertEquals(2, count("{n: 0}"));
    }

    @Test
    void when_the_time_expires_after_a_part_then_the_error_says_that_changes_remain() throws Exception {
        items.insertMany(numbered(3, "n: 0"));
        try (Connection holder = lock(2)) {
            MongoException error = assertThrows(
                    MongoException.class,
                    () -> database.runCommand(
                            json("{update: 'items', updates: [" + INCREMENT_ALL + "], maxTimeMS: 2000}")));
            assertEquals(50, error.getCode());
            assertTrue(error.getMessage().contains("at least 2 documents"), error::getMessage);
            holder.commit();
        }
        assertEquals(2, count("{n: 1}"));
    }

    @Test
    void when_the_connection_is_lost_or_read_only_after_a_part_then_the_outcome_is_reported_as_unknown() {
        items.insertMany(numbered(150, "n: 0"));
        onUpdate("PERFORM pg_sleep(0.06) WHERE NEW.doc -> '_id' = '0'; IF NEW.doc -> '_id' <> '120' THEN NULL;"
                + " ELSIF NEW.doc ? 'lost' THEN PERFORM pg_terminate_backend(pg_backend_pid());"
                + " ELSE RAISE read_only_sql_transaction; END IF");
        for (String field : List.of("lost", "demoted")) {
            // After this error, a driver needs a while until it uses the server again.
            try (MongoClient client = FAUXDB.connect()) {
                assertReply(
                        "{code: 11602}",
                        start(
                                client.getDatabase(database.getName()),
                                "{update: 'items', updates: [{q: {}, u: {$inc: {" + field + ": 1}}, multi: true}]}"));
            }
            assertEquals(List.of(100L, 100L), List.of(count("{" + field + ": 1}"), count("{" + field + ": {$gt: 0}}")));
        }
    }

    @Test
    @Tag("long")
    void when_the_server_restarts_between_two_parts_then_the_command_does_not_continue() throws Exception {
        try (TestPostgres postgres = new TestPostgres("-c max_prepared_transactions=1");
                TestFauxdb fauxdb = new TestFauxdb(postgres);
                MongoClient client = fauxdb.connect()) {
            MongoCollection<BsonDocument> other = client.getDatabase("shop").getCollection("c", BsonDocument.class);
            other.insertMany(numbered(3, "n: 0"));
            postgres.sql("BEGIN; SELECT FROM shop.c WHERE doc -> '_id' = '2' FOR UPDATE; PREPARE TRANSACTION 'held'");
            CompletableFuture<BsonDocument> reply =
                    start(client.getDatabase("shop"), "{update: 'c', updates: [" + INCREMENT_ALL + "]}");
            Programs.await("a part has committed", () -> other.countDocuments(json("{n: 1}")) == 2);
            postgres.stop();
            postgres.start();
            postgres.sql("COMMIT PREPARED 'held'");
            assertReply("{code: 11602}", reply);
            assertEquals(documents("{_id: 0, n: 1}", "{_id: 1, n: 1}", "{_id: 2, n: 0}"), all(other.find()));
        }
    }

    @Test
    void when_a_unique_index_gets_its_first_array_after_a_part_then_each_document_changes_once() {
        items.createIndex(json("{u: 1}"), new IndexOptions().unique(true).sparse(true));
        items.insertMany(numbered(150, "n: 0"));
        String change = "[{$set: {n: {$add: ['$n', 1]}, u: {$cond: [{$lt: ['$_id', 120]}, '$_id', ['$_id']]}}}]";
        assertReply("{n: 150, nModified: 150}", update("{q: {}, u: " + change + ", multi: true}", ""));
        assertEquals(150, count("{n: 1}"));
    }

    @Test
    void when_the_collection_is_dropped_or_replaced_between_parts_then_the_statement_ends() {
        MongoCollection<BsonDocument> other = database.getCollection("other", BsonDocument.class);
        other.insertMany(numbered(3, "n: 0"));
        for (Runnable removal : List.<Runnable>of(
                items::drop,
                () -> other.renameCollection(
                        new MongoNamespace(database.getName(), "items"),
                        new RenameCollectionOptions().dropTarget(true)))) {
            items.insertMany(numbered(3, "n: 0"));
            // A real lock would also hold up the removal.
            onUpdate("IF NEW.doc -> '_id' = '2' THEN RAISE lock_not_available; END IF");
            CompletableFuture<BsonDocument> reply = update(INCREMENT_ALL, "");
            awaitCount("{n: 1}", 2);
            removal.run();
            assertReply("{n: 2, nModified: 2, writeErrors: [{index: 0, code: 175}]}", reply);
            POSTGRES.sql("DROP FUNCTION " + table);
        }
        assertEquals(3, count("{n: 0}"));
    }

    @Test
    void when_documents_are_large_or_become_large_then_each_changes_once() {
        items.insertMany(numbered(110, "n: 0"));
        String grow = "{q: {}, u: {$inc: {n: 1}, $set: {text: '" + "x".repeat(40_000) + "'}}, multi: true}";
        assertReply("{n: 220, nModified: 220}", update(grow + ", " + INCREMENT_ALL, ""));
        assertEquals(110, count("{n: 2}"));
        assertEquals(110, items.deleteMany(json("{n: 2}")).getDeletedCount());
    }

    @Test
    void when_changes_are_recorded_then_a_stream_has_each_one_with_its_fields() throws Exception {
        items.insertMany(numbered(120, "n: 0"));
        POSTGRES.sql("SELECT fauxdb.enable_change_streams()");
        // This renews the cached definition.
        items.createIndex(json("{n: 1}"));
        try (MongoCursor<BsonDocument> stream = WithChangeStreams.open(items.watch());
                Connection holder = lock(110)) {
            CompletableFuture<BsonDocument> reply = update("{q: {}, u: [{$set: {copy: '$_id'}}], multi: true}", "");
            for (int id = 0; id < 120; id++) {
                if (id == 110) {
                    holder.commit();
                }
                assertEquals(
                        json("{copy: " + id + "}"),
                        WithChangeStreams.next(stream)
                                .getDocument("updateDescription")
                                .get("updatedFields"));
            }
            assertReply("{n: 120, nModified: 120}", reply);
        } finally {
            POSTGRES.sql("SELECT fauxdb.disable_change_streams()");
        }
    }

    private List<String> tables() {
        return POSTGRES.sql("SELECT tablename FROM pg_tables WHERE schemaname = '" + database.getName() + "'");
    }

    @Test
    void when_drop_database_waits_for_its_last_collection_then_it_has_released_most_others() throws Exception {
        IntStream.range(0, 20).forEach(number -> database.createCollection("c" + number));
        items.insertOne(json("{}"));
        try (Connection holder = POSTGRES.begin("SELECT FROM " + table)) {
            CompletableFuture<BsonDocument> reply = start(database, "{dropDatabase: 1}");
            Programs.await("a part has committed", () -> tables().size() <= 16);
            holder.commit();
            assertReply("{dropped: '" + database.getName() + "'}", reply);
        }
        assertEquals(List.of(), tables());
    }

    @Test
    @Tag("long")
    void when_a_database_has_600_collections_then_it_can_be_listed_measured_and_dropped() {
        for (int number = 0; number < 600; number++) {
            database.getCollection("c" + number).createIndex(json("{a: 1}"), new IndexOptions().unique(true));
        }
        assertEquals(600, all(database.listCollections()).size());
        assertEquals(600, database.runCommand(json("{dbStats: 1}")).getInteger("collections"));
        assertFalse(all(CLIENT.listDatabases()).isEmpty());
        database.drop();
        assertEquals(List.of(), tables());
    }
}
