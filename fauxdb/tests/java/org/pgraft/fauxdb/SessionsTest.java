package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.mongodb.MongoException;
import com.mongodb.client.ClientSession;
import com.mongodb.client.MongoCollection;
import com.mongodb.client.MongoCursor;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.bson.BsonDocument;
import org.junit.jupiter.api.Test;
import org.pgraft.fauxdb.harness.Programs;
import org.pgraft.fauxdb.harness.WithServer;

/** Transactions, retried writes and cursors. */
final class SessionsTest extends WithServer {
    private final MongoCollection<BsonDocument> orders = database.getCollection("orders", BsonDocument.class);

    private static void failOnce(String point, String data) {
        CLIENT.getDatabase("admin")
                .runCommand(json("{configureFailPoint: '" + point + "', mode: {times: 1}, data: {" + data + "}}"));
    }

    @Test
    void when_a_transaction_changes_two_collections_then_it_changes_both_or_neither() {
        items.insertOne(json("{_id: 1, stock: 5}"));
        try (ClientSession session = CLIENT.startSession()) {
            for (boolean commit : List.of(false, true)) {
                session.startTransaction();
                items.updateOne(session, json("{}"), json("{$inc: {stock: -1}}"));
                orders.insertOne(session, json("{_id: 1}"));
                assertEquals(1, orders.countDocuments(session));
                assertEquals(
                        List.of(json("{_id: 1, stock: 5}"), 0L),
                        List.of(items.find().first(), orders.countDocuments()));
                (commit ? (Runnable) session::commitTransaction : (Runnable) session::abortTransaction).run();
            }
        }
        assertEquals(
                List.of(json("{_id: 1, stock: 4}"), 1L), List.of(items.find().first(), orders.countDocuments()));
    }

    @Test
    void when_a_write_conflicts_then_the_transaction_keeps_its_snapshot_and_must_be_repeated() {
        items.insertOne(json("{_id: 1, n: 0}"));
        try (ClientSession session = CLIENT.startSession()) {
            session.startTransaction();
            items.find(session).first();
            items.updateOne(json("{}"), json("{$set: {n: 1}}"));
            assertEquals(json("{_id: 1, n: 0}"), items.find(session).first());
            assertTrue(assertThrows(
                            MongoException.class, () -> items.updateOne(session, json("{}"), json("{$set: {n: 2}}")))
                    .hasErrorLabel("TransientTransactionError"));
            assertEquals(251, code(session::commitTransaction));
        }
    }

    @Test
    void when_there_are_more_transactions_than_connections_then_all_commit() {
        items.insertMany(numbered(4, "n: 0"));
        Programs.inParallel(16, client -> {
            try (ClientSession session = CLIENT.startSession()) {
                session.withTransaction(() -> {
                    int read = items.find(session, json("{_id: " + client % 4 + "}"))
                            .first()
                            .getInt32("n")
                            .getValue();
                    return items.updateOne(
                            session, json("{_id: " + client % 4 + "}"), json("{$set: {n: " + (read + 1) + "}}"));
                });
            }
        });
        assertEquals(numbered(4, "n: 4"), all(items.find()));
    }

    @Test
    void when_the_reply_to_a_write_is_lost_then_the_write_is_not_executed_twice() {
        failOnce("onPrimaryTransactionalWrite", "");
        items.insertOne(json("{_id: 1, n: 0}"));
        failOnce("onPrimaryTransactionalWrite", "");
        assertEquals(1, items.updateOne(json("{n: 0}"), json("{$inc: {n: 1}}")).getModifiedCount());
        failOnce("onPrimaryTransactionalWrite", "");
        assertEquals(json("{_id: 1, n: 1}"), items.findOneAndUpdate(json("{}"), json("{$inc: {n: 1}}")));
        try (ClientSession session = CLIENT.startSession()) {
            failOnce(
                    "failCommand",
                    "failCommands: ['commitTransaction'], writeConcernError: {code: 91, errmsg: 'shutdown'}");
            session.withTransaction(() -> items.updateOne(session, json("{}"), json("{$inc: {n: 1}}")));
        }
        assertEquals(documents("{_id: 1, n: 3}"), all(items.find()));
    }

    @Test
    void when_there_are_more_cursors_than_connections_then_they_keep_snapshots_and_block_nothing() {
        List<BsonDocument> stored = numbered(600, "text: '" + "x".repeat(500) + "'");
        items.insertMany(stored);
        List<MongoCursor<BsonDocument>> cursors = IntStream.range(0, 20)
                .mapToObj(i -> items.find().batchSize(100).cursor())
                .toList();
        items.deleteMany(json("{_id: {$gt: 300}}"));
        items.drop();
        for (MongoCursor<BsonDocument> cursor : cursors) {
            assertEquals(
                    stored,
                    Stream.generate(cursor::tryNext).takeWhile(Objects::nonNull).toList());
        }
    }

    @Test
    void when_a_client_uses_a_cursor_then_only_the_requested_rows_are_read_from_postgresql() {
        items.insertMany(numbered(2000, "n: 1"));
        // This row makes a reader fail.
        POSTGRES.sql("UPDATE " + table + " SET doc = doc || '{\"n\": 1e9999}' WHERE doc->'_id' = '1999'");
        try (MongoCursor<BsonDocument> cursor = items.aggregate(pipeline("{$set: {m: 2}}, {$unwind: '$n'}"))
                .batchSize(100)
                .cursor()) {
            IntStream.range(0, 1000).forEach(i -> cursor.next());
            assertEquals(22, code(() -> cursor.forEachRemaining(document -> {})));
        }
    }

    @Test
    void when_a_stage_needs_all_documents_then_it_has_a_memory_limit() {
        items.insertMany(numbered(1000, "text: '" + "x".repeat(10_000) + "'"));
        for (String stages : List.of(
                "{$set: {a: 1}}, {$sort: {a: 1}}",
                "{$group: {_id: null, all: {$push: '$text'}}}",
                "{$facet: {a: [{$count: 'n'}]}}")) {
            assertEquals(
                    292,
                    code(() -> items.aggregate(pipeline(stages))
                            .allowDiskUse(false)
                            .first()),
                    stages);
        }
        assertEquals(
                999,
                items.aggregate(pipeline("{$set: {a: '$_id'}}, {$sort: {a: -1}}, {$limit: 5}"))
                        .first()
                        .getInt32("a")
                        .getValue());
        assertEquals(1000, all(items.aggregate(pipeline("{$sort: {text: 1}}"))).size());
    }

    @Test
    void when_a_drop_waits_for_a_transaction_then_others_can_read() {
        items.insertOne(json("{_id: 1}"));
        try (ClientSession session = CLIENT.startSession()) {
            session.startTransaction();
            items.find(session).first();
            CompletableFuture<Void> drop = CompletableFuture.runAsync(items::drop);
            Programs.await(
                    "the drop waits",
                    () -> !POSTGRES.sql("SELECT 1 FROM pg_locks WHERE NOT granted")
                            .isEmpty());
            assertEquals(
                    json("{_id: 1}"), items.find().maxTime(20, TimeUnit.SECONDS).first());
            session.commitTransaction();
            drop.join();
        }
    }

    @Test
    void when_a_query_waits_for_a_lock_then_its_time_limit_ends_it() throws SQLException {
        items.insertOne(json("{}"));
        try (Connection connection = POSTGRES.connect()) {
            connection.setAutoCommit(false);
            connection.createStatement().execute("LOCK " + table);
            assertEquals(
                    50,
                    code(() -> items.find().maxTime(100, TimeUnit.MILLISECONDS).first()));
        }
    }
}
