package org.pgraft.harness;

import java.util.Map;

/** A cluster that is formed as users do it: with {@code pgraft init} on one machine, and {@code join} on the others. */
public final class JoinedCluster extends FailoverCluster {
    private JoinedCluster(TestCluster cluster) {
        super(cluster);
    }

    /** Forms a cluster of three servers, and waits until each of them may fail. */
    public static FailoverCluster formed(Map<String, String> settings) throws Exception {
        FailoverCluster cluster = installed(SIZE, settings);
        cluster.form();
        return cluster;
    }

    /** Creates servers as after the installation of the packages, without starting them. */
    public static FailoverCluster installed(int size, Map<String, String> settings) throws Exception {
        TestCluster cluster = TestCluster.empty();
        try {
            for (TestNode node : cluster.createNodes(size, TestNode::initSeparately)) {
                settings.forEach(node::set);
            }
        } catch (Exception | Error e) {
            cluster.closeAfterFailure(e);
            throw e;
        }
        return new JoinedCluster(cluster);
    }

    @Override
    void startFirstTime() throws Exception {
        for (TestNode node : nodes()) {
            TestCluster.startPlain(node);
        }
        TestNode first = nodes().get(0);
        // Shared settings would hide those of TestNode.set, and tests replace the shared access rules.
        String token = Machines.token(Machines.asService(first, "init", "--yes", "--no-share")
                .orFail("pgraft init")
                .text());
        for (TestNode node : cluster().others(first)) {
            Machines.asService(node, Machines.join(node, first, token)).orFail("pgraft join");
        }
    }
}
