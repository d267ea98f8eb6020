package org.pgraft.scenarios;

import java.util.stream.Collectors;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.TestNode;

/** A directory for tablespaces, which has another path on each member. */
public final class Disks {
    private Disks() {}

    public static String of(TestNode node) {
        return node.host().directory() + "/disk";
    }

    /** Before the servers start. */
    public static void mapTablespaces(FailoverCluster cluster) {
        for (TestNode node : cluster.nodes()) {
            node.set(
                    "pgraft.tablespace_mapping",
                    cluster.cluster().others(node).stream()
                            .map(other -> of(other) + "=" + of(node))
                            .collect(Collectors.joining(", ")));
        }
    }
}
