package org.pgraft.bench;

import java.util.ArrayList;
import java.util.List;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.NodeHost;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;

/**
 * Keeps a primary busy with the default transaction of pgbench. pgbench runs in the background until its connections
 * break.
 */
final class FullLoad {
    private static final int SCALE = 100;
    private static final int CLIENTS = 16;
    private static final long WARM_UP_MILLIS = 2000;

    /** Ends pgbench if the primary is never killed. */
    private static final int LIMIT_SECONDS = 300;

    private FullLoad() {}

    /** Creates the tables, and waits until the standbys have them. */
    static void createTables(FailoverCluster cluster) throws Exception {
        TestNode primary = cluster.primary();
        launch(primary, "-i", "-I", "dtGvp", "-s", Integer.toString(SCALE)).await();
        cluster.awaitReplay();
        // otherwise the first outage would replay all of this again
        primary.rows("CHECKPOINT");
        cluster.awaitReplay();
        TestCluster.inParallel(cluster.standbys(), standby -> standby.rows("CHECKPOINT"));
    }

    /** Starts the clients, and waits until they have worked for some time. */
    static void start(TestNode primary) throws Exception {
        BackgroundCommand pgbench = launch(
                primary,
                "-n",
                "-M",
                "prepared",
                "-c",
                Integer.toString(CLIENTS),
                "-j",
                "2",
                "-T",
                Integer.toString(LIMIT_SECONDS));
        Await.until("pgbench has connected", () -> clients(primary) == CLIENTS || pgbench.hasEnded());
        Thread.sleep(WARM_UP_MILLIS);
        if (clients(primary) != CLIENTS) {
            throw new IllegalStateException("clients of pgbench have ended before the outage:\n" + pgbench.output());
        }
    }

    private static long clients(TestNode primary) throws Exception {
        return primary.number("SELECT count(*) FROM pg_stat_activity WHERE application_name = 'pgbench'");
    }

    private static BackgroundCommand launch(TestNode node, String... options) {
        NodeHost host = node.host();
        List<String> command = new ArrayList<>(List.of(
                host.binaries() + "/pgbench",
                "-h",
                host.address(),
                "-p",
                Integer.toString(host.serverPort()),
                "-U",
                "postgres"));
        command.addAll(List.of(options));
        command.add("postgres");
        return BackgroundCommand.start(node, command);
    }
}
