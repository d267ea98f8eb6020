package org.pgraft.consensus.peer;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** A node that does not respond to itself is unhealthy until it responds again. */
final class PortProbeTest {
    private final List<CompletableFuture<byte[]>> requests = new ArrayList<>();
    private long now = 1;
    private final PortProbe probe = new PortProbe(
            timeout -> {
                requests.add(new CompletableFuture<>());
                return requests.get(requests.size() - 1);
            },
            () -> now);

    private void pass(long seconds) {
        now += TimeUnit.SECONDS.toNanos(seconds);
    }

    @Test
    void when_the_node_responds_then_it_is_healthy_and_the_next_request_is_sent_later() {
        assertTrue(probe.getAsBoolean());
        requests.get(0).complete(new byte[0]);
        assertTrue(probe.getAsBoolean());
        assertEquals(1, requests.size(), "the next request is not sent yet");
        pass(5);
        assertTrue(probe.getAsBoolean());
        assertEquals(2, requests.size());
    }

    @Test
    void when_the_node_does_not_respond_then_it_is_unhealthy_until_it_does() {
        assertTrue(probe.getAsBoolean());
        requests.get(0).completeExceptionally(new IllegalStateException("no response"));
        assertFalse(probe.getAsBoolean());
        assertEquals(2, requests.size(), "the next request is sent immediately");
        assertFalse(probe.getAsBoolean(), "the second request is in progress");
        assertEquals(2, requests.size());
        requests.get(1).complete(new byte[0]);
        assertTrue(probe.getAsBoolean());
    }

    @Test
    void when_a_response_is_late_then_the_node_is_unhealthy_until_it_arrives() {
        assertTrue(probe.getAsBoolean());
        pass(4);
        assertTrue(probe.getAsBoolean(), "the response is not late yet");
        pass(1);
        assertFalse(probe.getAsBoolean());
        assertEquals(2, requests.size());
        requests.get(0).complete(new byte[0]);
        assertTrue(probe.getAsBoolean(), "it is slow, but does not hang");
        pass(5);
        assertFalse(probe.getAsBoolean(), "the second response is late, too");
    }
}
