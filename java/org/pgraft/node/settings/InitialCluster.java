package org.pgraft.node.settings;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.pgraft.node.protocol.Limits;
import org.pgraft.shared.os.ConfigException;
import org.pgraft.shared.os.HostPort;

/**
 * Parser for {@code pgraft.initial_cluster}, a comma-separated list of {@code name=host:port}. The position of a member
 * in the list is its node id.
 */
final class InitialCluster {
    private static final String SETTING = "pgraft.initial_cluster";
    private static final String HINT = "Specify each member as name=host:port, separated by commas.";

    private InitialCluster() {}

    static List<ClusterMember> parse(String text) throws ConfigException {
        final List<ClusterMember> members = new ArrayList<>();
        if (text.isBlank()) {
            return List.of();
        }
        final Set<String> names = new HashSet<>();
        final Set<HostPort> addresses = new HashSet<>();
        for (String part : text.split(",", -1)) {
            final int equals = part.indexOf('=');
            final String name = equals < 0 ? "" : part.substring(0, equals).trim();
            if (name.isEmpty()) {
                throw new ConfigException("missing name in " + SETTING + ": \"" + part.trim() + "\"", HINT);
            }
            final HostPort address = HostPort.parse(part.substring(equals + 1), SETTING);
            if (address.host().equals("*")) {
                throw new ConfigException("missing host in " + SETTING + ": \"" + part.trim() + "\"", HINT);
            }
            if (address.port() == 0) {
                throw new ConfigException("missing port in " + SETTING + ": \"" + part.trim() + "\"", HINT);
            }
            if (!names.add(name)) {
                throw new ConfigException(
                        "duplicate name in " + SETTING + ": \"" + name + "\"", "Give each member its own name.");
            }
            if (!addresses.add(address)) {
                throw new ConfigException(
                        "duplicate address in " + SETTING + ": \""
                                + part.substring(equals + 1).trim() + "\"",
                        "Give each member its own address or port.");
            }
            members.add(new ClusterMember(members.size() + 1, name, address.host(), address.port()));
        }
        if (members.size() > Limits.MEMBERS_MAX) {
            throw new ConfigException(
                    SETTING + " has " + members.size() + " members, but a cluster can have at most "
                            + Limits.MEMBERS_MAX,
                    "Use 3, 5 or 7 members.");
        }
        return List.copyOf(members);
    }
}
