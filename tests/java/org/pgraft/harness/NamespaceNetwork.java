package org.pgraft.harness;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.Stream;

/**
 * Runs each node in its own network namespace with its own IP address, connected by a bridge, so that nodes can be
 * isolated. Needs root, iproute2 and iptables.
 *
 * <p>The name of the bridge is stored in the directory of the servers, so that {@link #remove} can clean up after a run
 * that was killed.
 */
final class NamespaceNetwork implements HostNetwork {
    private static final String FILE = "network";
    private static final int SERVER_PORT = 5432;
    private static final int RAFT_PORT = 7001;

    private final Path directory;
    private final String bridge;
    private final String subnet;
    private int attached;

    /** Creates the bridge. */
    NamespaceNetwork(Path directory) {
        ThreadLocalRandom random = ThreadLocalRandom.current();
        this.directory = directory;
        // interface names have at most 15 characters; the names of the nodes add three or more
        this.bridge = String.format("pgr%08x", random.nextInt());
        String used = Command.run(List.of("ip", "-4", "addr")).orFail("ip addr").text();
        this.subnet = Stream.generate(() -> "10." + random.nextInt(64, 250) + "." + random.nextInt(256))
                .filter(candidate -> !used.contains(" " + candidate + "."))
                .findFirst()
                .orElseThrow();
        try {
            Files.writeString(directory.resolve(FILE), bridge);
        } catch (IOException e) {
            throw new IllegalStateException("cannot write to " + directory, e);
        }
        // Without a fixed address, a bridge takes the lowest one of its ports. A new node could then end the idle
        // connections of the test. Docker drops bridged traffic unless a rule accepts it.
        script("""
            set -e
            ip link add "$1" address 02:00:00:00:00:01 type bridge
            ip addr add "$2.1/24" dev "$1"
            ip link set "$1" up
            iptables -w -I FORWARD -i "$1" -o "$1" -j ACCEPT
            """, bridge, subnet).orFail("creating a bridge");
    }

    @Override
    public String describe() {
        return "each in its own network namespace, " + subnet + ".0/24";
    }

    @Override
    public synchronized Endpoint attach() {
        attached++;
        String namespace = bridge + "n" + attached;
        String address = subnet + "." + (10 + attached);
        script("""
            set -e
            ip netns add "$1"
            ip link add "$1" type veth peer name eth0 netns "$1"
            ip link set "$1" master "$2" up
            ip netns exec "$1" ip addr add "$3/24" dev eth0
            ip netns exec "$1" ip link set eth0 up
            ip netns exec "$1" ip link set lo up
            """, namespace, bridge, address).orFail("creating a network namespace");
        // "ip netns exec" would mount file systems again. After each crash, pgraft would not trust its store.
        return new Endpoint(address, SERVER_PORT, RAFT_PORT, List.of("nsenter", "--net=/run/netns/" + namespace));
    }

    @Override
    public Optional<String> isolationObstacle() {
        return Optional.empty();
    }

    @Override
    public void close() {
        remove(directory);
    }

    /** Removes the bridge and the namespaces that belong to a directory, if there are any. */
    static void remove(Path directory) {
        Path file = directory.resolve(FILE);
        if (!Files.exists(file)) {
            return;
        }
        try {
            script("""
                for namespace in $(ip netns list | cut -d ' ' -f 1 | grep "^$1"); do ip netns del "$namespace"; done
                iptables -w -D FORWARD -i "$1" -o "$1" -j ACCEPT
                ip link del "$1"
                true
                """, Files.readString(file).strip()).orFail("removing a bridge");
        } catch (IOException e) {
            throw new IllegalStateException("cannot read " + file, e);
        }
    }

    private static Output script(String script, String... arguments) {
        List<String> command = new ArrayList<>(List.of("sh", "-c", script, "sh"));
        command.addAll(List.of(arguments));
        return Command.run(command);
    }
}
