package org.pgraft.harness;

import java.io.IOException;
import java.net.Socket;
import java.time.Duration;
import java.util.Optional;
import java.util.stream.Collectors;
import org.pgraft.faults.FaultyDisk;

/**
 * A short fault, usually on the node of the primary. It may cause a Raft election, but no other server may become the
 * primary.
 */
public enum FalseAlarm {
    /** All processes of the node are stopped. */
    PAUSE {
        @Override
        public void inject(FailoverCluster cluster, TestNode node, Duration length) {
            node.pauseFor(length);
        }
    },

    /** PostgreSQL and pgraft wait in each fsync. The cluster must come from {@link #startCluster}. */
    DISK_STALL {
        @Override
        public void inject(FailoverCluster cluster, TestNode node, Duration length) {
            FaultyDisk.of(node).stallFor(length);
        }
    },

    /**
     * All connections to the other members are reset once, as by a firewall that has lost its state. New connections
     * work.
     */
    CONNECTION_RESET {
        @Override
        public Optional<String> obstacle(FailoverCluster cluster) throws IOException {
            Optional<String> isolation = cluster.cluster().isolationObstacle();
            if (isolation.isPresent()) {
                return isolation;
            }
            TestNode node = cluster.nodes().get(0);
            try (Socket probe = new Socket(node.host().address(), node.host().serverPort())) {
                return reset(node, "dport = :" + probe.getLocalPort())
                        ? Optional.empty()
                        : Optional.of("ss cannot reset connections; the kernel needs CONFIG_INET_DIAG_DESTROY");
            }
        }

        @Override
        public void inject(FailoverCluster cluster, TestNode node, Duration length) {
            // on 127.0.0.1, this would also reset the connections of other programs
            cluster.cluster().isolationObstacle().ifPresent(obstacle -> {
                throw new IllegalStateException(obstacle);
            });
            String members = cluster.cluster().others(node).stream()
                    .map(other -> "dst " + other.host().address())
                    .collect(Collectors.joining(" or "));
            if (!reset(node, members)) {
                throw new IllegalStateException("no connection of " + node + " was reset");
            }
        }
    },

    /** The node has one core for 150 busy sessions. Needs a higher {@code max_connections} than the default. */
    BUSY_CORE {
        @Override
        public void inject(FailoverCluster cluster, TestNode node, Duration length) {
            CpuShortage.onOneCore(node, 150, length);
        }
    },

    /** The node has half a core for 16 busy sessions, as in a container with a CPU limit. */
    CPU_QUOTA {
        @Override
        public Optional<String> obstacle(FailoverCluster cluster) {
            return CpuShortage.quotaObstacle();
        }

        @Override
        public void inject(FailoverCluster cluster, TestNode node, Duration length) throws Exception {
            CpuShortage.withQuota(node, 0.5, 16, length);
        }
    },

    /** 10 % of the packets between all members are lost. */
    PACKET_LOSS {
        @Override
        public Optional<String> obstacle(FailoverCluster cluster) {
            return cluster.cluster().packetLossObstacle();
        }

        @Override
        public void inject(FailoverCluster cluster, TestNode node, Duration length) throws InterruptedException {
            try {
                cluster.cluster().losePackets(0.1);
                Thread.sleep(length.toMillis());
                if (node.host().dropped() == 0) {
                    throw new IllegalStateException("no packet to " + node + " was dropped");
                }
            } finally {
                cluster.cluster().heal();
            }
        }
    },

    /** All processes of the other nodes are stopped. */
    STANDBYS_PAUSE {
        @Override
        public void inject(FailoverCluster cluster, TestNode node, Duration length) throws Exception {
            TestCluster.inParallel(cluster.cluster().others(node), standby -> {
                standby.pauseFor(length);
                return null;
            });
        }
    };

    /** Starts new servers so that they support all of these faults, and waits until each of them may fail. */
    public static FailoverCluster start(FailoverCluster cluster) throws Exception {
        try {
            for (TestNode node : cluster.nodes()) {
                node.set("fsync", "on");
                FaultyDisk.installForServer(node);
            }
        } catch (Exception | Error e) {
            cluster.cluster().closeAfterFailure(e);
            throw e;
        }
        cluster.form();
        return cluster;
    }

    /** The reason why this fault cannot be injected; empty if it can. */
    public Optional<String> obstacle(FailoverCluster cluster) throws IOException {
        return Optional.empty();
    }

    /** Injects the fault, and returns when it has ended. A reset has no length. */
    public abstract void inject(FailoverCluster cluster, TestNode node, Duration length) throws Exception;

    /**
     * Resets the connections that match a filter of ss. Returns whether there were any: ss lists only those that it has
     * reset.
     */
    private static boolean reset(TestNode node, String filter) {
        return node.host()
                .sockets("--kill", "--tcp", "--numeric", filter)
                .text()
                .contains("ESTAB");
    }
}
