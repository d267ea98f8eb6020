package org.pgraft.scenarios.consensus;

import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;
import org.pgraft.harness.Tool;
import org.pgraft.scenarios.ClusterTest;

/** A member is healthy if it responds, has the expected identity, and keeps up with the log. */
final class MemberHealthTest extends ClusterTest {
    private static final String VALUE = "blocked by the firewall";

    @Test
    void when_a_follower_responds_but_gets_no_log_entries_then_it_is_lagging() throws Exception {
        TestCluster cluster = cluster(3);
        assumeTrue(
                cluster.isolationObstacle().isEmpty(),
                () -> cluster.isolationObstacle().orElse(""));
        TestNode leader = cluster.leader();
        TestNode blocked = cluster.others(leader).get(0);
        awaitHealth(leader, blocked, "healthy");

        // The leader repeats this entry, and sends no later ones on this connection. Heartbeats have another
        // connection.
        blocked.host()
                .firewall("-A", "INPUT", "-p", "tcp", "-m", "string", "--algo", "bm", "--string", VALUE, "-j", "DROP")
                .orFail("iptables");
        leader.put("key", VALUE);
        awaitHealth(leader, blocked, "lagging");
        assertTrue(
                leader.truth("SELECT reachable FROM pgraft_members() WHERE node_id = ?", blocked.number()),
                "the member responds");
        awaitHealth(cluster.others(leader, blocked).get(0), blocked, "lagging");
        String findings = Tool.through(leader).run("doctor").text();
        assertTrue(findings.contains("n" + blocked.number() + " is more than 10 seconds behind the leader"), findings);

        blocked.host().heal();
        awaitHealth(leader, blocked, "healthy");
        for (TestNode node : List.of(leader, blocked)) {
            TestCluster.awaitLocal(node, "key", VALUE);
        }
    }

    private static void awaitHealth(TestNode on, TestNode member, String health) throws InterruptedException {
        Await.value(
                member + " is " + health + " for " + on,
                () -> on.text("SELECT health FROM pgraft.cluster_health WHERE member = ?", member.number()),
                health::equals);
    }
}
