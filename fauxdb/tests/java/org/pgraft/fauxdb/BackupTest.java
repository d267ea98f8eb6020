package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.mongodb.MongoException;
import com.mongodb.client.MongoChangeStreamCursor;
import com.mongodb.client.MongoClient;
import com.mongodb.client.MongoCollection;
import com.mongodb.client.model.IndexOptions;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.bson.BsonArray;
import org.bson.BsonDocument;
import org.bson.BsonInt32;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.pgraft.fauxdb.harness.Examples;
import org.pgraft.fauxdb.harness.Programs;
import org.pgraft.fauxdb.harness.TestFauxdb;
import org.pgraft.fauxdb.harness.TestPostgres;

/** An operator moves the database to another server with pg_dump and pg_restore. */
final class BackupTest {
    private static final String INDEXES = "SELECT indexdef FROM pg_indexes WHERE schemaname = 'shop' ORDER BY 1";

    private static MongoCollection<BsonDocument> items(MongoClient client) {
        return client.getDatabase("shop").getCollection("items", BsonDocument.class);
    }

    private static MongoCollection<BsonDocument> visits(MongoClient client) {
        return client.getDatabase("shop").getCollection("visits", BsonDocument.class);
    }

    private static int code(Executable call) {
        return assertThrows(MongoException.class, call).getCode();
    }

    @Test
    void when_a_dump_is_restored_then_it_has_all_documents_and_indexes_and_a_new_history() {
        try (TestPostgres source = new TestPostgres("-c fsync=off");
                TestPostgres target = new TestPostgres("-c fsync=off")) {
            source.sql("SELECT fauxdb.enable_change_streams()");
            Examples examples = new Examples(1);
            List<BsonDocument> documents = IntStream.range(0, 100)
                    .mapToObj(id -> examples.document(id)
                            .append("tags", BsonArray.parse("[" + id + "]"))
                            .append("n", new BsonInt32(id)))
                    .toList();
            BsonDocument token;
            try (TestFauxdb fauxdb = new TestFauxdb(source);
                    MongoClient client = fauxdb.connect()) {
                items(client).insertMany(documents);
                items(client).createIndex(BsonDocument.parse("{n: 1}"), new IndexOptions().unique(true));
                items(client).createIndex(BsonDocument.parse("{tags: 1}"), new IndexOptions().unique(true));
                items(client).createIndex(BsonDocument.parse("{a: 1}"));
                client.getDatabase("shop")
                        .runCommand(BsonDocument.parse("{create: 'visits', capped: true, size: 1000, max: 1}"));
                visits(client).insertOne(BsonDocument.parse("{note: ['Cafés'], at: [1, 2]}"));
                visits(client).createIndex(BsonDocument.parse("{note: 'text'}"));
                visits(client).createIndex(BsonDocument.parse("{at: '2dsphere'}"));
                items(client)
                        .createIndex(
                                BsonDocument.parse("{'b.a': 1}"),
                                new IndexOptions()
                                        .partialFilterExpression(
                                                BsonDocument.parse("{'a.b': {$exists: true}, c: {$gt: 0}}")));
                try (MongoChangeStreamCursor<?> stream = items(client).watch().cursor()) {
                    stream.tryNext();
                    token = stream.getResumeToken();
                }
            }

            target.restoreFrom(source);
            assertEquals(source.sql(INDEXES), target.sql(INDEXES));
            try (TestFauxdb fauxdb = new TestFauxdb(target);
                    MongoClient client = fauxdb.connect()) {
                assertEquals(documents, items(client).find().into(new ArrayList<>()));
                visits(client).insertOne(BsonDocument.parse("{note: 'cafe'}"));
                assertEquals(1, visits(client).countDocuments(BsonDocument.parse("{$text: {$search: 'cafe'}}")));
                assertEquals(11000, code(() -> items(client).insertOne(BsonDocument.parse("{n: 1, tags: [-1]}"))));
                assertEquals(11000, code(() -> items(client).insertOne(BsonDocument.parse("{n: -1, tags: [1]}"))));
                assertEquals(
                        286, code(() -> items(client).watch().resumeAfter(token).cursor()));
                try (MongoChangeStreamCursor<?> stream = items(client).watch().cursor()) {
                    items(client).deleteOne(BsonDocument.parse("{n: 1}"));
                    Programs.await("a new stream has the delete", () -> stream.tryNext() != null);
                }
            }
        }
    }
}
