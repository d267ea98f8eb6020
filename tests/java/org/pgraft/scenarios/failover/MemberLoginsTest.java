package org.pgraft.scenarios.failover;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.PooledCluster;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.ClusterTest;

/** The members test their logins on each other, also in a cluster that is set up by settings. */
final class MemberLoginsTest extends ClusterTest {
    @RegisterExtension
    static final PooledCluster CLUSTER = new PooledCluster();

    @Test
    void when_a_standby_refuses_the_login_for_streaming_or_for_a_rewind_then_the_primary_warns(FailoverCluster cluster)
            throws Exception {
        TestNode primary = cluster.primary();
        TestNode standby = cluster.standbys().get(0);
        String rules = standby.data() + "/pg_hba.conf";

        for (String database : List.of("replication", "all")) {
            standby.host()
                    .run("sed", "-i", "1i host " + database + " all all reject", rules)
                    .orFail("sed");
            standby.reload();
            awaitResult(primary, standby, false);
            String hint = primary.text("SELECT hint FROM pgraft.failover_status WHERE role = 'primary'");
            assertTrue(hint.contains("Correct the line of pg_hba.conf on " + standby.name()), hint);

            standby.host().run("sed", "-i", "1d", rules).orFail("sed");
            standby.reload();
            awaitResult(primary, standby, true);
        }

        cluster.makePrimary(standby);
        standby.rows("CREATE TABLE written ()");
        cluster.makePrimary(primary);

        // A standby that admits no clients can still take over.
        standby.set("hot_standby", "off");
        standby.stop("fast");
        awaitResult(primary, standby, null);
        standby.launch();
        awaitResult(primary, standby, true);
    }

    /** @param works null for no result */
    private static void awaitResult(TestNode from, TestNode to, Boolean works) throws InterruptedException {
        Await.value(
                "whether " + from + " can connect to " + to,
                () -> from.text(
                        "SELECT coalesce(connections ->> ?::text, 'null') FROM pgraft_failover_status() WHERE name = ?",
                        to.number(),
                        from.name()),
                String.valueOf(works)::equals);
    }
}
