package org.pgraft.tool.cutover;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.function.Function;
import java.util.function.Supplier;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.cli.Wait;
import org.pgraft.tool.machine.Target;
import org.pgraft.tool.sql.Endpoint;
import org.pgraft.tool.sql.Row;
import org.pgraft.tool.sql.Session;

/** A session that is opened again while servers restart, if necessary on another member. Not thread-safe. */
final class Connection implements AutoCloseable {
    private static final Duration START_LIMIT = Duration.ofSeconds(20);
    private static final Duration SILENCE_LIMIT = Duration.ofMinutes(2);

    private final List<Supplier<Session>> servers;
    private Session session;

    Connection(Target target) throws IOException, InterruptedException {
        servers = Wait.retry(START_LIMIT, () -> servers(target));
    }

    private static List<Supplier<Session>> servers(Target target) throws IOException, InterruptedException {
        try (Session first = target.connect()) {
            if (!first.text("SHOW pgraft.failover").equals("on")) {
                throw ToolException.failed(
                        "failover is turned off", "Upgrade or restore each server with the tools of PostgreSQL.");
            }
            final Endpoint login = target.memberLogin(first);
            final List<Supplier<Session>> servers = new ArrayList<>(List.of(target.sessions()));
            // The server of this machine has no extension while it copies the primary.
            for (Row row :
                    first.rows("SELECT host, port FROM pgraft_failover_status() WHERE port > 0 AND host <> ''")) {
                servers.add(() -> Session.open(login.at(row.text("host"), (int) row.number("port"))));
            }
            return servers;
        }
    }

    /** Repeats a call until a server answers or refuses it. So a repetition must do no harm. */
    <T> T call(Function<Session, T> call) throws InterruptedException {
        return Wait.retry(SILENCE_LIMIT, () -> attempt(call));
    }

    private <T> T attempt(Function<Session, T> call) {
        try {
            if (session == null) {
                session = servers.get(0).get();
                session.unfenced().quiet();
            }
            return call.apply(session.limit(Duration.ofSeconds(5)));
        } catch (ToolException e) {
            if (!e.isTemporary() && !Session.UNDEFINED_FUNCTION.equals(e.sqlState())) {
                throw e;
            }
            close();
            Collections.rotate(servers, 1);
            throw ToolException.unknown(
                            "the result is unknown, because no server that responds reaches the leader",
                            "The servers continue by themselves. See pgraft status, and repeat the command.")
                    .withDetail(e.getMessage());
        }
    }

    @Override
    public void close() {
        if (session != null) {
            session.close();
            session = null;
        }
    }
}
