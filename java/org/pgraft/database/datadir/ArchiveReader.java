package org.pgraft.database.datadir;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.pgraft.shared.os.Program;

/** The {@code restore_command} of a server. It always runs in the data directory, on which it can depend. */
public record ArchiveReader(Path data, String text) {
    private static final Pattern PLACEHOLDER = Pattern.compile("%[fpr%]");

    /** The exit status of a program that a signal has ended is the sum of this number and that of the signal. */
    private static final int SIGNALED = 128;

    private static final int SIGNAL_MAX = 64;

    /**
     * How the command has answered a request.
     *
     * @param delivered whether it has succeeded, and has written the file
     * @param lastLine of its output
     */
    public record Answer(boolean delivered, int status, String lastLine) {
        /** The reason for a failure. */
        public String describe() {
            return lastLine.isEmpty() ? "exit status " + status : lastLine;
        }
    }

    public static String historyName(long timeline) {
        return String.format("%08X.history", timeline);
    }

    /** Relative to the data directory. Each thread has its own file, because an earlier command can still hang. */
    static Path temporary() {
        return new ServerFiles(Path.of(""))
                .folder("archived-" + Thread.currentThread().threadId());
    }

    /** Fetches the history file of a timeline. Empty if the command fails. */
    public Optional<String> history(long timeline) throws IOException, InterruptedException {
        final Path target = data.resolve(temporary());
        try {
            return fetch(historyName(timeline), temporary()).delivered()
                    ? Optional.of(Files.readString(target, StandardCharsets.ISO_8859_1))
                    : Optional.empty();
        } finally {
            Files.deleteIfExists(target);
        }
    }

    /** Asks for a file as {@link #history} does, and discards it. */
    public Answer ask(String name) throws IOException, InterruptedException {
        try {
            return fetch(name, temporary());
        } finally {
            Files.deleteIfExists(data.resolve(temporary()));
        }
    }

    /** Asks for a file, and keeps it at a path that is relative to the data directory. */
    Answer fetch(String name, Path temporary) throws IOException, InterruptedException {
        final Path target = data.resolve(temporary);
        Files.createDirectories(target.getParent());
        Files.deleteIfExists(target);
        final String[] last = {""};
        final int status = Program.shell(expand(name, temporary.toString(), "%"))
                .in(data)
                .run(line -> last[0] = line.isBlank() ? last[0] : line);
        // As in PostgreSQL, this does not mean that the file is missing. The server may stop, so ask for no other one.
        if (status > SIGNALED && status <= SIGNALED + SIGNAL_MAX) {
            throw new IOException("restore_command was terminated by signal " + (status - SIGNALED));
        }
        return new Answer(status == 0 && Files.exists(target), status, last[0]);
    }

    /** The setting for a temporary server in a folder of the data directory. */
    public String forFolder(Path folder) {
        return "cd " + folder.relativize(data) + " || exit; " + expand("%f", data.relativize(folder) + "/%p", "%%");
    }

    /** The command may delete no WAL, so the oldest file that it must keep is the first. */
    private String expand(String file, String path, String percent) {
        final Map<String, String> values = Map.of("%f", file, "%p", path, "%r", "0".repeat(24), "%%", percent);
        return PLACEHOLDER.matcher(text).replaceAll(found -> Matcher.quoteReplacement(values.get(found.group())));
    }
}
