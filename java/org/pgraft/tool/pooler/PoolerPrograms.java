package org.pgraft.tool.pooler;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.stream.Stream;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.machine.Programs;

/**
 * What the pooler needs from the distribution.
 *
 * @param version that of PgBouncer
 * @param driver the JDBC driver, for the agent
 */
record PoolerPrograms(Path pgbouncer, String version, Path driver) {
    static final String DEFAULT_DRIVER = "/usr/share/java/postgresql.jar";

    static PoolerPrograms find() throws IOException, InterruptedException {
        final Path pgbouncer = Programs.find("pgbouncer")
                .orElseThrow(() ->
                        ToolException.failed("pgbouncer not found", "On Debian, install the package pgraft-pooler."));
        final Path driver = Path.of(System.getenv().getOrDefault("PGRAFT_JDBC_DRIVER", DEFAULT_DRIVER))
                .toAbsolutePath();
        if (!Files.isReadable(driver)) {
            throw ToolException.failed(
                    "the JDBC driver " + driver + " was not found",
                    "Install libpostgresql-jdbc-java, or set PGRAFT_JDBC_DRIVER.");
        }
        final String version =
                Programs.run(pgbouncer, "--version").orFail(pgbouncer + " does not work", "Install it again.");
        return new PoolerPrograms(pgbouncer, version.replaceFirst("(?s)\\D*(\\d+(\\.\\d+)*).*", "$1"), driver);
    }

    boolean servesAllDatabases() {
        return isAtLeast(1, 20);
    }

    boolean preparesStatements() {
        return isAtLeast(1, 21);
    }

    /** Whether the agent can disconnect the clients of a lost server. */
    boolean endsClients() {
        return isAtLeast(1, 24);
    }

    private boolean isAtLeast(int... wanted) {
        return Arrays.compare(
                        Stream.of(version.split("\\."))
                                .mapToInt(Integer::parseInt)
                                .toArray(),
                        wanted)
                >= 0;
    }
}
