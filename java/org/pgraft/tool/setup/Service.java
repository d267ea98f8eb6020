package org.pgraft.tool.setup;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.pgraft.disk.DurableFile;
import org.pgraft.tool.cli.Plan;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.machine.Account;
import org.pgraft.tool.machine.LocalServer;
import org.pgraft.tool.machine.Programs;

/**
 * Starts and stops a server in the way of its machine: with systemd, with Debian's pg_ctlcluster, or with pg_ctl.
 *
 * @param unit its service, if systemd runs it
 * @param log the output of a server that pg_ctl starts
 */
record Service(LocalServer server, Optional<String> unit, Path log) {
    static final Path UNITS = Path.of("/etc/systemd/system");
    private static final int START_ATTEMPTS = 5;

    /** The reasons are in docs/how-to/systemd.md. */
    private static final String SETTINGS = """
    [Unit]
    Wants=network-online.target
    After=network-online.target
    StartLimitIntervalSec=0

    [Service]
    Restart=on-failure
    RestartSec=2
    OOMPolicy=continue
    LimitNOFILE=4096
    """;

    static Service of(LocalServer server) throws IOException, InterruptedException {
        final Optional<String> unit = hasSystemd() ? unit(server) : Optional.empty();
        if (unit.isPresent() && !Account.startedByRoot()) {
            throw ToolException.usage("only root can change the service " + unit.get(), "Run this command as root.");
        }
        final Optional<Path> output = server.postmaster()
                .map(process -> Path.of("/proc/" + process.pid() + "/fd/2"))
                .filter(Files::isRegularFile);
        return new Service(
                server,
                unit,
                output.isPresent() && Files.isWritable(Files.readSymbolicLink(output.get()))
                        ? output.get().toRealPath()
                        : server.data().resolve("server.log"));
    }

    /** The user of the server must not be able to choose another service, which root would then stop. */
    private static Optional<String> unit(LocalServer server) throws IOException, InterruptedException {
        if (server.debianName().isPresent()) {
            return server.debianName().map(name -> "postgresql@" + name + ".service");
        }
        for (Path directory : DurableFile.list(UNITS)) {
            final Path file = directory.resolve("pgraft.conf");
            if (Files.isReadable(file) && Files.readString(file).startsWith(header(server))) {
                return Optional.of(directory.getFileName().toString().replaceFirst("\\.d$", ""));
            }
        }
        final Optional<String> pid = server.postmaster().map(process -> Long.toString(process.pid()));
        if (pid.isEmpty()) {
            return Optional.empty();
        }
        // A server that was started by hand can be a part of any service.
        final Matcher group = Pattern.compile("(?m)/system\\.slice/(?:.*/)?([^/]+\\.service)$")
                .matcher(Files.readString(Path.of("/proc", pid.get(), "cgroup")));
        return group.find()
                        && Programs.run("systemctl", "show", "--value", "--property=MainPID", "--", group.group(1))
                                .output()
                                .equals(pid.get())
                ? Optional.of(group.group(1))
                : Optional.empty();
    }

    static boolean hasSystemd() {
        return Files.isDirectory(Path.of("/run/systemd/system"));
    }

    /** Whether systemd may have a service for the server that is unknown, because it does not run. */
    boolean mayHaveUnit() {
        return unit.isEmpty() && hasSystemd() && Account.startedByRoot();
    }

    private static String header(LocalServer server) {
        return "# Written by pgraft for the server " + server.data().toUri() + "\n";
    }

    private Optional<Path> settingsFile() {
        return unit.map(name -> UNITS.resolve(name + ".d").resolve("pgraft.conf"));
    }

    /** Lets systemd start the server again after a crash. */
    void planSettings(Plan plan) {
        if (mayHaveUnit()) {
            plan.note("warning: no service of systemd runs this server, so nothing starts it after a crash");
        }
        settingsFile()
                .filter(Files::notExists)
                .ifPresent(file -> plan.add(
                        "create " + file + ", so that systemd starts the server again after a crash",
                        () -> Account.asRoot(() -> {
                            Files.setPosixFilePermissions(
                                    Files.createDirectories(file.getParent()),
                                    PosixFilePermissions.fromString("rwxr-xr-x"));
                            DurableFile.replace(
                                    file, (header(server) + SETTINGS).getBytes(StandardCharsets.UTF_8), "rw-r--r--");
                            return systemctl("daemon-reload");
                        })));
    }

    void planRemoval(Plan plan) {
        settingsFile()
                .filter(Files::exists)
                .ifPresent(file -> plan.add(
                        "delete " + file,
                        () -> Account.asRoot(() -> {
                            Files.delete(file);
                            return systemctl("daemon-reload");
                        })));
    }

    boolean isRunning() {
        return server.postmaster().isPresent();
    }

    void stop() throws IOException, InterruptedException {
        if (unit.isPresent()) {
            systemctl("stop", "--", unit.get());
        }
        if (isRunning()) {
            final Programs.Result result = control("stop", "--mode=fast");
            if (isRunning()) {
                result.orFail("could not stop the server", "Stop it, and repeat the command.");
            }
        }
    }

    void restart() throws IOException, InterruptedException {
        stop();
        start();
    }

    void reload() throws IOException, InterruptedException {
        control("reload").orFail("could not reload the server", "Repeat the command.");
    }

    /** Starts the server, unless it runs. */
    void start() throws IOException, InterruptedException {
        // After a crash, other processes of the old server can run for a moment longer.
        for (int attempt = 1; !isRunning(); attempt++) {
            final Programs.Result result = tryStart();
            if (result.succeeded() || attempt == START_ATTEMPTS) {
                result.orFail(
                        "could not start the server",
                        "Find the reason in " + logName()
                                + ", and repeat the command. To undo its changes, run pgraft leave.");
                return;
            }
            TimeUnit.SECONDS.sleep(1);
        }
    }

    String logName() {
        return server.debianName()
                .map(name -> "/var/log/postgresql/postgresql-" + name + ".log")
                .orElse(unit.isPresent() ? "the server log" : log.toString());
    }

    private Programs.Result tryStart() throws IOException, InterruptedException {
        if (unit.isPresent()) {
            systemctl("daemon-reload");
            return Account.asRoot(() -> Programs.run("systemctl", "restart", "--", unit.get()));
        }
        if (server.debianName().isPresent()) {
            return Programs.run("pg_ctlcluster", server.debianName().get(), "start");
        }
        // A restart uses the options of the last start, also if the server does not run.
        return control(
                Files.exists(server.data().resolve("postmaster.opts"))
                                && Files.notExists(server.data().resolve("postmaster.pid"))
                        ? "restart"
                        : "start",
                "--log=" + log);
    }

    private Programs.Result control(String... arguments) throws IOException, InterruptedException {
        return Programs.run(Stream.concat(
                        Stream.of(
                                server.installation().program("pg_ctl").toString(),
                                "--silent",
                                "--timeout=600",
                                "--pgdata=" + server.data()),
                        Stream.of(arguments))
                .toArray());
    }

    static String systemctl(String... arguments) throws IOException, InterruptedException {
        return Account.asRoot(() -> Programs.run(Stream.concat(Stream.of("systemctl"), Stream.of(arguments))
                        .toArray()))
                .orFail("systemctl " + arguments[0] + " failed", "Remove the cause, and repeat the command.");
    }
}
