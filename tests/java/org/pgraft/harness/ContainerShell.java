package org.pgraft.harness;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.stream.Collectors;

/**
 * A shell of root in a container. It runs one command after the other, because each "docker exec" takes more CPU time
 * than most commands of the tests.
 */
final class ContainerShell implements AutoCloseable {
    private static final int SECONDS = 120;

    /** Exit status of timeout(1). */
    private static final int TIMED_OUT = 124;

    /** Starts the line after the output of a command. */
    private final String end = "end-" + UUID.randomUUID();

    private final Process process;
    private final OutputStream input;
    private final BufferedReader output;

    /** @param container the ID of a running container */
    ContainerShell(String container) {
        try {
            // the shell reports killed commands on its standard error, which docker would not keep in order
            process = new ProcessBuilder(
                            "docker",
                            "exec",
                            "--interactive",
                            "--user",
                            "root",
                            "--workdir",
                            "/",
                            container,
                            "sh",
                            "-c",
                            "exec sh 2>&1")
                    .redirectErrorStream(true)
                    .start();
        } catch (IOException e) {
            throw new IllegalStateException("cannot run docker", e);
        }
        input = process.getOutputStream();
        output = new BufferedReader(new InputStreamReader(process.getInputStream(), StandardCharsets.UTF_8));
    }

    /**
     * Runs a command as the given user, with empty input, and waits for it.
     *
     * @throws IllegalStateException if the shell has ended, or the command does not finish in time
     */
    Output run(String user, List<String> command) {
        String line = "HOME=~" + user + " timeout --kill-after=5 " + SECONDS
                + " setpriv --reuid=" + user + " --regid=" + user + " --init-groups "
                + command.stream().map(ContainerShell::quoted).collect(Collectors.joining(" "))
                + " </dev/null 2>&1; printf '\\n%s %s\\n' " + end + " $?\n";
        try {
            input.write(line.getBytes(StandardCharsets.UTF_8));
            input.flush();
            Output result = result();
            if (result.status() == TIMED_OUT) {
                throw new IllegalStateException("timed out after " + SECONDS + " s: " + command);
            }
            return result;
        } catch (IOException e) {
            throw new IllegalStateException("cannot run " + command, e);
        }
    }

    private static String quoted(String argument) {
        return "'" + argument.replace("'", "'\\''") + "'";
    }

    private Output result() throws IOException {
        List<String> lines = new ArrayList<>();
        for (String line = output.readLine(); line != null; line = output.readLine()) {
            if (line.startsWith(end)) {
                return new Output(Integer.parseInt(line.substring(end.length() + 1)), String.join("\n", lines));
            }
            lines.add(line);
        }
        throw new IOException("the shell has ended: " + String.join("\n", lines));
    }

    /** Ends the shell, but not the processes that it has started. */
    @Override
    public void close() {
        process.destroy();
    }
}
