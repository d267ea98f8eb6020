package org.pgraft.tool.pooler;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Optional;

/** The working directory of the programs of a pooler, with a file {@code NAME.pid} for each. */
record PoolerState(Path directory) {
    static final String AGENT = "agent";
    static final List<String> PGBOUNCERS = List.of("writes", "reads", "sessions");
    static final List<String> PROGRAMS = List.of(AGENT, "writes", "reads", "sessions");

    /** The file that the {@link Supervisor} locks. */
    FileChannel openLock() throws IOException {
        return FileChannel.open(directory.resolve("lock"), StandardOpenOption.CREATE, StandardOpenOption.WRITE);
    }

    boolean isRunning() throws IOException {
        try (FileChannel file = openLock()) {
            return file.tryLock() == null;
        }
    }

    Path pidFile(String program) {
        return directory.resolve(program + ".pid");
    }

    /** The file in which the agent names the servers for a PgBouncer. */
    Path serversFile(String program) {
        return directory.resolve(program + ".servers");
    }

    /** Empty if the program does not run. After a crash, another process can have the id in its file. */
    Optional<ProcessHandle> process(String program) {
        try {
            final long pid = Long.parseLong(Files.readString(pidFile(program)).strip());
            return Files.isSameFile(Path.of("/proc/" + pid + "/cwd"), directory)
                    ? ProcessHandle.of(pid)
                    : Optional.empty();
        } catch (IOException | NumberFormatException e) {
            return Optional.empty();
        }
    }

    /** Java can only send TERM and KILL, and small systems have {@code kill} only as a part of the shell. */
    void signalPgBouncers(String signal) throws IOException, InterruptedException {
        for (String program : PGBOUNCERS) {
            final Optional<ProcessHandle> process = process(program);
            if (process.isPresent()) {
                final ProcessBuilder kill = new ProcessBuilder(
                        "/bin/sh",
                        "-c",
                        "kill -s \"$1\" \"$2\"",
                        "sh",
                        signal,
                        Long.toString(process.get().pid()));
                // The environment and the terminal can be those of root.
                kill.environment().clear();
                final Process shell = kill.directory(directory.toFile()).start();
                shell.getErrorStream().transferTo(System.err);
                shell.waitFor();
            }
        }
    }
}
