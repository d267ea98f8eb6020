package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.mongodb.client.MongoClient;
import com.mongodb.client.MongoDatabase;
import java.util.List;
import java.util.function.ToLongBiFunction;
import org.bson.BsonDocument;
import org.junit.jupiter.api.Test;
import org.pgraft.fauxdb.config.Settings;
import org.pgraft.fauxdb.harness.TestFauxdb;
import org.pgraft.fauxdb.harness.WithServer;

/** The commands that MongoDB's tools send. ToolsTest runs the tools themselves. */
class ToolCommandsTest extends WithServer {
    private BsonDocument run(String command) {
        return database.runCommand(json(command), BsonDocument.class);
    }

    @Test
    void when_a_restore_describes_the_id_index_then_only_the_usual_one_is_accepted() {
        run("{create: 'items', idIndex: {key: {_id: 1}, name: '_id_', ns: 'old.items'}}");
        assertEquals(2, code(() -> run("{create: 'other', idIndex: {key: {a: 1}, name: '_id_'}}")));
        assertEquals(2, code(() -> run("{create: 'other', idIndex: {key: {_id: 1}, collation: {locale: 'de'}}}")));
    }

    @Test
    void when_unknown_index_options_are_ignored_then_unsupported_ones_still_fail() {
        String command =
                "{createIndexes: 'items', indexes: [{key: {a: 1}, name: 'a', %s}], ignoreUnknownIndexOptions: %s}";
        assertEquals(197, code(() -> run(command.formatted("safe: true", false))));
        assertEquals(197, code(() -> run(command.formatted("hidden: true", true))));
        run(command.formatted("safe: true", true));
        assertEquals(
                json("{v: 2, key: {a: 1}, name: 'a'}"),
                all(items.listIndexes(BsonDocument.class)).get(1));
    }

    @Test
    void when_a_restore_keeps_empty_timestamps_then_they_are_stored_as_they_are() {
        run("{insert: 'items', documents: [{_id: 1, at: Timestamp(0, 0)}], bypassEmptyTsReplacement: true}");
        assertEquals(documents("{_id: 1, at: Timestamp(0, 0)}"), all(items.find()));
    }

    @Test
    void when_a_collection_has_a_collation_then_a_dump_finds_it_in_the_id_index() {
        run("{create: 'items', collation: {locale: 'de'}}");
        BsonDocument index = items.listIndexes(BsonDocument.class).first();
        assertEquals("de", index.getDocument("collation").getString("locale").getValue());
    }

    @Test
    void when_clients_work_then_the_server_status_counts_it() {
        BsonDocument before = run("{serverStatus: 1, recordStats: 0}");
        items.insertMany(numbered(3, "text: '" + "x".repeat(10_000) + "'"));
        all(items.find());
        items.deleteMany(json("{}"));
        BsonDocument after = run("{serverStatus: 1, repl: 0}");

        ToLongBiFunction<String, String> growth =
                (section, name) -> after.getDocument(section).getNumber(name).longValue()
                        - before.getDocument(section).getNumber(name).longValue();
        assertEquals(3, growth.applyAsLong("opcounters", "insert"));
        assertEquals(1, growth.applyAsLong("opcounters", "query"));
        assertEquals(1, growth.applyAsLong("opcounters", "delete"));
        assertTrue(growth.applyAsLong("network", "bytesIn") > 30_000);
        assertTrue(growth.applyAsLong("network", "bytesOut") > 30_000);
        assertTrue(after.getDocument("connections").getNumber("current").intValue() > 0);
        assertTrue(after.getDocument("mem").getNumber("resident").intValue() > 0);
        assertEquals(
                json("{total: 0, readers: 0, writers: 0}"),
                after.getDocument("globalLock").get("currentQueue"));
        assertTrue(before.containsKey("repl") && !after.containsKey("repl"));
    }

    @Test
    void when_a_version_is_set_then_it_is_reported_with_the_same_protocol() {
        assertThrows(IllegalArgumentException.class, () -> Settings.of(List.of("mongodb_version=7")));
        try (TestFauxdb newer = new TestFauxdb(POSTGRES, "mongodb_version=7.0.12");
                MongoClient client = newer.connect()) {
            MongoDatabase admin = client.getDatabase("admin");
            assertEquals(
                    List.of(7, 0, 12, 0),
                    admin.runCommand(json("{buildInfo: 1}")).get("versionArray"));
            assertEquals("7.0.12", admin.runCommand(json("{serverStatus: 1}")).get("version"));
            assertEquals(
                    json("{version: '7.0'}"),
                    admin.runCommand(json("{getParameter: '*'}"), BsonDocument.class)
                            .get("featureCompatibilityVersion"));
            assertEquals(13, admin.runCommand(json("{hello: 1}")).get("maxWireVersion"));
        }
    }

    @Test
    void when_latencies_are_requested_then_they_count_the_commands_on_the_collection() {
        items.insertOne(json("{}"));
        items.deleteOne(json("{}"));
        items.find().first();
        BsonDocument latencies = items.aggregate(
                        pipeline("{$collStats: {latencyStats: {}, storageStats: {}, count: {}}}"))
                .first()
                .getDocument("latencyStats");
        assertEquals(1, latencies.getDocument("reads").getInt64("ops").getValue());
        assertEquals(2, latencies.getDocument("writes").getInt64("ops").getValue());
        assertTrue(latencies.getDocument("writes").getInt64("latency").getValue() > 0);
    }
}
