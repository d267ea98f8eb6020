package org.pgraft.harness;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Runs nodes as processes on this machine. The system property {@code pgraft.test.user} is the user that runs the
 * servers.
 *
 * <p>All files are in one directory, whose name identifies the process that created it. The first backend of a run
 * removes the directories of processes that no longer exist, and stops the servers in them.
 */
final class ProcessBackend implements Backend {
    private static final String PREFIX = "pgraft-it-";

    private static boolean cleaned;

    private final Path directory;
    private final String user = System.getProperty("pgraft.test.user", System.getProperty("user.name"));
    private final String binaries;
    private final HostNetwork network;

    /**
     * @param isolated whether each node gets its own network namespace; needs root
     * @throws IllegalStateException if the build has no binaries
     */
    ProcessBackend(boolean isolated, Build build) {
        if (build.binaries().isEmpty()) {
            throw new IllegalStateException("the system property pgraft.test.bindir is not set (use \"make it\")");
        }
        binaries = build.binaries();
        removeAbandoned();
        try {
            directory = Files.createTempDirectory(PREFIX + Owner.self() + "-");
            Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString("rwxr-xr-x"));
        } catch (IOException e) {
            throw new IllegalStateException("cannot create a directory for the servers", e);
        }
        network = isolated ? new NamespaceNetwork(directory) : new HostNetwork.Loopback();
    }

    @Override
    public String describe() {
        return "processes with the binaries in " + binaries + ", " + network.describe();
    }

    @Override
    public NodeHost host(String name) {
        Path home = directory.resolve(name);
        try {
            Files.createDirectory(home);
        } catch (IOException e) {
            throw new IllegalStateException("cannot create " + home, e);
        }
        if (!user.equals(System.getProperty("user.name"))) {
            Command.run(List.of("chown", user, home.toString())).orFail("chown");
        }
        return new LocalHost(name, home, network.attach());
    }

    @Override
    public void close() {
        stopServers(directory);
        network.close();
        KeptLogs.keep(directory);
        delete(directory);
    }

    private static synchronized void removeAbandoned() {
        if (cleaned) {
            return;
        }
        cleaned = true;
        try (Stream<Path> entries = Files.list(Path.of(System.getProperty("java.io.tmpdir")))) {
            entries.filter(ProcessBackend::isAbandoned).forEach(abandoned -> {
                stopServers(abandoned);
                NamespaceNetwork.remove(abandoned);
                delete(abandoned);
            });
        } catch (IOException e) {
            throw new IllegalStateException("cannot remove directories of earlier runs", e);
        }
    }

    private static boolean isAbandoned(Path entry) {
        String name = entry.getFileName().toString();
        if (!name.startsWith(PREFIX)) {
            return false;
        }
        // the name is PREFIX, pid, start time, random
        String[] parts = name.substring(PREFIX.length()).split("-");
        return parts.length == 3 && !Owner.alive(parts[0] + "-" + parts[1]);
    }

    /** Stops the servers and poolers whose directories are below a directory. */
    private static void stopServers(Path directory) {
        // The PID in the file may belong to another process now, so the command line must contain the directory.
        // SIGQUIT stops the server and its children.
        String script = """
            for file in "$1"/*/data/postmaster.pid; do
              [ -f "$file" ] || continue
              read -r pid < "$file"
              tr '\\0' ' ' < "/proc/$pid/cmdline" 2>/dev/null | grep -qF "$1" || continue
              kill -QUIT "$pid" 2>/dev/null || continue
              for i in $(seq 100); do kill -0 "$pid" 2>/dev/null || break; sleep 0.1; done
            done
            pkill -KILL -f "$1/[^/]*/[p]ooler" || true
            """;
        Command.run(List.of("sh", "-c", script, "sh", directory.toString())).orFail("stopping servers");
    }

    private static void delete(Path directory) {
        // processes of a killed server may still write files
        String script = """
            sed -nE "s#^[^ ]+ ($1/[^ ]*) .*#\\1#p" /proc/mounts | while read -r mounted; do umount -l "$mounted"; done
            rm -rf "$1" || { sleep 2; rm -rf "$1"; }
            """;
        Command.run(List.of("sh", "-c", script, "sh", directory.toString())).orFail("removing " + directory);
    }

    private final class LocalHost implements NodeHost {
        private final String name;
        private final Path home;
        private final HostNetwork.Endpoint endpoint;

        LocalHost(String name, Path home, HostNetwork.Endpoint endpoint) {
            this.name = name;
            this.home = home;
            this.endpoint = endpoint;
        }

        @Override
        public String name() {
            return name;
        }

        @Override
        public String address() {
            return endpoint.address();
        }

        @Override
        public int raftPort() {
            return endpoint.raftPort();
        }

        @Override
        public String listenAddresses() {
            return endpoint.address();
        }

        @Override
        public int serverPort() {
            return endpoint.serverPort();
        }

        @Override
        public String clientAddress() {
            return endpoint.address() + ":" + endpoint.serverPort();
        }

        @Override
        public String binaries() {
            return binaries;
        }

        @Override
        public String directory() {
            return home.toString();
        }

        @Override
        public Output run(String... command) {
            List<String> line = new ArrayList<>(endpoint.commandPrefix());
            if (!user.equals(System.getProperty("user.name"))) {
                line.addAll(List.of("runuser", "-u", user, "--"));
            }
            line.addAll(Arrays.asList(command));
            return Command.run(line);
        }

        @Override
        public Optional<String> isolationObstacle() {
            return network.isolationObstacle();
        }

        @Override
        public Output network(String program, String... arguments) {
            List<String> line = new ArrayList<>(endpoint.commandPrefix());
            line.add(program);
            line.addAll(Arrays.asList(arguments));
            return Command.run(line);
        }

        @Override
        public Output mountMemory(String directory, int megabytes) {
            return Command.run(
                    List.of("mount", "-t", "tmpfs", "-o", "mode=1777,size=" + megabytes + "m", "tmpfs", directory));
        }
    }
}
