package org.pgraft.harness;

import java.util.List;
import java.util.Optional;

/** Connects the nodes of a {@link ProcessBackend}. */
interface HostNetwork {
    /**
     * The network access of one node.
     *
     * @param address address for other nodes and for the test
     * @param serverPort port of PostgreSQL
     * @param raftPort port of the engine
     * @param commandPrefix runs the command that follows in the network of the node; may be empty
     */
    record Endpoint(String address, int serverPort, int raftPort, List<String> commandPrefix) {}

    /** Description for the test output. */
    String describe();

    /** Adds a node. */
    Endpoint attach();

    /** The reason why nodes cannot be isolated from each other; empty if they can. */
    Optional<String> isolationObstacle();

    void close();

    /** Runs all nodes on 127.0.0.1 with different ports. */
    final class Loopback implements HostNetwork {
        @Override
        public String describe() {
            return "on 127.0.0.1";
        }

        @Override
        public Endpoint attach() {
            return new Endpoint("127.0.0.1", Ports.take(), Ports.take(), List.of());
        }

        @Override
        public Optional<String> isolationObstacle() {
            return Optional.of("processes on 127.0.0.1 cannot be isolated from each other;"
                    + " use network namespaces (as root) or containers");
        }

        @Override
        public void close() {
            // nothing to release
        }
    }
}
