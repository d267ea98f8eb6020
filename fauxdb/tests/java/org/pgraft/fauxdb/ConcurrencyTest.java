package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import com.mongodb.client.ClientSession;
import com.mongodb.client.MongoClient;
import com.mongodb.client.MongoCollection;
import com.mongodb.client.model.UpdateOneModel;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntConsumer;
import java.util.stream.IntStream;
import org.bson.BsonDocument;
import org.junit.jupiter.api.Test;
import org.pgraft.fauxdb.harness.Programs;
import org.pgraft.fauxdb.harness.TestFauxdb;
import org.pgraft.fauxdb.harness.WithUsers;

/** Writes do not fail because of each other, and commands that wait leave connections for the others. */
class ConcurrencyTest extends WithUsers {
    private static final BsonDocument INCREMENT = json("{$inc: {n: 1}}");

    private static CompletableFuture<Void> inBackground(int threads, IntConsumer task) {
        return CompletableFuture.runAsync(() -> Programs.inParallel(threads, task), body -> new Thread(body).start());
    }

    private static long deadlocks() {
        return POSTGRES.log()
                .lines()
                .filter(line -> line.contains("deadlock detected"))
                .count();
    }

    @Test
    void when_batches_change_documents_in_opposite_orders_then_each_applies_once_without_a_long_deadlock() {
        own.insertMany(numbered(50, "n: 0"));
        long deadlocks = deadlocks();
        Programs.inParallel(8, client -> {
            List<UpdateOneModel<BsonDocument>> batch = new ArrayList<>(IntStream.range(0, 50)
                    .mapToObj(id -> new UpdateOneModel<BsonDocument>(json("{_id: " + id + "}"), INCREMENT))
                    .toList());
            Collections.rotate(batch, 7 * client);
            if (client % 2 == 1) {
                Collections.reverse(batch);
            }
            for (int round = 0; round < 3; round++) {
                assertEquals(50, own.bulkWrite(batch).getModifiedCount());
                assertEquals(50, own.updateMany(json("{}"), INCREMENT).getModifiedCount());
            }
        });
        assertEquals(50, own.countDocuments(json("{n: 48}")));
        assertEquals(deadlocks, deadlocks());
    }

    @Test
    void when_each_request_reads_outside_its_transaction_then_all_finish() {
        own.insertOne(json("{_id: -1}"));
        Programs.inParallel(20, request -> {
            try (ClientSession session = evilClient.startSession()) {
                session.startTransaction();
                own.insertOne(session, json("{}"));
                own.find(json("{_id: -1}")).first();
                session.commitTransaction();
            }
        });
        assertEquals(21, own.countDocuments());
    }

    private static CompletableFuture<Void> flood(MongoClient client, String name, CompletableFuture<Void> end) {
        collection(client, name).insertOne(json("{}"));
        return inBackground(16, number -> {
            try (ClientSession session = client.startSession()) {
                session.startTransaction();
                collection(client, name).insertOne(session, json("{}"));
                end.join();
                session.commitTransaction();
            }
        });
    }

    @Test
    void when_two_users_open_many_transactions_then_a_third_one_still_works_also_in_a_transaction() {
        CompletableFuture<Void> end = new CompletableFuture<>();
        try (MongoClient second = addUser(evil + "_2");
                ClientSession session = victimClient.startSession()) {
            List<CompletableFuture<Void>> floods =
                    List.of(flood(evilClient, evil, end), flood(second, evil + "_2", end));
            try {
                Programs.await("all are open", () -> TestFauxdb.metric(METRICS, "fauxdb_transactions") == 4);
                secrets.insertMany(numbered(500, "a: 1"));
                session.withTransaction(() -> secrets.insertOne(session, json("{}")));
                assertEquals(501, all(secrets.find()).size());
            } finally {
                end.complete(null);
            }
            floods.forEach(CompletableFuture::join);
        }
        assertEquals(17, own.countDocuments());
    }

    @Test
    void when_many_writes_wait_for_a_transaction_then_other_commands_work_and_each_write_applies_once() {
        own.insertMany(numbered(2, "n: 0"));
        try (ClientSession session = evilClient.startSession()) {
            session.startTransaction();
            own.updateOne(session, json("{_id: 0}"), INCREMENT);
            long before = timeouts();
            CompletableFuture<Void> writes = inBackground(12, number -> write(own, number));
            Programs.await("all have waited", () -> timeouts() >= before + 14);

            own.updateOne(json("{_id: 1}"), INCREMENT);
            assertEquals(
                    50,
                    code(() -> evilClient
                            .getDatabase(evil)
                            .runCommand(json("{update: 'c', updates: [{q: {_id: 0}, u: {}}], maxTimeMS: 400}"))));
            assertFalse(writes.isDone());
            session.commitTransaction();
            writes.join();
        }
        assertEquals(documents("{_id: 0, n: 13}", "{_id: 1, n: 1}"), all(own.find()));
    }

    private static long timeouts() {
        return POSTGRES.log()
                .lines()
                .filter(line -> line.contains("lock timeout"))
                .count();
    }

    private static void write(MongoCollection<BsonDocument> collection, int number) {
        switch (number % 3) {
            case 0 -> collection.updateOne(json("{_id: 0}"), INCREMENT);
            case 1 -> collection.updateMany(json("{_id: 0}"), INCREMENT);
            default -> collection.findOneAndUpdate(json("{_id: 0}"), INCREMENT);
        }
    }
}
