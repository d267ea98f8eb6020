package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assertions.fail;
import static org.pgraft.fauxdb.replica.Monitor.SCHEMA_VERSION;

import com.mongodb.MongoCommandException;
import com.mongodb.MongoException;
import com.mongodb.client.MongoClient;
import com.mongodb.client.MongoClients;
import com.mongodb.client.MongoCollection;
import com.mongodb.client.MongoDatabase;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.bson.BsonArray;
import org.bson.BsonDocument;
import org.bson.BsonInt32;
import org.bson.BsonType;
import org.bson.BsonValue;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.fauxdb.harness.Programs;
import org.pgraft.fauxdb.harness.TestFauxdb;
import org.pgraft.fauxdb.harness.TestPostgres;

/** FauxDB reads what all earlier versions have stored, and leaves alone what a later one has. */
final class SchemaVersionTest {
    /** One value of each BSON type. The samples contain these values and indexes, so they must not change. */
    private static final BsonArray VALUES = BsonArray.parse("""
        [-1.5, "Café", {a: {b: 1}}, [7, "x"], BinData(0, "AAH/"), {$undefined: true},
         {$oid: "0123456789abcdef01234567"}, true, {$date: "2020-02-29T12:00:00.123Z"}, null,
         /^a/i,
         {$dbPointer: {"$ref": "a.b", "$id": {"$oid": "0123456789abcdef01234567"}}}, {$code: "f()"}, {$symbol: "s"},
         {$code: "g()", "$scope": {x: 1}}, 42, Timestamp(5, 6), {$numberLong: "9007199254740993"},
         {$numberDecimal: "1.10"}, {$minKey: 1}, {$maxKey: 1}]
        """);

    private static final BsonArray INDEXES = BsonArray.parse("""
        [{name: "plain", key: {v: 1}}, {name: "compound", key: {n: -1, v: 1}},
         {name: "unique", key: {tags: 1}, unique: true, sparse: true},
         {name: "partial", key: {n: 1}, partialFilterExpression: {n: {$gt: 3}}},
         {name: "collated", key: {name: 1}, collation: {locale: "en", strength: 2}},
         {name: "ttl", key: {until: 1}, expireAfterSeconds: 60},
         {name: "text", key: {note: "text"}}, {name: "geo", key: {at: "2dsphere"}}]
        """);

    private static final List<BsonDocument> DOCUMENTS = IntStream.range(0, VALUES.size())
            .mapToObj(id ->
                    json("{_id: %1$d, n: %1$d, tags: [%1$d, 't%1$d'], name: 'Name%1$d', at: [%1$d, 1], note: '%2$s'}"
                                    .formatted(id, id == 1 ? "running cafés" : "other"))
                            .append("v", VALUES.get(id)))
            .toList();

    private static final String LATER = "the schema \"fauxdb\" has version " + (SCHEMA_VERSION + 1)
            + ", but this FauxDB supports only version " + SCHEMA_VERSION;

    private static final TestPostgres POSTGRES = new TestPostgres("-c fsync=off");

    @TempDir
    private Path directory;

    private static BsonDocument json(String text) {
        return BsonDocument.parse(text);
    }

    private static MongoCollection<BsonDocument> collection(MongoClient client, String name) {
        return client.getDatabase("sample").getCollection(name, BsonDocument.class);
    }

    /** Runs a script with the variables for the superuser. $0 is the file with the settings. */
    private String shell(String script) {
        return Programs.run(List.of(
                "env",
                "PGHOST=127.0.0.1",
                "PGPORT=" + POSTGRES.port(),
                "PGUSER=postgres",
                "PATH=" + TestPostgres.BIN + ":" + System.getenv("PATH"),
                "sh",
                "-ec",
                script,
                directory + "/fauxdb.conf"));
    }

    private void setUp() {
        shell("bin/fauxdb setup \"$0\" postgres_password=first");
    }

    /** Without the lines that differ in each dump, and that older versions of psql reject. */
    private String dump() {
        return shell("pg_dump fauxdb").replaceAll("(?m)^(\\\\(un)?restrict .*|-- Dumped .*)\n?", "") + "\n";
    }

    /** With a new client, because after a refusal the driver waits for a change of the server. */
    private static void run(TestFauxdb fauxdb, String command) {
        try (MongoClient client = MongoClients.create(fauxdb.uri() + "?directConnection=true")) {
            client.getDatabase("sample").runCommand(json(command));
        }
    }

    private static void storeVersion(int version) {
        POSTGRES.sql("CREATE OR REPLACE FUNCTION fauxdb.schema_version() RETURNS int LANGUAGE sql AS 'SELECT " + version
                + "'");
    }

    @BeforeEach
    void emptyDatabase() {
        shell("dropdb --force fauxdb; createdb fauxdb");
    }

    @AfterAll
    static void stop() {
        POSTGRES.close();
    }

    @Test
    void when_an_earlier_build_has_stored_documents_then_they_and_their_indexes_work() throws IOException {
        for (int version = 1; version <= SCHEMA_VERSION; version++) {
            Path sample = Path.of("tests/samples/schema-" + version + ".dump");
            emptyDatabase();
            if (version == SCHEMA_VERSION && !Files.exists(sample)) {
                fail("copy " + createSample(Path.of("target").resolve(sample.getFileName())) + " to " + sample);
            }
            shell("psql -X -q -v ON_ERROR_STOP=1 -f " + sample + " fauxdb");
            assertEquals(List.of("" + version), POSTGRES.sql("SELECT fauxdb.schema_version()"));
            setUp();
            // The functions of the sample have built the indexes. The present ones must compute the same keys.
            POSTGRES.sql("CREATE EXTENSION amcheck");
            assertFalse(POSTGRES.sql("""
                    SELECT public.bt_index_check(c.oid, true) FROM pg_class c JOIN pg_am a ON a.oid = relam
                     WHERE relnamespace = 'sample'::regnamespace AND amname = 'btree'
                    """).isEmpty());
            try (TestFauxdb fauxdb = new TestFauxdb(POSTGRES);
                    MongoClient client = fauxdb.connect()) {
                checkSample(client);
            }
        }
    }

    private Path createSample(Path file) throws IOException {
        setUp();
        try (TestFauxdb fauxdb = new TestFauxdb(POSTGRES);
                MongoClient client = MongoClients.create(fauxdb.uri() + "?retryWrites=false")) {
            MongoDatabase database = client.getDatabase("sample");
            collection(client, "items").insertMany(DOCUMENTS);
            database.runCommand(json("{createIndexes: 'items'}").append("indexes", INDEXES));
            database.runCommand(json("{create: 'first', viewOn: 'items', pipeline: [{$match: {n: 0}}]}"));
            database.runCommand(json("{create: 'log', capped: true, size: 4096, max: 2}"));
            collection(client, "log").insertMany(List.of(json("{_id: 9}"), json("{_id: 8}")));
        }
        return Files.writeString(file, dump());
    }

    private static List<Integer> ids(MongoCollection<BsonDocument> collection, BsonDocument filter) {
        return collection
                .find(filter)
                .map(found -> found.getInt32("_id").getValue())
                .into(new ArrayList<>());
    }

    private static void checkSample(MongoClient client) {
        MongoCollection<BsonDocument> items = collection(client, "items");
        assertEquals(DOCUMENTS, items.find().sort(json("{_id: 1}")).into(new ArrayList<>()));
        List<BsonDocument> indexes = items.listIndexes(BsonDocument.class).into(new ArrayList<>());
        assertEquals(INDEXES.size() + 1, indexes.size());
        for (BsonValue index : INDEXES) {
            // This fails if the stored index with this name has other keys or options.
            client.getDatabase("sample")
                    .runCommand(json("{createIndexes: 'items'}").append("indexes", new BsonArray(List.of(index))));
        }
        assertEquals(indexes, items.listIndexes(BsonDocument.class).into(new ArrayList<>()));
        for (int id = 0; id < VALUES.size(); id++) {
            // MongoDB allows no comparison with undefined.
            if (VALUES.get(id).getBsonType() != BsonType.UNDEFINED) {
                BsonDocument filter = new BsonDocument("v", new BsonDocument("$eq", VALUES.get(id)));
                assertTrue(ids(items, filter).contains(id), filter.toJson());
            }
        }
        assertEquals(List.of(3), ids(items, json("{tags: 't3'}")));
        assertEquals(List.of(1), ids(items, json("{$text: {$search: 'run'}}")));
        assertEquals(
                List.of(2),
                ids(items, json("{at: {$near: {$geometry: {type: 'Point', coordinates: [2, 1]}, $maxDistance: 9}}}")));
        assertEquals(
                11000,
                assertThrows(MongoException.class, () -> items.insertOne(json("{tags: [-1, 't3']}")))
                        .getCode());
        assertEquals(List.of(0), ids(collection(client, "first"), json("{}")));
        collection(client, "log").insertOne(new BsonDocument("_id", new BsonInt32(7)));
        assertEquals(List.of(8, 7), ids(collection(client, "log"), json("{}")));
    }

    @Test
    void when_the_schema_is_later_then_setup_and_user_fail_and_change_nothing() throws IOException {
        String roles = "SELECT (rolname, rolpassword) FROM pg_authid ORDER BY 1";
        setUp();
        storeVersion(SCHEMA_VERSION + 1);
        List<Object> before = List.of(dump(), POSTGRES.sql(roles), shell("cat \"$0\""));
        for (String command :
                List.of("bin/fauxdb setup \"$0\" postgres_password=second", "echo x | bin/fauxdb user \"$0\" alice")) {
            String output = shell(command + " || echo status $?");
            assertTrue(output.contains(LATER) && output.endsWith("status 1"), output);
        }
        assertEquals(before, List.of(dump(), POSTGRES.sql(roles), shell("cat \"$0\"")));
    }

    @Test
    void when_the_schema_has_another_version_then_an_instance_serves_no_data() {
        setUp();
        POSTGRES.sql("DROP FUNCTION fauxdb.schema_version");
        try (TestFauxdb fauxdb = new TestFauxdb(POSTGRES)) {
            assertTrue(fauxdb.log().contains("missing or outdated"), fauxdb.log());
            setUp();
            Programs.await("the instance works", () -> fauxdb.log().contains("now primary"));
            run(fauxdb, "{insert: 'items', documents: [{_id: 1}]}");

            storeVersion(SCHEMA_VERSION + 1);
            Programs.await("the instance has noticed it", () -> fauxdb.log().contains(LATER));
            assertThrows(MongoCommandException.class, () -> run(fauxdb, "{insert: 'items', documents: [{_id: 2}]}"));
            assertThrows(MongoCommandException.class, () -> run(fauxdb, "{find: 'items'}"));
            assertEquals(List.of("1"), POSTGRES.sql("SELECT count(*) FROM sample.items"));
        }
    }
}
