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
import org.pgraft.disk.DurableFile;
import org.pgraft.tool.cli.ToolException;

/** Runs other programs as the present user, without a shell. */
public final class Programs {
    /** Names of environment variables. */
    private static final String HARMLESS =
            "PATH|HOME|USER|LOGNAME|LANG|TZ|TMPDIR|JAVA_HOME|PGPORT|(LC|LD|ASAN|UBSAN)_.*";

    /** Further ones for psql. */
    private static final String PREFERENCES = "TERM|COLUMNS|PAGER|LESS|EDITOR|VISUAL|PSQL.*"
            + "|PG(OPTIONS|APPNAME|TZ|DATESTYLE|CLIENTENCODING|CONNECT_TIMEOUT)";

    private static final int F_SETFD = 2;
    private static final int FD_CLOEXEC = 1;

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

    private static boolean hasLeftRoot() {
        return Account.startedByRoot() && !Account.isRoot();
    }

    /** The user of the server can choose the program, or debug it. So it gets only some variables of root. */
    private static ProcessBuilder builder(List<?> command, String variables) {
        final ProcessBuilder builder =
                new ProcessBuilder(command.stream().map(Object::toString).toArray(String[]::new));
        if (hasLeftRoot()) {
            final Account user = Account.current();
            builder.environment().keySet().removeIf(name -> !name.matches(variables));
            builder.environment().putAll(Map.of("HOME", user.home(), "USER", user.name(), "LOGNAME", user.name()));
        }
        return builder;
    }

    /** Runs a program without input, in a directory that each user can enter, and waits for its end. */
    public static Result run(Object... command) throws IOException, InterruptedException {
        final ProcessBuilder builder = builder(List.of(command), HARMLESS).directory(new File("/"));
        if (hasLeftRoot()) {
            builder.command().addAll(0, List.of("setsid", "--wait"));
        }
        final Process process = builder.redirectInput(new File("/dev/null")).start();
        final CompletableFuture<String> errors =
                CompletableFuture.supplyAsync(() -> read(process.errorReader()), task -> new Thread(task).start());
        final String output = read(process.inputReader());
        return new Result(process.waitFor(), output, errors.join());
    }

    /**
     * Replaces this process, so that the program gets the terminal, the signals and the exit status. Instead of the
     * terminal of root, it gets a new one; this process then stays until the program ends.
     */
    public static void replaceWith(List<String> command, boolean readsInput) throws IOException, InterruptedException {
        if (!Files.isExecutable(Path.of("").toAbsolutePath())) {
            Libc.chdir("/");
        }
        final ProcessBuilder builder = builder(command, HARMLESS + "|" + PREFERENCES);
        if (hasLeftRoot()) {
            if (RootTerminal.isOpen()) {
                System.exit(RootTerminal.relay(builder, readsInput));
            }
            DurableFile.list(Path.of("/proc/self/fd")).stream()
                    .mapToInt(file -> Integer.parseInt(file.getFileName().toString()))
                    .filter(descriptor -> descriptor > 2)
                    .forEach(descriptor -> Libc.fcntl(descriptor, F_SETFD, FD_CLOEXEC));
        }
        try (StringArray arguments = new StringArray(command.toArray(String[]::new));
                StringArray environment = new StringArray(builder.environment().entrySet().stream()
                        .map(variable -> variable.getKey() + "=" + variable.getValue())
                        .toArray(String[]::new))) {
            Libc.execvpe(command.get(0), arguments, environment);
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
