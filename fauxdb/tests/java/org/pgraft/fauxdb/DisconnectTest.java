package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.net.Socket;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import org.bson.BsonDocument;
import org.junit.jupiter.api.Test;
import org.pgraft.fauxdb.harness.Programs;
import org.pgraft.fauxdb.harness.Wire;

/** A read ends when its client disconnects. A write does not. */
final class DisconnectTest extends WithSlowCommands {
    private static final String IN_USE = "postgres_connections_in_use";

    @Test
    void when_a_process_starts_slow_reads_and_exits_then_the_next_command_runs() throws IOException {
        database.getCollection("texts", BsonDocument.class)
                .insertOne(json("{text: [" + ("'" + "a".repeat(20) + "!', ").repeat(20_000) + "]}"));
        closeGate(1);
        start("{aggregate: 'texts', pipeline: [{$project: {x: " + ENDLESS + "}}], cursor: {}}");
        start("{count: 'texts', query: {text: /^(a+)+$/}}");
        awaitMetric(IN_USE, 2);
        for (int i = 0; i < 14; i++) {
            start(SLOW_FIND);
        }
        awaitAtGate(CONNECTIONS - 2);

        disconnectAll();

        awaitMetric(IN_USE, 0);
        awaitAtGate(0);
        assertEquals(0, outcome(start("{find: 'texts', projection: {_id: 1}, limit: 1}")));
    }

    @Test
    void when_a_client_disconnects_while_a_getmore_fetches_rows_then_its_cursor_ends() throws IOException {
        items.insertMany(numbered(500, "a: 1"));
        closeGate(500);
        Socket client = start(getMore(run(SLOW_FIND), ""));
        awaitAtGate(1);

        client.close();

        awaitMetric(IN_USE, 0);
    }

    @Test
    void when_a_client_disconnects_while_another_command_reads_its_cursor_then_that_one_continues() throws IOException {
        items.insertMany(numbered(500, "a: 1"));
        closeGate(500);
        String getMore = getMore(run(SLOW_FIND), "");
        // This moves the rest of the result to a file.
        Socket drop = start("{drop: 'items'}");
        awaitAtGate(1);
        Socket client = start(getMore);
        awaitOperations(1, "{op: 'getmore', currentQueue: null}");

        client.close();

        assertEquals(0, outcome(drop));
    }

    @Test
    void when_a_client_disconnects_during_a_read_in_a_transaction_then_the_transaction_aborts() throws IOException {
        closeGate(1);
        run("{insert: 'items', documents: [{_id: 2}], startTransaction: true, " + transaction + "}");
        Socket client = start("{find: 'items', " + transaction + "}");
        awaitAtGate(1);

        client.close();

        awaitMetric(IN_USE, 0);
        assertEquals(251, outcome(start("{commitTransaction: 1, " + transaction + "}")));
    }

    @Test
    void when_a_client_disconnects_while_its_getmore_waits_for_documents_then_its_cursor_ends() throws IOException {
        run("{create: 'log', capped: true, size: 1000}");
        run("{insert: 'log', documents: [{}]}");
        BsonDocument cursor = run("{find: 'log', tailable: true, awaitData: true}");
        Socket client = start(getMore(cursor, ", maxTimeMS: 600000"));
        awaitOperations(1, "{op: 'getmore'}");

        client.close();

        awaitOperations(0, "{}");
        assertEquals(43, outcome(start(getMore(cursor, ", maxTimeMS: 1"))));
    }

    @Test
    void when_a_client_disconnects_while_its_read_is_in_a_queue_then_its_transaction_aborts() throws IOException {
        items.insertMany(numbered(500, "a: 1"));
        closeGate(500);
        run("{insert: 'items', documents: [{}], startTransaction: true, " + transaction + "}");
        // These occupy all threads for open cursors and transactions.
        String getMore = getMore(run(SLOW_FIND), "");
        for (int i = 0; i < CONNECTIONS; i++) {
            start(getMore);
        }
        awaitOperations(CONNECTIONS, "{currentQueue: null}");
        Socket client = start("{find: 'items', " + transaction + "}");
        awaitOperations(1, "{op: 'query'}");

        client.close();

        awaitOperations(0, "{op: 'query'}");
        openGate();
        assertEquals(251, outcome(start("{commitTransaction: 1, " + transaction + "}")));
    }

    /** The first ones run alone, and the others in groups. */
    private List<Socket> startSmallFinds() throws IOException {
        List<Socket> clients = new ArrayList<>();
        for (int i = 0; i < Runtime.getRuntime().availableProcessors() + 10; i++) {
            clients.add(start("{find: 'items', filter: {_id: 'first'}, limit: 1}"));
        }
        return clients;
    }

    @Test
    void when_the_clients_of_a_group_disconnect_then_its_read_ends() throws IOException, SQLException {
        try (Connection lock = lock(table)) {
            int clients = startSmallFinds().size();
            awaitOperations(clients, "{}");

            disconnectAll();

            awaitOperations(0, "{}");
            awaitMetric(IN_USE, 0);
            lock.rollback();
        }
    }

    @Test
    void when_some_clients_of_a_group_disconnect_then_the_others_get_their_result() throws IOException, SQLException {
        try (Connection lock = lock(table)) {
            List<Socket> clients = startSmallFinds();
            awaitOperations(clients.size(), "{}");
            for (int i = 0; i < clients.size(); i += 2) {
                clients.get(i).close();
            }
            lock.rollback();
            for (int i = 1; i < clients.size(); i += 2) {
                assertEquals(
                        documents("{_id: 'first'}"),
                        Wire.reply(clients.get(i)).getDocument("cursor").getArray("firstBatch"));
            }
        }
    }

    @Test
    void when_a_client_disconnects_during_a_write_then_the_write_is_done() throws IOException {
        closeGate(1);
        start("{aggregate: 'items', pipeline: [{$out: 'copy'}], cursor: {}}");
        start("{aggregate: 'items', pipeline: [{$merge: 'merged'}], cursor: {}}");
        start("{update: 'items', updates: [{q: {_id: 1}, u: {$set: {done: true}}, multi: true}]}");
        awaitAtGate(3);

        disconnectAll();
        // A read that starts after these disconnects is canceled after them.
        Socket reader = start(SLOW_FIND);
        awaitAtGate(4);
        reader.close();
        awaitAtGate(3);
        openGate();

        awaitOperations(0, "{}");
        assertEquals(2, database.getCollection("copy").countDocuments());
        assertEquals(2, database.getCollection("merged").countDocuments());
        assertEquals(1, items.countDocuments(json("{done: true}")));
    }

    @Test
    void when_waiting_writes_lose_their_clients_then_only_the_one_with_a_committed_part_continues() throws Exception {
        items.insertOne(json("{_id: 0}"));
        try (Connection holder = lockFirstDocument()) {
            start("{update: 'items', updates: [{q: {}, u: {$inc: {n: 1}}, multi: true}]}");
            Programs.await("a part has committed", () -> items.countDocuments(json("{n: 1}")) == 1);
            start("{update: 'items', updates: [{q: {_id: 'first'}, u: {$inc: {n: 10}}, multi: true}]}");
            awaitOperations(2, "{}");
            disconnectAll();
            awaitOperations(1, "{}");
            holder.commit();
        }
        awaitOperations(0, "{}");
        assertEquals(2, items.countDocuments(json("{n: 1}")));
    }

    @Test
    void when_a_write_has_only_searched_and_waits_then_a_disconnect_ends_it() throws Exception {
        items.insertMany(numbered(150, "n: 0"));
        try (Connection holder = POSTGRES.begin("SELECT FROM " + table + " FOR UPDATE")) {
            start("{update: 'items', updates: [{q: {}, u: {$inc: {n: 1}}, multi: true}]}");
            Programs.await(
                    "it waits",
                    () -> !POSTGRES.sql("SELECT 1 FROM pg_locks WHERE NOT granted")
                            .isEmpty());
            disconnectAll();
            awaitOperations(0, "{}");
            holder.commit();
        }
        assertEquals(0, items.countDocuments(json("{n: 1}")));
    }

    @Test
    void when_unacknowledged_writes_precede_a_read_and_a_disconnect_then_only_the_read_ends() throws IOException {
        try (Socket client = Wire.connect(INSTANCE)) {
            for (int i = 0; i < 5; i++) {
                byte[] insert = Wire.message(
                        database.getName(), json("{insert: 'items', documents: [{}], writeConcern: {w: 0}}"));
                // The flag moreToCome.
                insert[16] = 2;
                client.getOutputStream().write(insert);
            }
            client.getOutputStream().write(Wire.message(database.getName(), json(SLOW_PIPELINE)));
        }
        Programs.await("the writes are done", () -> items.countDocuments() == 6);
        awaitOperations(0, "{}");
    }
}
