package org.pgraft.node.settings;

import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.Stream;
import org.pgraft.shared.os.ConfigException;

/**
 * The settings of one node. {@code native/guc.c} defines them with their defaults and ranges;
 * {@code docs/reference/settings.md} describes them. Immutable.
 */
public final class Settings {
    private static final double LEASE_PER_ELECTION_TIMEOUT = 0.3;
    private static final long LEASE_MILLIS_MIN = 300;
    private static final int HEARTBEATS_PER_LEASE_MIN = 3;
    private static final int HEARTBEATS_PER_ELECTION_TIMEOUT_MIN = 4;
    private static final int CLUSTER_ID_BYTES_MAX = 127;

    private final RawSettings raw;
    private final List<ClusterMember> initialMembers;
    private final NodeAddress self;
    private final TlsSettings tls;
    private final MetricsSettings metrics;
    private final LogLevel logLevel;

    private Settings(RawSettings raw) throws ConfigException {
        this.raw = raw;
        final List<ClusterMember> first = InitialCluster.parse(raw.text("initial_cluster"));
        // Declared members have the same settings, also those that are added later.
        initialMembers =
                !raw.text("members_file").isEmpty() && raw.integer("node_id") > first.size() ? List.of() : first;
        self = NodeAddress.of(raw, initialMembers);
        tls = TlsSettings.of(raw, pgdata());
        metrics = MetricsSettings.of(raw, pgdata(), listenHost(), credentialsDir());
        logLevel = LogLevel.valueOf(raw.text("log_level").toUpperCase(Locale.ROOT));
    }

    /**
     * Parses and checks the settings.
     *
     * @param settings see {@link RawSettings}
     * @throws ConfigException if a setting is invalid or contradicts another one
     */
    public static Settings parse(List<String> settings) throws ConfigException {
        final Settings parsed = new Settings(new RawSettings(settings));
        parsed.check();
        return parsed;
    }

    private void check() throws ConfigException {
        if (clusterId().isBlank() || clusterId().getBytes(StandardCharsets.UTF_8).length > CLUSTER_ID_BYTES_MAX) {
            throw new ConfigException(
                    "pgraft.cluster_id must be between 1 and " + CLUSTER_ID_BYTES_MAX + " bytes long",
                    "Use the same name on all members.");
        }
        if (membersFile().isPresent() && !raw.on("failover")) {
            throw new ConfigException(
                    "pgraft.members_file needs failover", "Set pgraft.failover to on, or remove pgraft.members_file.");
        }
        if (isInsecure() && !allowsInsecure()) {
            throw new ConfigException(
                    "the peer port would accept connections without TLS on " + listenHost(),
                    "Set pgraft.tls_enabled to on. If you trust all users and programs that can reach the port,"
                            + " you can set pgraft.allow_insecure to on instead.");
        }
    }

    /** Name of the cluster. */
    public String clusterId() {
        return raw.text("cluster_id");
    }

    /** How many bytes of WAL the server keeps for a standby; negative if there is no limit. */
    public long keptWalBytes() {
        return raw.number("server_kept_wal");
    }

    /** Id of this node, starting at 1. */
    public int nodeId() {
        return self.nodeId();
    }

    /** Name of this node; may be empty. */
    public String name() {
        return self.name();
    }

    /** Name of a node in the settings of this one; empty if they do not contain it. */
    public String nameOf(int node) {
        return node == nodeId()
                ? name()
                : initialMembers.stream()
                        .filter(member -> member.nodeId() == node)
                        .map(ClusterMember::name)
                        .findFirst()
                        .orElse("");
    }

    /** Address on which the peer port listens. */
    public String listenHost() {
        return self.listenHost();
    }

    /** Address at which the other members reach this node. */
    public String advertisedHost() {
        return self.advertisedHost();
    }

    /** The peer port. */
    public int port() {
        return self.port();
    }

    /** The members in {@code pgraft.initial_cluster}; empty if the cluster is created with {@code pgraft_init()}. */
    public List<ClusterMember> initialMembers() {
        return initialMembers;
    }

    /** The file with the members that the cluster shall have; empty if operators change the members. */
    public Optional<Path> membersFile() {
        return path("members_file");
    }

    /** Settings for failover. */
    public FailoverSettings failover() {
        return FailoverSettings.of(raw);
    }

    /** How much of the primary's cached data a standby loads, in bytes per second; 0 for nothing. */
    public long prewarmRate() {
        return raw.number("prewarm_rate");
    }

    /** Shell command that runs when the role of the server changes; may be empty. */
    public String roleCommand() {
        return raw.text("role_command");
    }

    /** Time after which the {@link #roleCommand} is killed. */
    public int roleCommandTimeoutMillis() {
        return raw.integer("role_command_timeout");
    }

    /** The file in {@code ssl_cert_file}; the data directory if PostgreSQL uses none. */
    public Path serverCertificate() {
        return pgdata().resolve(raw.text("server_certificate"));
    }

    /** The file in {@code ssl_ca_file}; the data directory if PostgreSQL uses none. */
    public Path serverAuthorities() {
        return pgdata().resolve(raw.text("server_authorities"));
    }

    /** The file in {@code ssl_crl_file}; the data directory if PostgreSQL uses none. */
    public Path serverCrlFile() {
        return pgdata().resolve(raw.text("server_crl_file"));
    }

    /** The directory in {@code ssl_crl_dir}; the data directory if PostgreSQL uses none. */
    public Path serverCrlDirectory() {
        return pgdata().resolve(raw.text("server_crl_dir"));
    }

    /** PostgreSQL's data directory. */
    public Path pgdata() {
        return Path.of(raw.text("pgdata"));
    }

    /** The pgraft directory. */
    public Path dataDir() {
        return Path.of(raw.text("data_dir"));
    }

    /** Minimum time without a leader before a follower starts an election. */
    public int electionTimeoutMillis() {
        return raw.integer("election_timeout");
    }

    /**
     * Duration of the leader lease and of the primary lease. After a crash, writes wait until they have expired. They
     * can be much shorter than the election timeout, because a lease that is renewed too late only delays requests.
     */
    public long leaseMillis() {
        return Math.max(LEASE_MILLIS_MIN, Math.round(electionTimeoutMillis() * LEASE_PER_ELECTION_TIMEOUT));
    }

    /** Interval between heartbeats, which renew the leader lease. */
    public int heartbeatIntervalMillis() {
        return (int) Math.min(raw.integer("heartbeat_interval"), heartbeatLimitMillis());
    }

    /**
     * The longest interval between heartbeats: a third of the lease, and a quarter of the election timeout. With a
     * longer interval, a single late message would cost the leader its lease, or cause an election. Only a restart of
     * the server changes it.
     */
    public long heartbeatLimitMillis() {
        return Math.min(
                leaseMillis() / HEARTBEATS_PER_LEASE_MIN,
                electionTimeoutMillis() / HEARTBEATS_PER_ELECTION_TIMEOUT_MIN);
    }

    /** Time after which a pending fsync of the log makes the leader transfer the leadership to a faster member. */
    public int fsyncTimeoutMillis() {
        return raw.integer("fsync_timeout");
    }

    /** Time after which a failed health check makes the worker restart. */
    public int hangTimeoutMillis() {
        return raw.integer("hang_timeout");
    }

    /** Log entries between two snapshots. */
    public int snapshotInterval() {
        return raw.integer("snapshot_interval");
    }

    /** Log entries kept before the latest snapshot. */
    public int maxLogEntries() {
        return raw.integer("max_log_entries");
    }

    /** Number of revisions kept in the history. */
    public int compactionThreshold() {
        return raw.integer("compaction_threshold");
    }

    /** Maximum age of the history; 0 for no limit. */
    public long compactionAgeMillis() {
        return raw.number("compaction_age");
    }

    /** Quota of the store. */
    public long maxStoreBytes() {
        return raw.number("max_store_size");
    }

    /** Maximum number of PostgreSQL processes, each of which can read the store. */
    public int maxProcesses() {
        return raw.integer("max_processes");
    }

    /** Whether {@code archive_mode} is on. It changes only at a restart. */
    public boolean archivesWal() {
        return raw.on("server_archives");
    }

    /**
     * PostgreSQL's {@code restore_command} in the configuration files; empty if it is not set, or if WAL is not
     * archived.
     */
    public String restoreCommand() {
        return raw.text("restore_command");
    }

    /** A directory with base backups, or {@code pgbackrest}; empty if standbys copy the primary. */
    public String baseBackup() {
        return raw.text("base_backup");
    }

    /** How many bytes per second a copy of the primary may transfer; 0 for no limit. */
    public long copyRate() {
        return raw.number("copy_rate");
    }

    /** The directory with the credentials that pgraft manages; empty if the operator manages them. */
    public Optional<Path> credentialsDir() {
        return path("credentials_dir");
    }

    private Optional<Path> path(String name) {
        return Optional.of(raw.text(name)).filter(text -> !text.isEmpty()).map(pgdata()::resolve);
    }

    /** The version of the cluster's configuration that the server has read; 0 for none. */
    public long configVersion() {
        return raw.number("config_version");
    }

    /** With failover: all settings of the server, see {@code native/failover/settings/setting_list.c}. */
    public List<String> serverSettings() {
        return fields(raw.text("server_settings"));
    }

    /** With failover: the command line of a trial start, see {@code native/failover/restart/start_check.c}. */
    public List<String> trialCommand() {
        return fields(raw.text("server_trial"));
    }

    /** Splits a list of the C code. */
    public static List<String> fields(String list) {
        return List.of(list.split("\037", -1));
    }

    /**
     * The same settings with another value of {@code pgraft.tls_enabled}.
     *
     * @throws ConfigException if it contradicts another setting
     */
    public Settings withTls(String mode) throws ConfigException {
        return parse(
                Stream.concat(raw.lines(), Stream.of("tls_enabled=" + mode)).toList());
    }

    /** TLS between members. */
    public TlsSettings tls() {
        return tls;
    }

    /** The HTTP server for Prometheus and load balancers. */
    public MetricsSettings metrics() {
        return metrics;
    }

    /** Minimum severity of messages in the server log. */
    public LogLevel logLevel() {
        return logLevel;
    }

    /**
     * Whether the peer port lacks TLS that it needs. With failover or managed credentials, a peer controls the server.
     * So the port then needs protection from the other users of this machine, too.
     */
    public boolean isInsecure() {
        return tls.mode().acceptsPlaintext()
                && (!isLoopback(listenHost())
                        || raw.on("failover")
                        || credentialsDir().isPresent());
    }

    /** Whether other users of this machine can use the peer port, although the operator has not said to trust them. */
    public boolean admitsStrangers() {
        return tls.mode().acceptsPlaintext() && !allowsInsecure();
    }

    /** Whether the operator trusts all who can reach the peer port. */
    public boolean allowsInsecure() {
        return raw.on("allow_insecure");
    }

    /** Whether this node listens on a loopback address only, but advertises another address to the other members. */
    public boolean isUnreachable() {
        return isLoopback(listenHost()) && !isLoopback(advertisedHost());
    }

    private static boolean isLoopback(String host) {
        return host.startsWith("127.") || host.equals("::1") || host.equalsIgnoreCase("localhost");
    }
}
