package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.mongodb.client.model.IndexOptions;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import org.bson.BsonDocument;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.fauxdb.bson.Bson;
import org.pgraft.fauxdb.harness.Examples;
import org.pgraft.fauxdb.harness.WithServer;
import org.pgraft.fauxdb.migration.CheckCommand;

/** "fauxdb check" with handwritten dumps. MoveTest has real dumps and a real MongoDB. */
class CheckCommandTest extends WithServer {
    @TempDir
    Path dump;

    private Path write(String collection, String metadata, List<BsonDocument> documents) throws IOException {
        Path directory = Files.createDirectories(dump.resolve(database.getName()));
        Files.writeString(directory.resolve(collection + ".metadata.json"), metadata);
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        documents.forEach(document -> bytes.writeBytes(Bson.encode(Examples.convert(document))));
        return Files.write(directory.resolve(collection + ".bson"), bytes.toByteArray());
    }

    private String check(int status, String... arguments) {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        PrintStream output = new PrintStream(bytes, true, StandardCharsets.UTF_8);
        assertEquals(
                status,
                CheckCommand.run(List.of(arguments), output, output),
                () -> bytes.toString(StandardCharsets.UTF_8));
        return bytes.toString(StandardCharsets.UTF_8).replace(database.getName() + ".", "");
    }

    @Test
    void when_a_dump_uses_missing_features_then_each_is_reported() throws IOException {
        write("a", "{indexes: [{key: {'$**': 1}, name: 'all'}, {key: {n: 1}, name: 'n', safe: true}]}", List.of());
        write("b", "{options: {timeseries: {timeField: 'at'}}}", List.of());
        write("c", "{options: {collation: {locale: 'de'}}}", documents("{_id: 1}", "{_id: 'x'}", "{_id: 'y'}"));
        write(
                "d",
                "{options: {viewOn: 'a', pipeline: [{$lookup: {from: 'a', as: 'a', pipeline: [{$fill: {}}]}}]}}",
                List.of());
        write(
                "e",
                "{indexes: [{key: {at: '2dsphere'}, name: 'at'}]}",
                documents("{_id: 1, at: [1, 2]}", "{_id: 2, at: {type: 'LineString', coordinates: [[1, 2], [3, 4]]}}"));
        assertEquals("""
                a, index all: FauxDB does not support indexes of the type wildcard
                b: FauxDB does not support time series collections
                c: FauxDB does not support strings in the _id of a collection with a collation \
                (documents: 2, first: {"_id": "x"})
                d: FauxDB does not support the stage $fill
                e: FauxDB does not support the GeoJSON type LineString in place of a point \
                (documents: 1, first: {"_id": 2})
                collections: 5, indexes: 3, documents: 5, profiled operations: 0
                problems: 5
                """, check(1, dump.toString()));
    }

    @Test
    void when_postgresql_would_refuse_a_database_or_an_index_entry_then_that_is_reported() throws IOException {
        write(
                "a",
                "{indexes: [{key: {t: 1}, name: 't', unique: true, collation: {locale: 'en'}},"
                        + " {key: {u: 1}, name: 'u'}]}",
                documents("{_id: 1, u: '" + "x".repeat(4000) + "'}", "{_id: 2, t: ['" + "x".repeat(4000) + "']}"));
        Files.move(dump.resolve(database.getName()), dump.resolve("public"));

        String report = check(1, dump.toString());

        assertTrue(report.contains("public.a: the schema public exists"), report);
        assertTrue(report.contains("too long for PostgreSQL (documents: 1, first: {\"_id\": 2})"), report);
    }

    @Test
    void when_a_profile_has_unsupported_operations_then_they_are_reported() {
        items.insertOne(json("{}"));
        database.getCollection("system.profile", BsonDocument.class)
                .insertMany(documents(
                        "{ns: 'a', command: {find: 'a', filter: {n: 1}, $db: 'shop'}}",
                        "{ns: 'b', command: {find: 'b', returnKey: true, $db: 'shop'}}",
                        "{ns: 'c', command: {q: {}, u: [{$set: {n: {$sin: 1}}}]}}",
                        "{ns: 'd', command: {misspelled: 1, $db: 'shop'}, errCode: 59}",
                        "{ns: 'e', command: {$truncated: '{find'}}",
                        "{ns: 'f', command: {aggregate: 'f', pipeline: [{$collStats: {queryExecStats:"
                                + " {}}}], $db: 'a'}}"));
        assertEquals("""
                b, operation: FauxDB does not support the option 'returnKey' of find
                c, operation: FauxDB does not support the expression '$sin'
                f, operation: FauxDB does not support the field 'queryExecStats' of $collStats
                collections: 1, indexes: 0, documents: 1, profiled operations: 4 (and 1 that the profiler has truncated)
                problems: 3
                """, check(1, FAUXDB.uri() + database.getName()));
    }

    @Test
    void when_a_copy_changes_then_each_difference_is_reported() throws IOException {
        write("items", "{indexes: [{key: {n: 1.0}, name: 'n_1', unique: false}]}", numbered(250, "n: 1"));
        items.insertMany(numbered(250, "n: 1"));
        items.createIndex(json("{n: 1}"));
        check(0, dump.toString(), FAUXDB.uri());

        write("lost", "{}", List.of());
        items.deleteOne(json("{_id: 249}"));
        items.insertOne(json("{_id: 'new'}"));
        items.updateOne(json("{_id: 7}"), json("{$set: {n: NumberLong(1)}}"));
        items.dropIndexes();
        items.createIndex(json("{n: 1}"), new IndexOptions().sparse(true));
        items.createIndex(json("{m: 1}"));
        database.runCommand(json("{collMod: 'items', validator: {n: 1}}"));
        assertEquals("""
                items, index m_1: only in the target
                items, index n_1: "sparse" is different in the target
                items: "validator" is different in the target
                items: different in the target (documents: 1, first: {"_id": 7})
                items: missing in the target (documents: 1, first: {"_id": 249})
                items: only in the target (documents: 1)
                lost: missing in the target
                collections: 2, indexes: 1, documents: 250
                problems: 7
                """, check(1, dump.toString(), FAUXDB.uri()));
    }

    @Test
    void when_the_source_is_empty_or_truncated_then_the_check_fails() throws IOException {
        assertEquals("fauxdb: the source has no collections\n", check(2, dump.toString()));
        Path file = Files.write(
                write("items", "{}", numbered(1, "n: 1")), new byte[] {9, 0, 0, 0}, StandardOpenOption.APPEND);
        assertTrue(check(2, dump.toString()).contains("truncated"));
        assertTrue(check(2, file.toString()).contains("not a dump"));
    }

    @Test
    void when_coordinates_would_change_their_meaning_then_they_are_reported() throws IOException {
        write(
                "a",
                "{indexes: [{key: {at: '2d'}, name: 'at'}]}",
                documents("{_id: 1, at: {lng: 1, lat: 2}}", "{_id: 2, at: {lat: 2, lng: 1}}", "{_id: 3, at: {}}"));

        String report = check(1, dump.toString());

        assertTrue(report.contains("order of the coordinates in at (documents: 1, first: {\"_id\": 2})"), report);
    }

    @Test
    void when_a_dump_has_documents_without_metadata_then_they_are_compared() throws IOException {
        Files.delete(write("bare", "{}", numbered(1, "n: 1")).resolveSibling("bare.metadata.json"));

        assertTrue(check(1, dump.toString(), FAUXDB.uri()).contains("bare: missing in the target"));
    }
}
