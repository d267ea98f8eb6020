package org.pgraft.config;

import java.util.ArrayList;
import java.util.List;

/** Settings for unit tests. */
public final class TestSettings {
    /** What the engine receives from {@code native/worker/engine_settings.c} if nothing is configured. */
    private static final List<String> DEFAULTS = List.of(
            "name=",
            "initial_cluster=",
            "listen_address=127.0.0.1",
            "cluster_id=pgraft",
            "node_id=0",
            "address=",
            "port=0",
            "data_dir=",
            "pgdata=",
            "election_timeout=1000",
            "heartbeat_interval=100",
            "fsync_timeout=1000",
            "hang_timeout=10000",
            "max_store_size=2147483648",
            "snapshot_interval=10000",
            "max_log_entries=1000",
            "compaction_threshold=10000",
            "compaction_age=0",
            "tls_enabled=off",
            "tls_cert_file=",
            "tls_key_file=",
            "tls_ca_file=",
            "tls_allowed_names=",
            "allow_insecure=off",
            "failover=off",
            "server_port=5432",
            "server_programs=/usr/bin",
            "replication_options=user=postgres",
            "tablespace_mapping=",
            "durability=quorum",
            "maximum_lag=16777216",
            "standby_timeout=3000",
            "fence_wait=5000",
            "failover_priority=100",
            "witness=off",
            "failover_on_shutdown=on",
            "restore_command=",
            "server_certificate=",
            "server_authorities=",
            "role_command=",
            "role_command_timeout=30000",
            "metrics_enabled=off",
            "metrics_port=9100",
            "metrics_address=127.0.0.1",
            "metrics_tls_cert_file=",
            "metrics_tls_key_file=",
            "metrics_token_file=",
            "log_level=warning",
            "max_processes=256");

    private TestSettings() {}

    /** The names of all settings. */
    static List<String> names() {
        return DEFAULTS.stream()
                .map(setting -> setting.substring(0, setting.indexOf('=')))
                .toList();
    }

    /** Parses {@code name=value}; the others have their defaults. */
    public static Settings parse(List<String> settings) throws ConfigException {
        final List<String> all = new ArrayList<>(DEFAULTS);
        all.addAll(settings);
        return Settings.parse(all);
    }
}
