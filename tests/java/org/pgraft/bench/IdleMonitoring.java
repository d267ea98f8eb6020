package org.pgraft.bench;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.pgraft.harness.Command;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.Machines;
import org.pgraft.harness.Ports;
import org.pgraft.harness.TestNode;

/** Sends the requests of one Prometheus and one HAProxy, as docs/how-to describes them. */
record IdleMonitoring(int port, String token) {
    private static final int SCRAPE_SECONDS = 15;

    /** Opens the port on all members. */
    static IdleMonitoring turnOn(FailoverCluster cluster) throws Exception {
        TestNode primary = cluster.primary();
        int port = Ports.take();
        Machines.asService(primary, "monitoring", "on", "--port=" + port).orFail("pgraft monitoring on");
        return new IdleMonitoring(
                port,
                primary.host()
                        .run("cat", Machines.credentials(primary) + "/status-token")
                        .orFail("cat")
                        .text()
                        .strip());
    }

    /** Monitors a node for some time. */
    void watch(TestNode node, int seconds) throws IOException, InterruptedException {
        long begin = System.nanoTime();
        for (int second = 0; second < seconds; second++) {
            check(node, "/primary");
            check(node, "/replica?lag=10MB");
            if (second % SCRAPE_SECONDS == 0) {
                String page = "https://" + node.host().address() + ":" + port + "/metrics";
                Command.run(List.of("curl", "-fsk", "--noproxy", "*", "--oauth2-bearer", token, page))
                        .orFail("curl");
            }
            TimeUnit.NANOSECONDS.sleep(begin + TimeUnit.SECONDS.toNanos(second + 1L) - System.nanoTime());
        }
    }

    private void check(TestNode node, String path) throws IOException {
        try (Socket socket = new Socket(node.host().address(), port)) {
            socket.getOutputStream().write(("GET " + path + " HTTP/1.0\r\n\r\n").getBytes(StandardCharsets.UTF_8));
            String answer = new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
            assertTrue(answer.contains("\"role\""), answer);
        }
    }
}
