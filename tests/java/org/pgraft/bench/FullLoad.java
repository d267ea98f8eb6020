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
    private static final long CHECK_MILLIS = 500;

    /** Ends pgbench if the primary is never killed. */
    private static final int LIMIT_SECONDS = 300;

    private FullLoad() {}

    /** Creates the tables, and waits until the standbys have them. */
    static void createTables(FailoverCluster cluster) throws Exception {
        TestNode primary = cluster.primary();
        // the server generates the rows; that can take longer than a command may run
        launch(primary, "-i", "-I", "dtGvp", "-s", Integer.toString(SCALE));
        while (status(primary).isEmpty()) {
            Thread.sleep(CHECK_MILLIS);
        }
        if (!status(primary).equals("0")) {
            throw new IllegalStateException("pgbench -i failed:\n" + output(primary));
        }
        cluster.awaitReplay();
        // otherwise the first outage would replay all of this again
        primary.rows("CHECKPOINT");
        cluster.awaitReplay();
        TestCluster.inParallel(cluster.standbys(), standby -> standby.rows("CHECKPOINT"));
    }

    /** Starts the clients, and waits until they have worked for some time. */
    static void start(TestNode primary) throws Exception {
        launch(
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
        Await.until(
                "pgbench has connected",
                () -> clients(primary) == CLIENTS || !status(primary).isEmpty());
        Thread.sleep(WARM_UP_MILLIS);
        if (clients(primary) != CLIENTS) {
            throw new IllegalStateException("clients of pgbench have ended before the outage:\n" + output(primary));
        }
    }

    private static long clients(TestNode primary) throws Exception {
        return primary.number("SELECT count(*) FROM pg_stat_activity WHERE application_name = 'pgbench'");
    }

    private static void launch(TestNode node, String... options) {
        NodeHost host = node.host();
        List<String> command = new ArrayList<>(List.of(
                "sh",
                "-c",
                """
                files=$1
                shift
                rm -f "$files.status"
                setsid sh -c '"$@"; echo $? > "$0.status"' "$files" "$@" > "$files.out" 2>&1 &
                """,
                "sh",
                files(node),
                host.binaries() + "/pgbench",
                "-h",
                host.address(),
                "-p",
                Integer.toString(host.serverPort()),
                "-U",
                "postgres"));
        command.addAll(List.of(options));
        command.add("postgres");
        host.run(command.toArray(String[]::new)).orFail("starting pgbench");
    }

    /** The exit status of pgbench; empty while it runs. */
    private static String status(TestNode node) {
        return node.host()
                .run("sh", "-c", "cat \"$1.status\" 2>/dev/null", "sh", files(node))
                .text()
                .strip();
    }

    private static String output(TestNode node) {
        return node.host().run("cat", files(node) + ".out").text();
    }

    private static String files(TestNode node) {
        return node.host().directory() + "/full_load";
    }
}
