package org.pgraft.harness;

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.sql.SQLException;
import java.util.concurrent.atomic.AtomicLong;

/**
 * A session through a load balancer that ends the sessions of a server after a failed health check. The session repeats
 * a statement until it fails. The balancer checks the server all the time, but does not end the session, so that the
 * test sees whether it still worked.
 */
public final class BalancedSession implements AutoCloseable {
    private static final long PAUSE_MILLIS = 5;

    private final HttpClient client = HttpClient.newHttpClient();
    private final HttpRequest check;
    private final AtomicLong statements = new AtomicLong();
    private final Thread checks = new Thread(this::check, "health checks");
    private final Thread session;
    private volatile boolean closed;

    /** The first failed health check, or null. */
    private volatile String failure;

    /** The first failed health check after which the session still worked, or null. */
    private volatile String mistake;

    /** @param page the address of the health check */
    public BalancedSession(TestNode node, String page, String statement) {
        check = HttpRequest.newBuilder(URI.create(page)).build();
        session = new Thread(() -> work(node, statement), "balanced session");
        checks.start();
        session.start();
    }

    private void check() {
        try {
            while (!closed && failure == null) {
                HttpResponse<String> response = client.send(check, HttpResponse.BodyHandlers.ofString());
                if (response.statusCode() != 200) {
                    failure = response.statusCode() + " " + response.body();
                }
                Thread.sleep(PAUSE_MILLIS);
            }
        } catch (IOException e) {
            failure = e.toString();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private void work(TestNode node, String statement) {
        try (Session open = node.connect()) {
            while (!closed && mistake == null) {
                String before = failure;
                open.run(statement);
                mistake = before;
                statements.incrementAndGet();
                Thread.sleep(PAUSE_MILLIS);
            }
        } catch (SQLException e) {
            // the server has ended the session, or no longer accepts statements
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Waits until the session has completed further statements, or has ended. */
    public void awaitMore(int more) throws InterruptedException {
        long wanted = statements.get() + more;
        Await.until(more + " further statements are complete", () -> statements.get() >= wanted || !session.isAlive());
    }

    /** Asserts that the session did not work any more after a failed health check. */
    public void assertNotEndedEarly() {
        if (mistake != null) {
            throw new AssertionError("the load balancer would have ended a session that works: " + mistake);
        }
    }

    @Override
    public void close() {
        closed = true;
        session.interrupt();
        checks.interrupt();
    }
}
