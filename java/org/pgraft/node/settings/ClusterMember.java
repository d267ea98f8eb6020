package org.pgraft.node.settings;

import org.pgraft.shared.os.HostPort;

/**
 * A member listed in {@code pgraft.initial_cluster}.
 *
 * @param nodeId its position in the list, starting at 1
 * @param name its {@code pgraft.name}
 * @param host host name or address at which the other members reach it; an IPv6 address without brackets
 */
public record ClusterMember(int nodeId, String name, String host, int port) {
    /** The address in the form {@code host:port}. */
    public String address() {
        return HostPort.format(host, port);
    }
}
