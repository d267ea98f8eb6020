package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.mongodb.client.ClientSession;
import com.mongodb.client.MongoClient;
import com.mongodb.client.MongoCollection;
import com.mongodb.client.model.IndexOptions;
import com.mongodb.client.model.UpdateOneModel;
import java.sql.Connection;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntConsumer;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.bson.BsonDocument;
import org.junit.jupiter.api.Test;
import org.pgraft.fauxdb.harness.Programs;
import org.pgraft.fauxdb.harness.TestFauxdb;
import org.pgraft.fauxdb.harness.WithUsers;

/** Writes do not fail because of each other, and commands that wait leave connections for the others. */
class ConcurrencyTest extends WithUsers {
    private static final BsonDocument INCREMENT = json("{$inc: {n: 1}}");
    private static final Predicate<String> FIRST_ATTEMPT = attempt -> attempt.endsWith(" 100");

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

    /** Each attempt also runs this PL/pgSQL. */
    private void logAttempts(String body) {
        asEvil("""
            CREATE FUNCTION EVIL.log() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
              RAISE LOG 'attempt of %: % %', 'EVIL', TG_OP, current_setting('lock_timeout'); BODY; RETURN NULL; END $$;
            CREATE TRIGGER log BEFORE UPDATE OR DELETE ON EVIL.c EXECUTE FUNCTION EVIL.log();
            ALTER TABLE EVIL.c ENABLE ALWAYS TRIGGER log
            """.replace("BODY", body));
    }

    /** Each attempt of a write on the collection of the user, as its kind and its limit for locks in milliseconds. */
    private List<String> attempts() {
        return POSTGRES.log()
                .lines()
                .filter(line -> line.contains("attempt of " + evil + ": "))
                .map(line -> line.replaceAll(".*: |ms$", ""))
                .toList();
    }

    /** The attempts from the second one of the delete to its third one; empty until then. */
    private List<String> roundOfDelete() {
        List<String> attempts = attempts();
        int[] deletes = IntStream.range(0, attempts.size())
                .filter(i -> attempts.get(i).startsWith("DELETE"))
                .toArray();
        return deletes.length < 3 ? List.of() : attempts.subList(deletes[1], deletes[2]);
    }

    @Test
    void when_80_writes_wait_for_one_document_then_a_write_that_waits_for_another_is_not_queued_behind_them() {
        own.insertMany(numbered(2, "n: 0"));
        try (ClientSession first = evilClient.startSession();
                ClientSession second = evilClient.startSession()) {
            first.startTransaction();
            second.startTransaction();
            logAttempts("NULL");
            own.updateOne(first, json("{_id: 0}"), INCREMENT);
            own.updateOne(second, json("{_id: 1}"), INCREMENT);
            CompletableFuture<Void> writes = inBackground(80, number -> write(own, number));
            Programs.await("many wait", () -> attempts().size() > 100);

            CompletableFuture<Void> delete = inBackground(1, number -> own.deleteOne(json("{_id: 1}")));
            Programs.await("the delete was repeated", () -> !roundOfDelete().isEmpty());
            // A long wait of each other write would make the round take 20 seconds.
            assertTrue(roundOfDelete().stream().filter("UPDATE 250"::equals).count() < 20, roundOfDelete()::toString);
            second.commitTransaction();
            delete.join();
            assertFalse(writes.isDone());
            first.commitTransaction();
            writes.join();
        }
        assertEquals(documents("{_id: 0, n: 81}"), all(own.find()));
    }

    private List<String> attemptsOfDelete() {
        return attempts().stream()
                .filter(attempt -> attempt.startsWith("DELETE"))
                .toList();
    }

    @Test
    void when_a_document_stays_locked_then_only_its_first_writer_waits_in_its_first_attempt() throws Exception {
        own.insertMany(numbered(2, "n: 0"));
        logAttempts("NULL");
        try (Connection holder = POSTGRES.begin("SELECT FROM " + evil + ".c WHERE doc -> '_id' = '0' FOR UPDATE")) {
            CompletableFuture<Void> first = inBackground(1, number -> own.deleteOne(json("{_id: 0}")));
            Programs.await("it was repeated", () -> attemptsOfDelete().size() > 1);
            CompletableFuture<Void> second = inBackground(1, number -> own.updateOne(json("{_id: 0}"), INCREMENT));
            Programs.await("the second has tried", () -> attempts().toString().contains("UPDATE"));
            assertEquals(
                    List.of("DELETE 100"),
                    attempts().stream().filter(FIRST_ATTEMPT).toList());

            own.updateOne(json("{_id: 1}"), INCREMENT);
            holder.commit();
            first.join();
            second.join();
        }
        own.insertOne(json("{_id: 0}"));
        own.deleteOne(json("{_id: 0}"));
        assertEquals(
                List.of("DELETE 100", "UPDATE 100", "DELETE 100"),
                attempts().stream().filter(FIRST_ATTEMPT).toList());
    }

    @Test
    void when_others_have_all_places_to_wait_then_a_slow_write_does_not_give_up_at_once() throws Exception {
        own.insertMany(numbered(2, "n: 0"));
        logAttempts("PERFORM pg_sleep(0.03) WHERE TG_OP = 'DELETE'");
        try (Connection holder = POSTGRES.begin("SELECT FROM " + evil + ".c FOR UPDATE")) {
            CompletableFuture<Void> others = inBackground(6, number -> write(own, number));
            Programs.await("one of them waits", () -> attempts().contains("UPDATE 250"));
            CompletableFuture<Void> slow = inBackground(1, number -> own.deleteOne(json("{_id: 1}")));
            Programs.await(
                    "it has got no place",
                    () -> attemptsOfDelete().stream().anyMatch(Set.of("DELETE 2", "DELETE 20")::contains));
            assertFalse(attempts().contains("DELETE 2"), attempts()::toString);
            holder.commit();
            others.join();
            slow.join();
        }
    }

    @Test
    void when_repeated_batches_are_slow_then_another_write_is_still_repeated() throws Exception {
        own.insertMany(numbered(3, "n: 0"));
        asEvil("""
            CREATE SEQUENCE EVIL.calls;
            CREATE FUNCTION EVIL.hang() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
              IF nextval('EVIL.calls') % 2 = 1 THEN RAISE lock_not_available; END IF;
              WHILE NEW.doc -> '_id' <> '0' AND NOT pg_try_advisory_xact_lock_shared(1) LOOP
                PERFORM pg_sleep(0.1);
              END LOOP;
              RETURN NULL; END $$;
            CREATE TRIGGER hang AFTER UPDATE ON EVIL.c FOR EACH ROW EXECUTE FUNCTION EVIL.hang();
            ALTER TABLE EVIL.c ENABLE ALWAYS TRIGGER hang
            """);
        List<CompletableFuture<Void>> batches = new ArrayList<>();
        try (Connection holder = POSTGRES.begin("SELECT pg_advisory_xact_lock(1)")) {
            for (int id : List.of(1, 2)) {
                batches.add(inBackground(
                        1,
                        number -> own.bulkWrite(List.of(
                                new UpdateOneModel<>(json("{_id: " + id + "}"), INCREMENT),
                                new UpdateOneModel<>(json("{_id: 'none'}"), INCREMENT)))));
                Programs.await("the batch hangs", () -> sleeping(evil).size() == id);
            }
            Programs.await("the write is done", inBackground(1, number -> write(own, number))::isDone);
            holder.commit();
        }
        batches.forEach(CompletableFuture::join);
        assertEquals(3, own.countDocuments(json("{n: 1}")));
    }

    @Test
    void when_a_late_lock_timeout_cancels_a_write_then_it_is_repeated_and_applies_once() {
        own.insertOne(json("{_id: 0, n: 0}"));
        asEvil("""
            CREATE SEQUENCE EVIL.calls;
            CREATE FUNCTION EVIL.cancel() RETURNS trigger LANGUAGE plpgsql AS $$
              BEGIN IF nextval('EVIL.calls') % 2 = 1 THEN RAISE query_canceled; END IF; RETURN NULL; END $$;
            CREATE TRIGGER cancel AFTER UPDATE ON EVIL.c FOR EACH ROW EXECUTE FUNCTION EVIL.cancel();
            ALTER TABLE EVIL.c ENABLE ALWAYS TRIGGER cancel
            """);
        IntStream.range(0, 3).forEach(number -> write(own, number));
        assertEquals(documents("{_id: 0, n: 3}"), all(own.find()));
    }

    private static List<String> sleeping(String role) {
        return POSTGRES.sql(
                "SELECT pid FROM pg_stat_activity WHERE wait_event = 'PgSleep' AND usename = '" + role + "'");
    }

    private static List<String> hangingTasks() {
        return sleeping("fauxdb");
    }

    private void startHangingTasks(MongoClient client) {
        inBackground(4, number -> collection(client, evil).insertOne(json("{a: [1]}")));
    }

    @Test
    void when_a_user_with_hanging_tasks_changes_his_password_then_he_gets_no_more_connections() throws Exception {
        own.createIndex(json("{a: 1}"), new IndexOptions().unique(true));
        // The owner chooses the script that runs for the first array of another role.
        String trigger = POSTGRES.sql("SELECT tgname FROM pg_trigger WHERE tgname LIKE '$keys%' AND tgrelid = '" + evil
                        + ".c'::regclass")
                .get(0);
        asAdministrator("COMMENT ON TRIGGER \"" + trigger + "\" ON EVIL.c IS 'BEGIN PERFORM pg_sleep(300); END';"
                + " ALTER TABLE EVIL.c ENABLE ALWAYS TRIGGER \"" + trigger + "\";"
                + " CREATE ROLE EVIL_owner; GRANT EVIL_owner TO EVIL; ALTER TABLE EVIL.c OWNER TO EVIL_owner;"
                + " SELECT fauxdb.trust('EVIL_owner', 'EVIL')");
        // This cursor keeps one of the four connections of the user, also after the change.
        MongoCollection<BsonDocument> large = evilClient.getDatabase(evil).getCollection("large", BsonDocument.class);
        large.insertMany(numbered(2000, "a: '" + "x".repeat(2000) + "'"));
        long cursor = large.find().batchSize(1).cursor().getServerCursor().getId();
        startHangingTasks(evilClient);
        Programs.await("the tasks hang", () -> hangingTasks().size() == 3);

        asEvil("ALTER ROLE EVIL PASSWORD 'other'");
        Programs.await("the tasks have ended", () -> hangingTasks().isEmpty());
        try (MongoClient again = connect(evil + ":other")) {
            startHangingTasks(again);
            Programs.await("new tasks hang", () -> hangingTasks().size() >= 3);
            Thread.sleep(1000);
            assertEquals(3, hangingTasks().size());
            secrets.insertOne(json("{}"));
            // Other tests need the connection of the cursor.
            again.getDatabase(evil).runCommand(json("{killCursors: 'large', cursors: [NumberLong('" + cursor + "')]}"));

            asAdministrator("ALTER ROLE EVIL NOLOGIN");
            Programs.await("the new tasks have ended", () -> hangingTasks().isEmpty());
        }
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
