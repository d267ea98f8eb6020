package org.pgraft.faults;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Stream;
import org.pgraft.harness.NodeHost;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;

/** Delays all packets between nodes, as between data centers. Clients are not affected. */
public final class Distance implements AutoCloseable {
    /** The arguments are the program, the delay, the own address, and the other addresses. */
    private static final String START = """
            "$0" distance "$1"
            own=$2
            shift 2
            echo 2 >/proc/sys/net/ipv4/conf/eth0/rp_filter
            ip link set distance txqueuelen 10000 up
            for other; do ip route add "$other" dev distance src "$own"; done
            """;

    private final List<TestNode> nodes;

    public Distance(TestCluster cluster, int roundTripMillis) throws IOException {
        this(cluster.nodes(), node -> cluster.others(node), roundTripMillis);
    }

    /** Delays only the packets between two groups of nodes. */
    public static Distance between(List<TestNode> one, List<TestNode> other, int roundTripMillis) throws IOException {
        return new Distance(
                Stream.concat(one.stream(), other.stream()).toList(),
                node -> one.contains(node) ? other : one,
                roundTripMillis);
    }

    private Distance(List<TestNode> nodes, Function<TestNode, List<TestNode>> distant, int roundTripMillis)
            throws IOException {
        this.nodes = nodes;
        for (TestNode node : nodes) {
            List<String> arguments = new ArrayList<>(List.of(
                    "-ec",
                    START,
                    node.compile("tests/faults/network/distance.c", "distance"),
                    Integer.toString(roundTripMillis * 1000 / 2),
                    node.host().address()));
            distant.apply(node).forEach(other -> arguments.add(other.host().address()));
            node.host().network("sh", arguments.toArray(String[]::new)).orFail("delaying packets");
        }
    }

    /** The reason why the packets of a host cannot be delayed; empty if they can. */
    public static Optional<String> obstacle(NodeHost host) {
        return host.isolationObstacle()
                .or(() -> host.network("test", "-c", "/dev/net/tun").status() == 0
                        ? Optional.empty()
                        : Optional.of("/dev/net/tun is missing"));
    }

    @Override
    public void close() {
        nodes.forEach(
                node -> node.host().network("ip", "link", "del", "distance").orFail("ip link del"));
    }
}
