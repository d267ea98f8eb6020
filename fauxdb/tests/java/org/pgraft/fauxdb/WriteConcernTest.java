package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.mongodb.MongoWriteConcernException;
import com.mongodb.TransactionOptions;
import com.mongodb.WriteConcern;
import com.mongodb.bulk.WriteConcernError;
import com.mongodb.client.ClientSession;
import com.mongodb.client.MongoClient;
import com.mongodb.client.MongoClients;
import com.mongodb.client.MongoCollection;
import com.mongodb.client.MongoDatabase;
import java.io.IOException;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.bson.BsonDocument;
import org.bson.BsonString;
import org.bson.Document;
import org.bson.RawBsonDocument;
import org.bson.codecs.BsonDocumentCodec;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.fauxdb.harness.Programs;
import org.pgraft.fauxdb.harness.TestFauxdb;
import org.pgraft.fauxdb.harness.TestPostgres;

/**
 * The write concern on the first of three members, with asynchronous replication. FailoverTest covers a pgraft cluster.
 */
@Timeout(value = 90, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class WriteConcernTest {
    private static final TestPostgres POSTGRES =
            new TestPostgres("-c fsync=off -c synchronous_commit=off -c wal_level=logical");
    private static final int PORT = Programs.freePort();
    private static final int METRICS_PORT = Programs.freePort();
    private static final TestFauxdb FAUXDB = new TestFauxdb(
            PORT,
            POSTGRES.url(),
            "max_postgres_connections=2",
            "metrics_port=" + METRICS_PORT,
            "members=127.0.0.1:" + PORT + ",n2:27017,n3:27017",
            "member=127.0.0.1:" + PORT);
    private static final WriteConcern BRIEF_MAJORITY = WriteConcern.MAJORITY.withWTimeout(300, TimeUnit.MILLISECONDS);

    /** After an expired maxTimeMS, the driver waits for its next heartbeat. */
    private final MongoClient client =
            MongoClients.create(FAUXDB.uri() + "?directConnection=true&heartbeatFrequencyMS=500");

    private final MongoDatabase shop = client.getDatabase("shop");
    private final MongoCollection<Document> items = shop.getCollection("items");

    @AfterEach
    void dropDatabase() {
        try (client) {
            shop.drop();
        }
    }

    @AfterAll
    static void stopServers() {
        FAUXDB.close();
        POSTGRES.close();
    }

    private static void awaitWaiting(int count) {
        Programs.await(
                count + " writes wait", () -> TestFauxdb.metric(METRICS_PORT, "fauxdb_write_concern_waits") == count);
    }

    private static void assertTimesOut(Executable write) {
        WriteConcernError error =
                assertThrows(MongoWriteConcernException.class, write).getWriteConcernError();
        assertEquals(64, error.getCode());
        assertEquals(BsonDocument.parse("{wtimeout: true}"), error.getDetails());
    }

    private static void setSynchronous(String names) {
        POSTGRES.sql("ALTER SYSTEM SET synchronous_standby_names = '" + names + "'");
        POSTGRES.sql("SELECT pg_reload_conf()");
        Programs.await(
                "the setting applies",
                () -> POSTGRES.sql("SHOW synchronous_standby_names").equals(List.of(names)));
    }

    @Test
    void when_there_is_no_standby_then_each_kind_of_write_commits_and_reports_its_timeout() {
        assertTimesOut(() -> shop.withWriteConcern(BRIEF_MAJORITY).createCollection("items"));
        assertTimesOut(() -> items.withWriteConcern(BRIEF_MAJORITY).insertOne(new Document("_id", 1)));
        try (ClientSession session = client.startSession()) {
            session.startTransaction(
                    TransactionOptions.builder().writeConcern(BRIEF_MAJORITY).build());
            items.insertOne(session, new Document("_id", 2));
            assertTimesOut(session::commitTransaction);
        }
        assertTimesOut(() -> items.withWriteConcern(BRIEF_MAJORITY)
                .aggregate(List.of(new Document("$out", "copy")))
                .toCollection());
        assertEquals(2, shop.getCollection("copy").countDocuments());

        // This trigger ends the part after the first statement.
        POSTGRES.sql("CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN PERFORM pg_sleep(0.06);"
                + " RETURN NULL; END $$; CREATE TRIGGER slow AFTER DELETE ON shop.copy EXECUTE FUNCTION slow();"
                + " ALTER TABLE shop.copy ENABLE ALWAYS TRIGGER slow");
        Document parts = shop.runCommand(Document.parse("{delete: 'copy', deletes: [{q: {}, limit: 0},"
                + " {q: {}, limit: 0}], writeConcern: {w: 2, wtimeout: 300}}"));
        assertEquals(2, parts.get("n"));
        assertEquals(64, parts.getEmbedded(List.of("writeConcernError", "code"), Integer.class));

        Document limited =
                Document.parse("{insert: 'items', documents: [{_id: 3}], writeConcern: {w: 2}, maxTimeMS: 1000}");
        assertEquals(50, shop.runCommand(limited).getEmbedded(List.of("writeConcernError", "code"), Integer.class));
        awaitWaiting(0);
    }

    @Test
    void when_a_write_is_killed_while_it_waits_for_standbys_then_it_reports_that_it_has_committed() {
        CompletableFuture<Document> reply = CompletableFuture.supplyAsync(
                () -> shop.runCommand(Document.parse("{insert: 'items', documents: [{}], writeConcern: {w: 2}}")));
        awaitWaiting(1);

        MongoDatabase admin = client.getDatabase("admin");
        Document write = admin.runCommand(Document.parse("{currentOp: 1, ns: 'shop.items'}"))
                .getList("inprog", Document.class)
                .get(0);
        admin.runCommand(new Document("killOp", 1).append("op", write.get("opid")));

        assertEquals(1, reply.join().get("n"));
        assertEquals(11601, reply.join().getEmbedded(List.of("writeConcernError", "code"), Integer.class));
        awaitWaiting(0);
    }

    @Test
    void when_the_server_has_asynchronous_commits_then_a_journaled_write_still_survives_a_crash() {
        items.insertOne(new Document("_id", 1));
        POSTGRES.sql("CHECKPOINT");
        String writer = POSTGRES.sql("SELECT pid FROM pg_stat_activity WHERE backend_type = 'walwriter'")
                .get(0);
        Programs.run(List.of("bash", "-c", "kill -STOP " + writer));
        try {
            items.withWriteConcern(WriteConcern.JOURNALED).insertOne(new Document("_id", 2));
        } finally {
            Programs.run(List.of("bash", "-c", "kill -KILL " + writer));
        }
        Programs.await(
                "the server has recovered", () -> FAUXDB.log().matches("(?s).*is not available.*is now primary.*"));
        assertEquals(List.of("2"), POSTGRES.sql("SELECT count(*) FROM shop.items"));
    }

    @Test
    void when_several_writes_wait_for_standbys_then_they_block_no_others_and_end_with_their_client()
            throws IOException {
        items.insertOne(new Document("_id", "first"));
        // More writes than there are connections and workers, and more bytes than requests may use together.
        String large = "x".repeat(9 << 20);
        ByteBuffer body = new RawBsonDocument(
                        BsonDocument.parse("{insert: 'items', documents: [{}], writeConcern: {w: 3}, $db: 'shop'}")
                                .append("comment", new BsonString(large)),
                        new BsonDocumentCodec())
                .getByteBuffer()
                .asNIO();
        byte[] message = ByteBuffer.allocate(21 + body.remaining())
                .order(ByteOrder.LITTLE_ENDIAN)
                .putInt(21 + body.remaining())
                .putLong(1)
                .putInt(2013)
                .put(new byte[5])
                .put(body)
                .array();
        List<Socket> sockets = new ArrayList<>();
        while (sockets.size() < 8) {
            Socket socket = new Socket("127.0.0.1", PORT);
            sockets.add(socket);
            socket.getOutputStream().write(message);
        }
        awaitWaiting(8);
        items.insertOne(new Document("_id", "second").append("text", large));
        assertEquals(10, items.countDocuments());
        for (Socket socket : sockets) {
            socket.close();
        }
        awaitWaiting(0);
    }

    @Test
    void when_a_wal_receiver_is_not_a_physical_standby_then_it_does_not_count(@TempDir Path archive) throws Exception {
        String source = "host=127.0.0.1 user=postgres dbname=fauxdb port=" + POSTGRES.port();
        POSTGRES.sql("CREATE PUBLICATION nothing");
        POSTGRES.sql("SELECT pg_create_logical_replication_slot('subscriber', 'pgoutput')");
        POSTGRES.sql("CREATE SUBSCRIPTION subscriber CONNECTION '" + source
                + "' PUBLICATION nothing WITH (create_slot = false)");
        Process receiver = new ProcessBuilder(
                        TestPostgres.BIN + "/pg_receivewal",
                        "--synchronous",
                        "--no-loop",
                        "-D",
                        archive.toString(),
                        "-d",
                        source)
                .start();
        try {
            setSynchronous("pg_receivewal");
            CompletableFuture<?> write = CompletableFuture.runAsync(
                    () -> items.withWriteConcern(WriteConcern.MAJORITY).insertOne(new Document("_id", 1)));
            awaitWaiting(1);
            String position = POSTGRES.sql("SELECT pg_current_wal_flush_lsn()").get(0);
            Programs.await(
                    "both receivers have the write",
                    () -> POSTGRES.sql("SELECT pid FROM pg_stat_replication WHERE flush_lsn >= '" + position + "'")
                                    .size()
                            == 2);
            assertTimesOut(() -> items.withWriteConcern(BRIEF_MAJORITY).insertOne(new Document("_id", 2)));
            awaitWaiting(1);

            setSynchronous("");
            Runnable stop = POSTGRES.startStandby("n2");
            try {
                write.join();
                items.withWriteConcern(WriteConcern.W2).insertOne(new Document("_id", 3));
                assertTimesOut(
                        () -> items.withWriteConcern(BRIEF_MAJORITY.withW(3)).insertOne(new Document("_id", 4)));
            } finally {
                stop.run();
            }
        } finally {
            setSynchronous("");
            receiver.destroyForcibly().waitFor();
            POSTGRES.sql("DROP SUBSCRIPTION subscriber");
        }
    }

    @Test
    void when_a_standby_is_synchronous_then_writes_skip_the_wait_only_while_it_confirms() {
        Runnable stop = POSTGRES.startStandby("n3");
        try {
            setSynchronous("ANY 1 (n2, n3)");
            // A negative timeout has expired before any wait can end.
            Document impatient =
                    Document.parse("{insert: 'items', documents: [{}], writeConcern: {w: 'majority', wtimeout: -1}}");
            Programs.await(
                    "20 writes in a row need no wait",
                    () -> IntStream.range(0, 20)
                            .allMatch(i -> !shop.runCommand(impatient).containsKey("writeConcernError")));

            String sender = POSTGRES.sql("SELECT pid FROM pg_stat_replication WHERE application_name = 'n3'")
                    .get(0);
            Programs.run(List.of("bash", "-c", "kill -STOP " + sender));
            try {
                CompletableFuture<?> write = CompletableFuture.runAsync(() -> assertTimesOut(
                        () -> items.withWriteConcern(BRIEF_MAJORITY).insertOne(new Document())));
                Programs.await(
                        "the commit has been blocked for a second",
                        () -> !POSTGRES.sql("SELECT pid FROM pg_stat_activity"
                                        + " WHERE wait_event = 'SyncRep' AND query_start < now() - interval '1 second'")
                                .isEmpty());
                setSynchronous("");
                write.join();
            } finally {
                Programs.run(List.of("bash", "-c", "kill -CONT " + sender));
            }
        } finally {
            setSynchronous("");
            stop.run();
        }
    }
}
