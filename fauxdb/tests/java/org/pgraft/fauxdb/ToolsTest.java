package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.mongodb.client.model.IndexOptions;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.bson.BsonDocument;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.fauxdb.harness.Programs;
import org.pgraft.fauxdb.harness.WithServer;

/** MongoDB's own tools work with FauxDB. */
@Tag("long")
class ToolsTest extends WithServer {
    private final String uri = FAUXDB.uri() + database.getName();

    @TempDir
    Path directory;

    private String run(String tool, String... arguments) {
        // mongosh writes its settings and logs to the home directory.
        List<String> command = new ArrayList<>(List.of("env", "HOME=" + directory, Programs.mongoTool(tool)));
        command.addAll(List.of(arguments));
        return Programs.run(command);
    }

    private List<?> content() {
        return List.of(
                all(items.find()),
                all(items.listIndexes()),
                all(database.getCollection("first").find()));
    }

    @Test
    void when_a_dump_is_restored_then_documents_indexes_and_views_are_back() {
        items.insertMany(numbered(300, "price: NumberDecimal('1.50'), tags: ['a']"));
        items.createIndex(json("{tags: 1, _id: -1}"), new IndexOptions().unique(true));
        database.createView("first", "items", pipeline("{$limit: 1}"));
        List<?> before = content();
        String archive = "--archive=" + directory.resolve("archive");
        run("mongodump", uri, archive, "--gzip");

        database.drop();
        run("mongorestore", FAUXDB.uri(), archive, "--gzip");
        assertEquals(before, content());

        items.insertOne(json("{}"));
        run("mongorestore", FAUXDB.uri(), archive, "--gzip", "--drop");
        assertEquals(before, content());
    }

    @Test
    void when_large_collections_are_restored_in_parallel_then_the_copy_equals_the_dump() {
        for (int count : List.of(2, 200, 2000, 20_000)) {
            database.getCollection("items" + count, BsonDocument.class)
                    .insertMany(numbered(count, "text: '" + "x".repeat(20_000_000 / count) + "'"));
        }
        String archive = directory.resolve("archive").toString();
        run("mongodump", uri, "--archive=" + archive);
        database.drop();
        run("mongorestore", FAUXDB.uri(), "--archive=" + archive);
        assertEquals(
                "collections: 4, indexes: 0, documents: 22202\nproblems: 0",
                Programs.run(List.of("bin/fauxdb", "check", archive, FAUXDB.uri())));
    }

    @Test
    void when_an_export_is_imported_then_the_documents_are_back() {
        List<BsonDocument> stored = numbered(120, "name: 'tea'");
        items.insertMany(stored);
        String file = directory.resolve("export").toString();
        run("mongoexport", uri, "-c", "items", "--out", file);
        run("mongoimport", uri, "-c", "items", "--file", file, "--drop");
        assertEquals(stored, all(items.find()));

        run("mongoexport", uri, "-c", "items", "--out", file, "--type=csv", "--fields=_id,name");
        items.updateMany(json("{}"), json("{$set: {name: 'coffee'}}"));
        run("mongoimport", uri, "-c", "items", "--file", file, "--type=csv", "--headerline", "--mode=merge");
        assertEquals(stored, all(items.find()));
    }

    @Test
    void when_mongostat_runs_then_it_shows_the_primary() {
        String output = run("mongostat", FAUXDB.uri(), "--rowcount=1");
        assertTrue(output.matches("(?s)insert +query.*\\dM .* pgraft +PRI .*"), output);
    }

    @Test
    void when_mongosh_runs_a_script_then_its_helpers_work() {
        String output = run("mongosh", uri, "--quiet", "--eval", """
                disableTelemetry();
                db.items.insertMany([{n: 1}, {n: 2}]);
                db.items.createIndex({n: 1});
                db.items.updateOne({n: 2}, {$inc: {n: 1}});
                print(db.version(), db.getCollectionNames()[0], db.items.findOne({n: {$gt: 1}}).n,
                    db.items.countDocuments(), db.items.getIndexes().length, db.items.stats().count,
                    db.items.totalSize() > 0, db.stats().objects, rs.status().set, db.items.find().explain().ok);
                print(db.currentOp({ns: 'admin.$cmd.aggregate'}).inprog[0].op, db.killOp(0).info);
                """, "--eval", "show dbs");
        assertTrue(output.contains("5.0.0 items 3 2 2 2 true 2 pgraft 1"), output);
        assertTrue(output.contains("command attempting to kill op"), output);
        assertTrue(output.contains(database.getName() + " "), output);
    }
}
