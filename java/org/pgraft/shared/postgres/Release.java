package org.pgraft.shared.postgres;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.pgraft.shared.os.Program;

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

    /** The release of a data directory. */
    public static Release of(Path data, Path programs) throws IOException {
        return new Release(Integer.parseInt(version(data)), programs);
    }

    /** The major version of a data directory. */
    public static String version(Path data) throws IOException {
        return Files.readString(data.resolve("PG_VERSION")).strip();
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

    /** The directory {@code $libdir}. */
    public Path libraries() throws IOException, InterruptedException {
        return Path.of(run("pg_config", "--pkglibdir").get(0));
    }

    /** The file of a library that a setting or a function names: an absolute path, or one in {@link #libraries}. */
    public static String libraryFile(String library) {
        return library.replaceFirst("^\\$libdir/", "").replaceFirst("(\\.so)?$", ".so");
    }

    /** Lets a program work with another server than this one. */
    public static Program forOtherServer(Program program) {
        return program.withDefaultSignals().without(NOT_INHERITED::contains);
    }

    /** Runs one of its programs, which must succeed, and returns the output. */
    public List<String> run(String name, Object... arguments) throws IOException, InterruptedException {
        return forOtherServer(Program.of(program(name)))
                .arguments(List.of(arguments))
                .in(Path.of("/"))
                .lines();
    }

    public ControlData control(Path data) throws IOException, InterruptedException {
        return ControlData.read(programs, data);
    }
}
