package org.pgraft.faults;

import java.io.IOException;
import java.util.List;
import java.util.stream.Collectors;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.TestNode;

/**
 * Gives the members host names, and simulates an outage of the name servers with the library in
 * tests/faults/network/names.c.
 */
public final class NameServer {
    private final List<TestNode> nodes;

    private NameServer(List<TestNode> nodes) {
        this.nodes = nodes;
    }

    /** Installs the name server for nodes that have not been started yet. */
    public static NameServer install(FailoverCluster cluster) throws IOException {
        List<TestNode> nodes = cluster.nodes();
        String members = nodes.stream()
                .map(node ->
                        node.name() + "=" + hostName(node) + ":" + node.host().raftPort())
                .collect(Collectors.joining(","));
        for (TestNode node : nodes) {
            String library = node.compile("tests/faults/network/names.c", "names.so", "-shared", "-fPIC", "-ldl");
            node.setEnvironment(List.of("LD_PRELOAD=" + library, "NAMES_OUTAGE=" + outage(node)));
            node.set("pgraft.initial_cluster", members);
            cluster.cluster().certify(node, hostName(node));
            // otherwise, the JVM remembers names for 30 seconds
            node.set("pgraft.jvm_options", "-Dsun.net.inetaddr.ttl=0");
        }
        return new NameServer(nodes);
    }

    private static String hostName(TestNode node) {
        return node.host().address().replace('.', '-') + ".example.com";
    }

    private static String outage(TestNode node) {
        return node.host().directory() + "/outage";
    }

    /** From now on, requests wait for an answer. */
    public void stop() {
        nodes.forEach(node -> node.write(outage(node), ""));
    }

    public void start() {
        nodes.forEach(node -> node.host().run("rm", outage(node)).orFail("rm"));
    }
}
