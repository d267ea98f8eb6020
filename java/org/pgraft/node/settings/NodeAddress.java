package org.pgraft.node.settings;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.pgraft.shared.os.ConfigException;
import org.pgraft.shared.os.HostPort;

/**
 * The id, name and addresses of this node. They come from {@code pgraft.name} and {@code pgraft.initial_cluster}, or
 * from {@code pgraft.node_id}, {@code pgraft.address} and {@code pgraft.port}. Settings of both kinds can be combined
 * if they agree.
 *
 * @param nodeId node id, starting at 1
 * @param listenHost address on which the peer port listens
 * @param advertisedHost address at which the other members reach this node
 */
record NodeAddress(int nodeId, String name, String listenHost, String advertisedHost, int port) {
    private static final int PORT = 7001;
    private static final Set<String> WILDCARDS = Set.of("0.0.0.0", "::", "*");

    static NodeAddress of(RawSettings raw, List<ClusterMember> members) throws ConfigException {
        final Optional<ClusterMember> self = self(raw, members);
        final HostPort listen = HostPort.parse(raw.text("listen_address"), "pgraft.listen_address");
        final String address = raw.text("address");
        final int nodeId = self.map(ClusterMember::nodeId).orElse(Math.max(raw.integer("node_id"), 1));
        final String name = self.map(ClusterMember::name).orElse(raw.text("name"));

        final HostPort configured = address.isEmpty() ? new HostPort("", 0) : HostPort.parse(address, "pgraft.address");
        final Map<String, Integer> ports = new LinkedHashMap<>();
        ports.put("pgraft.port", raw.integer("port"));
        ports.put("pgraft.listen_address", listen.port());
        ports.put("pgraft.address", configured.port());
        ports.put("pgraft.initial_cluster", self.map(ClusterMember::port).orElse(0));
        final int port = commonPort(ports);
        String advertised = configured.host();
        if (self.isPresent()
                && !advertised.isEmpty()
                && !advertised.equals(self.get().host())) {
            throw new ConfigException(
                    "pgraft.address is \"" + advertised + "\", but pgraft.initial_cluster has \""
                            + self.get().host() + "\" for this node",
                    "Remove pgraft.address, or correct one of the two settings.");
        }
        if (advertised.isEmpty()) {
            advertised = self.map(ClusterMember::host).orElse(listen.host());
        }
        if (WILDCARDS.contains(advertised)) {
            throw new ConfigException(
                    "the other members cannot reach this node at \"" + advertised + "\"",
                    "Set pgraft.address to the address at which the other members reach this node.");
        }
        final String bound = listen.host().equals("*") ? "0.0.0.0" : listen.host();
        return new NodeAddress(nodeId, name, bound, advertised, port == 0 ? PORT : port);
    }

    private static Optional<ClusterMember> self(RawSettings raw, List<ClusterMember> members) throws ConfigException {
        final String name = raw.text("name");
        final int nodeId = raw.integer("node_id");
        if (members.isEmpty()) {
            return Optional.empty();
        }
        if (nodeId > members.size() && name.isEmpty()) {
            throw new ConfigException(
                    "pgraft.node_id is " + nodeId + ", but pgraft.initial_cluster has only " + members.size()
                            + " members",
                    "Set pgraft.node_id to the position of this node in pgraft.initial_cluster, starting at 1.");
        }
        if (name.isEmpty()) {
            if (nodeId == 0) {
                throw new ConfigException(
                        "pgraft.initial_cluster is set, but neither pgraft.name nor pgraft.node_id is",
                        "Set pgraft.name to the name of this node in pgraft.initial_cluster.");
            }
            return Optional.of(members.get(nodeId - 1));
        }
        final Optional<ClusterMember> named =
                members.stream().filter(member -> member.name().equals(name)).findFirst();
        if (named.isEmpty()) {
            throw new ConfigException(
                    "pgraft.name is \"" + name + "\", which is not in pgraft.initial_cluster",
                    "Set pgraft.name to the name of this node in pgraft.initial_cluster.");
        }
        if (nodeId != 0 && nodeId != named.get().nodeId()) {
            throw new ConfigException(
                    "pgraft.node_id is " + nodeId + ", but \"" + name + "\" is member "
                            + named.get().nodeId() + " of pgraft.initial_cluster",
                    "Remove pgraft.node_id, or correct one of the two settings.");
        }
        return named;
    }

    /**
     * The port on which all settings agree, 0 if none specifies a port.
     *
     * @param ports port by name of the setting, 0 if the setting has none
     */
    private static int commonPort(Map<String, Integer> ports) throws ConfigException {
        String first = "";
        for (Map.Entry<String, Integer> other : ports.entrySet()) {
            if (other.getValue() == 0) {
                continue;
            }
            if (first.isEmpty()) {
                first = other.getKey();
            } else if (!other.getValue().equals(ports.get(first))) {
                throw new ConfigException(
                        "the port in " + first + " is " + ports.get(first) + ", but the port in " + other.getKey()
                                + " is " + other.getValue(),
                        "Remove the port from one of the two settings, or correct it.");
            }
        }
        return first.isEmpty() ? 0 : ports.get(first);
    }
}
