package org.pgraft.scenarios.operations;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.ClusterTest;

/** What a service manager such as systemd sees of a server, and what it does after a failure. */
final class ServiceManagerTest extends ClusterTest {
    /** Writes all messages that arrive at a socket to a file, until the server stops. */
    private static final String RECEIVER = """
        use Socket;
        alarm 600;
        socket(SOCKET, AF_UNIX, SOCK_DGRAM, 0) && bind(SOCKET, sockaddr_un("$ARGV[0]")) || die $!;
        open(my $file, ">", "$ARGV[0].txt") || die $!;
        my $message = "";
        while ($message !~ /STOPPING=1/ && defined recv(SOCKET, $message, 4096, 0)) { syswrite($file, "$message\\n"); }
        """;

    /** Starts a server again when it has failed, as systemd does with Restart=on-failure. */
    private static final String SERVICE = """
        cd "$2"
        exec >>"$3" 2>&1
        for start in $(seq 20); do
          "$1/postgres" -D "$2" && break
          sleep 1
        done
        """;

    /** The service manager works in the data directory, so {@link FailoverCluster#kill} also ends it, like a reboot. */
    private static void startService(TestNode node) {
        node.host()
                .run(
                        "setsid",
                        "--fork",
                        "sh",
                        "-c",
                        SERVICE,
                        "sh",
                        node.host().binaries(),
                        node.data(),
                        node.host().directory() + "/server.log")
                .orFail("setsid");
    }

    private static String socket(TestNode node) {
        return node.host().directory() + "/notify";
    }

    private static String messages(TestNode node) {
        return node.host().run("cat", socket(node) + ".txt").orFail("cat").text();
    }

    private static String process(TestNode node) {
        return node.host()
                .run("head", "-n", "1", node.data() + "/postmaster.pid")
                .orFail("head")
                .text();
    }

    @Test
    void when_the_primary_becomes_a_standby_then_its_service_stays_active() throws Exception {
        FailoverCluster cluster = FailoverCluster.prepared(FailoverCluster.Data.SAME, Map.of());
        closeAfterTest(cluster.cluster());
        for (TestNode node : cluster.nodes()) {
            node.host()
                    .run("sh", "-c", "perl -e '" + RECEIVER + "' " + socket(node) + " >/dev/null 2>&1 &")
                    .orFail("perl");
            Await.until(
                    "the socket exists",
                    () -> node.host().run("test", "-e", socket(node) + ".txt").status() == 0);
            node.setEnvironment(List.of("NOTIFY_SOCKET=" + socket(node)));
        }
        cluster.startAll();
        cluster.awaitStreaming();
        try (Session session = cluster.awaitSession()) {
            session.run("CREATE EXTENSION pgraft");
        }

        TestNode old = cluster.primary();
        String process = process(old);
        old.text("SELECT pgraft_switchover()");
        Await.until("another server is the primary", () -> old.truth("SELECT pg_is_in_recovery()"));
        cluster.awaitStreaming();
        assertEquals(process, process(old), "the main process");
        assumeTrue(
                old.truth("SELECT setting LIKE '%--with-systemd%' FROM pg_config WHERE name = 'CONFIGURE'"),
                "PostgreSQL was built without support for systemd");
        assertFalse(messages(old).contains("STOPPING=1"), () -> messages(old));

        cluster.stop(old, "fast");
        Await.until("a normal shutdown is reported", () -> messages(old).contains("STOPPING=1"));
    }

    @Test
    void when_the_postmaster_is_killed_or_the_machine_restarts_then_the_service_manager_returns_the_server()
            throws Exception {
        FailoverCluster cluster = FailoverCluster.started(Map.of());
        closeAfterTest(cluster.cluster());
        TestNode server = cluster.primary();
        cluster.stop(server, "fast");
        startService(server);
        cluster.awaitStreaming();
        cluster.makePrimary(server);
        cluster.awaitStreaming();

        cluster.killPostmaster(server);
        cluster.awaitRecordedQuorum();

        cluster.kill(server);
        assertNotEquals(server, cluster.primary());
        startService(server);
        cluster.awaitStreaming();
        cluster.awaitReplay();
        assertTrue(server.truth("SELECT pg_is_in_recovery()"));
        // also ends the service manager
        cluster.stop(server, "fast");
    }
}
