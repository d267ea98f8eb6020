package org.pgraft.harness;

import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The host of one node: processes on this machine, or a container. {@link TestNode} only runs commands here, so tests
 * do not depend on the backend.
 */
public interface NodeHost {
    /** Name of the node, unique within its cluster. */
    String name();

    /** Address for the other nodes. */
    String address();

    /** Port of the engine. */
    int raftPort();

    /** Value of {@code listen_addresses}. */
    String listenAddresses();

    /** Port of PostgreSQL. */
    int serverPort();

    /** Host and port for connections from the test. */
    String clientAddress();

    /** Directory of the PostgreSQL programs. */
    String binaries();

    /** Working directory, owned by the user that runs the server. */
    String directory();

    /**
     * Runs a command as the user that runs the server, and waits for it.
     *
     * @throws IllegalStateException if the command cannot be started or does not finish within two minutes
     */
    Output run(String... command);

    /** The reason why this host cannot be isolated from others; empty if it can. */
    Optional<String> isolationObstacle();

    /** Runs a program as root in the network of this host. */
    Output network(String program, String... arguments);

    /** Runs iptables as root in the network of this host. */
    default Output firewall(String... arguments) {
        if (Stream.of("-A", "-I").anyMatch(List.of(arguments)::contains)) {
            Elections.noteNetworkFault();
        }
        return network(
                "iptables", Stream.concat(Stream.of("-w"), Stream.of(arguments)).toArray(String[]::new));
    }

    /** Runs ss as root in the network of this host. */
    default Output sockets(String... arguments) {
        Elections.noteFault(this);
        return network("ss", arguments);
    }

    /** Mounts a tmpfs that the server can write to. Fails if mounting is not permitted. */
    Output mountMemory(String directory, int megabytes);

    /** Drops all packets between this host and the others. Clients can still connect. */
    default void isolateFrom(List<NodeHost> others) {
        dropFrom(others);
        dropTo(others);
    }

    /** Drops packets from the others to this host, but not in the other direction. */
    default void dropFrom(List<NodeHost> others) {
        for (NodeHost other : others) {
            firewall("-A", "INPUT", "-s", other.address(), "-j", "DROP").orFail("iptables");
        }
    }

    /** Drops new connections from another host to a port. As with most firewalls, open connections continue. */
    default void closePort(int port, NodeHost other) {
        firewall("-A", "INPUT", "-s", other.address(), "-p", "tcp", "--syn", "--dport", "" + port, "-j", "DROP")
                .orFail("iptables");
    }

    /** Drops packets from this host to the others, but not in the other direction. */
    default void dropTo(List<NodeHost> others) {
        for (NodeHost other : others) {
            firewall("-A", "OUTPUT", "-d", other.address(), "-j", "DROP").orFail("iptables");
        }
    }

    /** Drops packets from the others to this host with a given probability. */
    default void dropSomeFrom(List<NodeHost> others, double probability) {
        for (NodeHost other : others) {
            firewall(
                            "-A",
                            "INPUT",
                            "-s",
                            other.address(),
                            "-m",
                            "statistic",
                            "--mode",
                            "random",
                            "--probability",
                            Double.toString(probability),
                            "-j",
                            "DROP")
                    .orFail("iptables");
        }
    }

    /** Number of packets that the current rules have dropped. */
    default long dropped() {
        return firewall("-L", "-v", "-n", "-x")
                .orFail("iptables")
                .text()
                .lines()
                .map(line -> line.strip().split("\\s+"))
                .filter(columns -> columns.length > 2 && columns[2].equals("DROP"))
                .mapToLong(columns -> Long.parseLong(columns[0]))
                .sum();
    }

    /** Removes all rules that drop packets. */
    default void heal() {
        firewall("-F").orFail("iptables");
    }
}
