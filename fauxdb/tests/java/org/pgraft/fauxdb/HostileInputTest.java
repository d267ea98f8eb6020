package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.pgraft.fauxdb.harness.Wire.bytes;
import static org.pgraft.fauxdb.harness.Wire.connect;
import static org.pgraft.fauxdb.harness.Wire.reply;

import com.mongodb.client.MongoCollection;
import com.mongodb.client.model.IndexOptions;
import java.io.IOException;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.bson.BsonArray;
import org.bson.BsonDocument;
import org.bson.BsonInt32;
import org.bson.BsonString;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.pgraft.fauxdb.harness.Wire;
import org.pgraft.fauxdb.harness.WithServer;

/** Whatever a client sends, FauxDB answers or closes that connection, and keeps serving the others. */
final class HostileInputTest extends WithServer {
    private final int logStart = FAUXDB.log().length();

    @AfterEach
    void the_server_still_works() {
        database.getCollection("afterwards", BsonDocument.class).insertOne(json("{}"));
        assertFalse(
                FAUXDB.log().substring(logStart).matches("(?s).*(Exception|Error).*"),
                FAUXDB.log().substring(logStart));
    }

    private byte[] message(BsonDocument command) {
        return Wire.message(database.getName(), command);
    }

    private static BsonDocument send(byte[] message) throws IOException {
        try (Socket socket = connect(FAUXDB)) {
            socket.getOutputStream().write(message);
            return reply(socket);
        }
    }

    @Test
    void when_a_message_has_a_wrong_length_or_operation_then_the_connection_is_closed() throws IOException {
        for (int[] header : new int[][] {
            {-1, 2013}, {0, 2013}, {16, 2013}, {48_000_001, 2013}, {Integer.MAX_VALUE, 2013}, {100, 2002}, {100, 2012}
        }) {
            assertNull(
                    send(bytes(16)
                            .putInt(header[0])
                            .putInt(1)
                            .putInt(0)
                            .putInt(header[1])
                            .array()),
                    Arrays.toString(header));
        }
    }

    @Test
    void when_a_message_is_truncated_or_corrupted_then_the_server_sends_an_error() throws IOException {
        byte[] valid = message(json("{find: 'items', filter: {a: {$in: [1, 'b', BinData(0, 'AQID'), /c/, {d:"
                + " [NumberDecimal('1')]}]}}, sort: {a: 1}, limit: 1}"));
        items.insertOne(json("{a: 1}"));
        try (Socket socket = connect(FAUXDB)) {
            for (int length = 21; length < valid.length; length++) {
                socket.getOutputStream()
                        .write(bytes(length)
                                .put(valid, 0, length)
                                .putInt(0, length)
                                .array());
                assertEquals("InvalidBSON", reply(socket).getString("codeName").getValue());
            }
            Random random = new Random(1);
            for (int i = 0; i < 3000; i++) {
                byte[] corrupted = valid.clone();
                random.ints(1 + i % 3, 20, valid.length)
                        .forEach(at -> corrupted[at] =
                                (byte) (random.nextBoolean() ? random.nextInt() : 127 + random.nextInt(2) * 128));
                socket.getOutputStream().write(corrupted);
                assertTrue(reply(socket).containsKey("ok"));
            }
        }
    }

    @Test
    void when_a_document_is_nested_then_it_can_have_100_levels_but_not_100000() throws IOException {
        BsonDocument deep = json("{_id: 1, " + "a: {".repeat(99) + "a: 7" + "}".repeat(100));
        items.insertOne(deep);
        assertEquals(
                deep,
                items.find(new BsonDocument("a.".repeat(99) + "a", new BsonInt32(7)))
                        .sort(json("{a: 1}"))
                        .first());

        int levels = 100_000;
        ByteBuffer nested = bytes(5 + 8 * levels);
        for (int level = levels; level > 0; level--) {
            nested.putInt(5 + 8 * level).put(new byte[] {3, 'a', 0});
        }
        assertEquals(
                "Overflow",
                send(Wire.message(nested.putInt(5).clear()))
                        .getString("codeName")
                        .getValue());
        assertEquals(
                15,
                code(() -> items.updateOne(
                        json("{}"), new BsonDocument("$set", new BsonDocument("b.".repeat(levels) + "b", deep)))));
    }

    @Test
    void when_a_document_has_16_mb_then_it_is_accepted_but_cannot_grow() {
        BsonDocument large = json("{_id: 1}").append("text", new BsonString("x".repeat(16 * 1024 * 1024 - 25)));
        items.insertOne(large);
        assertTrue(all(items.find()).equals(List.of(large)));
        assertEquals(10334, code(() -> items.updateOne(json("{}"), json("{$set: {more: 'x'}}"))));
    }

    @Test
    void when_names_and_values_have_special_characters_then_they_cannot_inject_sql() {
        for (String name : List.of(
                "a'); DROP TABLE x; --",
                "a\"b",
                "a\\",
                "a\\'",
                "?",
                "%s",
                "{fn now()}",
                "/*",
                "\1",
                "é\n",
                "x".repeat(200))) {
            MongoCollection<BsonDocument> collection = database.getCollection(name, BsonDocument.class);
            BsonDocument filter = new BsonDocument(name, new BsonString(name + "\0"));
            collection.createIndex(
                    new BsonDocument(name, new BsonInt32(1)),
                    new IndexOptions().name(name).unique(true).partialFilterExpression(filter));
            collection.insertOne(filter.clone());
            collection.insertOne(new BsonDocument(name, new BsonArray(List.of(new BsonString(name)))));
            assertEquals(11000, code(() -> collection.insertOne(filter.clone())), name);
            assertEquals(
                    List.of(filter),
                    all(collection
                            .find(filter)
                            .sort(new BsonDocument(name, new BsonInt32(1)))
                            .projection(json("{_id: 0}"))),
                    name);
            assertTrue(all(database.listCollectionNames()).contains(name), name);
        }
        assertEquals(73, code(() -> database.runCommand(json("{create: 'a\\u0000b'}"))));
        assertEquals(73, code(() -> CLIENT.getDatabase("pg_catalog").drop()));
    }

    @Test
    void when_names_have_dots_and_dollars_then_they_are_stored_and_not_mistaken_for_types() {
        BsonDocument lookalike = json("{_id: 1, 'a.b': 1}")
                .append("id", new BsonDocument("$oid", new BsonString("000000000000000000000001")));
        items.insertOne(lookalike);
        assertEquals(0, items.countDocuments(json("{$or: [{'a.b': 1}, {id: ObjectId('000000000000000000000001')}]}")));
        POSTGRES.sql("UPDATE " + table + " SET bson = NULL");
        assertEquals(lookalike, items.find().first());
    }

    @Test
    void when_a_regular_expression_backtracks_forever_then_the_query_fails() {
        items.insertOne(json("{a: '" + "a".repeat(60) + " b'}"));
        assertEquals(51156, code(() -> items.find(json("{a: /(.*a){20}b/}")).first()));
    }

    @Test
    void when_thousands_of_clients_are_slow_then_they_use_little_memory_and_delay_no_other() throws IOException {
        items.insertOne(json("{_id: 1}"));
        byte[] find = message(json("{find: 'items'}"));
        long before = FAUXDB.residentMegabytes();
        List<Socket> sockets = new ArrayList<>();
        try {
            for (int i = 0; i < 3000; i++) {
                sockets.add(connect(FAUXDB));
                // Every tenth client announces the largest message.
                sockets.get(i)
                        .getOutputStream()
                        .write(
                                i % 10 == 0
                                        ? bytes(30)
                                                .put(find, 0, 30)
                                                .putInt(0, 48_000_000)
                                                .array()
                                        : Arrays.copyOf(find, 30));
            }
            assertEquals(json("{_id: 1}"), items.find().first());
            items.insertOne(json("{text: '" + "x".repeat(100_000) + "'}"));
            assertTrue(FAUXDB.residentMegabytes() - before < 250, before + " MB became " + FAUXDB.residentMegabytes());
            sockets.get(1).getOutputStream().write(find, 30, find.length - 30);
            assertTrue(reply(sockets.get(1)).containsKey("cursor"));
        } finally {
            for (Socket socket : sockets) {
                socket.close();
            }
        }
    }
}
