package org.pgraft.scenarios.operations;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.sql.SQLException;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.harness.Build;
import org.pgraft.harness.PatchedBuild;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;
import org.pgraft.harness.Tool;
import org.pgraft.scenarios.ClusterTest;

/**
 * An upgrade to an invented next version without failover, and members that go back too late.
 * {@link PackageUpgradeTest} has the usual procedure.
 */
final class RollingUpgradeTest extends ClusterTest {
    private static final String CONFIRM = "SELECT pgraft_confirm_version('1.1')";

    /** In the next version, this uses a log entry that the current one does not know. */
    private static final String NEW_ENTRY = "SELECT pgraft_kv_compact(0)";

    @Test
    void when_members_go_back_after_the_confirmation_then_they_stop_and_can_return() throws Exception {
        Build older = Build.plain();
        Build newer = PatchedBuild.of(PatchedBuild.NEXT_VERSION, older);
        TestCluster cluster = closeAfterTest(TestCluster.prepared(3, Map.of(), older));
        TestNode first = cluster.bootstrap();
        for (TestNode node : cluster.nodes()) {
            assertEquals("55000", failure(first, CONFIRM));
            restart(node, newer);
            assertEquals("0A000", failure(node, NEW_ENTRY));
            assertWorkTogether(cluster);
        }

        // One member misses the confirmation, and finds it in the log.
        TestNode late = cluster.others(first).get(0);
        late.stop("fast");
        assertTrue(Await.accepted("the version is confirmed", () -> first.truth(CONFIRM)));
        Await.until("new entries work", () -> first.truth(NEW_ENTRY));
        assertStops(late, older, "the cluster needs (pgraft )?1.1");
        restart(late, newer);
        assertWorkTogether(cluster);

        // Now its directory has the version.
        String identity = late.engineData() + "/identity";
        Await.until(
                "the file is written",
                () -> late.host().run("cat", identity).text().contains("version=1.1"));
        late.stop("fast");
        String files = checksums(late);
        assertStops(late, older, "identity\" needs pgraft 1.1, but this is pgraft 1.0");
        assertEquals(files, checksums(late));
        restart(late, newer);
        assertWorkTogether(cluster);

        assertUpdateRunsNoTrigger(first);
        assertEquals(3, first.number("SELECT count(name_length) FROM pgraft.member_details"));
    }

    /** Before PostgreSQL 17, a session cannot turn off all event triggers. */
    private static void assertUpdateRunsNoTrigger(TestNode node) throws Exception {
        node.rows(
                "CREATE FUNCTION fail() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN RAISE division_by_zero; END'");
        node.rows("CREATE EVENT TRIGGER fail ON ddl_command_start EXECUTE FUNCTION fail()");
        if (node.number("SHOW server_version_num") < 170000) {
            node.rows("ALTER EVENT TRIGGER fail ENABLE ALWAYS");
            assertTrue(Tool.through(node).error(1, ".detail", "confirm-version").contains("event trigger would run"));
            node.rows("ALTER EVENT TRIGGER fail ENABLE");
        }
        assertEquals("postgres", Tool.through(node).json(".updated[]", "confirm-version"));
    }

    private static void restart(TestNode node, Build build) throws Exception {
        if (node.hasProcesses()) {
            node.stop("fast");
        }
        node.setBuild(build);
        node.start();
        Await.until(node + " has caught up", () -> node.truth("SELECT pgraft_log_sync_with_leader()"));
    }

    private static void assertStops(TestNode node, Build build, String reason) throws Exception {
        node.setBuild(build);
        node.startServer();
        Await.value(
                node + " says why it stops",
                () -> node.text("SELECT message FROM pgraft_node_status()"),
                message -> message.matches(".*" + reason + ".*Install the version of pgraft that the other.*"));
        assertFalse(node.truth("SELECT pgraft_is_leader()"));
        node.stop("fast");
    }

    private static String checksums(TestNode node) {
        return node.host()
                .run("sh", "-c", "cd $0 && find identity raft store -type f | sort | xargs cksum", node.engineData())
                .orFail("cksum")
                .text();
    }

    private static void assertWorkTogether(TestCluster cluster) throws Exception {
        for (TestNode writer : cluster.nodes()) {
            Await.until(writer + " can write", () -> {
                writer.put("by/" + writer, "v");
                return true;
            });
            for (TestNode reader : cluster.nodes()) {
                assertEquals("v", reader.text("SELECT pgraft_kv_get(?)", "by/" + writer));
                // The next version has one more column than the extension.
                assertEquals(3, reader.number("SELECT count(*) FROM pgraft_members()"));
            }
        }
        for (TestNode node : cluster.nodes()) {
            Await.until(node + " has caught up", () -> node.truth("SELECT pgraft_log_sync_with_leader()"));
        }
        TestCluster.assertSameStores(cluster.nodes());
    }

    private static String failure(TestNode node, String sql) throws SQLException {
        try (Session session = node.connect()) {
            return session.failure(sql).getSQLState();
        }
    }
}
