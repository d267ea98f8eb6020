package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.mongodb.MongoException;
import com.mongodb.client.ClientSession;
import com.mongodb.client.MongoClient;
import com.mongodb.client.MongoCollection;
import com.mongodb.client.MongoDatabase;
import java.sql.Connection;
import java.sql.Statement;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.bson.BsonDocument;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.pgraft.fauxdb.harness.Programs;
import org.pgraft.fauxdb.harness.TestFauxdb;
import org.pgraft.fauxdb.harness.WithServer;

/** Concurrent small commands share a query and a commit, and have the same results as alone. */
final class GroupsTest extends WithServer {
    private static final int CLIENTS = 12;
    private static final int METRICS = Programs.freePort();
    private static final TestFauxdb GROUPING =
            new TestFauxdb(POSTGRES, "group_threshold=0", "max_postgres_connections=6", "metrics_port=" + METRICS);
    private static final MongoClient GROUPED = GROUPING.connect();

    private final MongoDatabase shop = GROUPED.getDatabase(database.getName());
    private final MongoCollection<BsonDocument> orders = shop.getCollection("items", BsonDocument.class);

    @AfterAll
    static void stop() {
        GROUPED.close();
        GROUPING.close();
    }

    private static BsonDocument id(int number) {
        return json("{_id: " + number + "}");
    }

    private static long grouped() {
        return TestFauxdb.metric(METRICS, "fauxdb_grouped_commands_total");
    }

    private long number(String query) {
        return Long.parseLong(POSTGRES.sql(query).get(0));
    }

    /** A group checks constraints at once, unless a trigger defers them again. */
    private void runAtCommit(String body) {
        POSTGRES.sql("""
        CREATE FUNCTION %1$s() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
            IF TG_WHEN = 'BEFORE' THEN SET CONSTRAINTS ALL DEFERRED; ELSE %2$s; END IF;
            RETURN NULL;
        END $$;
        CREATE TRIGGER early BEFORE INSERT ON %1$s EXECUTE FUNCTION %1$s();
        CREATE CONSTRAINT TRIGGER late AFTER INSERT ON %1$s DEFERRABLE FOR EACH ROW EXECUTE FUNCTION %1$s();
        ALTER TABLE %1$s ENABLE ALWAYS TRIGGER early, ENABLE ALWAYS TRIGGER late
        """.formatted(table, body));
    }

    @Test
    void when_clients_insert_at_once_then_they_share_commits() {
        database.createCollection("items");
        AtomicInteger next = new AtomicInteger();

        Programs.await("documents have the same transaction", () -> {
            Programs.inParallel(CLIENTS, client -> orders.insertOne(id(next.getAndIncrement())));
            return number("SELECT count(*) - count(DISTINCT xmin::text) FROM " + table) > 0;
        });

        assertEquals(next.get(), items.countDocuments());
    }

    @Test
    void when_clients_increment_the_same_documents_then_each_value_is_returned_once_and_is_visible() {
        items.insertMany(numbered(4, "n: 0"));
        Set<BsonDocument> seen = ConcurrentHashMap.newKeySet();

        Programs.inParallel(CLIENTS, client -> {
            for (int i = 0; i < 20; i++) {
                BsonDocument before = orders.findOneAndUpdate(id(i % 4), json("{$inc: {n: 1}}"));
                assertTrue(seen.add(before));
                assertTrue(orders.find(id(i % 4)).first().getInt32("n").compareTo(before.getInt32("n")) > 0);
            }
        });

        assertEquals(numbered(4, "n: " + 5 * CLIENTS), all(items.find()));
    }

    @Test
    void when_some_writes_fail_then_only_their_clients_get_an_error() {
        items.insertOne(id(-1));
        runAtCommit("IF NEW.doc ? 'late' THEN RAISE check_violation; END IF");

        Programs.inParallel(CLIENTS, client -> {
            for (int i = 0; i < 10; i++) {
                switch (client) {
                    case 0 -> assertEquals(11000, code(() -> orders.insertOne(id(-1))));
                    case 1 -> assertEquals(121, code(() -> orders.insertOne(json("{late: true}"))));
                    case 2 -> assertEquals(66, code(() -> orders.updateOne(id(-1), json("{$inc: {_id: 1}}"))));
                    default -> orders.insertOne(id(10 * client + i));
                }
            }
        });

        assertEquals(1 + 10 * (CLIENTS - 3), items.countDocuments());
    }

    @Test
    void when_a_document_is_locked_then_writes_to_the_others_continue() throws Exception {
        items.insertMany(numbered(CLIENTS + 1, "n: 0"));
        try (Connection other = POSTGRES.connect();
                Statement statement = other.createStatement()) {
            statement.execute("BEGIN; SELECT FROM " + table + " WHERE doc -> '_id' = '0' FOR UPDATE");
            CompletableFuture<?> blocked =
                    CompletableFuture.runAsync(() -> orders.updateOne(id(0), json("{$inc: {n: 1}}")));
            Programs.await("the write waits", () -> number("SELECT count(*) FROM pg_locks WHERE NOT granted") > 0);

            Programs.inParallel(CLIENTS, client -> orders.updateOne(id(client + 1), json("{$inc: {n: 1}}")));

            assertFalse(blocked.isDone());
            statement.execute("COMMIT");
            blocked.join();
        }
        assertEquals(numbered(CLIENTS + 1, "n: 1"), all(items.find()));
    }

    @Test
    void when_a_retryable_write_arrives_again_then_it_has_its_first_reply_and_no_effect() {
        items.insertMany(numbered(1, "n: 0"));
        BsonDocument write = json(
                "{findAndModify: 'items', query: {_id: 0}, update: {$inc: {n: 1}}, txnNumber: NumberLong(900000)}");
        try (MongoClient own = GROUPING.connect();
                ClientSession session = own.startSession()) {
            for (int attempt = 0; attempt < 2; attempt++) {
                assertEquals(
                        json("{_id: 0, n: 0}"),
                        own.getDatabase(shop.getName())
                                .runCommand(session, write, BsonDocument.class)
                                .get("value"));
            }
        }
        assertEquals(numbered(1, "n: 1"), all(items.find()));
    }

    @Test
    void when_the_session_ends_during_the_commit_then_fauxdb_does_not_repeat_the_write() {
        database.createCollection("items");
        POSTGRES.sql("CREATE SEQUENCE %1$s_commits; GRANT ALL ON %1$s_commits TO fauxdb".formatted(table));
        runAtCommit("PERFORM nextval('" + table + "_commits'), pg_terminate_backend(pg_backend_pid()), pg_sleep(60)");

        try (MongoClient own = GROUPING.connect()) {
            assertEquals(
                    11602,
                    code(() -> own.getDatabase(shop.getName()).runCommand(json("{insert: 'items', documents: [{}]}"))));
        }

        assertEquals(1, number("SELECT last_value FROM " + table + "_commits"));
    }

    @Test
    void when_finds_share_a_query_then_each_gets_its_own_document() {
        items.createIndex(json("{'a.b': 1}"));
        items.insertMany(documents(
                "{_id: 0, a: {b: 0}}",
                "{_id: 1, a: {b: [1, 2.0]}}",
                "{_id: 2, a: [{b: NumberLong(3)}]}",
                "{_id: 3, a: {b: '4'}}",
                "{_id: 4, a: {b: 5}, large: '" + "x".repeat(40_000) + "'}"));
        POSTGRES.sql("INSERT INTO " + table + " VALUES ('{\"_id\": 5, \"a\": {\"b\": 6}}')");
        long before = grouped();

        Programs.await("finds have run in groups", () -> {
            Programs.inParallel(CLIENTS, client -> {
                BsonDocument filter = json("{'a.b': " + client % 8 + "}");
                BsonDocument fields = json(client < 8 ? "{}" : "{a: 0}");
                assertEquals(
                        all(items.find(filter).projection(fields)),
                        all(orders.find(filter).projection(fields).limit(1)));
            });
            return grouped() > before + 3 * CLIENTS;
        });
    }

    @Test
    void when_a_field_has_no_index_then_its_finds_run_alone() {
        items.insertMany(numbered(1, "n: 0"));
        long before = grouped();

        assertEquals(json("{_id: 0, n: 0}"), orders.find(json("{n: 0}")).first());

        assertEquals(before, grouped());
    }

    @Test
    void when_two_writes_satisfy_a_deferred_constraint_only_together_then_both_fail() {
        items.insertMany(documents("{_id: 0, n: 0}", "{_id: 1, n: 1}"));
        POSTGRES.sql("ALTER TABLE " + table + " ADD EXCLUDE ((doc -> 'n') WITH =) INITIALLY DEFERRED; ALTER TABLE "
                + table + " ADD CHECK (pg_sleep(0.01) IS NOT NULL)");

        Programs.inParallel(3, client -> {
            BsonDocument swap = json("{$set: {n: " + (1 - client % 2) + "}}");
            assertThrows(MongoException.class, () -> orders.updateOne(id(client % 2), swap));
        });
    }

    @Test
    @Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
    void when_an_option_is_not_a_number_then_the_client_gets_an_error() {
        assertEquals(
                2, code(() -> shop.runCommand(json("{find: 'items', filter: {a: 1}, limit: NumberDecimal('NaN')}"))));
    }
}
