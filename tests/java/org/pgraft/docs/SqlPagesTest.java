package org.pgraft.docs;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.pgraft.harness.Await;
import org.pgraft.harness.NodeHost;
import org.pgraft.harness.Output;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;

/**
 * Executes the SQL of the pages in order on a member of a cluster of three, and compares the output.
 * {@link MachinePagesTest} executes SQL that changes members, servers or files.
 */
@Tag("cluster")
@Timeout(value = 6, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag("ci")
final class SqlPagesTest {
    private static final Duration UNTIL = Duration.ofMinutes(1);

    @Test
    void when_the_sql_of_the_pages_is_executed_then_its_output_matches() throws Exception {
        int typed = 0;
        try (TestCluster cluster = TestCluster.started(3, Map.of("timezone", "UTC"))) {
            // The examples expect this state.
            TestNode first = cluster.node(1);
            Await.until(
                    "node 1 leads",
                    () -> first.leads()
                            || cluster.leader().truth("SELECT pgraft_transfer_leadership(1)") && first.leads());
            Await.until(
                    "all members are healthy",
                    () -> first.number("SELECT count(*) FROM pgraft.cluster_health WHERE health = 'healthy'") == 3);
            for (Document page : Document.all()) {
                try (Typist typist = new Typist(page, new Member(cluster), UNTIL)) {
                    for (Document.Block block : Commands.of(page, SqlPagesTest.class)) {
                        typist.type(block);
                        typed++;
                    }
                }
            }
        }
        assertTrue(typed >= 6, "blocks found: " + typed);
    }

    /** A terminal on the host of node 1. */
    private record Member(TestCluster cluster) implements Terminal {
        private NodeHost host() {
            return cluster.node(1).host();
        }

        @Override
        public Output type(Transcript step) {
            return host().run("env", "LANG=C.UTF-8", "bash", "-c", step.command());
        }

        @Override
        public String psql() {
            return "%s/psql -h %s -p %d -U postgres postgres"
                    .formatted(host().binaries(), host().address(), host().serverPort());
        }

        @Override
        public String log(Transcript step) {
            return "\n" + cluster.logs(40);
        }
    }
}
