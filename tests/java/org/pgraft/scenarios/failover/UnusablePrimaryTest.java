package org.pgraft.scenarios.failover;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.pgraft.faults.FaultyDisk;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.PausedProcess;
import org.pgraft.harness.PausedReceivers;
import org.pgraft.harness.PooledCluster;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.ClusterTest;

/** The engine of the primary works, but clients cannot use the server. */
final class UnusablePrimaryTest extends ClusterTest {
    private static final String FAULT = "this server does not work normally";

    @RegisterExtension
    static final PooledCluster CLUSTER = new PooledCluster();

    @Test
    void when_the_postmaster_hangs_then_a_standby_takes_over_and_the_old_primary_follows_when_it_continues(
            FailoverCluster cluster) throws Exception {
        TestNode hung = cluster.primary();
        hung.signal(hung.processes().get(0), "STOP");
        TestNode successor = awaitSuccessor(cluster, hung);
        Await.value("the state gives the reason", () -> state(successor, hung), "failed"::equals);
        hung.signal(hung.processes().get(0), "CONT");
        cluster.awaitStreaming();
    }

    private FailoverCluster clusterWithFaultyDisks() throws Exception {
        FailoverCluster cluster = FailoverCluster.prepared(FailoverCluster.Data.SAME, Map.of("fsync", "on"));
        closeAfterTest(cluster.cluster());
        for (TestNode node : cluster.nodes()) {
            FaultyDisk.installForServer(node);
        }
        cluster.form();
        return cluster;
    }

    @Test
    void when_the_disk_of_the_data_becomes_read_only_then_a_standby_takes_over() throws Exception {
        FailoverCluster cluster = clusterWithFaultyDisks();
        TestNode unusable = cluster.primary();
        FaultyDisk disk = FaultyDisk.of(unusable);
        disk.makeReadOnly();
        awaitSuccessor(cluster, unusable);
        Await.until("the old primary has ended, because it cannot start again", () -> !unusable.hasProcesses());
        disk.repair();
        cluster.start(unusable);
        cluster.awaitStreaming();
    }

    @Test
    void when_the_disk_of_the_wal_hangs_then_a_standby_takes_over() throws Exception {
        FailoverCluster cluster = clusterWithFaultyDisks();
        TestNode hung = cluster.primary();
        FaultyDisk disk = FaultyDisk.of(hung);
        disk.stallWal();
        CompletableFuture<SQLException> commit = CompletableFuture.supplyAsync(() -> {
            try (Session session = hung.connect()) {
                return session.failure("CREATE TABLE item (number int)");
            } catch (SQLException e) {
                return e;
            }
        });
        awaitSuccessor(cluster, hung);
        disk.repair();
        commit.get();
        cluster.awaitStreaming();
    }

    @Test
    void when_the_postmaster_hangs_during_a_switchover_then_the_sessions_continue(FailoverCluster cluster)
            throws Exception {
        TestNode primary = cluster.primary();
        long postmaster = primary.processes().get(0);
        String insert = "INSERT INTO item VALUES (1)";
        try (Session session = primary.connect()) {
            session.run("CREATE TABLE item (number int)");
            // A hanging postmaster causes a failover after 5 seconds. So it hangs only when the leadership has moved.
            PausedProcess checkpointer = PausedProcess.switchover(primary);
            primary.signal(postmaster, "STOP");
            checkpointer.resume();
            Await.value("the server hands over", () -> failure(session, insert), "40001"::equals);
            // another server would take over because of the postmaster
            session.run("SELECT pgraft_failover_pause()");
            Await.value("the switchover is canceled", () -> failure(session, insert), ""::equals);
            primary.signal(postmaster, "CONT");
            Await.until("new clients can connect", () -> primary.truth("SELECT count(*) > 0 FROM item"));
            session.run(insert);
            Await.value(
                    "the leader knows that the server works",
                    () -> state(primary, primary),
                    state -> !state.equals("failed"));
            session.run("SELECT pgraft_failover_resume()");
        }
        assertEquals(primary, cluster.primary());
    }

    private static String state(TestNode asked, TestNode server) throws SQLException {
        return asked.text("SELECT state FROM pgraft.failover_status WHERE name = ?", server.name());
    }

    private static TestNode awaitSuccessor(FailoverCluster cluster, TestNode hung) throws Exception {
        TestNode successor = Await.value("a standby takes over", cluster::primary, found -> !found.equals(hung));
        assertTrue(successor.truth(
                "SELECT count(*) > 0 FROM pgraft.failover_history WHERE old_primary = ? AND reason = 'unusable'",
                hung.name()));
        return successor;
    }

    /** Returns the SQLSTATE, or an empty text. */
    private static String failure(Session session, String sql) {
        try {
            session.run(sql);
            return "";
        } catch (SQLException e) {
            return e.getSQLState();
        }
    }

    @Test
    void when_users_and_standbys_prevent_that_clients_connect_and_write_then_the_primary_stays(FailoverCluster cluster)
            throws Exception {
        TestNode primary = cluster.primary();
        long faults = primary.logged(FAULT);
        List<Session> sessions = new ArrayList<>();
        String rules = primary.data() + "/pg_hba.conf";
        primary.host().run("cp", rules, rules + ".before").orFail("cp");
        PausedReceivers paused = PausedReceivers.of(cluster);
        try (Session session = primary.connect()) {
            String failure = null;
            while (failure == null) {
                try {
                    sessions.add(primary.connect());
                } catch (SQLException e) {
                    failure = e.getSQLState();
                }
            }
            assertEquals("53300", failure);
            primary.write(rules, "local all nobody reject\n");
            session.run("SELECT pg_reload_conf()");
            // longer than the server may be unusable; there is nothing to wait for if nothing happens
            session.run("SELECT pg_sleep(9)");
        } finally {
            primary.host().run("mv", rules + ".before", rules).orFail("mv");
            primary.reload();
            paused.resume();
            for (Session session : sessions) {
                session.close();
            }
        }
        assertEquals(primary, cluster.primary());
        assertEquals(faults, primary.logged(FAULT));
    }
}
