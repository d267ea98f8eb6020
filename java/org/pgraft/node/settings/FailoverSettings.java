package org.pgraft.node.settings;

import java.net.InetSocketAddress;
import java.util.Collections;
import java.util.List;
import org.pgraft.shared.os.HostPort;

/**
 * Settings for failover. Times are in milliseconds.
 *
 * @param enabled whether pgraft promotes another server if the primary fails
 * @param programs directory of PostgreSQL's programs
 * @param replicationOptions connection parameters for replication between members, without host and port
 * @param strict whether commits wait if fewer standbys than a majority of the members are available
 * @param lossMax how many bytes of WAL a failover may lose, because commits do not wait for standbys; {@link #NO_LOSS}
 *     if they wait
 * @param standbyTimeoutMillis how long a standby may be silent before it no longer counts for commits
 * @param fenceWaitMillis how long sessions wait for the renewal of the primary lease
 * @param priority the server with the highest priority wins an election between servers with the same data;
 *     {@link #WITNESS} for a server without a copy of the data
 * @param afterShutdown whether another server is promoted after a normal shutdown of the primary
 * @param tablespaceMapping directories of this server for tablespaces that have other ones on the primary
 * @param site the site of this member
 * @param siteReadOnly whether this site shall never take over as planned
 */
public record FailoverSettings(
        boolean enabled,
        int serverPort,
        String programs,
        String replicationOptions,
        boolean strict,
        long lossMax,
        int standbyTimeoutMillis,
        int fenceWaitMillis,
        int priority,
        boolean afterShutdown,
        String tablespaceMapping,
        String site,
        boolean siteReadOnly) {
    /** The site of a member that names none. */
    public static final String DEFAULT_SITE = "main";

    /** The priority of a server that only votes. */
    public static final int WITNESS = -1;

    /** No acknowledged commit may be lost. */
    public static final long NO_LOSS = -1;

    static FailoverSettings of(RawSettings raw) {
        return new FailoverSettings(
                raw.on("failover"),
                raw.integer("server_port"),
                raw.text("server_programs"),
                raw.text("replication_options"),
                raw.text("durability").equals("strict"),
                raw.text("durability").equals("async") ? raw.number("max_failover_lag") : NO_LOSS,
                raw.integer("standby_timeout"),
                raw.integer("fence_wait"),
                raw.on("witness") ? WITNESS : raw.integer("failover_priority"),
                raw.on("failover_on_shutdown"),
                raw.text("tablespace_mapping"),
                raw.text("site"),
                raw.on("site_read_only"));
    }

    /**
     * The connection string for replication from a server.
     *
     * @param address {@code host:port} of the server; if empty, the result is empty too
     */
    public String connection(String address, String application) {
        return address.isEmpty() ? "" : connection(address, List.of(), application);
    }

    /** As above, with the resolved addresses of the host, so that the client need not resolve its name. */
    public String connection(String address, List<String> resolved, String application) {
        final InetSocketAddress server = HostPort.parse(address);
        final String host = server.getHostString();
        final String hosts = resolved.isEmpty()
                ? host
                : String.join(",", Collections.nCopies(resolved.size(), host)) + " hostaddr="
                        + String.join(",", resolved);
        return replicationOptions + " host=" + hosts + " port=" + server.getPort() + " application_name='" + application
                + "'";
    }
}
