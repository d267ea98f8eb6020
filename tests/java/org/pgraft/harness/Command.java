package org.pgraft.harness;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import java.util.concurrent.TimeUnit;

/** Runs commands on this machine. */
public final class Command {
    private static final long SECONDS = 120;

    private Command() {}

    /**
     * Runs a command in the root directory, with empty input, and waits for it.
     *
     * @throws IllegalStateException if the command cannot be started or does not finish in time
     */
    public static Output run(List<String> command) {
        return run(command, SECONDS);
    }

    /** As above, with a timeout in seconds. */
    public static Output run(List<String> command, long seconds) {
        try {
            File file = File.createTempFile("pgraft-output", ".txt");
            try {
                Process process = new ProcessBuilder(command)
                        .directory(new File("/"))
                        .redirectErrorStream(true)
                        .redirectInput(ProcessBuilder.Redirect.from(new File("/dev/null")))
                        .redirectOutput(file)
                        .start();
                if (!process.waitFor(seconds, TimeUnit.SECONDS)) {
                    process.destroyForcibly();
                    throw new IllegalStateException(
                            "timed out after " + seconds + " s: " + command + "\n" + Files.readString(file.toPath()));
                }
                return new Output(process.exitValue(), Files.readString(file.toPath()));
            } finally {
                Files.deleteIfExists(file.toPath());
            }
        } catch (IOException e) {
            throw new IllegalStateException("cannot run " + command, e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException("interrupted while running " + command, e);
        }
    }
}
