package org.pgraft.scenarios.operations;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.pgraft.harness.Await;
import org.pgraft.harness.BackendKind;
import org.pgraft.harness.Build;
import org.pgraft.harness.LogsOnFailure;
import org.pgraft.harness.PatchedBuild;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;

/** Rolling upgrade from the current version to an invented next one. A downgrade is rejected. */
@Tag("cluster")
@Tag("long")
@Tag("processes")
@ExtendWith(LogsOnFailure.class)
public final class RollingUpgradeTest {
    /** In the next version, {@code pgraft_kv_compact} uses a log entry that the current one does not know. */
    public static final Path NEXT_VERSION = Path.of("tests/newer/version-1.1.patch");

    private static final String NOT_SUPPORTED = "0A000";

    @Test
    void when_members_are_upgraded_one_by_one_then_both_versions_work_together() throws Exception {
        Assumptions.assumeFalse(BackendKind.current() == BackendKind.CONTAINERS, "needs local servers");
        Build older = Build.plain();
        Build newer = PatchedBuild.of(NEXT_VERSION, older);
        try (TestCluster cluster = TestCluster.prepared(3, Map.of(), older)) {
            TestNode leader = cluster.bootstrap();
            List<TestNode> order = new ArrayList<>(cluster.others(leader));
            order.add(leader);
            for (TestNode node : order) {
                assertWorkTogether(cluster);
                if (node != order.get(0)) {
                    assertEquals(NOT_SUPPORTED, failure(order.get(0), "SELECT pgraft_kv_compact(0)"));
                }
                node.stop("fast");
                node.setBuild(newer);
                node.start();
                node.awaitState("RUNNING");
                Await.until(node + " has caught up", () -> node.truth("SELECT pgraft_log_sync_with_leader()"));
            }
            assertWorkTogether(cluster);
            TestNode downgraded = order.get(0);
            downgraded.stop("fast");
            Await.until("new features are enabled", () -> leader.truth("SELECT pgraft_kv_compact(0)"));

            // The older version may skip log entries that it does not know before it is rejected. They would be missing
            // forever.
            downgraded.setBuild(older);
            downgraded.startServer();
            Await.until(
                    "the older version is rejected",
                    () -> downgraded.log().contains("runs a version of pgraft that is too old for this cluster"));
            assertFalse(downgraded.truth("SELECT pgraft_is_leader()"));
            downgraded.stop("fast");
            downgraded.setBuild(newer);
            downgraded.startServer();
            Await.until("its store is rejected", () -> downgraded.log().contains("its store may be incomplete"));
            assertFalse(downgraded.truth("SELECT pgraft_is_leader()"));

            assertTrue(leader.truth("SELECT pgraft_remove_node(?)", downgraded.number()));
            downgraded.stop("fast");
            downgraded
                    .host()
                    .run("rm", "-rf", downgraded.data() + "/pgraft.identity", downgraded.engineData())
                    .orFail("rm");
            downgraded.unset("pgraft.initial_cluster");
            downgraded.unset("pgraft.name");
            downgraded.set("pgraft.node_id", Integer.toString(downgraded.number()));
            downgraded.set("pgraft.address", downgraded.host().address());
            downgraded.set("pgraft.port", Integer.toString(downgraded.host().raftPort()));
            downgraded.start();
            downgraded.awaitState("WAITING");
            assertTrue(leader.truth(
                    "SELECT pgraft_add_node(?, ?, ?)",
                    downgraded.number(),
                    downgraded.host().address(),
                    downgraded.host().raftPort()));
            downgraded.awaitState("RUNNING");
            Await.until(downgraded + " has caught up", () -> downgraded.truth("SELECT pgraft_log_sync_with_leader()"));
            TestCluster.assertSameStores(cluster.nodes());
        }
    }

    /** Writes on each node. */
    private static void assertWorkTogether(TestCluster cluster) throws Exception {
        for (TestNode writer : cluster.nodes()) {
            Await.until(writer + " can write", () -> {
                writer.put("by/" + writer, "v");
                return true;
            });
            for (TestNode reader : cluster.nodes()) {
                assertEquals("v", reader.text("SELECT pgraft_kv_get(?)", "by/" + writer));
            }
        }
        for (TestNode node : cluster.nodes()) {
            Await.until(node + " has caught up", () -> node.truth("SELECT pgraft_log_sync_with_leader()"));
        }
        TestCluster.assertSameStores(cluster.nodes());
    }

    private static String failure(TestNode node, String sql) {
        try {
            node.text(sql);
        } catch (SQLException e) {
            return e.getSQLState();
        }
        throw new AssertionError("no error from " + sql);
    }
}
