package org.pgraft.database.cutover.work;

import java.util.Optional;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * Finds the program of pgBackRest and its options in a setting, so that a shell can run other commands with them. The
 * result is empty unless the setting runs only pgBackRest. Stateless.
 */
public final class PgBackRestCommand {
    private static final String REPOSITORY = "stanza|config|repo\\d";

    private PgBackRestCommand() {}

    /** Keeps the options for the repositories and for the running server. */
    public static Optional<String> ofArchiveCommand(String setting) {
        return find(setting, "archive-push", REPOSITORY + "|pg\\d|lock-path|log-path");
    }

    /** Keeps only the options for the repositories. */
    public static Optional<String> ofRestoreCommand(String setting) {
        return find(setting, "archive-get", REPOSITORY);
    }

    private static Optional<String> find(String setting, String action, String options) {
        final Matcher command = Pattern.compile("\\s*(\\S*pgbackrest)\\s[^;&|]*" + action + "[^;&|]*")
                .matcher(setting);
        if (!command.matches()) {
            return Optional.empty();
        }
        return Optional.of(Pattern.compile("--(" + options + ")[\\w-]*[= ]\\S+")
                .matcher(setting)
                .results()
                .map(MatchResult::group)
                .collect(Collectors.joining(" ", command.group(1) + " ", "")));
    }
}
