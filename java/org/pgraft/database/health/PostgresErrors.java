package org.pgraft.database.health;

import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.pgraft.shared.health.ServerState;

/**
 * What an operator can do about the errors with which recovery, replication or a copy ends. Messages in another
 * language only get the general hint. Stateless.
 */
public final class PostgresErrors {
    private static final String PRIMARY = "{primary}";
    private static final String CHECK_NETWORK =
            "Check that PostgreSQL runs on {primary}, that its listen_addresses allows connections from {server}, and"
                    + " that no firewall blocks its port.";
    private static final String COPY_AGAIN =
            "If this lasts longer than a minute, run SELECT pgraft_reinit('{server}') on the primary.";

    /** @param hint may contain {@code $1} and {@code $2} for the groups of the pattern */
    private record Known(Pattern pattern, String hint) {
        Known(String pattern, String hint) {
            this(Pattern.compile(pattern), hint);
        }
    }

    /** Errors of the startup process. */
    private static final List<Known> RECOVERY = List.of(
            new Known("No space left on device", "Free disk space on {server}."),
            new Known(
                    "out of shared memory",
                    "The next attempt has a larger lock table. If this repeats, sessions on {server} may fill it."
                            + " Reject their role in pg_hba.conf; see docs/explanation/security.md."),
            new Known("required WAL directory", "Mount the disk of pg_wal on {server}."),
            new Known(
                    "directory \"([^\"]+)\" does not exist", "Create the directory $1 on {server}, or mount its disk."),
            new Known("Permission denied", "Correct the owner and the permissions of the file on {server}."),
            new Known(
                    "startup process was terminated",
                    "The server log of {server} has the signal. After signal 9, the machine may have too little"
                            + " memory."),
            new Known(
                    "checksum|invalid page|invalid record|corrupt|PANIC",
                    "The files are corrupted. Check the disk of {server}, and run SELECT pgraft_reinit('{server}') on"
                            + " the primary."));

    /** Errors of the WAL receiver. */
    private static final List<Known> REPLICATION = List.of(
            new Known(
                    "pg_hba\\.conf rejects",
                    "Correct the line of pg_hba.conf on {primary} that rejects this connection, and run SELECT"
                            + " pg_reload_conf() there."),
            new Known(
                    "pg_hba\\.conf.* host \"([^\"]+:[^\"]+)\", user \"([^\"]+)\"",
                    "Add this line to pg_hba.conf on {primary}, and run SELECT pg_reload_conf() there: host"
                            + " replication,all $2 $1/128 scram-sha-256"),
            new Known(
                    "pg_hba\\.conf.* host \"([^\"]+)\", user \"([^\"]+)\"",
                    "Add this line to pg_hba.conf on {primary}, and run SELECT pg_reload_conf() there: host"
                            + " replication,all $2 $1/32 scram-sha-256"),
            new Known(
                    "password authentication failed for user \"pgraft_member_",
                    "If {server} was off during pgraft rotate, run pgraft join there with a new token. If the"
                            + " database was restored, repeat pgraft init on {primary}."),
            new Known(
                    "password authentication failed|no password supplied",
                    "On {server}, correct the password in the passfile of pgraft.replication_options, or else in the"
                            + " file .pgpass of the server's user. On {primary}, ALTER ROLE sets a new one."),
            new Known(
                    "role \"([^\"]+)\" does not exist", "Correct the user in pgraft.replication_options on {server}."),
            new Known(
                    "replication role|permission denied to start WAL sender|REPLICATION attribute",
                    "On {primary}, give the user in pgraft.replication_options the attribute REPLICATION with ALTER"
                            + " ROLE."),
            new Known(
                    "max_wal_senders",
                    "Increase max_wal_senders on {primary}, and restart it, or end other connections in its view"
                            + " pg_stat_replication."),
            new Known(
                    "too many clients|connection slots",
                    "Increase max_connections on {primary}, or close connections there."),
            new Known(
                    "replication slots? .*does not exist",
                    "Other slots may use all of max_replication_slots on {primary}. Drop those that nobody needs, or"
                            + " increase the setting."),
            new Known("has already been removed|no longer|invalidated|has been lost", COPY_AGAIN),
            new Known("is active for PID", "Wait until the previous connection has ended."),
            new Known("No space left on device", "Free disk space on {server}."),
            new Known("not translate host name", "Correct the name resolution on {server}."),
            new Known("Connection refused|timeout expired|timed out|No route to host|is unreachable", CHECK_NETWORK),
            new Known(
                    "the database system is|server closed the connection|terminating",
                    "Wait. If this takes longer than a minute, the server log of {primary} has the reason."),
            new Known(
                    "SSL|certificate",
                    "Compare the parameters for SSL in pgraft.replication_options on {server} with the settings of"
                            + " {primary}."),
            new Known("timeline|starting point|system identifier", COPY_AGAIN));

    /** Errors of the attempt to rewind or replace the data directory. Many of them say what to do. */
    private static final List<Known> REBUILD = List.of(
            new Known(
                    "the copy (?:needs|was stopped)|pg_basebackup.*No space left on device",
                    "Free disk space on {server}. If its old files use the space, run pgraft reinit {server}"
                            + " --delete-first, which deletes them before the copy."),
            new Known("free disk space|No space left on device", "Free disk space on {server}."),
            new Known(
                    "the primary runs PostgreSQL (\\S+),",
                    "Install PostgreSQL $1 on {server}. If {primary} has the wrong version and no data yet, install"
                            + " another one there, and follow \"Start over\" in the guide \"Build a cluster\"."
                            + " That deletes all databases."),
            new Known(
                    "the primary cannot read all files",
                    "On {primary}, correct the owner of the named file, or move it to another directory."));

    private PostgresErrors() {}

    /** Explains why recovery has failed. */
    public static Condition recovery(String cause, String error) {
        final String general = Activity.RECOVERY_FAILED.condition().obstacle().hint();
        return new Condition(ServerState.FAILED, new Obstacle(cause + ": " + error, hint(RECOVERY, error, general)));
    }

    /**
     * Explains why a standby does not stream.
     *
     * @param error the error of its WAL receiver; empty if unknown
     */
    public static Condition replication(String error, String primary) {
        final String general =
                "Run SELECT * FROM pgraft_check_replication() on {server}, and look at the server logs of {server} and"
                        + " {primary}.";
        final String shown = error.replaceFirst("^could not connect to the primary server: ", "")
                // PostgreSQL can report this when the primary shuts down, for example in a switchover.
                .replaceFirst("(?s)^could not send end-of-streaming message.*", "the last connection was closed")
                // The client library tries with and without SSL, and reports both errors.
                .replaceFirst("^(.+)\\s\\1$", "$1");
        return new Condition(
                ServerState.CONNECTING,
                new Obstacle(
                        "connecting to the primary" + (shown.isEmpty() ? "" : ": " + shown),
                        hint(REPLICATION, error, general).replace(PRIMARY, primary)));
    }

    /**
     * Explains how far the data directory is rewound or replaced.
     *
     * @param progress what is done; it gets a hint if it has none
     */
    public static Condition rebuild(Condition progress, String primary) {
        if (!progress.obstacle().hint().isEmpty()) {
            return progress;
        }
        final String text = progress.obstacle().cause();
        final String hint = switch (progress.state()) {
            case COPYING -> Activity.COPYING.condition().obstacle().hint();
            case REWINDING -> Activity.REWINDING.condition().obstacle().hint();
            default ->
                hint(REBUILD, text, hint(REPLICATION, text, "Correct the problem. The server tries again by itself."));
        };
        return new Condition(progress.state(), new Obstacle(text, hint.replace(PRIMARY, primary)));
    }

    private static String hint(List<Known> errors, String error, String general) {
        for (Known known : errors) {
            final Matcher match = known.pattern().matcher(error);
            if (match.find()) {
                String hint = known.hint();
                for (int i = 1; i <= match.groupCount(); i++) {
                    hint = hint.replace("$" + i, match.group(i));
                }
                return hint;
            }
        }
        return general;
    }
}
