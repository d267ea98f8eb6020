package org.pgraft.scenarios.failover;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.FailoverCluster.Data;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.ClusterTest;

/** {@code pgraft.role_command} reports each change of the role, and nothing waits for it. */
final class RoleCommandsTest extends ClusterTest {
    /** Records its calls. While the file "hold" exists, it does not end; then it fails. */
    private static final String SCRIPT = """
        cd "$(dirname "$0")"
        mkdir running || echo overlap >>calls
        sed -n 's/^Sig\\(Blk\\|Ign\\):.//p' /proc/self/status >signals
        ls /proc/self/fd >descriptors
        echo "$1:$2" >>calls
        status=0
        while [ -e hold ]; do status=3; sleep 0.1; done
        rmdir running
        echo "was held"
        exit $status
        """;

    /** Sessions wait for the lease, and commands may run, for longer than any test. */
    private FailoverCluster started() throws Exception {
        FailoverCluster cluster =
                FailoverCluster.started(Map.of("pgraft.fence_wait", "1h", "pgraft.role_command_timeout", "1h"));
        closeAfterTest(cluster.cluster());
        for (TestNode node : cluster.nodes()) {
            node.write(path(node, "script"), SCRIPT);
            node.set("pgraft.role_command", "bash " + path(node, "script"));
            node.reload();
        }
        cluster.awaitRecordedQuorum();
        awaitRoles(cluster);
        return cluster;
    }

    private static String path(TestNode node, String file) {
        return node.host().directory() + "/" + file;
    }

    private static List<String> lines(TestNode node, String file) {
        return node.host()
                .run("cat", path(node, file))
                .orFail("cat")
                .text()
                .lines()
                .toList();
    }

    /** Waits until the last command of a server has ended, and had the given arguments. */
    private static void awaitCall(TestNode node, String call) throws InterruptedException {
        Await.value(
                node + " has run the command for " + call,
                () -> lines(node, "calls"),
                calls -> !calls.isEmpty()
                        && calls.getLast().equals(call)
                        && node.host().run("test", "-e", path(node, "running")).status() != 0);
        assertFalse(lines(node, "calls").contains("overlap"));
    }

    private static void awaitRoles(FailoverCluster cluster) throws InterruptedException {
        TestNode primary = cluster.primary();
        for (TestNode node : cluster.nodes()) {
            awaitCall(node, (node == primary ? "primary:" : "standby:") + primary.name());
        }
    }

    @Test
    @Tag("ci")
    void when_commands_hang_then_switchover_and_shutdown_do_not_wait_and_the_latest_role_follows() throws Exception {
        FailoverCluster cluster = started();
        TestNode first = cluster.primary();
        assertEquals(List.of("0", "1", "2", "3"), lines(first, "descriptors"));
        // The C library keeps the signals 32 and 33 for itself.
        assertEquals(
                List.of(0L, 0L),
                lines(first, "signals").stream()
                        .map(mask -> Long.parseUnsignedLong(mask, 16) & ~(3L << 31))
                        .toList());

        cluster.nodes().forEach(node -> node.write(path(node, "hold"), ""));
        cluster.switchOver(first);
        cluster.awaitRecordedQuorum();
        TestNode second = cluster.primary();
        for (TestNode node : List.of(first, second)) {
            Await.until(
                    "the command of " + node + " hangs",
                    () -> node.host().run("test", "-e", path(node, "running")).status() == 0);
        }
        cluster.stop(second, "fast");
        TestNode third = cluster.primary();

        cluster.nodes()
                .forEach(node -> node.host().run("rm", path(node, "hold")).orFail("rm"));
        awaitCall(second, "standby:");
        awaitCall(third, "primary:" + third.name());
        awaitCall(cluster.cluster().others(second, third).get(0), "standby:" + third.name());
        // The worker that started this command has exited in the switchover.
        Await.until(
                "the failure is logged",
                () -> first.logged("pgraft.role_command failed: role standby: exit status 3; output: was held") == 1);
    }

    @Test
    void when_a_crashed_primary_starts_without_the_others_then_it_reports_that_it_is_a_standby() throws Exception {
        FailoverCluster cluster = started();
        TestNode primary = cluster.primary();
        for (TestNode node : cluster.nodes()) {
            cluster.kill(node);
        }
        awaitCall(primary, "primary:" + primary.name());

        cluster.start(primary);
        awaitCall(primary, "standby:");
    }

    @Test
    void when_the_primary_is_isolated_then_it_reports_that_it_is_a_standby() throws Exception {
        FailoverCluster cluster = started();
        assumeTrue(cluster.cluster().isolationObstacle().isEmpty(), "the network cannot be cut");
        TestNode isolated = cluster.primary();

        cluster.cluster().isolate(isolated);
        awaitCall(isolated, "standby:");
        assertNotEquals(isolated, cluster.primary());

        cluster.cluster().heal();
        awaitRoles(cluster);
    }

    @Test
    void when_the_lease_lapses_while_the_worker_restarts_then_the_role_stays_the_same() throws Exception {
        FailoverCluster cluster = started();
        TestNode primary = cluster.primary();
        String call = "primary:" + primary.name();
        primary.write(path(primary, "calls"), "");

        primary.signal(primary.worker(), "ABRT");
        awaitCall(primary, call);
        assertEquals(primary, cluster.primary());
        assertEquals(List.of(call), lines(primary, "calls"));
    }

    @Test
    void when_the_postmaster_is_process_1_then_the_command_is_ignored() throws Exception {
        FailoverCluster cluster = FailoverCluster.prepared(Data.SAME, Map.of("pgraft.role_command", "false"));
        TestNode node = closeAfterTest(cluster.cluster()).node(1);
        String container = "unshare --map-current-user --ipc --pid --fork --mount-proc ";
        assumeTrue(node.host().run("sh", "-c", container + "true").status() == 0, "needs user namespaces");
        String server = node.host().binaries() + "/postgres -D " + node.data();
        node.setLauncher(List.of("sh", "-c", container + server + " >>" + path(node, "server.log") + " 2>&1 &"));
        try {
            node.startServer();
            Await.until(
                    "the server warns",
                    () -> node.logged("pgraft.role_command is ignored, because PostgreSQL is process 1") > 0);
            assertNotEquals(
                    0,
                    node.host()
                            .run("test", "-e", node.engineData() + "/role_command")
                            .status());
        } finally {
            node.signalAll("KILL");
        }
    }
}
