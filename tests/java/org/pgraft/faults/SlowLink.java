package org.pgraft.faults;

import java.io.IOException;
import java.util.Optional;
import org.pgraft.harness.Await;
import org.pgraft.harness.NodeHost;
import org.pgraft.harness.Output;
import org.pgraft.harness.TestNode;

/**
 * Delays the connections from other members to a node. All connections are redirected to a relay on the host of the
 * node (tests/faults/network/relay.c), which initially does not delay anything.
 */
public final class SlowLink {
    private static final int PORT_DISTANCE = 10_000;

    private final TestNode node;
    private final String file;

    private SlowLink(TestNode node) {
        node.expectFailure();
        this.node = node;
        this.file = node.host().directory() + "/link";
    }

    /** The reason why connections to a host cannot be redirected; empty if they can. */
    public static Optional<String> obstacle(NodeHost host) {
        Optional<String> isolation = host.isolationObstacle();
        if (isolation.isPresent()) {
            return isolation;
        }
        // redirects to the same port, which has no effect
        String port = Integer.toString(host.raftPort());
        Output tried = redirect(host, "-A", port, port);
        if (tried.status() != 0) {
            return Optional.of("iptables cannot redirect: " + tried.text().strip());
        }
        redirect(host, "-D", port, port).orFail("iptables");
        return Optional.empty();
    }

    private static Output redirect(NodeHost host, String change, String port, String to) {
        return host.firewall(
                "-t", "nat", change, "PREROUTING", "-p", "tcp", "--dport", port, "-j", "REDIRECT", "--to-ports", to);
    }

    /** Installs the relay in a node that has not been started yet. */
    public static SlowLink install(TestNode node) throws IOException, InterruptedException {
        SlowLink link = new SlowLink(node);
        NodeHost host = node.host();
        String port = Integer.toString(host.raftPort());
        String relayPort = Integer.toString(host.raftPort() + PORT_DISTANCE);
        String relay = node.compile("tests/faults/network/relay.c", "relay");
        link.restore();
        host.run(
                        "sh",
                        "-c",
                        "setsid \"$@\" >\"$0\" 2>&1 </dev/null &",
                        link.file + ".log",
                        relay,
                        relayPort,
                        host.address(),
                        port,
                        link.file)
                .orFail("starting the relay");
        Await.until(
                "the relay of " + node + " is running",
                () -> host.run("test", "-s", link.file + ".held").status() == 0);
        redirect(host, "-A", port, relayPort).orFail("iptables");
        return link;
    }

    /** The link of a node that was prepared with {@link #install}. */
    public static SlowLink of(TestNode node) {
        return new SlowLink(node);
    }

    /** Delays all data by a fixed time and a random part of the jitter. */
    public void delay(int millis, int jitterMillis) {
        configure(millis + " " + jitterMillis + " 0");
    }

    /** Limits the bandwidth of each connection in each direction. */
    public void limitBandwidth(int bytesPerSecond) {
        configure("0 0 " + bytesPerSecond);
    }

    /** Ends the delay. */
    public void restore() {
        configure("0 0 0");
    }

    /** Number of bytes that the relay has delayed so far. */
    public long delayedBytes() {
        return Long.parseLong(node.host()
                .run("cat", file + ".held")
                .orFail("reading the statistics of the relay")
                .text()
                .strip());
    }

    private void configure(String line) {
        node.write(file + ".new", line + "\n");
        node.host().run("mv", file + ".new", file).orFail("mv");
    }
}
