package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.mongodb.CursorType;
import com.mongodb.client.MongoCursor;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.bson.BsonDocument;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.pgraft.fauxdb.harness.Programs;

/** An application keeps a log of a fixed size, and follows it with tailable cursors. */
class CappedCollectionsTest extends WithSearches {
    private void create(String limits) {
        command("create: 'items', capped: true, " + limits);
    }

    private void insert(int... ids) {
        items.insertMany(
                IntStream.of(ids).mapToObj(id -> json("{_id: " + id + "}")).toList());
    }

    private MongoCursor<BsonDocument> follow() {
        return items.find()
                .cursorType(CursorType.TailableAwait)
                .maxAwaitTime(60, TimeUnit.SECONDS)
                .cursor();
    }

    @Test
    void when_the_collection_is_full_then_the_newest_documents_remain_in_their_order() {
        create("size: 1000, max: 3");
        insert(9, 5, 7, 1);
        POSTGRES.sql("INSERT INTO " + table + " VALUES ('{\"_id\": 4}')");
        items.updateOne(json("{_id: 7}"), json("{$set: {seen: true}}"));
        assertEquals(List.of(7, 1, 4), ids("{}"));
        assertEquals(List.of(7, 1, 4), ids(items.aggregate(List.of())));
        assertEquals(List.of(4, 1, 7), ids(items.find().sort(json("{$natural: -1}"))));
        assertEquals(List.of(4, 1, 7), ids(items.find().hint(json("{$natural: -1}"))));
        assertEquals(
                json("{capped: true, size: 1000, max: 3}"),
                database.listCollections(BsonDocument.class).first().get("options"));
        assertTrue(command("collStats: 'items'").getBoolean("capped").getValue());
    }

    @Test
    void when_documents_are_deleted_or_grow_then_the_size_limit_counts_that() {
        // A document with only an _id has 14 bytes.
        create("size: 42");
        insert(1, 2, 3);
        items.deleteOne(json("{_id: 2}"));
        insert(4);
        assertEquals(List.of(1, 3, 4), ids("{}"));
        items.updateOne(json("{_id: 4}"), json("{$set: {a: 1}}"));
        insert(5);
        assertEquals(List.of(4, 5), ids("{}"));
        command("collMod: 'items', cappedSize: 1");
        insert(6);
        assertEquals(List.of(6), ids("{}"));
    }

    @Test
    void when_only_the_schema_is_restored_then_order_and_limits_remain() {
        create("size: 1000, max: 2");
        insert(3, 2, 1);
        POSTGRES.dumpAndRestore(database.getName());
        insert(0);
        assertEquals(List.of(1, 0), ids("{}"));
    }

    @Test
    @Timeout(50)
    void when_a_writer_commits_late_then_a_cursor_does_not_skip_its_document() throws SQLException {
        create("size: 1000");
        insert(1);
        try (MongoCursor<BsonDocument> cursor = follow();
                Connection slow = POSTGRES.connect();
                Statement statement = slow.createStatement()) {
            statement.execute("BEGIN; INSERT INTO " + table + " VALUES ('{\"_id\": 2}')");
            CompletableFuture<Void> fast = CompletableFuture.runAsync(() -> insert(3));
            Programs.await(
                    "the second writer waits",
                    () -> !POSTGRES.sql("SELECT pid FROM pg_locks WHERE NOT granted")
                            .isEmpty());
            statement.execute("COMMIT");
            assertEquals(
                    documents("{_id: 1}", "{_id: 2}", "{_id: 3}"),
                    List.of(cursor.next(), cursor.next(), cursor.next()));
            fast.join();
        }
    }

    @Test
    @Timeout(50)
    void when_more_cursors_wait_than_there_are_connections_then_each_gets_all_documents_of_all_writers() {
        int writers = 4;
        int total = 40;
        create("size: 100000");
        insert(total);
        List<MongoCursor<BsonDocument>> cursors =
                Stream.generate(this::follow).limit(20).toList();
        Programs.inParallel(cursors.size() + writers, number -> {
            if (number >= cursors.size()) {
                IntStream.iterate(number - cursors.size(), id -> id < total, id -> id + writers)
                        .forEach(this::insert);
            } else {
                List<BsonDocument> seen = Stream.generate(cursors.get(number)::next)
                        .limit(total + 1L)
                        .toList();
                assertEquals(all(items.find()), seen);
            }
        });
        cursors.forEach(MongoCursor::close);
    }

    @Test
    void when_a_cursor_has_a_filter_and_small_batches_then_it_continues_after_the_end() {
        create("size: 1000");
        insert(2, 3, 4, 6);
        try (MongoCursor<BsonDocument> cursor = items.find(json("{_id: {$mod: [2, 0]}}"))
                .cursorType(CursorType.Tailable)
                .skip(1)
                .batchSize(1)
                .cursor()) {
            assertEquals(documents("{_id: 4}", "{_id: 6}"), List.of(cursor.next(), cursor.next()));
            assertNull(cursor.tryNext());
            insert(1, 0);
            assertEquals(json("{_id: 0}"), cursor.tryNext());
        }
    }

    @Test
    void when_unread_documents_are_gone_then_the_cursor_fails() {
        create("size: 1000, max: 1");
        insert(1);
        try (MongoCursor<BsonDocument> overtaken = follow();
                MongoCursor<BsonDocument> dropped =
                        items.find().cursorType(CursorType.Tailable).cursor()) {
            assertEquals(overtaken.next(), dropped.next());
            insert(2, 3);
            assertEquals(136, code(overtaken::next));
            items.drop();
            create("size: 1000");
            assertEquals(175, code(dropped::next));
        }
    }

    @Test
    void when_a_role_has_no_privilege_for_the_collection_then_it_cannot_change_its_state() {
        create("size: 1000, max: 1");
        insert(1);
        POSTGRES.sql("SET ROLE pg_monitor; UPDATE fauxdb.capped SET documents = -5 WHERE collection = "
                + POSTGRES.sql("SELECT '" + table + "'::regclass::oid").get(0));
        insert(2);
        assertEquals(List.of(2), ids("{}"));
    }

    @Test
    void when_a_collection_is_not_capped_then_it_has_no_natural_order() {
        assertEquals(72, code(() -> create("max: 1")));
        insert(1);
        assertEquals(2, code(this::follow));
        assertEquals(72, code(() -> command("collMod: 'items', cappedMax: 1")));
        assertEquals(115, code(() -> items.find().sort(json("{$natural: -1}")).first()));
    }

    @Test
    void when_sql_restarts_the_positions_then_the_oldest_documents_are_still_deleted() {
        create("size: 1000, max: 2");
        insert(1, 2, 3, 4);
        POSTGRES.sql("TRUNCATE " + table + " RESTART IDENTITY");

        insert(5, 6, 7);

        assertEquals(List.of(6, 7), ids("{}"));
    }
}
