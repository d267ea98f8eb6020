package org.pgraft.applications;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.pgraft.docs.Examples;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.NodeHost;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestNode;
import org.pgraft.harness.TestPooler;
import org.pgraft.harness.Tool;
import org.pgraft.scenarios.ClusterTest;

/**
 * Redmine, pg-boss and programs with Django, Spring and the drivers of Node use the pooler, with the settings from the
 * guide. They share one pool, so each of them often changes its connection to the server.
 */
@Tag("long")
@Timeout(value = 45, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD) // builds an image
@Tag("containers")
final class ApplicationsTest extends ClusterTest {
    private static final String GUIDE = "connect-applications.md";
    private static final String REDMINE = "/usr/share/redmine";
    private static final String SPRING = ApplicationMachine.JAVA + " -cp '.:lib/*' shop.Shop ";

    /** More than the executions after which drivers prepare a statement. */
    private static final int TRANSACTIONS = 8;

    /** All machines share the processors. */
    private static final Map<String, String> TIMEOUTS =
            Map.of("pgraft.election_timeout", "4s", "pgraft.fence_wait", "20s", "pgraft.pooler_timeout", "10s");

    private final Map<Program, Column> writers = new LinkedHashMap<>();
    private FailoverCluster cluster;
    private ApplicationMachine machine;
    private Program listener;
    private int jobs;

    /** Where a program stores its numbers. */
    private record Column(String table, String name) {}

    @Test
    void when_applications_use_the_pooler_then_only_a_crash_causes_errors_and_nothing_is_lost() throws Exception {
        String image = ApplicationMachine.image();
        cluster = FailoverCluster.started(TIMEOUTS);
        closeAfterTest(cluster.cluster());
        try (TestPooler pooler = TestPooler.prepared(cluster);
                ApplicationMachine opened =
                        new ApplicationMachine(image, pooler.machine().host())) {
            machine = opened;
            startWithDefaults(pooler);
            configure();
            migrate(pooler.machine().host());
            startApplications();
            assertNoErrors("the start");

            for (Column column : writers.values()) {
                sql(6434, "ALTER TABLE " + column.table() + " ADD COLUMN added text");
            }
            assertNoErrors("a migration");

            Tool tool = Tool.through(cluster.nodes());
            missNotification(() -> tool.text("switchover"));
            assertNoErrors("a switchover");

            cluster.awaitRecordedQuorum();
            tool.text("restart");
            assertNoErrors("a rolling restart");

            cluster.awaitRecordedQuorum();
            cluster.kill(cluster.primary());
            awaitWork();
            assertNothingLost();
        }
    }

    /** The guide has the default ports. */
    private void startWithDefaults(TestPooler pooler) throws Exception {
        TestNode primary = cluster.primary();
        primary.rows("CREATE DATABASE app OWNER app");
        NodeHost host = pooler.machine().host();
        host.run(
                        host.binaries() + "/pgraft",
                        "pooler",
                        "setup",
                        "--yes",
                        "--name=test",
                        "--dir=" + host.directory() + "/pooler",
                        "--user=postgres",
                        primary.host().address())
                .orFail("setup");
        pooler.launch();
        pooler.await("the pooler works", () -> {
            sql(6434, "SELECT");
            return true;
        });
    }

    private void sql(int port, String statements) {
        machine.run("psql -h localhost -p " + port + " -U app -c '" + statements + "'");
    }

    private void configure() {
        machine.write("django/database.py", Examples.block(GUIDE, "DATABASES"));
        machine.write("/etc/redmine/default/database.yml", Examples.block(GUIDE, "adapter:"));
        machine.write("spring/application.properties", Examples.block(GUIDE, "spring.datasource"));
        machine.write("listener/loop.py", Examples.block(GUIDE, "LISTEN jobs"));
        machine.write("node/clients.js", """
            import pg from 'pg';
            import { PgBoss } from 'pg-boss';
            import postgres from 'postgres';
            export { boss, pool, sql };
            """ + Examples.block(GUIDE, "new pg.Pool"));
    }

    /** Port 6432 is closed meanwhile, because a migration there usually works, but keeps its lock. */
    private void migrate(NodeHost host) {
        host.firewall("-A", "INPUT", "-p", "tcp", "--dport", "6432", "-j", "REJECT")
                .orFail("iptables");
        // Flyway needs an empty schema.
        machine.run("cd spring; " + SPRING + "migrate");
        machine.run("cd django; PGPORT=6434 python3 manage.py migrate");
        machine.run("cd node; PGPORT=6434 node shop.js migrate");
        machine.run("cd " + REDMINE + "; PATH=$PWD/bin:$PATH " + Examples.code(GUIDE, "PGPORT=6434 rails"));
        host.heal();
    }

    private void startApplications() throws Exception {
        sql(6434, "CREATE TABLE job (number int, done boolean DEFAULT false)");
        machine.run("cd " + REDMINE + "; bin/rails runner /srv/applications/redmine/prepare.rb");
        machine.start("puma", REDMINE, "puma --bind tcp://127.0.0.1:3000");
        Await.until("Redmine answers", () -> {
            machine.run("python3 -c 'import urllib.request as r; r.urlopen(\"http://127.0.0.1:3000\")'");
            return true;
        });
        writers.put(machine.start("redmine", "redmine", "python3 client.py"), new Column("issues", "subject"));
        writers.put(machine.start("django", "django", "python3 manage.py write"), new Column("shop_item", "number"));
        writers.put(machine.start("spring", "spring", SPRING + "write"), new Column("spring_item", "number"));
        for (String name : List.of("pg", "postgres", "boss")) {
            writers.put(machine.start(name, "node", "node shop.js " + name), new Column(name + "_item", "number"));
        }
        listener = machine.start("listener", "listener", "python3 listen.py");
    }

    /** Queues a job after an event that ends the connection of the listener, and before that connects again. */
    private void missNotification(Runnable event) throws Exception {
        machine.signal(listener, "STOP");
        event.run();
        queueJob();
        machine.signal(listener, "CONT");
        awaitJob();
        assertNotEquals("", listener.errors());
    }

    private void queueJob() {
        sql(6432, "INSERT INTO job VALUES (" + ++jobs + "); NOTIFY jobs");
    }

    private void awaitJob() throws InterruptedException {
        Await.until("the listener has run job " + jobs, () -> listener.numbers().contains(Integer.toString(jobs)));
    }

    private void awaitWork() throws Exception {
        for (Program writer : writers.keySet()) {
            writer.awaitMore(TRANSACTIONS);
        }
        // The listener may find the first job when it connects. Then only a notification can announce the second one.
        for (int i = 0; i < 2; i++) {
            queueJob();
            awaitJob();
        }
    }

    private void assertNoErrors(String event) throws Exception {
        awaitWork();
        Map<String, String> errors = new LinkedHashMap<>();
        for (Program writer : writers.keySet()) {
            errors.put(writer.name(), writer.errors());
        }
        errors.values().removeIf(String::isEmpty);
        assertEquals(Map.of(), errors, "after " + event);
    }

    /** Waits, because pg-boss inserts its rows later. It looks for interrupted jobs only once per minute. */
    private void assertNothingLost() throws Exception {
        try (Session session = cluster.primary().connectTo("app")) {
            for (Program writer : writers.keySet()) {
                Column column = writers.get(writer);
                Set<String> missing = new TreeSet<>(writer.numbers());
                System.out.println(writer.name() + ": " + missing.size() + " acknowledged; first error: "
                        + writer.errors().lines().findFirst().orElse("none"));
                Await.value(
                        "the database has all that was acknowledged to " + writer.name(),
                        Await.SLOW_DEADLINE,
                        () -> {
                            session.rows("SELECT " + column.name() + " FROM " + column.table())
                                    .forEach(row -> missing.remove(row.get(0)));
                            return missing;
                        },
                        Set::isEmpty);
            }
        }
    }
}
