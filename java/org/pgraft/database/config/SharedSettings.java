package org.pgraft.database.config;

import java.util.Optional;
import java.util.regex.Pattern;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.SqlState;
import org.pgraft.shared.postgres.Sharing;

/** Which settings the members can share. Stateless. */
public final class SharedSettings {
    /** The name under which the lines of this file are set. */
    public static final String HBA = "pg_hba.conf";

    /** The same for the maps of user names. */
    public static final String IDENT = "pg_ident.conf";

    static final String TLS = "pgraft.tls_enabled";
    static final String VERSION = "pgraft.config_version";

    private static final Pattern PGRAFT_LIBRARY = Pattern.compile("(^|[,/])[\\s\"]*pgraft(\\.so)?[\\s\"]*(,|$)");

    private SharedSettings() {}

    /** Whether the configuration of the cluster can have a setting. Its name is in lower case. */
    public static boolean canShare(String name) {
        return Sharing.of(name) == Sharing.POSSIBLE;
    }

    /** A witness has no data and no clients, and can be a much smaller machine. */
    static boolean appliesToWitness(String name) {
        return name.startsWith("pgraft.") && !name.equals("pgraft.role_command");
    }

    static boolean isFile(String name) {
        return name.equals(HBA) || name.equals(IDENT);
    }

    /** Returns the value to store. Empty means none. */
    static Optional<String> check(String name, Optional<String> value) throws PgraftException {
        if (Sharing.of(name) == Sharing.INVALID_NAME) {
            throw new PgraftException(
                    SqlState.BAD_ARGUMENT,
                    "invalid configuration parameter name \"" + name.substring(0, Math.min(name.length(), 200)) + "\"");
        }
        if (!canShare(name)) {
            final boolean controlled = Sharing.of(name) == Sharing.CHOSEN_BY_PGRAFT;
            throw new PgraftException(
                    SqlState.BAD_ARGUMENT,
                    "parameter \"" + name + "\" cannot be set for the whole cluster",
                    controlled
                            ? "pgraft chooses its value."
                            : Sharing.of(name) == Sharing.NEEDED_TO_CONNECT
                                    ? "A wrong value would lock out the members or the superuser."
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
                    "Keep pgraft in the list, and add new libraries after it.");
        }
        return isFile(name) && value.isPresent()
                ? Optional.of(AccessRules.normalize(name, value.get())).filter(lines -> !lines.isEmpty())
                : value;
    }
}
