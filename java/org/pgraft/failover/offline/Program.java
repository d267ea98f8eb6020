package org.pgraft.failover.offline;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Collectors;

/**
 * Runs one of PostgreSQL's programs. Blocks; an interrupt ends the program, whose complete output is received
 * nevertheless.
 */
public final class Program {
    private static final long POLL_MILLIS = 50;

    /**
     * How long a program may be silent if it only waits. At the start, the primary can need minutes for a checkpoint.
     */
    private static final long SILENCE_NANOS = TimeUnit.MINUTES.toNanos(10);

    private static final long END_SECONDS = 5;

    private Program() {}

    /**
     * Runs a program and waits for its end.
     *
     * @param output receives each line of output
     * @return the exit status
     * @throws IOException if the program cannot be started or has stopped responding
     */
    public static int run(List<String> command, Consumer<String> output) throws IOException, InterruptedException {
        return run(command, output, SILENCE_NANOS);
    }

    static int run(List<String> command, Consumer<String> output, long silenceNanos)
            throws IOException, InterruptedException {
        final ProcessBuilder builder = new ProcessBuilder(command).redirectErrorStream(true);
        builder.environment().put("LC_ALL", "C");
        try (Secrets secrets = new Secrets()) {
            secrets.hide(builder);
            return await(builder.start(), command.get(0), output, silenceNanos);
        }
    }

    private static int await(Process process, String name, Consumer<String> output, long silenceNanos)
            throws IOException, InterruptedException {
        try (BufferedReader reader =
                new BufferedReader(new InputStreamReader(process.getInputStream(), StandardCharsets.UTF_8))) {
            process.getOutputStream().close();
            final Lines lines = new Lines(reader, new StringBuilder(), output);
            long heard = System.nanoTime();
            String activity = "";
            boolean running = true;
            while (running) {
                running = process.isAlive();
                if (lines.receive()) {
                    heard = System.nanoTime();
                }
                if (running && System.nanoTime() - heard > silenceNanos) {
                    final String before = activity;
                    activity = activity(process);
                    if (activity.equals(before)) {
                        throw new IOException(name + " has stopped responding");
                    }
                    heard = System.nanoTime();
                }
                if (running) {
                    waitFor(process, lines);
                }
            }
            lines.finish();
            return process.exitValue();
        } finally {
            end(process);
        }
    }

    /** {@code readLine()} could not be interrupted while a program hangs in the middle of a line. */
    private record Lines(BufferedReader reader, StringBuilder line, Consumer<String> output) {
        boolean receive() throws IOException {
            final boolean received = reader.ready();
            while (reader.ready()) {
                final int next = reader.read();
                if (next == '\n' || next == '\r') {
                    endLine();
                } else {
                    line.append((char) next);
                }
            }
            return received;
        }

        /** Called when the program has ended. */
        void finish() throws IOException {
            receive();
            if (!line.isEmpty()) {
                endLine();
            }
        }

        private void endLine() {
            output.accept(line.toString());
            line.setLength(0);
        }
    }

    private static void waitFor(Process process, Lines lines) throws IOException, InterruptedException {
        try {
            process.waitFor(POLL_MILLIS, TimeUnit.MILLISECONDS);
        } catch (InterruptedException e) {
            end(process);
            lines.finish();
            throw e;
        }
    }

    /**
     * Runs a program that must succeed, and returns its last line.
     *
     * @throws IOException if it fails; the message is the program's first error
     */
    public static String runOrFail(List<String> command, Consumer<String> output)
            throws IOException, InterruptedException {
        final String[] last = {""};
        final String[] error = {""};
        final int status = run(command, line -> {
            last[0] = line;
            if (error[0].isEmpty() && (line.contains("error:") || line.startsWith("ERROR:"))) {
                error[0] = line;
            }
            output.accept(line);
        });
        if (status != 0) {
            final Path program = Path.of(command.get(0)).getFileName();
            throw new IOException(
                    error[0].isEmpty() ? program + " failed with status " + status + ": " + last[0] : error[0]);
        }
        return last[0];
    }

    /** Changes while a program works. At the end, it writes many files to disk without any output. */
    private static String activity(Process process) throws IOException {
        try {
            final Path status = Path.of("/proc", Long.toString(process.pid()), "status");
            return Files.readAllLines(status).stream()
                    .filter(line -> line.contains("ctxt_switches"))
                    .collect(Collectors.joining());
        } catch (NoSuchFileException e) {
            return "ended";
        }
    }

    /**
     * The process that started a program must wait for its end, or the postmaster of a container sees a crashed child.
     */
    private static void end(Process process) {
        if (process.isAlive()) {
            final boolean interrupted = Thread.interrupted();
            try {
                // A shell waits for the end of its programs, and then ends itself.
                process.descendants().forEach(ProcessHandle::destroyForcibly);
                process.waitFor(POLL_MILLIS, TimeUnit.MILLISECONDS);
                // Process.destroyForcibly() would discard the last output.
                process.toHandle().destroyForcibly();
                process.waitFor(END_SECONDS, TimeUnit.SECONDS);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }
}
