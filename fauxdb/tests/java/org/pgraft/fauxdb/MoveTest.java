package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.mongodb.client.MongoClient;
import com.mongodb.client.MongoClients;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.bson.BsonDocument;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.fauxdb.harness.Programs;
import org.pgraft.fauxdb.harness.TestFauxdb;
import org.pgraft.fauxdb.harness.TestPostgres;

/** Runs the commands of the guide "Move from MongoDB" with a real MongoDB, and expects the output that it shows. */
@Tag("long")
class MoveTest {
    private static final Pattern STEP = Pattern.compile("```console\\s+\\$ ([^\\n]+)\\n(.*?) *```", Pattern.DOTALL);

    private static final String SHOP = """
            db.orders.insertMany(Array.from({length: 1000}, (_, n) =>
                ({n, item: 'green tea', price: Decimal128('2.50'), tags: ['a', 'b'], at: new Date(), key: UUID()})));
            db.orders.createIndex({n: 1, tags: -1}, {unique: true, partialFilterExpression: {n: {$gt: 0}}});
            db.orders.createIndex({at: 1}, {expireAfterSeconds: 86400});
            db.orders.createIndex({item: 'text'}, {weights: {item: 3}});
            db.orders.createIndex({key: 'hashed'});
            db.orders.createIndex({'$**': 1});
            db.createCollection('customers', {collation: {locale: 'de', strength: 2}});
            db.customers.insertMany([{email: 'A@example.com'}, {}]);
            db.customers.createIndex({email: 1}, {unique: true, sparse: true});
            db.runCommand({collMod: 'customers', validator: {$jsonSchema: {required: ['email']}}});
            db['stores/eu'].insertOne({_id: {city: 'Rome', n: [1]}, place: {type: 'Point', coordinates: [12.5, 41.9]}});
            db['stores/eu'].createIndex({place: '2dsphere'});
            db.createCollection('log', {capped: true, size: 100000, max: 10});
            db.log.insertMany([{_id: 'b', values: [NaN, -0.0, Long(1), /x/i, MinKey(), 'a\\0b']}, {_id: 'a'}]);
            db.createView('totals', 'orders', [{$group: {_id: '$item', sum: {$sum: '$price'}}}]);
            db.getSiblingDB('admin').createUser(
                {user: 'reader', pwd: 'secret', roles: [{role: 'read', db: 'shop'}, {role: 'dbAdmin', db: 'shop'}]});
            """;
    private static final String APPLICATION = """
            db.orders.find({$text: {$search: 'tea'}}, {s: {$meta: 'textScore'}}).sort({n: 1}).limit(1).toArray();
            db.orders.updateOne({n: 1}, {$push: {tags: 'c'}});
            db.orders.findOneAndUpdate({n: 2}, {$set: {paid: true}});
            db.orders.deleteOne({n: -1});
            db.orders.aggregate([{$bucketAuto: {groupBy: '$n', buckets: 2}}]).toArray();
            """;

    private final int port = Programs.freePort();
    private final List<String> environment = new ArrayList<>();
    private Process mongod;

    @TempDir
    Path directory;

    @BeforeEach
    void start_mongodb() throws IOException {
        String path = Stream.of("bin/fauxdb", Programs.mongoTool("mongosh"), Programs.mongoTool("mongodump"))
                .map(program -> Path.of(program).toAbsolutePath().getParent() + ":")
                .collect(Collectors.joining("", "PATH=", System.getenv("PATH")));
        environment.addAll(List.of(path, "HOME=" + directory, "OLD=" + uri("admin")));
        String data = Files.createDirectory(directory.resolve("data")).toString();
        mongod = new ProcessBuilder(
                        Programs.mongoTool("mongod"), "--auth", "--nounixsocket", "--port=" + port, "--dbpath=" + data)
                .redirectErrorStream(true)
                .redirectOutput(Files.createDirectories(Path.of("target/logs"))
                        .resolve("mongod.log")
                        .toFile())
                .start();
        try (MongoClient client = MongoClients.create("mongodb://127.0.0.1:" + port)) {
            client.getDatabase("admin")
                    .runCommand(BsonDocument.parse("{createUser: 'admin', pwd: 'secret', roles: ['root']}"));
        }
        script("disableTelemetry();" + SHOP);
    }

    @AfterEach
    void stop_mongodb() {
        if (mongod != null) {
            mongod.destroyForcibly().onExit().join();
        }
    }

    private String uri(String user) {
        return "mongodb://" + user + ":secret@127.0.0.1:" + port + "/shop?authSource=admin";
    }

    private String shell(String line) {
        List<String> command = new ArrayList<>(List.of("env", "-C", directory.toString()));
        command.addAll(environment);
        command.addAll(List.of("bash", "-o", "pipefail", "-c", line));
        return Programs.run(command);
    }

    private void script(String text) throws IOException {
        Files.writeString(directory.resolve("script.js"), text);
        shell("mongosh \"$OLD\" --quiet script.js");
    }

    private void follow(String command, String expected) {
        String output = shell(command + (expected.matches("(?s).*problems: [1-9].*") ? "; [ $? = 1 ]" : ""));
        if (expected.startsWith("... ")) {
            assertTrue(output.contains(expected.substring(4)), output);
        } else {
            assertEquals(expected, output, command);
        }
    }

    @Test
    void when_a_user_follows_the_guide_then_the_database_moves_in_and_back() throws IOException {
        try (TestPostgres postgres = new TestPostgres("-c fsync=off");
                TestFauxdb fauxdb = new TestFauxdb(postgres, "authentication=on", "mongodb_version=8.0.0")) {
            postgres.sql("CREATE ROLE alice LOGIN PASSWORD 'change-me'; GRANT fauxdb_users TO alice;"
                    + " GRANT CREATE ON DATABASE fauxdb TO alice");
            environment.add("NEW=mongodb://alice:change-me@127.0.0.1:" + fauxdb.port() + "/");

            for (MatchResult step : STEP.matcher(Files.readString(Path.of("docs/move-from-mongodb.md")))
                    .results()
                    .toList()) {
                follow(step.group(1), step.group(2).replaceAll("(?m)^ +", "").strip());
                if (step.group(1).contains("setProfilingLevel(2)")) {
                    script(APPLICATION);
                }
            }

            String equal = "collections: 5, indexes: 6, documents: 1005\nproblems: 0";
            follow("fauxdb check shop.archive env:OLD", equal);
            follow("mongodump \"$OLD\" --quiet --gzip && fauxdb check dump env:NEW", equal);
            follow("fauxdb check '" + uri("reader") + "'", "... problems: 1");
            follow("zcat <shop.archive | head -c -4 >cut; fauxdb check cut; [ $? = 2 ]", "... truncated");
        }
    }
}
