package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertEquals;

import com.mongodb.client.ClientSession;
import com.mongodb.client.FindIterable;
import com.mongodb.client.MongoClient;
import com.mongodb.client.MongoClients;
import com.mongodb.client.MongoCollection;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import org.bson.BsonDocument;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.pgraft.fauxdb.harness.Programs;
import org.pgraft.fauxdb.harness.TestFauxdb;
import org.pgraft.fauxdb.harness.WithServer;

/** Queries leave out the search in arrays while there are none. They still find the first one at once. */
class FirstArrayTest extends WithServer {
    /** Enough for a query to get a template. */
    private static final int REPETITIONS = 12;

    private static List<Integer> ids(FindIterable<BsonDocument> found) {
        return all(found.map(document -> document.getInt32("_id").getValue()));
    }

    private void fill() {
        items.insertMany(documents("{_id: 1, a: 1, b: 1, c: {d: 1}}", "{_id: 2, a: 2, b: 2, c: {d: 2}}"));
        documents("{a: 1, b: 1}", "{'c.d': 1}").forEach(items::createIndex);
    }

    private void storeBySql(String fields) {
        POSTGRES.sql("INSERT INTO " + table + " VALUES ('"
                + json("{_id: 3, " + fields + "}").toJson() + "')");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '"', textBlock = """
        {a: 7}                        | {}      | 0 | 1 | []     | a: [7]            | [3]
        {a: 1}                        | {}      | 0 | 1 | [1]    | a: [1]            | [1]
        {a: 1}                        | {}      | 0 | 0 | [1]    | a: [1]            | [1, 3]
        {a: 1}                        | {}      | 1 | 1 | []     | a: [1]            | [3]
        {a: {$gt: 1}}                 | {}      | 0 | 5 | [2]    | a: [0, 5]         | [2, 3]
        {}                            | {a: -1} | 0 | 1 | [2]    | a: [0, 5]         | [3]
        {a: 1}                        | {b: 1}  | 0 | 1 | [1]    | a: 1, b: [0]      | [3]
        {a: 1, b: 1}                  | {}      | 0 | 0 | [1]    | a: [1], b: [1]    | [1, 3]
        {b: 1}                        | {}      | 0 | 0 | [1]    | b: [1]            | [1, 3]
        {'c.d': 1}                    | {}      | 0 | 0 | [1]    | c: {d: [1]}       | [1, 3]
        {'c.d': 1}                    | {}      | 0 | 0 | [1]    | c: [{d: 1}]       | [1, 3]
        {a: {$gt: 0, $mod: [2, 1]}}   | {}      | 0 | 0 | [1]    | a: [1]            | [1, 3]
        {$or: [{a: 7}, {'c.d': 2}]}   | {}      | 0 | 1 | [2]    | a: [7], c: {d: 0} | [3]
        """)
    void when_sql_has_just_stored_the_first_array_then_the_next_query_finds_it(
            String filter, String sort, int skip, int limit, String before, String stored, String after) {
        fill();
        FindIterable<BsonDocument> query =
                items.find(json(filter)).sort(json(sort)).skip(skip).limit(limit);
        for (int i = 0; i < REPETITIONS; i++) {
            assertEquals(before, ids(query).toString());
        }
        storeBySql(stored);
        assertEquals(after, ids(query).toString());
        assertEquals(after, ids(query).toString());
    }

    @Test
    @Tag("long")
    void when_a_standby_has_replayed_the_first_array_then_the_next_query_there_finds_it() throws IOException {
        fill();
        Runnable stop = POSTGRES.startStandby("arrays");
        String port = Files.readAllLines(POSTGRES.dataDirectory().resolveSibling("arrays/postmaster.pid"))
                .get(3);
        String url = "jdbc:postgresql://127.0.0.1:" + port + "/fauxdb";
        try (TestFauxdb standby = new TestFauxdb(Programs.freePort(), url);
                MongoClient client = MongoClients.create(standby.uri() + "?directConnection=true")) {
            MongoCollection<BsonDocument> copy =
                    client.getDatabase(database.getName()).getCollection("items", BsonDocument.class);
            for (int i = 0; i < REPETITIONS; i++) {
                assertEquals(List.of(1), ids(copy.find(json("{a: 1}"))));
            }
            storeBySql("a: [1]");
            Programs.await("the standby has the row", () -> copy.countDocuments() == 3);
            assertEquals(List.of(1, 3), ids(copy.find(json("{a: 1}"))));
        } finally {
            stop.run();
        }
    }

    @Test
    void when_a_transaction_runs_then_it_finds_the_arrays_of_its_snapshot_and_its_own() {
        fill();
        try (ClientSession session = CLIENT.startSession()) {
            session.startTransaction();
            assertEquals(List.of(1), ids(items.find(session, json("{a: 1}"))));
            storeBySql("a: [1]");
            assertEquals(List.of(1), ids(items.find(session, json("{a: 1}"))));
            items.insertOne(session, json("{_id: 4, a: [1]}"));
            assertEquals(List.of(1, 4), ids(items.find(session, json("{a: 1}"))));
            assertEquals(List.of(1, 3), ids(items.find(json("{a: 1}"))));
        }
    }
}
