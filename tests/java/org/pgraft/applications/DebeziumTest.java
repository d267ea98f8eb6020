package org.pgraft.applications;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.sql.SQLException;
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
import org.pgraft.harness.JoinedCluster;
import org.pgraft.harness.Machines;
import org.pgraft.harness.NodeHost;
import org.pgraft.harness.Session;
import org.pgraft.harness.TableLoad;
import org.pgraft.harness.TestNode;
import org.pgraft.harness.Tool;
import org.pgraft.scenarios.ClusterTest;

/** Debezium reaches the primary through HAProxy. Both have the configuration from the guides. */
@Tag("long")
@Timeout(value = 45, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD) // builds an image
@Tag("containers")
final class DebeziumTest extends ClusterTest {
    private static final String GUIDE = "logical-replication.md";
    private static final String PROXY_GUIDE = "load-balancers.md";
    private static final String CAPTURE = ApplicationMachine.JAVA + " -cp '.:lib/*' Capture";

    private FailoverCluster cluster;
    private Program debezium;

    @Test
    void when_the_primary_switches_over_crashes_and_loses_power_then_debezium_receives_each_row() throws Exception {
        String image = ApplicationMachine.image();
        cluster = JoinedCluster.formed(
                Map.of("wal_level", "logical", "pgraft.election_timeout", "4s", "pgraft.fence_wait", "20s"));
        closeAfterTest(cluster.cluster());
        NodeHost host = cluster.cluster().addMachine("debezium").host();
        publish(host);

        try (ApplicationMachine machine = new ApplicationMachine(image, host)) {
            startProxy(machine);
            machine.write("debezium/connector.properties", Examples.block(GUIDE, "connector.class"));
            debezium = machine.start("debezium", "debezium", CAPTURE);

            TableLoad load = TableLoad.through(this::connect, 2, 50, running -> {
                awaitReady(running);
                Tool.through(cluster.nodes()).text("switchover");
                awaitReady(running);

                TestNode crashed = cluster.primary();
                cluster.kill(crashed);
                awaitRows(running);
                cluster.start(crashed);
                awaitReady(running);

                // Debezium is behind, and its connection gets no reset.
                TestNode lost = cluster.primary();
                host.isolateFrom(List.of(lost.host()));
                running.awaitMore(20);
                cluster.kill(lost);
                awaitRows(running);
            });

            load.assertKept();
            Set<String> rows = awaitRows();
            assertEquals(rows, new TreeSet<>(debezium.numbers()));
            System.out.println(rows.size() + " rows, " + debezium.numbers().size() + " changes received");

            assertLostSlotIsReported(machine);
        }
    }

    /** As after a failover to a standby without a copy of the slot. Then follows the advice of the guide. */
    private void assertLostSlotIsReported(ApplicationMachine machine) throws Exception {
        String drop = Examples.block(GUIDE, "pg_drop_replication_slot");
        try (Session session = connect()) {
            machine.signal(debezium, "STOP");
            session.run("SELECT pg_terminate_backend(active_pid) FROM pg_replication_slots WHERE failover");
            Await.accepted("the slot is dropped", () -> session.rows(drop));
            session.run("INSERT INTO orders VALUES (0)");
            machine.signal(debezium, "CONT");
            Await.until("Debezium stops", () -> !debezium.process().isAlive());
        }
        assertTrue(debezium.errors().contains(Examples.code(GUIDE, "no longer")), "see " + debezium.errorOutput());
        machine.run("rm debezium/offsets");
        debezium = machine.start("debezium-again", "debezium", CAPTURE);
        awaitRows();
    }

    private Session connect() throws SQLException {
        try {
            return cluster.primary().connectTo("app");
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new SQLException(e);
        }
    }

    private void publish(NodeHost client) throws Exception {
        cluster.primary().rows("CREATE DATABASE app");
        try (Session session = connect()) {
            session.run("CREATE TABLE orders (number int PRIMARY KEY)");
            session.run("CREATE VIEW load AS TABLE orders");
            session.run(Examples.block(GUIDE, "CREATE PUBLICATION"));
            session.run(Examples.block(GUIDE, "CREATE ROLE debezium"));
        }
        // The servers of tests trust all clients. Here, only the rule from the guide may admit Debezium.
        String rules = Examples.block(GUIDE, "hostssl").strip().replace("10.0.0.9", client.address())
                + "\\nhost all,replication debezium all reject";
        for (TestNode node : cluster.nodes()) {
            node.host()
                    .run("sed", "-i", "1i " + rules, node.data() + "/pg_hba.conf")
                    .orFail("sed");
            node.reload();
        }
    }

    private void startProxy(ApplicationMachine machine) throws Exception {
        TestNode primary = cluster.primary();
        Machines.pgraft(primary, "monitoring", "on");
        machine.write(
                "/etc/haproxy/ca.crt",
                primary.host()
                        .run("cat", Machines.credentials(primary) + "/root.crt")
                        .orFail("cat")
                        .text());
        String script = Examples.block(PROXY_GUIDE, "listen primary")
                .replace("default-server", "default-server " + Examples.code(PROXY_GUIDE, "check-ssl ca-file"));
        for (TestNode node : cluster.nodes()) {
            script = script.replace(
                    " 10.0.0." + node.number() + ":", " " + node.host().address() + ":");
        }
        machine.run(script);
        machine.start("haproxy", "/", "haproxy -db -f /etc/haproxy/haproxy.cfg");
        // At first, HAProxy takes all servers for the primary.
        Await.until("HAProxy leads only to the primary", () -> {
            machine.run("for i in 1 2 3; do psql -h 127.0.0.1 -p 5000 -U debezium -Atc 'SELECT pg_is_in_recovery()' app"
                    + " | grep -x f; done");
            return true;
        });
    }

    /** Waits until Debezium streams, and each standby can take over with its slot. */
    private void awaitReady(TableLoad load) throws Exception {
        awaitRows(load);
        cluster.awaitRecordedQuorum();
        String ready = Examples.block(GUIDE, "AS ready").split("\"", -1)[1];
        for (TestNode standby : cluster.standbys()) {
            // wakes the slot sync worker, which can sleep for 30 seconds
            standby.reload();
            Await.value(
                    standby + " has a copy of the slot",
                    () -> standby.rows(ready),
                    List.of(List.of("orders", "t"))::equals);
        }
    }

    private void awaitRows(TableLoad load) throws Exception {
        load.awaitMore(20);
        awaitRows();
    }

    /** Waits until Debezium has received the rows that exist now, and returns them. */
    private Set<String> awaitRows() throws Exception {
        Set<String> rows = new TreeSet<>();
        try (Session session = connect()) {
            session.rows("TABLE orders").forEach(row -> rows.add(row.get(0)));
        }
        Await.until(
                "Debezium has received all rows; see " + debezium.errorOutput(),
                () -> Set.copyOf(debezium.numbers()).containsAll(rows)
                        || !debezium.process().isAlive());
        assertTrue(debezium.process().isAlive(), "Debezium has ended; see " + debezium.errorOutput());
        return rows;
    }
}
