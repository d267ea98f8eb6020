package org.pgraft.tool.setup;

import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Function;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.cli.Wait;
import org.pgraft.tool.sql.Endpoint;
import org.pgraft.tool.sql.Row;
import org.pgraft.tool.sql.Session;

/** Reaches the primary, whichever server it is. It learns the addresses of the servers from those that respond. */
final class Primary {
    static final Duration PATIENCE = Duration.ofSeconds(90);

    private final Endpoint login;
    private final Set<Endpoint> servers;

    /** @param login for the servers that it learns */
    Primary(List<Endpoint> servers, Endpoint login) {
        this.servers = new LinkedHashSet<>(servers);
        this.login = login;
    }

    /** Repeats the work while servers restart or fail over. */
    <T> T ask(Function<Session, T> work) throws InterruptedException {
        return Wait.retry(PATIENCE, () -> {
            try (Session session = connect()) {
                return work.apply(session);
            }
        });
    }

    /** Like {@link #ask}, without a result. */
    void run(Consumer<Session> work) throws InterruptedException {
        ask(session -> {
            work.accept(session);
            return true;
        });
    }

    /** Like {@link #ask}, for one query. */
    List<Row> rows(String query) throws InterruptedException {
        return ask(session -> session.rows(query));
    }

    /** Makes one attempt on each server. */
    Session connect() {
        final List<String> reasons = new ArrayList<>();
        for (int i = 0; i < servers.size(); i++) {
            final Endpoint server = List.copyOf(servers).get(i);
            Session session = null;
            try {
                session = Session.open(server);
                // A fenced primary shows "on", too.
                if (session.text("SHOW in_hot_standby").equals("off")) {
                    if (servers.size() == 1) {
                        learn(session);
                    }
                    prefer(server);
                    return session.limit(Duration.ofSeconds(30));
                }
                reasons.add(session.text("SHOW pgraft.problem"));
                learn(session);
            } catch (ToolException e) {
                reasons.add(e.getMessage() + ".");
            }
            if (session != null) {
                session.close();
            }
        }
        throw ToolException.notAccepted(
                        "could not reach the primary", "Find the reason with pgraft doctor, and repeat the command.")
                .withDetail(String.join(" ", reasons).strip());
    }

    /** Each attempt on a machine that is off takes seconds. */
    private void prefer(Endpoint server) {
        final List<Endpoint> all = List.copyOf(servers);
        servers.clear();
        servers.add(server);
        servers.addAll(all);
    }

    private void learn(Session session) {
        if (session.unfenced().is("SELECT true FROM pg_extension WHERE extname = 'pgraft'")) {
            for (Row row :
                    session.rows("SELECT host, port FROM pgraft_failover_status() WHERE host IS NOT NULL AND role <>"
                            + " 'witness' ORDER BY role <> 'primary'")) {
                servers.add(login.at(row.text("host"), (int) row.number("port")));
            }
        }
    }
}
