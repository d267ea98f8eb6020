package org.pgraft.node.runtime;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.List;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;

/** The addresses of members remain known during an outage of the name servers. */
final class HostNamesTest {
    private final BlockingQueue<String> answers = new ArrayBlockingQueue<>(1);
    private final HostNames names = new HostNames(this::answer);

    private InetAddress[] answer(String host) throws UnknownHostException {
        try {
            final String answer = answers.take();
            if (answer.isEmpty()) {
                throw new UnknownHostException(host);
            }
            return new InetAddress[] {InetAddress.getByName(answer)};
        } catch (InterruptedException e) {
            throw new IllegalStateException(e);
        }
    }

    private String resolve() throws Exception {
        return names.resolve("db1").get().get(0).getHostAddress();
    }

    @Test
    void when_no_name_server_responds_then_the_last_address_is_used() throws Exception {
        final CompletableFuture<List<InetAddress>> first = names.resolve("db1");
        assertFalse(first.isDone());
        answers.put("10.0.0.1");
        assertEquals("10.0.0.1", first.get().get(0).getHostAddress());
        assertEquals("10.0.0.1", resolve(), "there is no answer");
        answers.put("10.0.0.2");
        Await.until("the late answer is used", () -> resolve().equals("10.0.0.2"));
        answers.put("");
        assertEquals("10.0.0.2", resolve(), "the name server reports an error");
    }

    /** After an exception, a client would wait for the end of its attempt to connect, and never begin another one. */
    @Test
    void when_no_thread_can_be_started_then_the_last_address_is_used_or_the_request_fails() throws Exception {
        final AtomicBoolean atLimit = new AtomicBoolean(true);
        final HostNames limited = new HostNames(this::answer, query -> {
            if (atLimit.get()) {
                throw new OutOfMemoryError("unable to create native thread");
            }
            query.run();
        });
        assertTrue(limited.resolve("db1").isCompletedExceptionally());

        atLimit.set(false);
        answers.put("10.0.0.1");
        final List<InetAddress> found = limited.resolve("db1").get();
        atLimit.set(true);
        assertEquals(found, limited.resolve("db1").get());
    }

    @Test
    void when_a_host_was_never_known_then_the_request_fails() throws Exception {
        answers.put("");
        assertInstanceOf(
                UnknownHostException.class,
                assertThrows(ExecutionException.class, this::resolve).getCause());
    }
}
