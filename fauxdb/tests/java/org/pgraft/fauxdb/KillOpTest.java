package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.mongodb.client.MongoClient;
import com.mongodb.client.MongoClients;
import com.mongodb.client.MongoCursor;
import com.mongodb.client.MongoDatabase;
import java.io.IOException;
import java.net.Socket;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.bson.BsonArray;
import org.bson.BsonDocument;
import org.junit.jupiter.api.Test;
import org.pgraft.fauxdb.harness.Programs;
import org.pgraft.fauxdb.harness.Wire;

/** {@code currentOp} shows the commands of a user. {@code killOp} and {@code maxTimeMS} end them. */
final class KillOpTest extends WithSlowCommands {
    private static final int INTERRUPTED = 11601;
    private static final int EXPIRED = 50;

    private List<Socket> occupyAllConnections() throws IOException {
        closeGate(1);
        List<Socket> clients = new ArrayList<>();
        for (int i = 0; i < CONNECTIONS; i++) {
            clients.add(start("{find: 'items', comment: " + i + "}"));
        }
        awaitAtGate(CONNECTIONS);
        return clients;
    }

    @Test
    void when_all_threads_and_connections_are_busy_then_a_new_client_sees_and_ends_commands() throws IOException {
        List<Socket> running = occupyAllConnections();
        Socket queued = start("{insert: 'items', documents: [{_id: 'queued'}]}");
        BsonDocument insert = awaitOperations(1, "{op: 'insert'}").get(0);
        assertEquals(json("{name: 'execution'}"), insert.get("currentQueue"));

        try (MongoClient client = INSTANCE.connect()) {
            MongoDatabase operator = client.getDatabase("admin");
            operator.runCommand(json("{buildInfo: 1}"));
            operator.runCommand(json("{serverStatus: 1}"));
            kill(operator, insert);
            assertEquals(INTERRUPTED, outcome(queued));

            kill(
                    operator,
                    operator.aggregate(
                                    pipeline("{$currentOp: {allUsers: true}}, {$match: {'command.comment': 3}}"),
                                    BsonDocument.class)
                            .first());
            assertEquals(INTERRUPTED, outcome(running.remove(3)));
        }
        openGate();
        for (Socket other : running) {
            assertEquals(0, outcome(other));
        }
        assertEquals(0, items.countDocuments(json("{_id: 'queued'}")));
    }

    @Test
    void when_a_time_limit_expires_in_a_queue_or_in_an_expression_then_the_command_ends() throws IOException {
        assertEquals(EXPIRED, outcome(start(SLOW_PIPELINE.replace("cursor", "maxTimeMS: 100, cursor"))));
        occupyAllConnections();
        assertEquals(EXPIRED, outcome(start("{count: 'items', maxTimeMS: 1}")));
        assertEquals(2, outcome(start("{count: 'items', maxTimeMS: -1}")));
    }

    @Test
    void when_a_command_waits_for_a_connection_or_for_its_transaction_then_it_can_be_killed() throws IOException {
        closeGate(1);
        // Transactions have their own threads, and this user can have four.
        String begin = "{find: 'items', startTransaction: true, " + transaction + "}";
        for (int i = 0; i < CONNECTIONS / 2; i++) {
            start(begin.replace("id: '", "id: '" + i));
            start(SLOW_FIND);
        }
        awaitAtGate(CONNECTIONS);
        for (String command : List.of(begin, "{count: 'items'}")) {
            Socket waiting = start(command.replaceFirst(", |}", ", comment: 'waits'$0"));
            kill("{'command.comment': 'waits', currentQueue: null}");
            assertEquals(INTERRUPTED, outcome(waiting));
        }
        disconnectAll();
        awaitMetric("transactions", 0);
    }

    @Test
    void when_a_write_is_killed_before_its_commit_then_it_fails_and_changes_nothing() throws IOException, SQLException {
        String update = "{q: {_id: 'first'}, u: [{$set: {x: " + ENDLESS + "}}]}";
        for (String write : List.of(
                "{update: 'items', updates: [" + update + "]}",
                "{update: 'items', ordered: false, updates: [" + update + ", {q: {}, u: {x: 1}}]}",
                "{update: 'items', updates: [" + update + "], lsid: {id: 'killed'}, txnNumber: NumberLong(1)}",
                "{aggregate: 'items', pipeline: [{$set: {x: " + ENDLESS + "}}, {$out: 'items'}], cursor: {}}")) {
            Socket client = start(write);
            awaitMetric("postgres_connections_in_use", 1);
            kill("{}");
            assertEquals(INTERRUPTED, outcome(client), write);
        }
        try (Connection lock = lock(table)) {
            for (String write : List.of(
                    "{insert: 'items', documents: [{}]}",
                    "{createIndexes: 'items', indexes: [{key: {x: 1}, name: 'x'}]}",
                    "{drop: 'items'}")) {
                Socket client = start(write);
                kill("{}");
                assertEquals(INTERRUPTED, outcome(client), write);
            }
            lock.rollback();
        }
        assertEquals(documents("{_id: 'first'}"), all(items.find()));
        assertEquals(1, all(items.listIndexes()).size());
    }

    @Test
    void when_a_write_in_parts_is_killed_then_its_error_counts_the_changes_that_remain() throws Exception {
        // The document with a string as its _id comes last.
        items.insertMany(numbered(2, "n: 0"));
        try (Connection holder = lockFirstDocument()) {
            Socket waits = start("{update: 'items', updates: [{q: {}, u: {$inc: {n: 1}}, multi: true}]}");
            Programs.await("a part has committed", () -> items.countDocuments(json("{n: 1}")) == 2);
            assertKilled(waits, 2);
            holder.commit();
        }
        // This makes the first statement long enough for a part.
        POSTGRES.sql("CREATE FUNCTION " + table + "() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN"
                + " PERFORM pg_sleep(0.06); RETURN NULL; END $$;"
                + " CREATE TRIGGER slow AFTER UPDATE ON " + table + " EXECUTE FUNCTION " + table + "();"
                + " ALTER TABLE " + table + " ENABLE ALWAYS TRIGGER slow");
        Socket computes = start("{update: 'items', updates: [{q: {_id: 0}, u: {$inc: {n: 1}}},"
                + " {q: {}, u: [{$set: {x: " + ENDLESS + "}}], multi: true}]}");
        Programs.await("a part has committed", () -> items.countDocuments(json("{n: 2}")) == 1);
        assertKilled(computes, 1);
        assertEquals(documents("{_id: 0, n: 2}", "{_id: 1, n: 1}", "{_id: 'first'}"), all(items.find()));
    }

    private void assertKilled(Socket client, int changed) throws IOException {
        kill("{}");
        BsonDocument reply = Wire.reply(client);
        assertEquals(INTERRUPTED, reply.getInt32("code").getValue());
        assertTrue(reply.getString("errmsg").getValue().contains("at least " + changed + " documents"), reply::toJson);
    }

    @Test
    void when_a_write_is_killed_during_its_commit_then_it_succeeds() throws IOException {
        closeGateForCommits();
        run("{insert: 'items', documents: [{}], startTransaction: true, " + transaction + "}");
        List<Socket> clients = List.of(
                start("{commitTransaction: 1, " + transaction + "}"),
                start("{insert: 'items', documents: [{}]}"),
                start("{update: 'items', updates: [{q: {_id: 1}, u: {a: 1}, upsert: true}], maxTimeMS: 900000,"
                        + " lsid: {id: 'commits'}, txnNumber: NumberLong(1)}"));
        awaitAtGate(3);

        awaitOperations(3, "{}").forEach(write -> kill(admin, write));
        // A read that is killed after them also ends after them.
        Socket reader = start(SLOW_PIPELINE);
        kill("{'command.aggregate': 'items'}");
        assertEquals(INTERRUPTED, outcome(reader));
        awaitOperations(3, "{killPending: true}");
        openGate();

        for (Socket client : clients) {
            assertEquals(0, outcome(client));
        }
        assertEquals(4, items.countDocuments());
    }

    @Test
    void when_a_retry_is_killed_then_it_does_not_deny_the_commit_of_its_first_attempt() throws IOException {
        String write = "{insert: 'items', documents: [{}], lsid: {id: 'retried'}, txnNumber: NumberLong(1)}";
        String commit = "{commitTransaction: 1, " + transaction + "}";
        run(write);
        run("{insert: 'items', documents: [{}], startTransaction: true, " + transaction + "}");
        run(commit);
        occupyAllConnections();

        Socket killed = start(write);
        kill("{op: 'insert'}");
        for (Socket retry : List.of(killed, start(write.replace("lsid", "maxTimeMS: 1, lsid")))) {
            // A driver then reports the error of the first attempt.
            assertEquals(
                    BsonArray.parse("['NoWritesPerformed']"), Wire.reply(retry).get("errorLabels"));
        }
        Socket committing = start(commit);
        kill("{'command.commitTransaction': 1}");
        openGate();
        assertEquals(0, outcome(committing));
    }

    @Test
    void when_a_command_of_a_transaction_is_killed_then_the_transaction_aborts() throws IOException {
        run("{insert: 'items', documents: [{}], startTransaction: true, " + transaction + "}");
        Socket client = start(SLOW_PIPELINE.replace("cursor", transaction + ", cursor"));
        kill("{}");
        assertEquals(INTERRUPTED, outcome(client));
        assertEquals(251, outcome(start("{commitTransaction: 1, " + transaction + "}")));
    }

    @Test
    void when_a_getmore_is_killed_while_it_waits_for_documents_then_its_cursor_is_closed() throws IOException {
        run("{create: 'log', capped: true, size: 1000}");
        run("{insert: 'log', documents: [{}]}");
        POSTGRES.sql("SELECT fauxdb.enable_change_streams()");
        try {
            for (String open : List.of(
                    "{find: 'log', tailable: true, awaitData: true}",
                    "{aggregate: 'log', pipeline: [{$changeStream: {}}], cursor: {}}")) {
                String getMore = getMore(run(open), ", maxTimeMS: 600000");
                Socket client = start(getMore);
                kill("{op: 'getmore', ns: /log$/}");
                assertEquals(INTERRUPTED, outcome(client), open);
                assertEquals(43, outcome(start(getMore)), open);
            }
        } finally {
            POSTGRES.sql("SELECT fauxdb.disable_change_streams()");
        }
    }

    @Test
    void when_a_command_is_killed_while_it_moves_another_cursor_to_a_file_then_that_one_is_complete()
            throws IOException {
        items.deleteMany(json("{}"));
        items.insertMany(numbered(1000, "a: 1"));
        items.deleteOne(json("{_id: 600}"));
        closeGate(600);
        try (MongoCursor<BsonDocument> cursor =
                itemsOnInstance.find().sort(json("{_id: 1}")).batchSize(50).cursor()) {
            Socket drop = start("{drop: 'items'}");
            awaitAtGate(1);
            kill("{'command.drop': 'items'}");
            openGate();
            assertEquals(INTERRUPTED, outcome(drop));

            for (int id = 0; id < 1000; id++) {
                assertEquals(id, cursor.next().getInt32("_id").getValue());
            }
            assertFalse(cursor.hasNext());
        }
    }

    @Test
    void when_statements_are_canceled_as_they_end_then_the_next_ones_are_not() throws IOException {
        POSTGRES.sql("ALTER TABLE " + table + " ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;"
                + " CREATE POLICY slow ON " + table + " USING (pg_sleep(0.003) IS NOT NULL)");
        try (Socket client = Wire.connect(INSTANCE)) {
            for (int i = 0; i < 60; i++) {
                for (String limit : List.of(", maxTimeMS: " + (1 + i % 6), "")) {
                    client.getOutputStream()
                            .write(Wire.message(database.getName(), json("{count: 'items'" + limit + "}")));
                    int code = outcome(client);
                    assertTrue(code == 0 || (code == EXPIRED && !limit.isEmpty()), code + limit);
                }
            }
        }
    }

    @Test
    void when_a_command_belongs_to_another_user_then_it_is_neither_shown_nor_killed() throws SQLException {
        secrets.insertOne(json("{}"));
        MongoDatabase asVictim = victimClient.getDatabase("admin");
        MongoDatabase asEvil = evilClient.getDatabase("admin");
        try (Connection lock = lock(victim + ".c");
                MongoClient anonymous = MongoClients.create(SERVER.uri())) {
            CompletableFuture<Long> count = CompletableFuture.supplyAsync(secrets::estimatedDocumentCount);
            String counting = "'command.count': 'c'";
            Programs.await(
                    "the count runs", () -> !operations(asVictim, counting).isEmpty());
            BsonDocument operation = operations(asVictim, counting).get(0);

            assertEquals(1, operations(asEvil, "$all: true").size());
            assertEquals(
                    1,
                    all(asEvil.aggregate(pipeline("{$currentOp: {allUsers: true}}")))
                            .size());
            kill(asEvil, operation);
            assertEquals(13, code(() -> operations(anonymous.getDatabase("admin"), counting)));
            assertEquals(13, code(() -> kill(anonymous.getDatabase("admin"), operation)));

            assertEquals(List.of(), operations(asVictim, "killPending: true"));
            lock.rollback();
            assertEquals(1, count.join());
        }
    }

    @Test
    void when_a_user_loses_its_login_then_its_commands_end() {
        own.insertOne(json("{}"));
        CompletableFuture<?> pipeline = CompletableFuture.runAsync(
                () -> evilClient.getDatabase(evil).runCommand(json(SLOW_PIPELINE.replace("items", "c"))));
        Programs.await(
                "the pipeline computes",
                () -> !operations(evilClient.getDatabase("admin"), "'command.aggregate': 'c', secs_running: {$gt: 0}")
                        .isEmpty());

        asAdministrator("ALTER ROLE EVIL NOLOGIN");

        Programs.await("the pipeline has failed", pipeline::isCompletedExceptionally);
    }

    @Test
    void when_a_command_runs_then_its_description_has_the_fields_of_mongodb() throws IOException, SQLException {
        try (Connection lock = lock(table)) {
            CompletableFuture<?> delete = CompletableFuture.runAsync(() -> itemsOnInstance.deleteMany(json("{a: 7}")));
            start("{count: 'items', query: {a: '" + "x".repeat(5 << 20) + "'}, comment: 'large'}");
            start("{count: 'items', query: " + "{a: ".repeat(199) + "1" + "}".repeat(200));
            awaitOperations(3, "{}");

            BsonDocument shown = awaitOperations(1, "{op: 'remove', 'command.deletes.q.a': 7}")
                    .get(0);
            assertEquals(table, shown.getString("ns").getValue());
            assertTrue(shown.getBoolean("active").getValue() && shown.isInt32("opid") && shown.isString("client"));
            assertTrue(shown.isInt64("secs_running") && shown.isInt64("microsecs_running"));
            String text = awaitOperations(1, "{'command.comment': 'large'}")
                    .get(0)
                    .getDocument("command")
                    .getString("$truncated")
                    .getValue();
            assertTrue(text.startsWith("{\"count\": \"items\"") && text.length() < 1 << 20);
            lock.rollback();
            delete.join();
        }
    }

    @Test
    void when_a_request_is_invalid_then_it_fails_as_in_mongodb() {
        Map.of(
                        "{killOp: 1}", 4,
                        "{killOp: 1, op: 'a'}", 14,
                        "{killOp: 1, op: 1.5}", 2,
                        "{killOp: 1, op: 99999999999}", 26823,
                        "{currentOp: 1, $other: 1}", 2,
                        "{aggregate: 'c', pipeline: [{$currentOp: {}}], cursor: {}}", 73,
                        "{aggregate: 1, pipeline: [{$documents: []}, {$currentOp: {}}], cursor: {}}", 40602,
                        "{aggregate: 1, pipeline: [{$currentOp: {idleCursors: true}}], cursor: {}}", 115,
                        "{aggregate: 1, pipeline: [{$currentOp: {}}, {$unionWith: 'c'}], cursor: {}}", 115)
                .forEach((command, code) -> assertEquals(code, code(() -> admin.runCommand(json(command))), command));
        assertEquals(13, code(() -> database.runCommand(json("{currentOp: 1}"))));
        assertEquals(13, code(() -> database.runCommand(json("{killOp: 1, op: 1}"))));
    }
}
