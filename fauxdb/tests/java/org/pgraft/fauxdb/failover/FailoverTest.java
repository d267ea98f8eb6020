package org.pgraft.fauxdb.failover;

import static com.mongodb.client.model.Aggregates.match;
import static com.mongodb.client.model.Filters.eq;
import static com.mongodb.client.model.Updates.inc;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.mongodb.MongoException;
import com.mongodb.MongoNotPrimaryException;
import com.mongodb.MongoWriteConcernException;
import com.mongodb.ReadPreference;
import com.mongodb.WriteConcern;
import com.mongodb.client.MongoClient;
import com.mongodb.client.MongoClients;
import com.mongodb.client.MongoCollection;
import com.mongodb.client.MongoCursor;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.bson.Document;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.pgraft.fauxdb.harness.Programs;

/** What applications see when the primary of a pgraft cluster changes. */
final class FailoverTest {
    private enum Fault {
        KILL_POSTGRES,
        KILL_BOTH,
        SWITCHOVER,
        FREEZE_POSTGRES,
        FREEZE_BOTH
    }

    private static Cluster cluster;

    @BeforeAll
    static void startCluster() throws IOException {
        cluster = new Cluster();
        cluster.start();
    }

    @AfterAll
    static void stopCluster() {
        cluster.close();
    }

    @Test
    void when_the_primary_is_killed_or_switched_then_applications_see_no_error_and_each_write_happens_once()
            throws IOException {
        survive(List.of(Fault.KILL_POSTGRES, Fault.KILL_BOTH, Fault.SWITCHOVER));
    }

    @Test
    @Tag("long")
    void when_the_primary_changes_20_times_then_applications_see_no_error_and_each_write_happens_once()
            throws IOException {
        survive(IntStream.range(0, 20)
                .mapToObj(i -> i % 4 == 3 ? Fault.SWITCHOVER : Fault.KILL_POSTGRES)
                .toList());
    }

    @Test
    @Tag("long")
    void when_fauxdb_fails_together_with_the_primary_then_each_write_happens_once() throws IOException {
        survive(Collections.nCopies(7, Fault.KILL_BOTH));
    }

    @Test
    @Tag("long")
    void when_postgres_freezes_then_applications_continue_on_the_new_one() throws IOException {
        survive(List.of(Fault.FREEZE_POSTGRES));
    }

    @Test
    @Tag("long")
    void when_the_primary_machine_is_silent_then_applications_continue_and_each_write_happens_once()
            throws IOException {
        survive(Collections.nCopies(10, Fault.FREEZE_BOTH));
    }

    @Test
    void when_a_standby_is_stopped_then_a_write_for_three_members_waits_across_a_switchover() {
        cluster.awaitStandbys();
        try (MongoClient client = MongoClients.create(cluster.uri())) {
            MongoCollection<Document> stock = client.getDatabase("catalog").getCollection("stock");
            stock.withWriteConcern(WriteConcern.W3).insertOne(new Document("_id", 1).append("count", 0));
            String primary = cluster.primary();
            String standby = cluster.standby();
            CompletableFuture<?> write;
            cluster.control("sandbox", "stop", standby);
            try {
                assertEquals(
                        64,
                        assertThrows(
                                        MongoWriteConcernException.class,
                                        () -> stock.withWriteConcern(
                                                        WriteConcern.W3.withWTimeout(200, TimeUnit.MILLISECONDS))
                                                .insertOne(new Document("_id", 2)))
                                .getCode());
                stock.withWriteConcern(WriteConcern.W2).insertOne(new Document("_id", 3));
                stock.withWriteConcern(WriteConcern.MAJORITY).insertOne(new Document("_id", 4));
                // A negative timeout has expired before any wait can end.
                Document impatient = Document.parse(
                        "{insert: 'notes', documents: [{}], writeConcern: {w: 'majority', wtimeout: -1}}");
                Programs.await(
                        "20 writes for a majority need no wait",
                        () -> IntStream.range(0, 20)
                                .noneMatch(i -> client.getDatabase("catalog")
                                        .runCommand(impatient)
                                        .containsKey("writeConcernError")));

                write = CompletableFuture.runAsync(
                        () -> stock.withWriteConcern(WriteConcern.W3).updateOne(eq(1), inc("count", 1)));
                Programs.await("the write waits", () -> cluster.waitingWrites(primary) == 1);
                cluster.control("switchover");
                String next = cluster.primary();
                Programs.await(
                        "the retry waits on the new primary",
                        () -> cluster.waitingWrites(next) == 1 && cluster.waitingWrites(primary) == 0);
                assertFalse(write.isDone());
            } finally {
                cluster.control("sandbox", "start", standby);
            }
            Programs.await("the write is acknowledged", write::isDone);
            write.join();
            assertEquals(1, stock.find(eq(1)).first().getInteger("count"));
            assertEquals(4, stock.countDocuments());
        }
    }

    /** False while the standby of the instance has just started, and refuses logins. */
    private static boolean isSecondary(MongoClient direct) {
        try {
            return direct.getDatabase("admin")
                    .runCommand(new Document("hello", 1))
                    .getBoolean("secondary", false);
        } catch (MongoException refused) {
            return false;
        }
    }

    @Test
    void when_a_client_prefers_secondaries_then_a_standby_serves_its_reads_and_streams_and_refuses_writes() {
        try (MongoClient client = MongoClients.create(cluster.uri())) {
            MongoCollection<Document> items = client.getDatabase("catalog").getCollection("items");
            items.insertOne(new Document("_id", 1));
            String primary = cluster.primary();
            Programs.await("a secondary has the document", () -> {
                try (MongoCursor<Document> cursor = items.withReadPreference(ReadPreference.secondary())
                        .find(eq(1))
                        .cursor()) {
                    assertNotEquals(
                            cluster.address(primary), cursor.getServerAddress().toString());
                    return cursor.hasNext();
                }
            });

            try (MongoClient direct = MongoClients.create(cluster.directUri(cluster.standby()))) {
                Programs.await("this instance is a secondary, too", () -> isSecondary(direct));
                assertEquals(
                        "NotWritablePrimary",
                        assertThrows(
                                        MongoNotPrimaryException.class,
                                        () -> direct.getDatabase("catalog")
                                                .getCollection("items")
                                                .insertOne(new Document("_id", 2)))
                                .getErrorCodeName());
            }
            assertEquals(1, items.countDocuments());

            try (MongoCursor<?> stream = items.withReadPreference(ReadPreference.secondary())
                    .watch(List.of(match(eq("documentKey._id", 3))))
                    .cursor()) {
                assertNotEquals(
                        cluster.address(primary), stream.getServerAddress().toString());
                items.insertOne(new Document("_id", 3));
                Programs.await("the stream on a secondary has the insert", () -> stream.tryNext() != null);
            }
        }
    }

    @Test
    @Tag("long")
    void when_only_the_sessions_are_terminated_then_the_retry_succeeds_on_the_same_primary() throws IOException {
        try (Load load = new Load(cluster.uri(), false)) {
            load.awaitProgress();
            assertNotEquals(
                    "0",
                    cluster.sql("SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity WHERE application_name ="
                            + " 'fauxdb'"));
            System.out.printf("sessions terminated, longest operation %d ms%n", load.awaitProgress());
            load.verify();
        }
    }

    private static void survive(List<Fault> faults) throws IOException {
        boolean silent = faults.contains(Fault.FREEZE_BOTH);
        String uri = cluster.uri() + (silent ? "&socketTimeoutMS=5000" : "");
        try (Load load = new Load(uri, faults.contains(Fault.KILL_BOTH));
                MongoClient observer = MongoClients.create(cluster.uri())) {
            load.slowDown();
            cluster.awaitStandbys();
            for (Fault fault : faults) {
                long epoch = electionId(observer);
                String primary = cluster.primary();
                load.awaitProgress();
                long longest = inject(fault, primary, load);
                load.slowDown();
                cluster.awaitStandbys();
                longest = Math.max(longest, load.awaitProgress());
                load.slowDown();
                assertTrue(electionId(observer) > epoch, "the election ID has increased");
                assertEquals(cluster.epoch(), electionId(observer));
                System.out.printf(
                        "%-15s epoch %d to %d, longest operation %d ms%n", fault, epoch, cluster.epoch(), longest);
            }
            System.out.printf(
                    "%d faults, %d operations, no errors%n", faults.size(), load.verify() * Load.OPERATIONS_PER_ROUND);
        }
    }

    /**
     * Causes the fault, waits until the applications continue, and repairs the node. Returns the longest time of an
     * operation.
     */
    private static long inject(Fault fault, String node, Load load) throws IOException {
        List<Long> processes = cluster.serverProcesses(node);
        if (fault == Fault.KILL_BOTH || fault == Fault.FREEZE_BOTH) {
            processes.add(cluster.instanceProcess(node));
        }
        switch (fault) {
            case SWITCHOVER -> {
                cluster.control("switchover");
                return load.awaitProgress();
            }
            case KILL_POSTGRES, KILL_BOTH -> {
                Cluster.signal("KILL", processes);
                try {
                    return load.awaitProgress();
                } finally {
                    load.slowDown();
                    cluster.control("sandbox", "start", node);
                    if (fault == Fault.KILL_BOTH) {
                        cluster.startInstance(node);
                    }
                }
            }
            default -> {
                Cluster.signal("STOP", processes);
                try {
                    return load.awaitProgress();
                } finally {
                    Cluster.signal("CONT", processes);
                }
            }
        }
    }

    private static long electionId(MongoClient client) {
        return ByteBuffer.wrap(client.getDatabase("admin")
                        .runCommand(new Document("hello", 1))
                        .getObjectId("electionId")
                        .toByteArray())
                .getLong(4);
    }
}
