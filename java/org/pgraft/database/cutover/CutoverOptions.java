package org.pgraft.database.cutover;

import java.util.HashMap;
import java.util.Map;
import java.util.TreeSet;
import org.pgraft.node.protocol.FailoverRequest;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.SqlState;

/** Checks the options of {@code pgraft_cutover_order()}. Stateless. */
final class CutoverOptions {
    private static final int LENGTH_MAX = 1024;
    private static final String NUMBER = "[1-9]\\d{0,8}";
    private static final String PATH = "/.*";
    private static final String ANY = ".+";

    /** The options of each action, with the pattern of their values. */
    private static final Map<String, Map<String, String>> KNOWN = Map.of(
            "upgrade",
                    Map.of(
                            "release",
                            NUMBER,
                            "programs",
                            PATH,
                            "keep",
                            ANY,
                            "copy_sites",
                            "on",
                            "trust_functions",
                            "on",
                            "max_pause",
                            NUMBER),
            "restore",
                    Map.ofEntries(
                            Map.entry("server", ANY),
                            Map.entry("backup", PATH + "|pgbackrest(:[\\w-]+)?"),
                            Map.entry("time", ANY),
                            Map.entry("lsn", "\\p{XDigit}{1,8}/\\p{XDigit}{1,8}"),
                            Map.entry("name", ANY),
                            Map.entry("check", "on"),
                            Map.entry("accept_incomplete", "on"),
                            Map.entry("allow_workers", "on"),
                            Map.entry("timeline", NUMBER),
                            Map.entry("tablespace_mapping", "/[^,=]*=/[^,]*(,/[^,=]*=/[^,]*)*"),
                            Map.entry("max_pause", NUMBER)),
            "rollback", Map.of("programs", PATH),
            "begin", Map.of("id", NUMBER),
            "cancel", Map.of("id", NUMBER),
            "finish", Map.of());

    private CutoverOptions() {}

    static Map<String, String> parse(FailoverRequest.CutoverOrder order) throws PgraftException {
        final Map<String, String> known = KNOWN.get(order.action());
        if (known == null) {
            throw invalid("unrecognized action", "The actions are " + list(KNOWN) + ".");
        }
        final Map<String, String> options = new HashMap<>();
        for (String option : order.options()) {
            final String[] parts = option.split("=", 2);
            if (option.length() > LENGTH_MAX) {
                throw invalid("an option is too long", "The limit is " + LENGTH_MAX + " characters.");
            }
            if (!known.containsKey(parts[0])) {
                throw invalid(
                        "unrecognized option \"" + parts[0] + "\"",
                        known.isEmpty() ? "This action has no options." : "The options are " + list(known) + ".");
            }
            if (parts.length < 2 || !parts[1].matches(known.get(parts[0]))) {
                throw invalid(
                        "invalid value for option \"" + parts[0] + "\"",
                        "Write name=value. Numbers must be positive, and paths must be absolute.");
            }
            options.put(parts[0], parts[1]);
        }
        return options;
    }

    static String require(Map<String, String> options, String name) throws PgraftException {
        if (!options.containsKey(name)) {
            throw invalid("option \"" + name + "\" is missing", "");
        }
        return options.get(name);
    }

    private static String list(Map<String, ?> names) {
        return String.join(", ", new TreeSet<>(names.keySet()));
    }

    private static PgraftException invalid(String message, String hint) {
        return new PgraftException(SqlState.BAD_ARGUMENT, message, "", hint);
    }
}
