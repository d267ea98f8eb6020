package org.pgraft.database.failover;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.node.runtime.HostNames;
import org.pgraft.node.settings.FailoverSettings;

/** A server follows the primary by its addresses, and never waits for a name server. */
final class PrimaryHostTest {
    private final BlockingQueue<String> answers = new ArrayBlockingQueue<>(1);
    private long now = TimeUnit.HOURS.toNanos(1);
    private final PrimaryHost host = new PrimaryHost(
            new FailoverSettings(
                    true,
                    5432,
                    "",
                    "user=postgres",
                    false,
                    FailoverSettings.NO_LOSS,
                    0,
                    0,
                    100,
                    true,
                    "",
                    "main",
                    false),
            () -> "",
            "n2",
            new HostNames(this::resolve),
            () -> {},
            () -> now);

    private InetAddress[] resolve(String name) throws UnknownHostException {
        try {
            final String answer = answers.take();
            if (answer.isEmpty()) {
                throw new UnknownHostException(name);
            }
            return new InetAddress[] {InetAddress.getByName(answer), InetAddress.getByName("::1")};
        } catch (InterruptedException e) {
            throw new IllegalStateException(e);
        }
    }

    private String connection() {
        now += TimeUnit.SECONDS.toNanos(2);
        return host.connection("db1.example.com:5432", false);
    }

    @Test
    void when_no_name_server_responds_then_the_last_addresses_remain() throws Exception {
        assertEquals("", connection());
        assertEquals("", connection(), "still waiting");
        answers.put("10.0.0.1");
        final String first =
                "user=postgres host=db1.example.com,db1.example.com hostaddr=10.0.0.1,0:0:0:0:0:0:0:1 port=5432"
                        + " application_name='n2'";
        Await.until("the name is resolved", () -> connection().equals(first));

        answers.put("");
        assertEquals(first, connection());
        answers.put("10.0.0.2");
        Await.until("the host has another address", () -> connection().contains("hostaddr=10.0.0.2,"));
    }

    @Test
    void when_the_primary_has_an_address_then_nothing_is_resolved() {
        assertEquals("", host.connection("", false));
        assertTrue(host.connection("10.0.0.1:5432", false).contains("host=10.0.0.1 port=5432"));
        assertFalse(host.connection("[::1]:5432", false).contains("hostaddr"));
    }
}
