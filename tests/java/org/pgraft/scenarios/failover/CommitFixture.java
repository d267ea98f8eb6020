package org.pgraft.scenarios.failover;

import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.ClusterTest;

/** One cluster for all tests of a class, with the empty table "item", and the steps that make its commits wait. */
abstract class CommitFixture extends ClusterTest {
    static final String COMMITTED = "committed";
    static final String CANCELED = "57014";
    static final String RETRY = "40001";
    static final String CONNECTION_LOST = "08006";

    static FailoverCluster cluster;
    static TestNode primary;

    @BeforeAll
    static void start() throws Exception {
        // commits wait for frozen standbys, and sessions for the lease, as long as a test needs
        cluster = FailoverCluster.started(
                Map.of("pgraft.standby_timeout", "1h", "pgraft.fence_wait", "20s", "max_prepared_transactions", "10"));
        primary = cluster.primary();
        primary.rows("CREATE TABLE item (name text PRIMARY KEY)");
        primary.rows("""
            CREATE PROCEDURE insert_two() LANGUAGE plpgsql AS $$
            BEGIN
              INSERT INTO item VALUES ('first of procedure');
              COMMIT;
              PERFORM pg_sleep(3600);
              INSERT INTO item VALUES ('second of procedure');
            END $$\
            """);
    }

    @AfterAll
    static void end() {
        if (cluster != null) {
            cluster.cluster().close();
        }
    }

    @BeforeEach
    void empty() throws Exception {
        cluster.awaitRecordedQuorum();
        primary = cluster.primary();
        primary.rows("TRUNCATE item");
    }

    /** Runs a statement in a session of its own, and returns "committed" or the SQLSTATE of the error. */
    static CompletableFuture<String> result(String application, String setting, String statement) {
        return CompletableFuture.supplyAsync(
                () -> {
                    try (Session session = primary.connect()) {
                        session.run("SET application_name = '" + application + "'");
                        session.run("SET " + setting);
                        session.run(statement);
                        return COMMITTED;
                    } catch (SQLException e) {
                        return e.getSQLState();
                    }
                },
                task -> new Thread(task, application).start());
    }

    static List<Long> receivers() throws Exception {
        List<Long> receivers = new ArrayList<>();
        for (TestNode standby : cluster.cluster().others(primary)) {
            receivers.add(standby.number("SELECT pid FROM pg_stat_wal_receiver"));
        }
        return receivers;
    }

    static void signalReceivers(List<Long> receivers, String signal) {
        List<TestNode> standbys = cluster.cluster().others(primary);
        for (int i = 0; i < standbys.size(); i++) {
            standbys.get(i).signal(receivers.get(i), signal);
        }
    }

    static void awaitWaitingCommits(int count) throws Exception {
        Await.value(
                count + " commits wait for standbys for more than 2 seconds",
                () -> primary.number("""
                    SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep' AND now() - state_change > '2 s'\
                    """),
                found -> found == count);
    }

    static String signal(String function, String application) throws SQLException {
        return primary.text(
                "SELECT " + function + "(pid) FROM pg_stat_activity WHERE application_name = '" + application + "'");
    }

    static List<String> items() throws SQLException {
        return primary.rows("SELECT name FROM item ORDER BY name").stream()
                .map(row -> row.get(0))
                .toList();
    }

    static void awaitEnd(String application) throws InterruptedException {
        Await.until(
                "the session ends",
                () -> primary.truth(
                        "SELECT count(*) = 0 FROM pg_stat_activity WHERE application_name = ?", application));
    }

    static void run(Session session, String statement) {
        try {
            session.run(statement);
        } catch (SQLException e) {
            throw new IllegalStateException(e);
        }
    }

    /** Waits until statements wait for the primary lease. They can be canceled. */
    static void awaitFence(Session session) throws Exception {
        // on a busy machine, a statement that does not wait can take 200 ms
        session.run("SET statement_timeout = '500 ms'");
        Await.until("statements wait for the primary lease", () -> {
            try {
                session.run("SELECT 1");
                return false;
            } catch (SQLException e) {
                return e.getSQLState().equals(CANCELED);
            }
        });
    }
}
