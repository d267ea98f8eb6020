package org.pgraft.tool.setup;

import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import org.pgraft.shared.credentials.Generation;
import org.pgraft.shared.os.HostPort;
import org.pgraft.tool.machine.LocalServer;
import org.pgraft.tool.machine.NodeFiles;

/**
 * The place of a server in its cluster, as its settings describe it.
 *
 * @param port the peer port
 * @param first whether it forms the cluster at its first start
 */
record Node(String clusterId, int id, String name, String host, int port, boolean witness, boolean first, Site site) {
    static String newClusterId() {
        return "pgraft-" + Generation.random(4);
    }

    /** Empty unless init or join has configured the server. A sandbox and a container have only credentials. */
    static Optional<Node> of(LocalServer server) throws IOException, InterruptedException {
        return server.setting("pgraft.credentials_dir").isEmpty()
                        || server.setting("pgraft.node_id").isEmpty()
                ? Optional.empty()
                : Optional.of(new Node(
                        server.setting("pgraft.cluster_id"),
                        Integer.parseInt(server.setting("pgraft.node_id")),
                        server.setting("pgraft.name"),
                        server.setting("pgraft.address"),
                        Integer.parseInt(server.setting("pgraft.port")),
                        isOn(server.setting("pgraft.witness")),
                        !server.setting("pgraft.initial_cluster").isEmpty(),
                        new Site(server.setting("pgraft.site"), isOn(server.setting("pgraft.site_read_only")))));
    }

    private static boolean isOn(String value) {
        return value.matches("(?i)on|true|yes|1");
    }

    /** The same member at another address. */
    Node at(String otherHost) {
        return new Node(clusterId, id, name, otherHost, port, witness, first, site);
    }

    /** Whether the pgraft directory belongs to this node. */
    boolean owns(NodeFiles files) throws IOException {
        return clusterId.equals(files.clusterId()) && id == files.nodeId();
    }

    /** An empty value removes a setting. */
    Map<String, String> settings() {
        final Map<String, String> settings = new LinkedHashMap<>();
        settings.put("pgraft.failover", "on");
        settings.put("pgraft.cluster_id", clusterId);
        settings.put("pgraft.name", name);
        settings.put("pgraft.node_id", Integer.toString(id));
        settings.put("pgraft.address", host);
        settings.put("pgraft.port", Integer.toString(port));
        settings.put("pgraft.listen_address", host);
        settings.put("pgraft.initial_cluster", first ? name + "=" + HostPort.format(host, port) : "");
        settings.put("pgraft.witness", witness ? "on" : "");
        settings.put("pgraft.site", site.name().equals(Site.DEFAULT) ? "" : site.name());
        settings.put("pgraft.site_read_only", site.readOnly() ? "on" : "");
        return settings;
    }
}
