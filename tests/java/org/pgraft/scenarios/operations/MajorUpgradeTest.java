package org.pgraft.scenarios.operations;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.pgraft.scenarios.MachinesFixture.assertContains;
import static org.pgraft.scenarios.Step.inBackground;

import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.harness.Session;
import org.pgraft.harness.TableLoad;
import org.pgraft.harness.TestNode;
import org.pgraft.harness.TestPooler;

/** A major upgrade while applications use the pooler. */
final class MajorUpgradeTest extends UpgradeFixture {
    private static final String OBJECTS = """
            SELECT lo_from_bytea(4711, 'large');
            CREATE MATERIALIZED VIEW total AS SELECT count(*) FROM item;
            CREATE TABLE document AS SELECT string_agg(name, '') AS toasted FROM item;
            CREATE UNLOGGED TABLE cache (number serial PRIMARY KEY);
            INSERT INTO cache DEFAULT VALUES;
            CREATE EXTENSION citext VERSION '1.4'
            """;

    /** What must be the same afterwards. */
    private static final String KEPT = """
            SELECT lo_get(4711), (TABLE total), (SELECT md5(toasted) FROM document), pgraft_kv_get('key'),
                   current_setting('work_mem'), (SELECT max(version) FROM pgraft_config_history()),
                   (SELECT array_agg(node_id ORDER BY node_id) FROM pgraft_get_nodes())
            """;

    private static final String FIRST_COMMIT = """
            INSERT INTO load VALUES (0)
            RETURNING (SELECT count(*) FROM pg_stats WHERE tablename = 'item') || ' columns have statistics, ' ||
                      current_setting('synchronous_standby_names')
            """;

    @Test
    void when_the_cluster_is_upgraded_under_load_then_no_client_sees_an_error_and_everything_stays() throws Exception {
        create(3, Map.of());
        start(2);
        cluster.switchOver(cluster.primary());
        cluster.awaitRecordedQuorum();
        TestNode primary = cluster.primary();
        primary.rows(OBJECTS);
        primary.put("key", "value");
        primary.rows("SELECT pgraft_config_set('work_mem', '7MB')");
        long token = primary.number("SELECT token FROM pgraft_lock('job', '10 min', session_bound => false)");
        Await.value("the setting is in use", () -> primary.text("SHOW work_mem"), "7MB"::equals);
        List<List<String>> kept = primary.rows(KEPT);
        List<List<String>> elections = cluster.elections();
        List<String> inodes = inodes(cluster.nodes());
        String old = upgrades.systemId();

        try (TestPooler pooler = TestPooler.started(cluster, "--max-lag", "3")) {
            TableLoad load = TableLoad.through(pooler, 2, 50, running -> {
                repeatDuring(pooler.connectForReads(), List.of("SELECT count(*) FROM item"), () -> upgrade(pooler));
                running.awaitMore(10);
            });
            assertEquals(List.of(), load.errors(), pooler::log);
            assertEquals(0, pooler.logged("is fenced Detail: This standby"), "the agent waits in its sessions");

            assertNotEquals(old, upgrades.systemId());
            assertEquals(inodes, inodes(cluster.nodes()));
            assertEquals(kept, primary.rows(KEPT));
            assertTrue(primary.truth("SELECT pgraft_lock_holds('job', ?::bigint)", token));
            assertHistoryContinues(primary, elections);
            assertUsable(primary);
            assertIntact(cluster.nodes());
            awaitCleaned();

            cluster.awaitRecordedQuorum();
            failOver();
            assertUsable(cluster.primary());
            pooler.await("the pooler uses the new primary", () -> {
                load.assertKept();
                return true;
            });
        }
    }

    private void upgrade(TestPooler pooler) throws Exception {
        try (Session writer = pooler.connect();
                Session reader = pooler.connectForReads()) {
            upgrades.runUntilPgUpgrade();
            assertContains(upgrades.await("converting"), "will be empty: public.cache_number_seq, public.cache:");
            Future<Void> first = inBackground(
                    () -> assertContains(writer.text(FIRST_COMMIT), "2 columns have statistics, ANY 1 (pgraft_"));
            // Reads continue for longer than the standbys may lag.
            reader.run("SELECT pg_sleep(3)");
            assertEquals(1000, reader.number("SELECT count(*) FROM item"));
            assertFalse(first.isDone());
            upgrades.continuePgUpgrade();
            first.get();
        }
        ConfigFixture.assertFails(cluster.primary(), "55000", "is committed", "SELECT pgraft_cutover_order('cancel')");
        assertContains(upgrades.await("done"), "will be updated: citext from 1.4 to", "updated extension citext");
        upgrades.awaitAllExcept();
    }

    /** The result of pg_upgrade is on timeline 1, so that is the only parent of the new timeline. */
    private void assertHistoryContinues(TestNode primary, List<List<String>> before) throws Exception {
        List<List<String>> elections = cluster.elections();
        assertEquals(List.of(primary.name(), "upgraded"), elections.get(0).subList(0, 2));
        assertEquals(before, elections.subList(1, elections.size()));
        String history = primary.text("SELECT pg_read_file(?)", "pg_wal/%08X.history".formatted(cluster.epoch()));
        assertTrue(history.strip().matches("1\t.*"), history);
    }

    private static void assertUsable(TestNode primary) throws SQLException {
        assertTrue(primary.number("INSERT INTO item DEFAULT VALUES RETURNING number") > 1000);
        primary.rows("INSERT INTO cache DEFAULT VALUES; REFRESH MATERIALIZED VIEW total");
        assertEquals(1, primary.number("SELECT count(*) FROM cache"));
    }

    @Test
    void when_the_upgrade_is_canceled_or_pg_upgrade_fails_then_clients_continue_with_the_old_data() throws Exception {
        assertReturns(load -> {
            upgrades.runUntilPgUpgrade();
            upgrades.order("cancel");
            upgrades.await("canceled");
            load.awaitMore(10);
            awaitCleaned();
            cluster.awaitRecordedQuorum();

            upgrades.prepare(upgrades.beforePgUpgrade(""));
            upgrades.beforePgUpgrade("echo out of memory; exit 1");
            upgrades.begin();
            assertContains(upgrades.await("failed"), "pg_upgrade has failed: out of memory", "Its logs are in");
        });
    }

    @Test
    void when_pg_upgrade_hangs_then_clients_continue_with_the_old_data_at_the_limit() throws Exception {
        assertReturns(load -> {
            upgrades.runUntilPgUpgrade("max_pause=45");
            assertContains(upgrades.await("failed"), "has not finished within the limit of 45 s");
        });
    }

    private void assertReturns(TableLoad.Scenario attempts) throws Exception {
        create(3, Map.of());
        start(2);
        String old = upgrades.systemId();
        List<String> inodes = inodes(cluster.nodes());
        try (TestPooler pooler = TestPooler.started(cluster)) {
            TableLoad load = TableLoad.through(pooler, 2, 50, running -> {
                attempts.run(running);
                running.awaitMore(10);
            });
            assertEquals(List.of(), load.errors(), pooler::log);
            load.assertKept();
        }
        assertEquals(old, upgrades.systemId());
        assertEquals(inodes, inodes(cluster.nodes()));
        cluster.nodes().forEach(node -> assertEquals(0, node.logged("pg_rewind"), node.name()));
        awaitCleaned();
    }
}
