package org.pgraft.shared.os;

import java.io.BufferedReader;
import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * Another program, and how it runs. By default, it has no input, the locale C, and the environment of this process.
 *
 * <p>The program {@code pgraft} must use {@code org.pgraft.tool.machine.Programs}, which adds the rules for root.
 *
 * <p>Not thread-safe. The methods that return a program change this one. It can run several times.
 */
public final class Program {
    private static final long POLL_MILLIS = 50;

    /**
     * How long a program may be silent if it only waits. At the start, the primary can need minutes for a checkpoint.
     */
    private static final Duration SILENCE = Duration.ofMinutes(10);

    private static final long END_SECONDS = 5;

    /** How long programs may take to notice that their children were killed. */
    private static final long REAP_NANOS = TimeUnit.SECONDS.toNanos(2);

    /** A program that writes without a pause must not prevent the check of its time limit. */
    private static final int READ_CHARS_MAX = 1 << 16;

    private static final int ERROR_LINES = 4;

    private final List<String> command = new ArrayList<>();
    private final String name;
    private final Map<String, String> variables = new HashMap<>(Map.of("LC_ALL", "C"));
    private Predicate<String> notInherited = variable -> false;
    private File directory;
    private boolean defaultSignals;
    private boolean ownSession;
    private boolean warnings = true;
    private Duration limit = Duration.ofNanos(Long.MAX_VALUE);
    private Duration silence = SILENCE;

    /** The program was killed, because its time limit has expired. */
    public static final class TimeLimitException extends IOException {
        private static final long serialVersionUID = 1L;

        public TimeLimitException(String message) {
            super(message);
        }
    }

    /** The exit status, and what a program has written to the standard output and the standard error. */
    public record Captured(int status, String output, String errors) {}

    private Program(List<?> words) {
        arguments(words);
        name = new File(command.get(0)).getName();
    }

    /** A program and its arguments, which no shell interprets. */
    public static Program of(Object... command) {
        return new Program(List.of(command));
    }

    public static Program of(List<?> command) {
        return new Program(command);
    }

    /** A script for {@code sh}. The first argument is its {@code $0}. */
    public static Program shell(String script, Object... arguments) {
        return of("/bin/sh", "-c", script).arguments(List.of(arguments));
    }

    /** Adds arguments. */
    public Program arguments(List<?> more) {
        more.forEach(argument -> command.add(argument.toString()));
        return this;
    }

    /** Lets another program start this one, whose command line it gets as further arguments. */
    public Program through(String... wrapper) {
        command.addAll(0, List.of(wrapper));
        return this;
    }

    public Program in(Path workingDirectory) {
        directory = workingDirectory.toFile();
        return this;
    }

    /** Sets an environment variable. */
    public Program with(String variable, String value) {
        variables.put(variable, value);
        return this;
    }

    /** Selects, by their names, environment variables of this process that the program does not get. */
    public Program without(Predicate<String> selected) {
        notInherited = notInherited.or(selected);
        return this;
    }

    /** For a program whose work depends on the locale, or whose messages only people read. */
    public Program withInheritedLocale() {
        variables.remove("LC_ALL");
        return this;
    }

    /** The threads of the worker block and ignore signals, which a program would inherit. */
    public Program withDefaultSignals() {
        defaultSignals = true;
        return this;
    }

    /**
     * The program has no controlling terminal, and gets no signals that the server sends to the worker's process group.
     */
    public Program inOwnSession() {
        ownSession = true;
        return this;
    }

    /**
     * Sets the time after which {@link #run} kills the program and its children, and throws {@link TimeLimitException}.
     */
    public Program within(Duration time) {
        limit = time;
        return this;
    }

    /** For a program whose output is data. Its standard error follows this output only after a failure. */
    public Program withoutWarnings() {
        warnings = false;
        return this;
    }

    Program silentForAtMost(Duration time) {
        silence = time;
        return this;
    }

    /** For a caller that starts and watches the process itself. No limits apply, and passwords are not hidden. */
    public ProcessBuilder builder() {
        final ProcessBuilder builder = new ProcessBuilder(new ArrayList<>(command)).directory(directory);
        if (defaultSignals) {
            builder.command().addAll(0, List.of("env", "--default-signal"));
        }
        if (ownSession) {
            builder.command().addAll(0, List.of("setsid", "--wait"));
        }
        builder.environment().keySet().removeIf(notInherited);
        builder.environment().putAll(variables);
        return builder;
    }

    /** Runs the {@link #builder} of a program that must never be killed, and waits for the end of its output. */
    public Captured capture() throws IOException, InterruptedException {
        final Process process = builder().redirectInput(new File("/dev/null")).start();
        try (BufferedReader out = process.inputReader(StandardCharsets.UTF_8);
                BufferedReader err = process.errorReader(StandardCharsets.UTF_8)) {
            final CompletableFuture<String> errors =
                    CompletableFuture.supplyAsync(() -> read(err), task -> new Thread(task).start());
            final String output = read(out);
            return new Captured(process.waitFor(), output, errors.join());
        }
    }

    private static String read(BufferedReader stream) {
        return stream.lines().collect(Collectors.joining("\n"));
    }

    /**
     * Runs the program and waits for its end. An interrupt ends it, and its complete output is received nevertheless.
     *
     * @param output receives each line of output, including errors
     * @return the exit status
     * @throws IOException if the program cannot be started or has stopped responding
     */
    public int run(Consumer<String> output) throws IOException, InterruptedException {
        final ProcessBuilder builder = builder().redirectErrorStream(warnings);
        try (Secrets secrets = new Secrets()) {
            secrets.hide(builder);
            return await(builder.start(), output);
        }
    }

    public int run() throws IOException, InterruptedException {
        return run(line -> {});
    }

    /**
     * Runs a program that must succeed, and returns its last line.
     *
     * @throws IOException if it fails; the message is the program's first error
     */
    public String runOrFail(Consumer<String> output) throws IOException, InterruptedException {
        final String[] last = {""};
        final String[] error = {""};
        final int status = run(line -> {
            last[0] = line;
            if (error[0].isEmpty() && line.matches("(?s)(\\S+ error|ERROR):.*")) {
                error[0] = line;
            }
            output.accept(line);
        });
        if (status != 0) {
            throw new IOException(
                    error[0].isEmpty() ? name + " failed with status " + status + ": " + last[0] : error[0]);
        }
        return last[0];
    }

    public String runOrFail() throws IOException, InterruptedException {
        return runOrFail(line -> {});
    }

    /**
     * Runs a program that must succeed, and returns its output, which must be short.
     *
     * @throws IOException if it fails; the message has the last lines
     */
    public List<String> lines() throws IOException, InterruptedException {
        final List<String> lines = new ArrayList<>();
        if (run(lines::add) != 0) {
            throw new IOException(name + " has failed: "
                    + String.join(" ", lines.subList(Math.max(0, lines.size() - ERROR_LINES), lines.size())));
        }
        return lines;
    }

    private int await(Process process, Consumer<String> output) throws IOException, InterruptedException {
        try (BufferedReader reader = process.inputReader(StandardCharsets.UTF_8);
                BufferedReader errorReader = process.errorReader(StandardCharsets.UTF_8)) {
            process.getOutputStream().close();
            final Lines lines = new Lines(reader, new StringBuilder(), output);
            final ErrorText errors = new ErrorText(errorReader);
            final long begun = System.nanoTime();
            long heard = begun;
            String activity = "";
            boolean running = true;
            while (running) {
                running = process.isAlive();
                errors.receive();
                if (lines.receive()) {
                    heard = System.nanoTime();
                }
                if (running && System.nanoTime() - begun > limit.toNanos()) {
                    throw new TimeLimitException(name + " has not ended within " + limit.toSeconds() + " seconds");
                }
                if (running && System.nanoTime() - heard > silence.toNanos()) {
                    final String before = activity;
                    activity = activity(process);
                    if (activity.equals(before)) {
                        throw new IOException(name + " has stopped responding");
                    }
                    heard = System.nanoTime();
                }
                if (running && !reader.ready()) {
                    waitFor(process, lines);
                }
            }
            lines.finish();
            if (process.exitValue() != 0) {
                errors.lines().forEach(output);
            }
            return process.exitValue();
        } finally {
            end(process);
        }
    }

    /** {@code readLine()} could not be interrupted while a program hangs in the middle of a line. */
    private record Lines(BufferedReader reader, StringBuilder line, Consumer<String> output) {
        boolean receive() throws IOException {
            final boolean received = reader.ready();
            for (int i = 0; i < READ_CHARS_MAX && reader.ready(); i++) {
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
            while (reader.ready()) {
                receive();
            }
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
                final long deadline = System.nanoTime() + REAP_NANOS;
                // A shell waits for the end of its programs, and then ends itself, or starts the next one.
                do {
                    endChildren(process.toHandle(), deadline);
                } while (!process.waitFor(POLL_MILLIS, TimeUnit.MILLISECONDS)
                        && process.children().findAny().isPresent()
                        && System.nanoTime() - deadline < 0);
                // Process.destroyForcibly() would discard the last output.
                kill(process.toHandle());
                process.waitFor(END_SECONDS, TimeUnit.SECONDS);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    /** Kills the innermost programs first, and lets their parents wait for them. An interrupt must not skip any. */
    private static void endChildren(ProcessHandle parent, long deadlineNanos) {
        final List<ProcessHandle> children = parent.children().toList();
        for (ProcessHandle child : children) {
            endChildren(child, deadlineNanos);
            kill(child);
        }
        while (children.stream().anyMatch(ProcessHandle::isAlive) && System.nanoTime() - deadlineNanos < 0) {
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(1));
        }
    }

    private static void kill(ProcessHandle program) {
        final List<ProcessHandle> startedMeanwhile = program.descendants().toList();
        program.destroyForcibly();
        startedMeanwhile.forEach(ProcessHandle::destroyForcibly);
    }
}
