package org.pgraft.database.failover;

import java.io.BufferedReader;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import org.pgraft.node.runtime.EngineThreads;
import org.pgraft.shared.os.Program;

/**
 * Runs {@code pgraft.role_command}. Nothing waits for the command, so it can outlast the worker and the server.
 * Therefore each call is a separate process, which waits for its turn and enforces the time limit without the worker.
 *
 * <p>A lock on a file lets one call run at a time. The file contains the id of the latest call. A call that finds
 * another id when it gets the lock is obsolete and does nothing. So the last command that runs has the latest role, in
 * whatever order the calls get the lock.
 *
 * <p>Threads: any thread may call {@link #start}. One thread starts the processes in order, and one for each process
 * reads its output.
 */
public final class RoleCommand {

    /** The signal that stops the worker also ends a new process that has no session of its own yet. */
    private static final int ATTEMPTS = 3;

    /**
     * Prints an empty line when it has started, and one line for each failure. If the worker has exited, the failure is
     * saved, and the next call prints it.
     *
     * <p>"timeout" kills its process group. "cat" is in this group, so a process that has left it cannot keep "tail"
     * waiting.
     */
    private static final String SCRIPT = """
        file=$1 id=$2 seconds=$3 command=$4' "$@"'
        shift 4
        (echo) # in a subshell, which can get SIGPIPE
        exec 9<>"$file" && flock 9 || exit
        [ ! -e "$file.failed" ] || { cat "$file.failed" && rm "$file.failed"; }
        [ "$(<"$file")" = "$id" ] || exit 0
        output=$(exec 2>/dev/null
          timeout --signal=KILL "$seconds" bash --norc -o pipefail \\
            -c '/bin/sh -c "$0" sh "$@" 2>&1 | cat' "$command" "$@" 2>&1 9<&- |
            tail -c 2000)
        status=$?
        case $status in
          0) exit ;;
          137) reason="it was killed; the time limit is $seconds s" ;;
          *) reason="exit status $status" ;;
        esac
        line="role $1: $reason${output:+; output: ${output//$'\\n'/ }}"
        trap '' PIPE
        printf '%s\\n' "$line" || printf '%s\\n' "$line" >>"$file.failed"
        """;

    private final UnaryOperator<Program> detach;
    private final Path file;
    private final Consumer<String> failures;
    private final Executor starter = EngineThreads.single("pgraft-role");
    private final Executor readers = EngineThreads.blocking("pgraft-role-output");

    /**
     * @param directory the pgraft directory
     * @param failures receives a description of each failure, on any thread
     */
    public RoleCommand(Path directory, Consumer<String> failures) {
        // The JVM closes the worker's file descriptors.
        this(program -> program.inOwnSession().withDefaultSignals(), directory, failures);
    }

    RoleCommand(UnaryOperator<Program> detach, Path directory, Consumer<String> failures) {
        this.detach = detach;
        this.file = directory.resolve("role_command");
        this.failures = failures;
    }

    /**
     * Runs the command when the previous one has ended, unless there is a later call by then. Does not block.
     *
     * @return completes when the call no longer needs this process
     */
    public CompletableFuture<Void> start(RoleCall call, long limitMillis) {
        return CompletableFuture.runAsync(() -> startProcess(call, limitMillis), starter);
    }

    private void startProcess(RoleCall call, long limitMillis) {
        final String id = UUID.randomUUID().toString();
        final Program program = detach.apply(Program.of("bash", "--norc", "-o", "pipefail", "-c", SCRIPT, "pgraft")
                .arguments(List.of(file, id, limitMillis / 1000.0, call.command()))
                .arguments(call.arguments())
                .withInheritedLocale());
        try {
            // All ids have the same length. The file is not truncated, so that this also works on a full disk.
            Files.writeString(file, id, StandardOpenOption.CREATE, StandardOpenOption.WRITE);
            for (int i = 0; i < ATTEMPTS; i++) {
                if (tryStart(program)) {
                    return;
                }
            }
            failures.accept("its process has ended before it could run the command");
        } catch (IOException | RuntimeException e) {
            failures.accept(e.toString());
        }
    }

    /** Returns false if the process ends without any output. */
    private boolean tryStart(Program program) throws IOException {
        final Process process = program.builder().redirectErrorStream(true).start();
        process.getOutputStream().close();
        final BufferedReader output = process.inputReader(StandardCharsets.UTF_8);
        final String first = output.readLine();
        readers.execute(() -> reportFailures(first, output));
        return first != null;
    }

    private void reportFailures(String first, BufferedReader rest) {
        try (rest) {
            for (String line = first; line != null; line = rest.readLine()) {
                if (!line.isEmpty()) {
                    failures.accept(line);
                }
            }
        } catch (IOException e) {
            failures.accept(e.toString());
        }
    }
}
