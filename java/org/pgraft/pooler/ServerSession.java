package org.pgraft.pooler;

import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Types;
import java.util.Optional;
import java.util.Properties;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.logging.Level;
import java.util.logging.Logger;
import org.pgraft.pooler.ServerView.State;

/**
 * Asks one server for its state, again and again, and passes the answers to the {@link Router}. A session on a standby
 * continues when that is promoted, so no time is lost for a login.
 *
 * <p>Runs on its own thread.
 */
final class ServerSession {
    /** Time between two checks whether the open transactions have ended. */
    private static final long DRAIN_MILLIS = 5;

    /**
     * Time between two attempts to connect, without and with a primary. Each failed attempt can be a line in the server
     * log.
     */
    private static final long URGENT_RETRY_MILLIS = 100;

    private static final long RETRY_MILLIS = 1000;

    /** A server answers once per second. */
    private static final int ANSWER_SECONDS = 3;

    /**
     * Ends sessions without an answer. A timeout of the socket would take twice as long, because Java waits for it
     * again when it closes TLS.
     */
    private static final ScheduledExecutorService TIMEOUTS = Executors.newSingleThreadScheduledExecutor();

    /**
     * After a failed login, version 42.7.7 of the driver logs a stack trace if it cannot close the socket cleanly. The
     * failure itself is logged here. The level of a logger lasts only while something refers to it.
     */
    private static final Logger FAILED_CLOSES = Logger.getLogger("org.postgresql.core.ConnectionFactory");

    static {
        FAILED_CLOSES.setLevel(Level.SEVERE);
    }

    private final Address server;
    private final AgentSettings settings;
    private final Router router;
    private final Log log;
    private final ServerProbe probe;
    private boolean needed = true;
    private long answeredNanos = System.nanoTime();

    ServerSession(ServerProbe probe, AgentSettings settings, Router router) {
        this.server = probe.server();
        this.settings = settings;
        this.router = router;
        this.log = new Log(server.toString());
        this.probe = probe;
    }

    /** Returns when the router no longer needs this address. */
    void run() throws InterruptedException {
        while (isNeeded()) {
            probe.lookUp();
            try (Connection connection = connect()) {
                poll(connection);
            } catch (SQLException e) {
                failed(e);
            }
            for (long waited = 0;
                    waited == 0 || (waited < RETRY_MILLIS && router.hasPrimary());
                    waited += URGENT_RETRY_MILLIS) {
                Thread.sleep(URGENT_RETRY_MILLIS);
            }
        }
    }

    /** The clients of a lost server must not wait while the router finds the next route. */
    private void failed(SQLException error) throws InterruptedException {
        final Thread release = new Thread(() -> probe.lost().forEach(router::release), server + " probe");
        // If a server stops or crashes, PgBouncer learns it at the same time as the agent.
        if (!isDenial(error) && System.nanoTime() - answeredNanos >= TimeUnit.SECONDS.toNanos(ANSWER_SECONDS)) {
            release.start();
        }
        final State state = isDenial(error) ? State.DENIED : State.UNREACHABLE;
        router.see(probe, ServerView.withoutAnswer(state), Optional.empty(), false);
        log.change(error.getMessage());
        release.join();
    }

    /** Once the answer is no, the router can start another session for the same address. */
    private boolean isNeeded() {
        needed = needed && router.keepsSession(server);
        return needed;
    }

    /**
     * The classes of SQLSTATE for logins, missing databases and schemas, privileges and functions, and too many
     * connections.
     */
    private static boolean isDenial(SQLException error) {
        return String.valueOf(error.getSQLState()).matches("(28|3D|3F|42)...|53300|55000");
    }

    private Connection connect() throws SQLException {
        final Properties login = new Properties();
        login.setProperty("user", settings.user());
        login.setProperty("password", settings.password());
        login.setProperty("ApplicationName", "pgraft_pooler");
        // Otherwise the driver sends commands after the login.
        login.setProperty("assumeMinServerVersion", "15");
        login.setProperty("gssEncMode", "disable");
        login.setProperty("connectTimeout", "2");
        login.setProperty("socketTimeout", Integer.toString(ANSWER_SECONDS));
        // If this machine is lost, switchovers must not wait for it until TCP gives up. The owner of the database can
        // create operators in all schemas except pg_catalog.
        login.setProperty("options", "-c idle_session_timeout=10s -c search_path=pg_catalog,pg_temp");
        if (settings.tls().verifies()) {
            login.setProperty("sslmode", settings.tls().mode());
            login.setProperty("sslrootcert", settings.tls().authority());
        }
        return DriverManager.getConnection(
                "jdbc:postgresql://" + server + "/" + URLEncoder.encode(settings.database(), StandardCharsets.UTF_8),
                login);
    }

    private void poll(Connection connection) throws SQLException, InterruptedException {
        connection.setNetworkTimeout(Runnable::run, 0);
        try (PreparedStatement poll = connection.prepareStatement(
                "SELECT state, timeline, lsn - '0/0'::pg_lsn, cluster_id, generation, node_id, site, members,"
                        + " reconnect FROM pgraft_pooler_poll(?, ?, ?, ?, ?, ?)")) {
            Router.Report report = new Router.Report(false, null, null, null);
            String known = null;
            boolean fencedSinceLogin = true;
            while (isNeeded()) {
                poll.setString(1, settings.name());
                poll.setString(2, known);
                poll.setBoolean(3, report.drained());
                poll.setString(4, report.version());
                poll.setObject(5, report.paused(), Types.BOOLEAN);
                poll.setObject(6, report.waitingClients(), Types.INTEGER);
                final ServerView view;
                final Optional<ReportedMembers> membership;
                final boolean reconnect;
                try (ResultSet answer = ask(connection, poll)) {
                    answer.next();
                    known = answer.getString(1);
                    view = new ServerView(State.of(known), answer.getLong(2), answer.getLong(3));
                    membership = membership(answer);
                    reconnect = answer.getBoolean("reconnect");
                }
                answeredNanos = System.nanoTime();
                // Such a server was not compared with the primary, so its timeline says nothing about the cluster.
                fencedSinceLogin &= view.state() == State.UNAVAILABLE;
                report = router.see(
                        probe,
                        fencedSinceLogin ? ServerView.withoutAnswer(State.UNREACHABLE) : view,
                        membership,
                        reconnect);
                log.change(known
                        + router.objection(membership)
                                .map(reason -> ", but ignored, because " + reason)
                                .orElse(""));
                if (view.state() == State.CLOSING && !report.drained()) {
                    Thread.sleep(DRAIN_MILLIS);
                    known = null;
                }
            }
        }
    }

    private ResultSet ask(Connection connection, PreparedStatement poll) throws SQLException {
        final Future<?> timeout = TIMEOUTS.schedule(() -> end(connection), ANSWER_SECONDS, TimeUnit.SECONDS);
        try {
            return poll.executeQuery();
        } finally {
            timeout.cancel(false);
        }
    }

    /** Runs on the timer, which would hide an exception. */
    private void end(Connection connection) {
        try {
            // Not abort(), which fails on Java 25 with older drivers, such as 42.7.2.
            connection.close();
        } catch (SQLException | RuntimeException e) {
            log.change("does not answer, and its connection could not be closed: " + e);
        }
    }

    private static Optional<ReportedMembers> membership(ResultSet answer) throws SQLException {
        final String cluster = answer.getString("cluster_id");
        return cluster == null
                ? Optional.empty()
                : Optional.of(new ReportedMembers(
                        cluster,
                        answer.getLong("generation"),
                        answer.getInt("node_id"),
                        answer.getString("site"),
                        ReportedMembers.parse(answer.getString("members")),
                        ReportedMembers.parseRemoved(answer.getString("members"))));
    }
}
