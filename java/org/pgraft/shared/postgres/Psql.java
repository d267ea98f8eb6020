package org.pgraft.shared.postgres;

import java.io.IOException;
import java.nio.file.Path;
import java.util.stream.Stream;
import org.pgraft.shared.os.Program;

/**
 * Reaches a server through PostgreSQL's client programs. The worker has no driver.
 *
 * @param programs the directory of PostgreSQL's programs
 * @param connection a connection string
 */
public record Psql(Path programs, String connection) {
    /** The exit status of {@code pg_isready} while a server starts or stops. */
    private static final int REJECTS_CONNECTIONS = 1;

    /** A value for a connection string. */
    public static String quote(String value) {
        return "'" + value.replaceAll("['\\\\]", "\\\\$0") + "'";
    }

    /**
     * The program that runs statements in one session, until one fails. It prints only rows, with "|" between the
     * columns, and errors. Without statements, it only logs in.
     */
    public Program command(String... statements) {
        return Program.of(
                        programs.resolve("psql"),
                        "--no-psqlrc",
                        "--no-align",
                        "--tuples-only",
                        "--quiet",
                        "--no-password",
                        "--set=ON_ERROR_STOP=1",
                        "--set=VERBOSITY=terse",
                        "--dbname=" + connection)
                .arguments(Stream.of(statements).map(sql -> "--command=" + sql).toList())
                // No setting suppresses the warnings of a login, and they contain names that users choose.
                .withoutWarnings();
    }

    /** Whether the server responds, but admits no client at present. */
    public boolean rejectsConnections() throws IOException, InterruptedException {
        return Program.of(programs.resolve("pg_isready"), "--dbname=" + connection)
                        .run()
                == REJECTS_CONNECTIONS;
    }
}
