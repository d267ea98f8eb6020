package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTimeoutPreemptively;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.mongodb.MongoException;
import com.mongodb.MongoNamespace;
import com.mongodb.client.ClientSession;
import com.mongodb.client.MongoClient;
import com.mongodb.client.MongoClients;
import com.mongodb.client.MongoCollection;
import com.mongodb.client.MongoCursor;
import com.mongodb.client.model.RenameCollectionOptions;
import com.mongodb.client.model.changestream.FullDocument;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.bson.BsonArray;
import org.bson.BsonDocument;
import org.bson.BsonInt32;
import org.bson.BsonTimestamp;
import org.junit.jupiter.api.Test;
import org.pgraft.fauxdb.harness.Examples;
import org.pgraft.fauxdb.harness.Programs;

/** Applications watch collections, and get each change once and in the order of the commits. */
final class ChangeStreamsTest extends WithChangeStreams {
    /** Lets the ordering of changes wait until the transaction of the connection ends. */
    private void holdUpOrdering(Connection holder) throws SQLException {
        holder.setAutoCommit(false);
        holder.createStatement().execute("SELECT FROM fauxdb.change_log FOR NO KEY UPDATE");
        database.getCollection("other", BsonDocument.class).insertOne(json("{_id: 1}"));
        Programs.await(
                "the ordering waits",
                () -> !POSTGRES.sql("SELECT pid FROM pg_locks WHERE NOT granted")
                        .isEmpty());
    }

    @Test
    void when_a_stream_has_started_then_it_has_the_later_changes_with_their_exact_types() {
        items.insertOne(json("{_id: 0}"));
        try (MongoCursor<BsonDocument> stream = open(items.watch())) {
            items.insertOne(json("{_id: NumberLong(1), price: 2.0, old: 1, tags: ['a'], size: {w: 1, h: 1}}"));
            items.updateOne(
                    json("{_id: 1}"), json("{$set: {price: 2, 'size.h': 3}, $unset: {old: 1}, $push: {tags: 'b'}}"));
            items.updateOne(json("{_id: 1}"), json("{$set: {price: 2}}"));
            items.replaceOne(json("{_id: 1}"), json("{z: 1, a: 2}"));
            items.deleteMany(json("{z: 1}"));

            String key = "documentKey: {_id: NumberLong(1)}";
            assertNext(
                    "{operationType: 'insert', " + key
                            + ", fullDocument: {_id: NumberLong(1), price: 2.0, old: 1, tags: ['a'], size: {w: 1, h:"
                            + " 1}}}",
                    stream);
            assertNext(
                    "{operationType: 'update', " + key
                            + ", updateDescription: {updatedFields: {price: 2, 'tags.1': 'b', 'size.h': 3},"
                            + " removedFields: ['old'], truncatedArrays: []}}",
                    stream);
            assertNext(
                    "{operationType: 'replace', " + key + ", fullDocument: {_id: NumberLong(1), z: 1, a: 2}}", stream);
            assertNext("{operationType: 'delete', " + key + "}", stream);
        }
    }

    @Test
    void when_sql_changes_documents_then_the_stream_has_these_events() {
        try (MongoCursor<BsonDocument> stream = open(items.watch())) {
            items.insertOne(json("{_id: 1}"));
            POSTGRES.sql("UPDATE " + table + " SET doc = doc; UPDATE " + table + " SET doc = doc || '{\"n\": 1}'");
            POSTGRES.sql("UPDATE " + table + " SET doc = '{\"_id\": 2}'; TRUNCATE " + table);
            assertEquals("insert 1", summary(stream, 1));
            assertNext("{operationType: 'replace', documentKey: {_id: 1}, fullDocument: {_id: 1, n: 1}}", stream);
            assertEquals("delete 1, insert 2, drop items, invalidate", summary(stream, 4));
        }
    }

    @Test
    void when_transactions_overlap_then_events_are_in_commit_order_and_aborted_ones_are_missing() throws SQLException {
        database.createCollection("items");
        try (MongoCursor<BsonDocument> stream = open(items.watch());
                Connection slow = POSTGRES.connect();
                ClientSession aborted = CLIENT.startSession()) {
            slow.setAutoCommit(false);
            slow.createStatement().execute("INSERT INTO " + table + " VALUES ('{\"_id\": 1}')");
            aborted.startTransaction();
            items.insertOne(aborted, json("{_id: 9}"));
            items.insertOne(json("{_id: 2}"));
            assertEquals("insert 2", summary(stream, 1));

            aborted.abortTransaction();
            items.insertOne(json("{_id: 3}"));
            slow.createStatement().execute("DELETE FROM " + table + " WHERE doc->'_id' = '3'");
            slow.commit();
            assertEquals("insert 3, insert 1, delete 3", summary(stream, 3));
        }
    }

    @Test
    void when_a_transaction_has_several_changes_then_their_events_are_next_to_each_other() throws SQLException {
        database.createCollection("items");
        try (MongoCursor<BsonDocument> stream = open(items.watch());
                Connection holder = POSTGRES.connect();
                ClientSession session = CLIENT.startSession()) {
            holdUpOrdering(holder);
            session.startTransaction();
            items.insertOne(session, json("{_id: 1}"));
            items.insertOne(json("{_id: 2}"));
            items.insertOne(session, json("{_id: 3}"));
            session.commitTransaction();
            holder.commit();
            assertEquals("insert 2, insert 1, insert 3", summary(stream, 3));
        }
    }

    @Test
    void when_a_rename_replaces_a_collection_then_the_drop_comes_first() {
        MongoCollection<BsonDocument> old = database.getCollection("old", BsonDocument.class);
        old.insertOne(json("{_id: 1}"));
        items.insertOne(json("{_id: 2}"));
        try (MongoCursor<BsonDocument> stream = open(database.watch())) {
            items.renameCollection(old.getNamespace(), new RenameCollectionOptions().dropTarget(true));
            assertEquals("drop old", summary(stream, 1));
            assertNext("{operationType: 'rename', to: {db: '" + database.getName() + "', coll: 'old'}}", stream);
        }
    }

    @Test
    void when_a_copy_follows_the_events_of_concurrent_writers_then_it_equals_the_collection() {
        MongoCollection<BsonDocument> copy =
                CLIENT.getDatabase(database.getName() + "copy").getCollection("items", BsonDocument.class);
        BsonDocument token;
        try (MongoCursor<BsonDocument> stream = open(items.watch())) {
            items.insertOne(json("{_id: 'first'}"));
            token = next(stream).getDocument("_id");
        }
        copy.insertOne(json("{_id: 'first'}"));
        Programs.inParallel(4, writer -> {
            Examples examples = new Examples(writer);
            for (int i = 0; i < 120; i++) {
                BsonDocument id = json("{_id: " + i % 5 + "}");
                database.runCommand(
                        i % 23 == writer
                                ? json("{delete: 'items'}")
                                        .append(
                                                "deletes",
                                                new BsonArray(List.of(
                                                        json("{limit: 1}").append("q", id))))
                                : json("{update: 'items'}")
                                        .append(
                                                "updates",
                                                new BsonArray(List.of(json("{upsert: true}")
                                                        .append("q", id)
                                                        .append(
                                                                "u",
                                                                i % 7 == writer
                                                                        ? examples.document(i % 5)
                                                                        : examples.update())))));
            }
        });
        items.insertOne(json("{_id: 'last'}"));

        // The reader starts a new stream after every few events.
        while (copy.countDocuments(json("{_id: 'last'}")) == 0) {
            try (MongoCursor<BsonDocument> stream =
                    open(items.watch().resumeAfter(token).batchSize(7))) {
                for (int i = 0; i < 30 && copy.countDocuments(json("{_id: 'last'}")) == 0; i++) {
                    BsonDocument event = next(stream);
                    apply(event, copy);
                    assertTrue(event.getDocument("_id").getString("_data").compareTo(token.getString("_data")) > 0);
                    token = event.getDocument("_id");
                }
            }
        }
        assertEquals(all(items.find()), all(copy.find()));
    }

    /** Fails if an event is missing, repeated or out of order. */
    private static void apply(BsonDocument event, MongoCollection<BsonDocument> copy) {
        BsonDocument key = event.getDocument("documentKey");
        switch (event.getString("operationType").getValue()) {
            case "insert" -> copy.insertOne(event.getDocument("fullDocument"));
            case "replace" ->
                assertEquals(
                        1,
                        copy.replaceOne(key, event.getDocument("fullDocument")).getModifiedCount());
            case "delete" -> assertEquals(1, copy.deleteOne(key).getDeletedCount());
            default -> {
                BsonDocument description = event.getDocument("updateDescription");
                description
                        .getArray("removedFields")
                        .forEach(path -> assertEquals(
                                1,
                                copy.updateOne(
                                                key,
                                                new BsonDocument(
                                                        "$unset",
                                                        new BsonDocument(
                                                                path.asString().getValue(), path)))
                                        .getModifiedCount()));
                description
                        .getDocument("updatedFields")
                        .forEach((path, value) -> assertEquals(
                                1,
                                copy.updateOne(key, new BsonDocument("$set", new BsonDocument(path, value)))
                                        .getModifiedCount()));
            }
        }
    }

    @Test
    void when_a_stream_has_a_pipeline_then_it_selects_events_and_can_see_the_current_document() {
        items.insertMany(documents("{_id: 1, state: 'new'}", "{_id: 2, state: 'new'}"));
        try (MongoCursor<BsonDocument> stream =
                open(items.watch(pipeline("{$match: {'fullDocument.state': 'paid'}}, {$project: {fullDocument: 1}}"))
                        .fullDocument(FullDocument.UPDATE_LOOKUP))) {
            items.updateOne(json("{_id: 1}"), json("{$set: {state: 'lost'}}"));
            items.updateOne(json("{_id: 2}"), json("{$set: {state: 'paid'}}"));
            assertNext("{fullDocument: {_id: 2, state: 'paid'}}", stream);
        }
        try (MongoCursor<BsonDocument> stream = open(items.watch().fullDocument(FullDocument.UPDATE_LOOKUP))) {
            items.updateOne(json("{_id: 1}"), json("{$set: {state: 'found'}}"));
            POSTGRES.sql("UPDATE " + table + " SET bson = 'not BSON'");
            assertTrue(next(stream).keySet().containsAll(List.of("documentKey", "updateDescription", "fauxdbError")));
        }
        assertEquals(20, code(() -> open(items.watch(pipeline("{$limit: 1}")))));
        assertEquals(260, code(() -> open(items.watch().resumeAfter(json("{_data: 'x'}")))));
    }

    @Test
    void when_a_collection_or_database_is_dropped_or_renamed_then_its_streams_end() {
        String longName = "n".repeat(100);
        try (MongoCursor<BsonDocument> one = open(items.watch());
                MongoCursor<BsonDocument> all = open(database.watch())) {
            items.insertOne(json("{_id: 1}"));
            items.renameCollection(new MongoNamespace(database.getName(), longName));
            database.getCollection(longName, BsonDocument.class).insertOne(json("{_id: 2}"));
            database.drop();
            assertEquals("insert 1, rename items", summary(one, 2));
            BsonDocument end = next(one).getDocument("_id");
            assertEquals(
                    "insert 1, rename items, insert 2, drop " + longName + ", dropDatabase, invalidate",
                    summary(all, 6));

            items.insertOne(json("{_id: 3}"));
            assertEquals(260, code(() -> open(items.watch().resumeAfter(end))));
            try (MongoCursor<BsonDocument> again = open(items.watch().startAfter(end))) {
                assertEquals("dropDatabase, invalidate", summary(again, 2));
            }
        }
    }

    @Test
    void when_the_ordering_began_before_a_write_then_a_stream_can_start_at_the_time_of_the_write() throws SQLException {
        BsonTimestamp time;
        try (Connection holder = POSTGRES.connect()) {
            holdUpOrdering(holder);
            time = database.runCommand(json("{insert: 'items', documents: [{_id: 1}]}"), BsonDocument.class)
                    .getTimestamp("operationTime");
        }
        try (MongoCursor<BsonDocument> stream = open(items.watch().startAtOperationTime(time))) {
            assertEquals("insert 1", summary(stream, 1));
        }
        assertEquals(286, code(() -> open(items.watch().startAtOperationTime(new BsonTimestamp(1, 1)))));
    }

    @Test
    void when_streams_wait_then_they_need_no_connection_and_get_their_event_before_the_wait_ends() {
        List<Long> ids = Stream.generate(() -> database.runCommand(
                                json("{aggregate: 'items', cursor: {}, pipeline: [{$changeStream: {}}]}"),
                                BsonDocument.class)
                        .getDocument("cursor")
                        .getInt64("id")
                        .getValue())
                .limit(40)
                .toList();
        // More streams than connections and threads. Without the event, each would wait for a minute and return
        // nothing.
        try (MongoClient impatient = MongoClients.create(FAUXDB.uri() + "?socketTimeoutMS=55000")) {
            AtomicInteger waiting = new AtomicInteger();
            Programs.inParallel(ids.size() + 1, number -> {
                if (number == ids.size()) {
                    Programs.await("all streams wait", () -> waiting.get() == ids.size());
                    items.insertOne(json("{_id: 1}"));
                } else {
                    waiting.incrementAndGet();
                    assertEquals(
                            1,
                            impatient
                                    .getDatabase(database.getName())
                                    .runCommand(
                                            json("{getMore: NumberLong('" + ids.get(number)
                                                    + "'), collection: 'items', maxTimeMS: 60000}"),
                                            BsonDocument.class)
                                    .getDocument("cursor")
                                    .getArray("nextBatch")
                                    .size());
                }
            });
        }
    }

    @Test
    void when_the_history_exceeds_its_limit_then_a_stream_fails_instead_of_skipping_changes() {
        BsonDocument token;
        try (MongoCursor<BsonDocument> stream = open(items.watch())) {
            items.insertOne(json("{_id: 'first'}"));
            token = next(stream).getDocument("_id");
        }
        // A position that this server has never assigned, as after a restore from a backup.
        assertEquals(286, code(() -> open(items.watch().resumeAfter(json("{_data: '7FFFFFFFFFFFFFFF01'}")))));

        POSTGRES.sql("SELECT fauxdb.enable_change_streams(max_size => '1 MB')");
        items.insertMany(numbered(3000, "text: '" + "x".repeat(1000) + "'"));
        Programs.await(
                "the history has at most 1 MB",
                () -> Integer.parseInt(POSTGRES.sql("SELECT count(*) FROM fauxdb.changes")
                                .get(0))
                        < 1000);
        assertEquals(286, code(() -> open(items.watch().resumeAfter(token))));

        POSTGRES.sql("SELECT fauxdb.enable_change_streams(max_age => '1 second')");
        Programs.await(
                "the history is empty",
                () -> POSTGRES.sql("SELECT count(*) FROM fauxdb.changes").equals(List.of("0")));
    }

    @Test
    void when_changes_are_not_recorded_then_a_stream_fails_and_names_the_remedy() {
        items.insertOne(json("{_id: 1}"));
        try (MongoCursor<BsonDocument> stream = open(items.watch())) {
            disable();
            assertEquals(40573, code(() -> next(stream)));
        }
        items.insertOne(json("{_id: 2}"));
        Programs.await(
                "the history is deleted",
                () -> POSTGRES.sql("SELECT count(*) FROM fauxdb.changes").equals(List.of("0")));
        assertTrue(assertThrows(MongoException.class, () -> open(items.watch()))
                .getMessage()
                .contains("fauxdb.enable_change_streams()"));

        enable();
        POSTGRES.sql("ALTER TABLE " + table + " DISABLE TRIGGER ALL");
        assertEquals(280, code(() -> open(database.watch())));
        enable();
        try (MongoCursor<BsonDocument> stream = open(database.watch())) {
            items.insertOne(json("{_id: 3}"));
            assertEquals("insert 3", summary(stream, 1));
        }
    }

    @Test
    void when_an_update_loses_a_race_then_it_does_not_describe_the_next_replacement() throws SQLException {
        items.insertMany(documents("{_id: 1, a: 1}", "{_id: 2}"));
        try (MongoCursor<BsonDocument> stream = open(items.watch());
                Connection rival = POSTGRES.connect()) {
            rival.setAutoCommit(false);
            rival.createStatement().execute("UPDATE " + table + " SET doc = '{\"_id\": 1}' WHERE doc->'_id' = '1'");
            CompletableFuture<?> batch = CompletableFuture.runAsync(() -> database.runCommand(json(
                    "{update: 'items', updates: [{q: {a: 1}, u: {$set: {ghost: 1}}}, {q: {_id: 2}, u: {b: 1}}]}")));
            Programs.await(
                    "the update waits",
                    () -> !POSTGRES.sql("SELECT pid FROM pg_locks WHERE NOT granted")
                            .isEmpty());
            rival.commit();
            batch.join();
            assertEquals("replace 1, replace 2", summary(stream, 2));
        }
    }

    @Test
    void when_an_update_is_large_or_a_document_is_unreadable_then_the_stream_continues() {
        String name = "n".repeat(50_000);
        BsonArray numbers = new BsonArray(Collections.nCopies(2000, new BsonInt32(0)));
        items.insertOne(json("{_id: 1}").append(name, numbers));
        try (MongoCursor<BsonDocument> stream = open(items.watch())) {
            items.updateOne(json("{_id: 1}"), json("{$inc: {'" + name + ".$[]': 1}}"));
            assertEquals(
                    Set.of(name),
                    next(stream)
                            .getDocument("updateDescription")
                            .getDocument("updatedFields")
                            .keySet());

            POSTGRES.sql("INSERT INTO " + table + " VALUES ('{\"_id\": 2}', 'not BSON'), ('{\"_id\": 3}', NULL)");
            assertEquals(
                    Set.of("_id", "operationType", "clusterTime", "ns", "fauxdbError"),
                    next(stream).keySet());
            assertEquals("insert 3", summary(stream, 1));
        }
    }

    @Test
    void when_the_history_is_from_a_dump_then_it_is_discarded() {
        try (MongoCursor<BsonDocument> stream = open(items.watch())) {
            items.insertOne(json("{_id: 1}"));
            assertEquals("insert 1", summary(stream, 1));
            POSTGRES.sql("UPDATE fauxdb.change_log SET origin = 'another server'");
            assertEquals(286, code(() -> next(stream)));
        }
        try (MongoCursor<BsonDocument> stream = open(items.watch())) {
            items.insertOne(json("{_id: 2}"));
            assertEquals("insert 2", summary(stream, 1));
        }
    }

    @Test
    void when_the_ordering_is_held_up_then_new_streams_do_not_hold_up_other_commands() throws SQLException {
        try (Connection holder = POSTGRES.connect()) {
            holdUpOrdering(holder);
            AtomicInteger started = new AtomicInteger();
            CompletableFuture<?> streams = CompletableFuture.runAsync(() -> Programs.inParallel(20, number -> {
                started.incrementAndGet();
                open(items.watch()).close();
            }));
            Programs.await("all streams are requested", () -> started.get() == 20);
            assertTimeoutPreemptively(
                    Duration.ofMinutes(1),
                    () -> IntStream.range(0, 100).forEach(i -> assertEquals(0, items.countDocuments())));
            holder.commit();
            streams.join();
        }
    }

    /**
     * Each change of the schema visits all plans of a session, and PostgreSQL never frees those of a trigger function.
     */
    @Test
    void when_a_session_writes_to_many_collections_then_it_keeps_only_two_plans_for_each() throws SQLException {
        int collections = 30;
        IntStream.range(0, collections).forEach(i -> database.createCollection("c" + i));
        try (Connection session = POSTGRES.connect()) {
            for (int i = 0; i < collections; i++) {
                session.createStatement()
                        .execute("INSERT INTO " + database.getName() + ".c" + i + " VALUES ('{\"_id\": 1}')");
            }
            ResultSet plans = session.createStatement()
                    .executeQuery("SELECT count(*) FROM pg_backend_memory_contexts WHERE name = 'CachedPlanSource'");
            plans.next();
            assertTrue(plans.getInt(1) < 3 * collections, plans.getInt(1) + " plans");
        }
    }
}
