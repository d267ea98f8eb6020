package org.pgraft.tool.cutover;

import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BinaryOperator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.cluster.CutoverState;
import org.pgraft.tool.cluster.Members;
import org.pgraft.tool.cluster.TimeLimit;
import org.pgraft.tool.config.ClusterConfig;
import picocli.CommandLine.Option;

/**
 * Moves the WAL archive with an upgrade. Meanwhile, the cluster has commands that choose the place by the release of
 * the data directory. They are right with any outcome, so the tool can be killed at any time.
 */
final class ArchiveOptions {
    private static final String ARCHIVE = "archive_command";
    private static final String RESTORE = "restore_command";

    /** Stands for a command that the cluster did not have. */
    private static final String NONE = "false";

    /** PostgreSQL 15 cuts a command at 1023 bytes, after it has inserted the names of the files. */
    private static final int BYTES_MAX = 700;

    private static final String QUOTE = "'\\''";
    private static final String QUOTED = "'((?:[^']++|" + Pattern.quote(QUOTE) + ")*+)'";
    private static final String FORMAT = "case $(cat PG_VERSION) in %s) eval %s;; ?*) eval %s;; *) false;; esac";
    private static final Pattern CHOICE =
            Pattern.compile(Pattern.quote(FORMAT).replace("%s", "\\E%s\\Q").formatted("(\\d+)", QUOTED, QUOTED));

    @Option(
            names = "--archive-command",
            paramLabel = "COMMAND",
            description = "The archive_command for the new release, with a new place. Not for pgBackRest.")
    private String archive;

    @Option(names = "--restore-command", paramLabel = "COMMAND", description = "The restore_command for this place.")
    private String restore;

    boolean areGiven() {
        return archive != null || restore != null;
    }

    /** Before the order. A choice that remains from another upgrade would mix the releases. */
    void prepare(Connection connection, long running, long next) throws InterruptedException {
        if (!areGiven()) {
            update(
                    connection,
                    (name, value) ->
                            select(value, running).equals(select(value, next)) ? select(value, running) : value);
            return;
        }
        if (archive == null || restore == null || archive.isBlank() || restore.isBlank()) {
            throw ToolException.usage("--archive-command and --restore-command need each other", "Specify both.");
        }
        update(connection, (name, value) -> {
            final String old = select(value, running);
            if (name.equals(ARCHIVE) && old.equals(NONE)) {
                throw ToolException.failed(
                        "the configuration of the cluster has no archive_command",
                        "Store the present command with pgraft config set, or leave out --archive-command.");
            }
            if (running == next || old.equals(archive)) {
                throw ToolException.usage(
                        "the old and the new WAL would be in the same place",
                        "Both the release and the command must differ from the present ones.");
            }
            return choice(next, name.equals(ARCHIVE) ? archive : restore, old);
        });
    }

    /** Replaces each choice by one of its commands, unless a server can still need the other one. */
    static void simplify(Connection connection) throws InterruptedException {
        final CutoverState state = connection.call(CutoverState::read);
        if (!state.isInProgress() && state.kept() == null && state.waitingFor() == null) {
            final List<Long> releases = connection.call(Members::withServers).releases();
            if (releases.size() == 1) {
                update(connection, (name, value) -> select(value, releases.get(0)));
            }
        }
    }

    private static void update(Connection connection, BinaryOperator<String> change) throws InterruptedException {
        connection.call(session -> {
            if (!changes(ClusterConfig.read(session), change).isEmpty()) {
                ClusterConfig.update(session, TimeLimit.CHANGE, new Output(true), current -> changes(current, change));
            }
            return true;
        });
    }

    private static Map<String, String> changes(ClusterConfig current, BinaryOperator<String> change) {
        final Map<String, String> changes = new HashMap<>();
        for (String name : List.of(ARCHIVE, RESTORE)) {
            final String value = current.values().getOrDefault(name, "");
            final String before = value.isBlank() ? NONE : value;
            final String after = change.apply(name, before);
            if (!after.equals(before)) {
                changes.put(name, after.equals(NONE) ? null : after);
            }
        }
        return changes;
    }

    /** A command that runs {@code next} in a data directory of this release, and {@code old} in others. */
    static String choice(long release, String next, String old) {
        final String choice =
                FORMAT.formatted(release, "'" + next.replace("'", QUOTE) + "'", "'" + old.replace("'", QUOTE) + "'");
        if (choice.getBytes(StandardCharsets.UTF_8).length > BYTES_MAX) {
            throw ToolException.usage("the old and the new command are too long together", "Put them into scripts.");
        }
        return choice;
    }

    /** What a {@link #choice} runs for a release. Other commands stay as they are. */
    static String select(String command, long release) {
        final Matcher choice = CHOICE.matcher(command);
        return choice.matches()
                ? choice.group(choice.group(1).equals(Long.toString(release)) ? 2 : 3)
                        .replace(QUOTE, "'")
                : command;
    }
}
