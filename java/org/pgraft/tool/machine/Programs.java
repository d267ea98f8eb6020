package org.pgraft.tool.machine;

import com.sun.jna.Native;
import com.sun.jna.StringArray;
import java.io.BufferedReader;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.pgraft.tool.cli.ToolException;

/** Runs other programs as the present user, without a shell. */
public final class Programs {
    /** Names of environment variables. */
    private static final String HARMLESS =
            "PATH|HOME|USER|LOGNAME|LANG|TZ|TMPDIR|JAVA_HOME|PGPORT|(LC|LD|ASAN|UBSAN)_.*";

    private Programs() {}

    /** The exit status of a program, and what it has written to the standard output and the standard error. */
    public record Result(int status, String output, String errors) {
        public boolean succeeded() {
            return status == 0;
        }

        /** Returns the output, or fails with the errors of the program as the detail. */
        public String orFail(String message, String hint) {
            if (!succeeded()) {
                throw ToolException.failed(message, hint).withDetail(errors.isEmpty() ? output : errors);
            }
            return output;
        }
    }

    /** Prepares a program. It runs in a directory that each user can enter. */
    public static ProcessBuilder builder(List<?> command) {
        final ProcessBuilder builder =
                new ProcessBuilder(command.stream().map(Object::toString).toList()).directory(new File("/"));
        if (Account.startedByRoot()) {
            final Account user = Account.current();
            builder.environment().putAll(Map.of("HOME", user.home(), "USER", user.name(), "LOGNAME", user.name()));
        }
        return builder;
    }

    /** Runs a program without input, and waits for its end. */
    public static Result run(Object... command) throws IOException, InterruptedException {
        final ProcessBuilder builder = builder(List.of(command));
        if (Account.startedByRoot() && Account.current().uid() != 0) {
            // The user of the server can choose the program. It gets neither the terminal nor the secrets of root.
            builder.command(Stream.concat(Stream.of("setsid", "--wait"), builder.command().stream())
                    .toList());
            builder.environment().keySet().removeIf(name -> !name.matches(HARMLESS));
        }
        final Process process = builder.redirectInput(new File("/dev/null")).start();
        final CompletableFuture<String> errors =
                CompletableFuture.supplyAsync(() -> read(process.errorReader()), task -> new Thread(task).start());
        final String output = read(process.inputReader());
        return new Result(process.waitFor(), output, errors.join());
    }

    /** Replaces this process, so that the program gets the terminal, the signals and the exit status. */
    public static void replaceWith(List<String> command) throws IOException {
        if (!Files.isExecutable(Path.of("").toAbsolutePath())) {
            Libc.chdir("/");
        }
        try (StringArray arguments = new StringArray(command.toArray(String[]::new))) {
            Libc.execvp(command.get(0), arguments);
        }
        throw new IOException("could not run " + command.get(0) + ": error " + Native.getLastError());
    }

    private static String read(BufferedReader stream) {
        return stream.lines().collect(Collectors.joining("\n"));
    }

    /** Looks for a program in the PATH and in {@code /usr/sbin}. */
    public static Optional<Path> find(String name) {
        return Stream.of((System.getenv("PATH") + ":/usr/sbin").split(":"))
                .map(directory -> Path.of(directory, name))
                .filter(file -> file.isAbsolute() && Files.isExecutable(file))
                .findFirst();
    }
}
