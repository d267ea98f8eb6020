package org.pgraft.scenarios.standby;

import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.PooledCluster;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.ClusterTest;

/** One cluster for all tests of a class, with settings that would harm replication, and the steps of these tests. */
abstract class ReplicationHazardsFixture extends ClusterTest {
    /** The recovery settings remain from an old restore. They must have no effect on any test. */
    @RegisterExtension
    static final PooledCluster CLUSTER = new PooledCluster(Map.of(
            "recovery_target_time",
            "2020-01-01",
            "recovery_target_action",
            "promote",
            "restore_command",
            "cp ../archive/%f %p",
            "recovery_min_apply_delay",
            "1h",
            "wal_level",
            "minimal",
            "max_wal_senders",
            "0",
            "max_standby_streaming_delay",
            "-1",
            "pgraft.standby_timeout",
            "5s"));

    static void run(FailoverCluster cluster, String... statements) throws Exception {
        try (Session session = cluster.awaitSession()) {
            for (String statement : statements) {
                session.run(statement);
            }
        }
    }

    static long process(TestNode node, String type) throws Exception {
        return node.number("SELECT max(pid) FROM pg_stat_activity WHERE backend_type = ?", type);
    }

    static void assumeFirewall(FailoverCluster cluster) {
        assumeTrue(
                cluster.cluster().isolationObstacle().isEmpty(),
                () -> cluster.cluster().isolationObstacle().orElse(""));
    }

    /** Adds a rule until the test ends. */
    static void firewall(TestNode node, String rule) {
        node.host().firewall(("-A " + rule).split(" ")).orFail("iptables");
    }

    /** Kills the primary, and returns the standby that was elected instead. It may not admit clients yet. */
    static TestNode killAndElect(FailoverCluster cluster, TestNode primary) throws Exception {
        String elected = "this server was elected as the primary";
        Map<TestNode, Long> before = new HashMap<>();
        for (TestNode standby : cluster.standbys()) {
            before.put(standby, standby.logged(elected));
        }
        cluster.kill(primary);
        return Await.value(
                "a standby is elected",
                () -> before.keySet().stream()
                        .filter(standby -> standby.logged(elected) > before.get(standby))
                        .findFirst()
                        .orElse(null),
                found -> true);
    }

    static void orderPostponedSwitchover(FailoverCluster cluster, TestNode primary) throws Exception {
        String postponed = "postponing the switchover: this server would not start again";
        long before = primary.logged(postponed);
        run(cluster, "SELECT pgraft_switchover()");
        Await.until("the switchover is postponed", () -> primary.logged(postponed) > before);
    }

    static TestNode other(List<TestNode> standbys, TestNode one) {
        return standbys.get(one.equals(standbys.get(0)) ? 1 : 0);
    }

    static String histories(TestNode node) {
        return node.host()
                .run("sh", "-c", "ls \"$1\"/pg_wal | grep history || true", "sh", node.data())
                .text();
    }
}
