package org.pgraft.tool.setup;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.tool.cli.Plan;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.cli.Wait;
import org.pgraft.tool.machine.Account;
import org.pgraft.tool.machine.LocalServer;
import org.pgraft.tool.machine.Ports;
import org.pgraft.tool.machine.Programs;
import org.pgraft.tool.machine.RootHelper;
import org.pgraft.tool.root.ServerSteps;

/**
 * Starts and stops a server in the way of its machine: with systemd, with Debian's pg_ctlcluster, or with pg_ctl.
 *
 * @param unit its service, if systemd runs it
 * @param log the output of a server that pg_ctl starts
 */
record Service(LocalServer server, Optional<String> unit, Path log) {
    private static final int START_ATTEMPTS = 5;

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

    /** Root checks the result again; see {@link ServerSteps}. */
    private static Optional<String> unit(LocalServer server) throws IOException, InterruptedException {
        if (server.debianName().isPresent()) {
            return server.debianName().map(name -> "postgresql@" + name + ".service");
        }
        for (Path directory : DurableFile.list(ServerSteps.UNITS)) {
            final Path file = directory.resolve("pgraft.conf");
            if (Files.isReadable(file) && Files.readString(file).startsWith(ServerSteps.header(server.data()))) {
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

    private Optional<Path> settingsFile() {
        return unit.map(ServerSteps::settingsFile);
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
                        () -> askRoot(ServerSteps.ADD_SETTINGS)));
    }

    void planRemoval(Plan plan) {
        settingsFile()
                .filter(Files::exists)
                .ifPresent(file -> plan.add("delete " + file, () -> askRoot(ServerSteps.REMOVE_SETTINGS)));
    }

    boolean isRunning() {
        return server.postmaster().isPresent();
    }

    /** The server restarts itself after a copy, and has no {@code postmaster.pid} meanwhile. */
    boolean hasStopped() throws InterruptedException {
        return !Wait.until(Duration.ofSeconds(15), this::isRunning);
    }

    void awaitPeerPort(Node node) throws InterruptedException {
        if (!Wait.until(Primary.PATIENCE, () -> Ports.responds(node.host(), node.port()) || !isRunning())
                || hasStopped()) {
            throw ToolException.failed(
                    "pgraft has not started on this server",
                    "Find the reason in " + logName() + ", and repeat the command.");
        }
    }

    void stop() throws IOException, InterruptedException {
        if (unit.isPresent()) {
            askRoot(ServerSteps.STOP);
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
            try {
                return new Programs.Result(0, askRoot(ServerSteps.RESTART), "");
            } catch (ToolException e) {
                return new Programs.Result(1, "", Objects.toString(e.detail(), e.getMessage()));
            }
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

    private String askRoot(String step) throws IOException, InterruptedException {
        return RootHelper.call(step, server.data(), unit.orElseThrow());
    }
}
