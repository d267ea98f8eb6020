package org.pgraft.clusterconfig;

import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.pgraft.command.PgraftException;
import org.pgraft.command.SqlState;

/** Which settings the members can share. Stateless. */
public final class SharedSettings {
    /** The name under which the lines of this file are set. */
    public static final String HBA = "pg_hba.conf";

    /** The same for the maps of user names. */
    public static final String IDENT = "pg_ident.conf";

    static final String TLS = "pgraft.tls_enabled";
    static final String VERSION = "pgraft.config_version";

    private static final Pattern NAME =
            Pattern.compile("(?!include(_dir|_if_exists)?$)[a-z_]\\w{0,99}(\\.[a-z_]\\w{0,99})?");

    /** Addresses, paths, and the part that a server has in the cluster. */
    private static final Pattern OF_MACHINE = Pattern.compile("(?x)" + """
    port | listen_addresses | cluster_name | unix_socket_\\w+ | bonjour\\w* | recovery_min_apply_delay
    | (data|log)_directory | (config|hba|ident|hosts|external_pid)_file | krb_server_keyfile
    | dynamic_library_path | extension_(control_path|destdir) | ssl_\\w+_(file|dir) | ssl_passphrase_\\w+
    | pgraft\\.(name | node_id | initial_cluster | \\w*(address|port|_file|_dir) | witness | failover_priority
        | libjvm | jvm_options | tablespace_mapping | metrics_enabled)
    """);

    /** With a wrong value, a server could not receive the correction. */
    private static final Pattern ESSENTIAL = Pattern.compile("(?x)" + """
    ssl | ssl_sni | ssl_max_protocol_version | db_user_namespace | (pre|post)_auth_delay
    | pgraft\\.(failover | cluster_id | replication_options | tls_allowed_names | allow_insecure)
    """);

    /** See {@code native/failover/settings.c}. */
    private static final Pattern CONTROLLED = Pattern.compile("(?x)" + """
    synchronous_standby_names | synchronized_standby_slots | primary_conninfo | primary_slot_name
    | recovery_target\\w* | promote_trigger_file | wal_receiver_create_temp_slot | pgraft\\.config_version
    """);

    private static final Pattern PGRAFT_LIBRARY = Pattern.compile("(^|[,/])[\\s\"]*pgraft(\\.so)?[\\s\"]*(,|$)");

    private SharedSettings() {}

    /** Whether the configuration of the cluster can have a setting. Its name is in lower case. */
    public static boolean canShare(String name) {
        return NAME.matcher(name).matches()
                && Stream.of(OF_MACHINE, ESSENTIAL, CONTROLLED)
                        .noneMatch(names -> names.matcher(name).matches());
    }

    /** A witness has no data and no clients, and can be a much smaller machine. */
    static boolean appliesToWitness(String name) {
        return name.startsWith("pgraft.") && !name.startsWith("pgraft.notify_") && !name.equals("pgraft.role_command");
    }

    static boolean isFile(String name) {
        return name.equals(HBA) || name.equals(IDENT);
    }

    /** Returns the value to store. Empty means none. */
    static Optional<String> check(String name, Optional<String> value) throws PgraftException {
        if (!NAME.matcher(name).matches()) {
            throw new PgraftException(
                    SqlState.BAD_ARGUMENT,
                    "invalid configuration parameter name \"" + name.substring(0, Math.min(name.length(), 200)) + "\"");
        }
        if (!canShare(name)) {
            final boolean controlled = CONTROLLED.matcher(name).matches();
            throw new PgraftException(
                    SqlState.BAD_ARGUMENT,
                    "parameter \"" + name + "\" cannot be set for the whole cluster",
                    controlled
                            ? "pgraft chooses its value."
                            : ESSENTIAL.matcher(name).matches()
                                    ? "A wrong value would separate the members."
                                    : "It belongs to one machine.",
                    controlled ? "Leave it out." : "Set it on each server, in postgresql.conf or with ALTER SYSTEM.");
        }
        if (name.equals("shared_preload_libraries")
                && value.isPresent()
                && !PGRAFT_LIBRARY.matcher(value.get()).find()) {
            throw new PgraftException(
                    SqlState.BAD_ARGUMENT,
                    "cannot remove pgraft from shared_preload_libraries",
                    "The servers would not start again.",
                    "Begin the list with pgraft.");
        }
        return isFile(name) && value.isPresent()
                ? Optional.of(AccessRules.normalize(name, value.get())).filter(lines -> !lines.isEmpty())
                : value;
    }
}
