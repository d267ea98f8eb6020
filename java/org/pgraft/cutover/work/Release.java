package org.pgraft.cutover.work;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.pgraft.config.Settings;
import org.pgraft.failover.offline.Program;
import org.pgraft.failover.offline.ServerFiles;

/** An installed major release of PostgreSQL. */
public record Release(int number, Path programs) {
    /** The environment of the server can be meant for its own data directory, port or service. */
    private static final List<String> NOT_INHERITED = List.of(
            "NOTIFY_SOCKET",
            "PGDATA",
            "PGDATABASE",
            "PGHOST",
            "PGHOSTADDR",
            "PGPORT",
            "PGOPTIONS",
            "PGSERVICE",
            "PG_GRANDPARENT_PID");

    /** The release of the server with these settings. */
    public static Release of(Settings settings) throws IOException {
        return new Release(
                Integer.parseInt(new ServerFiles(settings.pgdata()).version()),
                Path.of(settings.failover().programs()));
    }

    /**
     * Finds another release. Its path usually differs from this one only by the number.
     *
     * @param directory that of its programs; empty for the usual one
     */
    public Release other(int wanted, String directory) {
        return new Release(
                wanted,
                Path.of(
                        directory.isEmpty()
                                ? programs.toString()
                                        .replaceFirst("(.*)(?<![\\d.])" + number + "(?!\\d)", "$1" + wanted)
                                : directory));
    }

    public Path program(String name) {
        return programs.resolve(name);
    }

    /** The beginning of a command line that runs a program in a directory. Variables and the program follow. */
    public static List<String> in(Path directory) {
        final List<String> command = new ArrayList<>(List.of("env", "--default-signal", "--chdir=" + directory));
        NOT_INHERITED.forEach(name -> command.add("--unset=" + name));
        return command;
    }

    /** Runs one of its programs, which must succeed, and returns the output. */
    public List<String> run(String name, Object... arguments) throws IOException, InterruptedException {
        final List<String> command = in(Path.of("/"));
        command.add(program(name).toString());
        Stream.of(arguments).map(String::valueOf).forEach(command::add);
        final List<String> lines = new ArrayList<>();
        if (Program.run(command, lines::add) != 0) {
            throw new IOException(name + " has failed: "
                    + String.join(" ", lines.subList(Math.max(0, lines.size() - 4), lines.size())));
        }
        return lines;
    }

    public ControlData control(Path data) throws IOException, InterruptedException {
        return new ControlData(run("pg_controldata", data));
    }
}
