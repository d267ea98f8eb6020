package org.pgraft.kubernetes;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.pgraft.harness.Await;
import org.pgraft.harness.Session;

/** Clients of one Service that cancel their statements at the same moment, as after a common timeout. */
final class Cancels implements AutoCloseable {
    private static final int CLIENTS = 16;
    private static final String QUERY_CANCELED = "57014";

    private final String service;
    private final List<Session> sessions = new ArrayList<>();
    private final ExecutorService threads = Executors.newCachedThreadPool();

    Cancels(Release db, String service) throws SQLException {
        this.service = service;
        String address = Release.addressOf(service);
        for (int i = 0; i < CLIENTS; i++) {
            sessions.add(db.connect(address));
        }
    }

    void assertAllArrive() throws Exception {
        CyclicBarrier running = new CyclicBarrier(CLIENTS);
        List<Future<String>> pending = sessions.stream()
                .map(session -> threads.submit(() -> runAndCancel(session, running)))
                .toList();
        List<String> outcomes = new ArrayList<>();
        for (Future<String> outcome : pending) {
            outcomes.add(outcome.get());
        }
        assertEquals(Collections.nCopies(CLIENTS, QUERY_CANCELED), outcomes, service);
    }

    private String runAndCancel(Session session, CyclicBarrier running) throws Exception {
        try (Statement statement = session.connection().createStatement()) {
            Future<String> outcome = threads.submit(() -> {
                try {
                    statement.execute("DO $$ BEGIN RAISE NOTICE 'running'; PERFORM pg_sleep(45); END $$");
                    return "committed";
                } catch (SQLException e) {
                    return e.getSQLState();
                }
            });
            Await.until("the statement runs", () -> statement.getWarnings() != null);
            running.await();
            statement.cancel();
            return outcome.get();
        }
    }

    @Override
    public void close() throws SQLException {
        threads.shutdownNow();
        for (Session session : sessions) {
            session.close();
        }
    }
}
