package org.pgraft.fauxdb;

import static com.mongodb.client.model.CollationStrength.SECONDARY;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.mongodb.ExplainVerbosity;
import com.mongodb.MongoException;
import com.mongodb.client.ClientSession;
import com.mongodb.client.MongoCollection;
import com.mongodb.client.model.Collation;
import com.mongodb.client.model.IndexOptions;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import org.bson.BsonDocument;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.pgraft.fauxdb.harness.Programs;
import org.pgraft.fauxdb.harness.WithServer;

/** Indexes: what they make fast, what they forbid, and what they delete. */
final class IndexesTest extends WithServer {
    /** The most rows that a step of PostgreSQL's plan has returned or discarded. */
    private int rowsRead(String filter, String sort, int limit) {
        BsonDocument plan = items.find(json(filter))
                .sort(json(sort))
                .limit(limit)
                .explain(BsonDocument.class, ExplainVerbosity.EXECUTION_STATS);
        return Pattern.compile("(?:actual \\S+ rows=|Removed by [\\w ]+: )(\\d+)")
                .matcher(plan.toJson())
                .results()
                .mapToInt(found -> Integer.parseInt(found.group(1)))
                .max()
                .orElseThrow();
    }

    @Test
    void when_a_query_has_an_index_then_it_reads_only_the_rows_that_it_returns() {
        items.insertMany(IntStream.range(0, 3000)
                .mapToObj(i -> json("""
                    {_id: %1$d, n: %1$d, shop: %2$d, at: new Date(%1$d), owner: {name: 'u%1$d'},
                     tags: ['all', 't%1$d'], lines: [{sku: %1$d}], code: %1$d, open: true}\
                    """.formatted(i, i % 3)))
                .toList());
        assertTrue(rowsRead("{n: 7}", "{}", 0) >= 2999);
        documents("{n: 1}", "{shop: 1, at: -1}", "{'owner.name': 1}", "{tags: 1}", "{'lines.sku': 1}")
                .forEach(items::createIndex);
        items.createIndex(json("{code: 1}"), new IndexOptions().partialFilterExpression(json("{open: true}")));

        for (String filter : List.of(
                "{_id: 7}",
                "{_id: {$gt: 2990}}",
                "{n: 7}",
                "{n: {$in: [1, 2]}}",
                "{n: {$gte: 10, $lt: 20}}",
                "{'owner.name': 'u7'}",
                "{'owner.name': /^u299/}",
                "{tags: 't7'}",
                "{'lines.sku': 7}",
                "{lines: {$elemMatch: {sku: 7}}}",
                "{$or: [{n: 7}, {tags: 't8'}]}",
                "{code: 7, open: true}",
                "{n: {$exists: false}}")) {
            assertTrue(
                    rowsRead(filter, "{}", 0) <= 20,
                    filter + " " + items.find(json(filter)).explain().toJson());
        }
        assertEquals(20, rowsRead("{}", "{n: -1}", 20));
        assertEquals(20, rowsRead("{shop: 1}", "{at: -1}", 20));
        assertEquals(20, rowsRead("{shop: 1, at: {$lt: new Date(2000)}}", "{at: -1}", 20));
    }

    @Test
    void when_a_pipeline_is_explained_then_the_plan_shows_the_index_and_the_stages_in_memory() {
        items.createIndex(json("{n: 1}"));
        BsonDocument plan = items.aggregate(
                        pipeline("{$match: {n: 1}}, {$sort: {n: 1}}, {$limit: 5}, {$group: {_id: '$n'}}"))
                .explain(BsonDocument.class)
                .getDocument("queryPlanner")
                .getDocument("winningPlan");
        assertEquals("n_1", plan.getString("indexName").getValue());
        assertEquals(json("{s: ['$group']}").get("s"), plan.get("stagesInMemory"));
        assertFalse(plan.getBoolean("filteredInMemory").getValue());
    }

    @Test
    void when_a_field_is_missing_then_it_is_null_for_a_unique_index_unless_it_is_sparse_or_partial() {
        items.createIndex(json("{a: 1}"), new IndexOptions().unique(true));
        items.createIndex(json("{b: 1}"), new IndexOptions().unique(true).sparse(true));
        items.createIndex(
                json("{c: 1}"), new IndexOptions().unique(true).partialFilterExpression(json("{c: {$gt: 5}}")));
        items.insertMany(documents("{c: 1}", "{a: 1, c: 1}", "{a: 2, b: null, c: 6}"));
        for (String duplicate : List.of("{a: null}", "{a: NumberLong(1)}", "{a: 3, b: null}", "{a: 3, c: 6.0}")) {
            assertEquals(11000, code(() -> items.insertOne(json(duplicate))), duplicate);
        }
        assertEquals(11000, code(() -> items.updateOne(json("{a: 1}"), json("{$set: {a: 2}}"))));
        items.dropIndex("a_1");
        items.insertMany(documents("{a: 1}", "{a: [4]}"));
        assertEquals(11000, code(() -> items.createIndex(json("{d: 1}"), new IndexOptions().unique(true))));
        assertEquals(List.of("_id_", "b_1", "c_1"), all(items.listIndexes().map(index -> index.getString("name"))));
    }

    private void unique(String keys, IndexOptions options) {
        items.createIndex(json(keys), options.unique(true));
    }

    private void assertRefused(int code, String... documents) {
        for (String document : documents) {
            assertEquals(code, code(() -> items.insertOne(json(document))), document);
        }
    }

    private List<String> keyTables() {
        return POSTGRES.sql("SELECT oid::regclass FROM pg_class WHERE relkind = 'r' AND relname LIKE '$keys%' AND"
                + " relnamespace::regnamespace::text = '"
                + database.getName() + "'");
    }

    @Test
    void when_an_array_has_a_unique_index_then_no_two_documents_share_an_element() {
        unique("{a: 1}", new IndexOptions());
        items.insertMany(documents("{_id: 1, a: 1}", "{_id: 2}"));
        assertEquals(List.of(), keyTables());
        assertRefused(11000, "{a: [5, 1.0]}", "{a: [null]}");
        items.insertMany(documents("{_id: 3, a: [2, 3, 2]}", "{_id: 4, a: []}", "{_id: 5, a: [[2, 3]]}"));
        assertRefused(11000, "{a: 3}", "{a: [4, 3]}", "{a: []}", "{a: [[2, 3]]}");
        BsonDocument reply = database.runCommand(
                json("{insert: 'items', ordered: false, documents: [{a: [9, 3]}, {a: 9}, {a: []}]}"),
                BsonDocument.class);
        assertEquals(
                documents("{a: 3}", "{a: undefined}"),
                reply.getArray("writeErrors").stream()
                        .map(e -> e.asDocument().get("keyValue"))
                        .toList());
        assertEquals(
                json("{a: 1}"),
                reply.getArray("writeErrors").get(0).asDocument().get("keyPattern"));

        assertEquals(11000, code(() -> items.updateOne(json("{_id: 3}"), json("{$push: {a: 1}}"))));
        items.updateOne(json("{_id: 3}"), json("{$pull: {a: 2}}"));
        items.deleteOne(json("{_id: 1}"));
        items.insertOne(json("{a: [1, 2]}"));
        assertRefused(11000, "{a: 3}");
        items.dropIndex("a_1");
        items.insertOne(json("{a: 3}"));
        assertEquals(List.of(), keyTables());
        assertEquals(11000, code(() -> unique("{a: 1}", new IndexOptions())));
    }

    @Test
    void when_a_unique_index_is_sparse_partial_compound_or_collated_then_it_works_with_arrays() {
        unique(
                "{'mails.address': 1}",
                new IndexOptions()
                        .sparse(true)
                        .collation(Collation.builder()
                                .locale("en")
                                .collationStrength(SECONDARY)
                                .build()));
        items.insertMany(documents(
                "{mails: []}",
                "{mails: []}",
                "{mails: [{}, {address: 'a'}, {address: 'A'}]}",
                "{mails: [{}, {address: 'b'}]}"));
        assertRefused(11000, "{mails: [{address: 'B'}]}", "{mails: {address: 'A'}}");
        items.updateOne(json("{'mails.address': 'a'}"), json("{$pull: {mails: {address: 'a'}}}"));
        assertRefused(11000, "{mails: [{address: 'a'}]}");
        items.deleteOne(json("{'mails.address': 'A'}"));
        items.insertOne(json("{mails: [{address: 'a'}]}"));

        unique(
                "{shop: 1, 'lines.sku': 1, 'lines.size': 1}",
                new IndexOptions().partialFilterExpression(json("{open: true}")));
        items.insertMany(documents(
                "{open: true, shop: 1, lines: [{sku: 1, size: 1}, {sku: 2, size: 2}]}",
                "{shop: [1], lines: [{sku: 1, size: 1}]}",
                "{open: true, shop: 1, lines: [{sku: 1, size: 2}]}",
                "{open: true, shop: 2, lines: [{sku: 1, size: 1}]}"));
        assertRefused(11000, "{open: true, shop: [3, 1], lines: {sku: 2, size: 2}}");
        assertRefused(171, "{open: true, shop: [4], lines: [{sku: 4}]}");

        unique("{'point.0': 1}", new IndexOptions().sparse(true));
        assertRefused(115, "{point: [1, 2]}");
    }

    @Test
    void when_existing_arrays_get_a_unique_index_then_queries_use_it_and_it_survives_a_rename() {
        items.insertMany(IntStream.range(0, 1000)
                .mapToObj(i -> json(i % 2 == 0 ? "{a: " + i + "}" : "{a: [" + i + ", " + -i + "]}"))
                .toList());
        unique("{a: 1}", new IndexOptions());
        assertEquals(1, rowsRead("{a: -7}", "{}", 0));
        assertEquals(1, rowsRead("{a: 8}", "{}", 0));
        MongoCollection<BsonDocument> moved =
                CLIENT.getDatabase(database.getName() + "moved").getCollection("other", BsonDocument.class);
        items.renameCollection(moved.getNamespace());
        assertEquals(List.of(), keyTables());
        assertEquals(11000, code(() -> moved.insertOne(json("{a: -7}"))));
        CLIENT.getDatabase(database.getName() + "moved").drop();
        assertEquals(
                List.of(),
                POSTGRES.sql("SELECT nspname FROM pg_namespace WHERE nspname = '" + database.getName() + "moved'"));
    }

    private String insert(int id, String value) {
        return "INSERT INTO " + table + " VALUES ('{\"_id\": " + id + ", \"a\": " + value + "}')";
    }

    private static String state(String sql) {
        return ((SQLException) assertThrows(IllegalStateException.class, () -> POSTGRES.sql(sql))
                        .getCause())
                .getSQLState();
    }

    @Test
    void when_sql_writes_a_duplicate_element_then_it_fails_even_after_a_dump_and_a_restore() {
        unique("{a: 1}", new IndexOptions());
        assertEquals("FX002", state(insert(1, "[1, 2]")));
        items.insertOne(json("{_id: 1, a: [1, 2]}"));
        POSTGRES.dumpAndRestore(database.getName());
        String writer = database.getName() + "_writer";
        POSTGRES.sql(("CREATE ROLE %1$s; GRANT USAGE ON SCHEMA %2$s TO %1$s;"
                        + " GRANT SELECT, INSERT, UPDATE, DELETE, TRUNCATE ON %3$s TO %1$s")
                .formatted(writer, database.getName(), table));
        String asWriter = "SET ROLE " + writer + "; ";
        POSTGRES.sql(asWriter + insert(2, "[3]"));
        assertEquals("23505", state(asWriter + insert(3, "2")));
        assertEquals("42501", state(asWriter + "DELETE FROM " + keyTables().get(0)));
        POSTGRES.sql(asWriter + "TRUNCATE " + table + "; " + insert(3, "2"));
        items.dropIndex("a_1");
        assertEquals(List.of(), keyTables());
    }

    @Test
    void when_a_part_of_an_index_is_missing_then_creating_the_index_again_repairs_it() {
        unique("{a: 1}", new IndexOptions());
        POSTGRES.sql("DROP INDEX "
                + POSTGRES.sql("SELECT indexrelid::regclass FROM pg_index WHERE indisunique AND NOT indisprimary AND"
                                + " indrelid = '"
                                + table + "'::regclass")
                        .get(0));
        unique("{a: 1}", new IndexOptions());
        items.insertOne(json("{a: 1}"));
        assertRefused(11000, "{a: 1}");
    }

    @Test
    void when_a_role_has_default_privileges_then_they_do_not_reveal_the_key_table() throws SQLException {
        unique("{a: 1}", new IndexOptions());
        POSTGRES.sql(("CREATE ROLE %1$s_reader; GRANT USAGE ON SCHEMA %1$s TO %1$s_reader; ALTER DEFAULT PRIVILEGES"
                        + " FOR ROLE fauxdb IN SCHEMA %1$s GRANT SELECT ON TABLES TO %1$s_reader")
                .formatted(database.getName()));
        items.insertOne(json("{a: [1, 2]}"));
        try (Connection connection = POSTGRES.connect();
                Statement reader = connection.createStatement()) {
            reader.execute("SET ROLE " + database.getName() + "_reader");
            assertFalse(reader.executeQuery("SELECT FROM " + keyTables().get(0)).next());
        }
    }

    @Test
    void when_row_security_hides_documents_then_a_unique_index_still_covers_them() {
        unique("{a: 1}", new IndexOptions());
        items.insertOne(json("{a: 1, b: [1], hidden: true}"));
        POSTGRES.sql("""
            ALTER TABLE %1$s ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
            CREATE POLICY p ON %1$s USING (doc->'hidden' IS NULL)\
            """.formatted(table));
        unique("{b: 1}", new IndexOptions());
        assertRefused(11000, "{a: [1], b: 2}", "{a: 2, b: 1}");
        assertEquals(0, items.countDocuments());
    }

    @ParameterizedTest
    @ValueSource(strings = {"READ COMMITTED", "REPEATABLE READ"})
    void when_a_transaction_is_open_then_the_first_array_waits_for_it_and_sees_its_value(String isolation)
            throws Exception {
        unique("{a: 1}", new IndexOptions());
        try (Connection connection = POSTGRES.connect();
                Statement other = connection.createStatement()) {
            // The first round creates the key table, and the second uses it.
            for (int value : List.of(1, 2)) {
                other.execute("BEGIN ISOLATION LEVEL " + isolation + "; " + insert(value, "" + value));
                CompletableFuture<Integer> code = CompletableFuture.supplyAsync(
                        () -> code(() -> items.insertOne(json("{a: [0, " + value + "]}"))));
                Programs.await(
                        "the insert waits",
                        () -> !POSTGRES.sql("SELECT pid FROM pg_locks WHERE NOT granted")
                                .isEmpty());
                other.execute("COMMIT");
                assertEquals(11000, code.get());
            }
        }
    }

    @Test
    void when_a_snapshot_is_older_than_the_first_array_then_it_adds_no_duplicate_and_leaves_no_key()
            throws SQLException {
        unique("{a: 1}", new IndexOptions());
        items.insertOne(json("{_id: 1, a: 1}"));
        try (Connection connection = POSTGRES.connect();
                Statement old = connection.createStatement()) {
            old.execute("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT FROM " + table + "; SAVEPOINT start");
            items.insertOne(json("{_id: 2, a: [2]}"));
            for (String write : List.of(insert(3, "2"), insert(3, "[1]"), "DELETE FROM " + table)) {
                assertEquals(
                        "40001",
                        assertThrows(SQLException.class, () -> old.execute(write))
                                .getSQLState(),
                        write);
                old.execute("ROLLBACK TO start");
            }
        }
    }

    @Test
    void when_a_transaction_creates_a_unique_index_then_it_must_also_create_the_collection() {
        try (ClientSession session = CLIENT.startSession()) {
            session.startTransaction();
            items.createIndex(session, json("{a: 1}"), new IndexOptions().unique(true));
            items.insertOne(session, json("{a: [1, 2]}"));
            session.commitTransaction();
            assertRefused(11000, "{a: 2}");
            session.startTransaction();
            assertEquals(263, code(() -> items.createIndex(session, json("{b: 1}"), new IndexOptions().unique(true))));
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void when_concurrent_writers_insert_the_same_value_then_exactly_one_succeeds(boolean inTransactions) {
        unique("{a: 1}", new IndexOptions());
        Programs.inParallel(4, writer -> {
            try (ClientSession session = CLIENT.startSession()) {
                for (int value = 1; value <= 40; value++) {
                    BsonDocument document =
                            json(List.of("{a: %d}", "{a: [%d]}", "{a: [%1$d, -%1$d]}", "{a: [-%1$d, %1$d]}")
                                    .get(writer)
                                    .formatted(value));
                    try {
                        assertTrue((inTransactions
                                        ? session.withTransaction(() -> items.insertOne(session, document))
                                        : items.insertOne(document))
                                .wasAcknowledged());
                    } catch (MongoException e) {
                        assertEquals(11000, e.getCode(), e.getMessage());
                    }
                }
            }
        });
        assertEquals(40, items.countDocuments());
        IntStream.rangeClosed(1, 40)
                .forEach(value -> assertEquals(1, items.countDocuments(json("{a: " + value + "}"))));
    }

    @Test
    void when_a_string_is_too_long_for_a_btree_then_it_is_still_unique_and_found() {
        items.createIndex(json("{text: 1}"), new IndexOptions().unique(true));
        String start = new Random(1)
                .ints(20_000, 'a', 'z')
                .collect(StringBuilder::new, StringBuilder::appendCodePoint, StringBuilder::append)
                .toString();
        items.insertMany(documents("{_id: 1, text: '" + start + "1'}", "{_id: 2, text: '" + start + "2'}"));
        assertEquals(11000, code(() -> items.insertOne(json("{text: '" + start + "2'}"))));
        assertEquals(
                documents("{_id: 2}"),
                all(items.find(json("{text: {$gt: '" + start + "1'}}")).projection(json("{_id: 1}"))));
    }

    @Test
    void when_there_is_a_ttl_index_then_it_deletes_only_documents_with_an_expired_date() {
        // This table must not stop the expiry in others.
        POSTGRES.sql("CREATE TABLE broken (a int PRIMARY KEY); COMMENT ON TABLE broken IS 'fauxdb {'; COMMENT ON INDEX"
                + " broken_pkey IS '\"expireAfterSeconds\"'");
        items.createIndex(
                json("{at: 1}"),
                new IndexOptions()
                        .expireAfter(3600L, TimeUnit.SECONDS)
                        .partialFilterExpression(json("{kind: 'visit'}")));
        items.insertMany(documents(
                "{_id: 1, kind: 'visit', at: new Date(0)}",
                "{_id: 2, kind: 'visit', at: 0}",
                "{_id: 3, kind: 'order', at: new Date(0)}",
                "{_id: 4, kind: 'visit', at: new Date(" + (System.currentTimeMillis() - 60_000) + ")}"));
        Programs.await("a document has expired", () -> items.countDocuments() < 4);
        assertEquals(
                documents("{_id: 2}", "{_id: 3}", "{_id: 4}"), all(items.find().projection(json("{_id: 1}"))));
        POSTGRES.sql("DROP TABLE broken");
    }
}
