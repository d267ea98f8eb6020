package org.pgraft.database.cutover.work;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.node.settings.FailoverSettings;
import org.pgraft.shared.os.Program;
import org.pgraft.shared.postgres.Psql;
import org.pgraft.shared.postgres.Release;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs queries on this server as a superuser, also while it is fenced. The server replaces the defaults of the database
 * for these sessions; see {@code own_settings.c}.
 *
 * @param database the name in hexadecimal, because it can have any encoding
 * @param limitMillis the time limit of a call. Functions of users can ignore {@code statement_timeout}
 */
public record OwnServer(Release release, String connection, String database, long limitMillis) {
    private static final Logger LOG = LoggerFactory.getLogger(OwnServer.class);

    /** The remedy for a refused login. */
    static final String ADMIT =
            "In pg_hba.conf, admit the user of the server as a superuser, through the Unix socket and"
                    + " without a password.";

    private static final int START_SECONDS_MAX = 60;
    private static final long USUAL_LIMIT_MILLIS = 600_000;

    /** Users can cause any amount of output. */
    private static final int OUTPUT_BYTES_MAX = 2 << 20;

    private static final int ROWS_MAX = 100_000;

    /** The exit status of {@code timeout}. */
    private static final int TIMED_OUT = 124;

    /** See {@code sessions.c}. */
    private static final String APPLICATION = "pgraft cutover";

    private static final String OPTIONS =
            " connect_timeout=20 options='-c pgraft.fence_reads=off -c client_connection_check_interval=1s'";

    /** Tries the Unix socket first, and then the login of the members. Waits a minute for a server that starts. */
    static OwnServer find(Job job, String memberRole) throws IOException, InterruptedException {
        final FailoverSettings failover = job.settings().failover();
        final String socket =
                job.value("unix_socket_directories").split(",", 2)[0].strip();
        final String local = "host=" + Psql.quote(socket) + " port=" + failover.serverPort() + " application_name='"
                + APPLICATION + "'";
        final String member = failover.connection(job.own().member().address(), APPLICATION)
                        .replaceAll("(^|\\s)dbname\\s*=\\s*('[^']*'|\\S*)", " ")
                + (memberRole.isEmpty() ? "" : " user=" + memberRole);
        final List<String> connections = socket.isEmpty() ? List.of(member) : List.of(local, member);
        try {
            return logIn(job, connections);
        } catch (Refusal e) {
            if (job.own().role() == ServerReport.Role.FAILED) {
                throw e;
            }
            // After a restart, the worker can resume its task before PostgreSQL accepts connections.
            awaitStart(job.running(), connections.get(0) + OPTIONS);
            return logIn(job, connections);
        }
    }

    private static void awaitStart(Release release, String connection) throws IOException, InterruptedException {
        final Psql server = new Psql(release.programs(), connection + " dbname=template1");
        for (int seconds = 0; server.rejectsConnections(); seconds++) {
            if (seconds == 0) {
                LOG.warn("the upgrade or restore waits until this server accepts connections");
            } else if (seconds == START_SECONDS_MAX) {
                throw new Refusal(
                        "has not accepted connections for " + seconds + " s",
                        "Repeat the command when the server has started.");
            }
            TimeUnit.SECONDS.sleep(1);
        }
    }

    private static OwnServer logIn(Job job, List<String> connections) throws IOException, InterruptedException {
        final Set<String> errors = new LinkedHashSet<>();
        for (String database : List.of("postgres", "template1")) {
            for (String connection : connections) {
                final OwnServer server =
                        new OwnServer(job.running(), connection + OPTIONS, hex(database), USUAL_LIMIT_MILLIS);
                try {
                    if (server.rows("SHOW is_superuser").equals(List.of("on"))) {
                        return server;
                    }
                    errors.add("the role is no superuser");
                } catch (IOException e) {
                    errors.add(e.getMessage());
                }
            }
        }
        throw new Refusal("could not log in to this server: " + String.join("; ", errors), ADMIT);
    }

    /** All databases that accept connections. */
    public List<OwnServer> databases() throws IOException, InterruptedException {
        return rows("SELECT encode(namesend(datname), 'hex') FROM pg_database WHERE datallowconn AND"
                        + " datconnlimit <> -2 ORDER BY oid")
                .stream()
                .map(name -> new OwnServer(release, connection, name, limitMillis))
                .toList();
    }

    /** The name of the database, for messages. */
    public String name() {
        return "database \"" + text(database) + "\"";
    }

    /** A name in the form of {@link #database}. */
    public static String hex(String text) {
        return HexFormat.of().formatHex(text.getBytes(StandardCharsets.UTF_8));
    }

    /** The reverse of {@link #hex}. */
    public static String text(String hex) {
        return new String(HexFormat.of().parseHex(hex), StandardCharsets.UTF_8);
    }

    public OwnServer within(long millis) {
        return new OwnServer(release, connection, database, millis);
    }

    /** Writes the dirty buffers at a pace that commits survive; see {@code checkpoint.c}. Returns the time in ms. */
    public long checkpoint() throws IOException, InterruptedException {
        final long begun = System.nanoTime();
        rows("CHECKPOINT");
        return TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - begun);
    }

    /** Runs statements in one session, and returns all rows. "|" separates the columns. */
    public List<String> rows(String... statements) throws IOException, InterruptedException {
        // The time limit also holds if the worker ends.
        final String script = "set -o pipefail; PGDATABASE=$'" + database.replaceAll("..", "\\\\x$0")
                + "' timeout --foreground \"$0\" \"$@\" | head -c " + OUTPUT_BYTES_MAX;
        final Program psql = new Psql(release.programs(), connection)
                .command(statements)
                .through("bash", "--norc", "-c", script, Double.toString(limitMillis / 1000.0))
                .withDefaultSignals();
        final StringBuilder output = new StringBuilder();
        final int status = psql.run(line -> output.append(line).append('\n'));
        if (output.toString().getBytes(StandardCharsets.UTF_8).length >= OUTPUT_BYTES_MAX
                || output.chars().filter(c -> c == '\n').count() > ROWS_MAX) {
            throw new IOException("the result of a query is too large");
        }
        if (status != 0) {
            throw status == TIMED_OUT
                    ? new Program.TimeLimitException("the time limit has expired")
                    : new IOException(output.toString().strip());
        }
        return output.toString().lines().toList();
    }
}
