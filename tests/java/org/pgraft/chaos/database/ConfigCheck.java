package org.pgraft.chaos.database;

import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestNode;

/** Waits until rolling restarts have ended, and each server uses the configuration of the cluster. */
record ConfigCheck(FailoverCluster cluster) {
    static final String HBA = "pg_hba.conf";
    static final String LIMIT = "max_connections";

    private static final String RULES = """
            SELECT coalesce(string_agg(concat_ws(' ', type, database[1], user_name[1], address, auth_method, error),
                                       ', '), '')
              FROM pg_hba_file_rules WHERE user_name[1] LIKE 'chaos%' OR error IS NOT NULL
            """;

    /** Statements for the primary. */
    interface Query<T> {
        T run(Session session) throws SQLException;
    }

    /** Repeats a query until it succeeds. */
    <T> T read(String what, Query<T> query) throws InterruptedException {
        return Await.value(what, () -> onPrimary(query), found -> true);
    }

    private <T> T onPrimary(Query<T> query) throws SQLException {
        try (Session session = cluster.connect()) {
            return query.run(session);
        }
    }

    /** Repeats an order until a server has restarted. */
    void awaitFirstRestart(Runnable order) throws InterruptedException {
        Query<List<List<String>>> starts = session ->
                session.rows("SELECT name, start_id FROM pgraft_failover_status() WHERE start_id IS NOT NULL");
        List<List<String>> before = Await.value(
                "all servers report",
                () -> onPrimary(starts),
                found -> found.size() == cluster.nodes().size());
        Await.until("a server restarts", () -> {
            order.run();
            return !before.containsAll(onPrimary(starts));
        });
    }

    /**
     * Settings that need no restart must arrive without help. A rolling restart can have been canceled, or stopped by
     * the fault, so the others get one more.
     */
    void awaitSameConfiguration(ConfigHistory before, boolean restart) throws InterruptedException {
        awaitEndOfRestart();
        if (restart) {
            awaitNone("all servers have reloaded", session -> differences(before.continued(session), false));
            cluster.awaitRecordedQuorum();
            read("the last restart is ordered", session -> session.text("SELECT pgraft_restart(pending_only => true)"));
            awaitEndOfRestart();
        }
        awaitNone("all servers use the configuration", session -> differences(before.continued(session), true));
        awaitNone("the views show nothing to do", session -> session.rows("""
                SELECT c::text FROM pgraft_config() c
                 WHERE error IS NOT NULL OR pending_restart OR differs AND cluster_value IS NOT NULL
                UNION ALL SELECT s::text FROM pgraft_failover_status() s WHERE restart IS NOT NULL
                """));
    }

    /** The leader cancels a switchover only after 90 seconds. */
    private void awaitEndOfRestart() throws InterruptedException {
        Await.value(
                "the rolling restart ends",
                Await.SLOW_DEADLINE,
                () -> onPrimary(session -> session.rows("""
                SELECT name, role, state, restart, detail FROM pgraft_failover_status()
                 WHERE restart IN ('waiting', 'restarting') OR state IS NULL
                """)),
                List::isEmpty);
    }

    private void awaitNone(String what, Query<List<?>> obstacles) throws InterruptedException {
        Await.value(what, () -> onPrimary(obstacles), List::isEmpty);
    }

    /** Asks PostgreSQL itself, because the view of pgraft could be wrong too. */
    private List<String> differences(ConfigHistory history, boolean withLimit) throws SQLException {
        Map<String, String> wanted = new TreeMap<>(Map.of(
                HBA, "", "pgraft.config_version", history.versions().lastKey().toString()));
        ConfigHistory.PAIR.forEach(name -> wanted.put(name, "0"));
        wanted.putAll(history.versions().lastEntry().getValue());
        if (!withLimit) {
            wanted.remove(LIMIT);
        }
        List<String> found = new ArrayList<>();
        for (TestNode node : cluster.nodes()) {
            try (Session session = node.connect("postgres", 2, 10)) {
                for (Map.Entry<String, String> setting : wanted.entrySet()) {
                    String value = session.text(setting.getKey().equals(HBA) ? RULES : "SHOW " + setting.getKey());
                    if (!value.equals(setting.getValue())) {
                        found.add(node + " has \"" + value + "\" instead of " + setting);
                    }
                }
            }
        }
        return found;
    }
}
