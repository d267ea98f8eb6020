package org.pgraft.tool.machine;

import com.sun.jna.Native;
import com.sun.jna.StringArray;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.shared.os.Program;
import org.pgraft.shared.os.SystemPrograms;
import org.pgraft.tool.cli.ToolException;

/** Runs other programs as the present user, without a shell. They get neither the secrets nor the terminal of root. */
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
    private static Program program(List<?> command, String variables) {
        final Program program = Program.of(command).withInheritedLocale();
        if (hasLeftRoot()) {
            final Account user = Account.current();
            program.without(name -> !name.matches(variables))
                    .with("HOME", user.home())
                    .with("USER", user.name())
                    .with("LOGNAME", user.name());
        }
        return program;
    }

    /** Runs a program without input, in a directory that each user can enter, and waits for its end. */
    public static Result run(Object... command) throws IOException, InterruptedException {
        final Program program = program(List.of(command), HARMLESS).in(Path.of("/"));
        if (hasLeftRoot()) {
            program.inOwnSession();
        }
        final Program.Captured result = program.capture();
        return new Result(result.status(), result.output(), result.errors());
    }

    /**
     * Replaces this process, so that the program gets the terminal, the signals and the exit status. Instead of the
     * terminal of root, it gets a new one; this process then stays until the program ends.
     */
    public static void replaceWith(List<String> command, boolean readsInput) throws IOException, InterruptedException {
        if (!Files.isExecutable(Path.of("").toAbsolutePath())) {
            Libc.chdir("/");
        }
        final ProcessBuilder builder =
                program(command, HARMLESS + "|" + PREFERENCES).builder();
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

    /** Fails if this machine lacks programs that a server needs. */
    public static void requireForServer() throws IOException, InterruptedException {
        final List<String> missing = run(SystemPrograms.check().toArray())
                .orFail("could not look for the required programs", SystemPrograms.HINT)
                .lines()
                .toList();
        final Optional<String> problem = SystemPrograms.problem(missing);
        if (problem.isPresent()) {
            throw ToolException.failed(problem.get(), SystemPrograms.HINT);
        }
    }

    /** Looks for a program in the PATH and in {@code /usr/sbin}. */
    public static Optional<Path> find(String name) {
        return Stream.of((System.getenv("PATH") + ":/usr/sbin").split(":"))
                .map(directory -> Path.of(directory, name))
                .filter(file -> file.isAbsolute() && Files.isExecutable(file))
                .findFirst();
    }
}
