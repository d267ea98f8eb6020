package org.pgraft.tool.machine;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** An installation of PostgreSQL, by the directory of its programs. */
public record Installation(Path programs) {
    private static final int NEWEST = 19;
    private static final int OLDEST = 15;

    /** The installation to which a program {@code pg_config} belongs. */
    public static Installation of(Path pgConfig) throws IOException, InterruptedException {
        return new Installation(Path.of(Programs.run(pgConfig, "--bindir")
                .orFail(pgConfig + " is not a working pg_config", "Specify the pg_config of your server.")));
    }

    /**
     * The installations that have a server: that of PG_CONFIG, that of this program, that in the PATH, and then the
     * newest first.
     */
    public static List<Installation> all() throws IOException, InterruptedException {
        final List<Path> places = new ArrayList<>();
        final String chosen = System.getenv().getOrDefault("PG_CONFIG", "");
        if (!chosen.isEmpty()) {
            places.add(of(Path.of(chosen)).programs());
        }
        ToolFiles.serverPrograms().ifPresent(places::add);
        Programs.find("postgres").map(Path::getParent).ifPresent(places::add);
        for (int version = NEWEST; version >= OLDEST; version--) {
            places.add(Path.of("/usr/lib/postgresql/" + version + "/bin"));
            places.add(Path.of("/usr/pgsql-" + version + "/bin"));
        }
        places.add(Path.of("/usr/local/pgsql/bin"));
        return places.stream()
                .distinct()
                .map(Installation::new)
                .filter(found -> Files.isExecutable(found.program("postgres")))
                .toList();
    }

    public Path program(String name) {
        return programs.resolve(name);
    }

    /** The major version, as in the file {@code PG_VERSION}. */
    public String version() throws IOException, InterruptedException {
        return Programs.run(program("postgres"), "--version").output().replaceFirst("\\D*(\\d+).*", "$1");
    }

    public boolean hasPgraft() throws IOException, InterruptedException {
        return Files.exists(
                Path.of(Programs.run(program("pg_config"), "--pkglibdir").output(), "pgraft.so"));
    }
}
