package org.pgraft.shared.postgres;

import java.util.regex.Pattern;

/** Whether the members can share a setting, or why not. The engine and the program pgraft both use this. */
public enum Sharing {
    POSSIBLE,
    INVALID_NAME,
    ONE_MACHINE,
    NEEDED_TO_CONNECT,
    CHOSEN_BY_PGRAFT;

    /** The file in the data directory that has the shared settings. */
    public static final String FILE = "pgraft.cluster.conf";

    /** The end of each shared line in {@code pg_hba.conf} and {@code pg_ident.conf}. */
    public static final String MARK = "  # set by pgraft config";

    /** The file with the settings of pgraft that {@code pgraft init} or {@code pgraft join} has chosen. */
    public static final String OWN_FILE = "pgraft.conf";

    /** The end of each line that these commands have added to other files. */
    public static final String OWN_MARK = "  # pgraft";

    /** The line in {@code postgresql.conf} above the one that includes {@link #FILE}. */
    public static final String COMMENT =
            "# The settings of the cluster (pgraft config) replace those above. Lines below apply to this server.";

    private static final Pattern NAME =
            Pattern.compile("(?!include(_dir|_if_exists)?$)[a-z_]\\w{0,99}(\\.[a-z_]\\w{0,99})?");

    /** Addresses, paths, and the part that a server has in the cluster. */
    private static final Pattern OF_MACHINE = Pattern.compile("(?x)" + """
    port | listen_addresses | cluster_name | unix_socket_\\w+ | bonjour\\w* | recovery_min_apply_delay
    | (data|log)_directory | (config|hba|ident|hosts|external_pid)_file | krb_server_keyfile
    | dynamic_library_path | extension_(control_path|destdir) | ssl_\\w+_(file|dir) | ssl_passphrase_\\w+
    | pgraft\\.(name | node_id | initial_cluster | (?!monitoring_)\\w*(address|port|_file|_dir) | witness
        | failover_priority | site | site_read_only | libjvm | jvm_options | tablespace_mapping | metrics_enabled)
    """);

    /** With a wrong value, a server could not receive the correction. */
    private static final Pattern ESSENTIAL = Pattern.compile("(?x)" + """
    ssl | ssl_sni | ssl_max_protocol_version | db_user_namespace | client_encoding | (pre|post)_auth_delay
    | pgraft\\.(failover | cluster_id | replication_options | tls_allowed_names | allow_insecure)
    """);

    /** See {@code native/failover/settings/settings.c}. */
    private static final Pattern CONTROLLED = Pattern.compile("(?x)" + """
    synchronous_standby_names | synchronized_standby_slots | primary_conninfo | primary_slot_name
    | recovery_target\\w* | promote_trigger_file | wal_receiver_create_temp_slot | pgraft\\.config_version
    """);

    /** Classifies a name in lower case. */
    public static Sharing of(String name) {
        if (!NAME.matcher(name).matches()) {
            return INVALID_NAME;
        }
        if (CONTROLLED.matcher(name).matches()) {
            return CHOSEN_BY_PGRAFT;
        }
        if (ESSENTIAL.matcher(name).matches()) {
            return NEEDED_TO_CONNECT;
        }
        return OF_MACHINE.matcher(name).matches() ? ONE_MACHINE : POSSIBLE;
    }
}
