package org.pgraft.consensus.peer;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.harness.UnknownClient;
import org.pgraft.node.protocol.Limits;
import org.pgraft.node.tls.TestAuthority;

/** Calls with a real client and a real port. The test gives the responses. */
final class PeerClientsTest {
    private static final long LONG = TimeUnit.MINUTES.toNanos(10);
    private static final long SHORT = TimeUnit.MILLISECONDS.toNanos(50);
    private static final byte[] REQUEST = KnownPeers.request(TestPort.CLUSTER, 2);

    private final BlockingQueue<CompletableFuture<byte[]>> received = new LinkedBlockingQueue<>();
    private final PeerClients clients = new PeerClients(Optional.empty());
    private TestPort server;

    @BeforeEach
    void listen() throws IOException {
        server = TestPort.open((request, timeout) -> {
            CompletableFuture<byte[]> response = new CompletableFuture<>();
            received.add(response);
            return response;
        });
    }

    @AfterEach
    void close() {
        clients.close();
        server.close();
    }

    private CompletableFuture<byte[]> call(long timeoutNanos) {
        return clients.call(server.address(), REQUEST, timeoutNanos);
    }

    private static String reason(CompletableFuture<byte[]> call) {
        return ConnectionFailure.of(assertThrows(ExecutionException.class, call::get))
                .reason();
    }

    @Test
    void when_a_response_overtakes_another_then_each_call_receives_its_own() throws Exception {
        CompletableFuture<byte[]> slow = call(LONG);
        CompletableFuture<byte[]> slowResponse = received.take();
        CompletableFuture<byte[]> fast = call(LONG);

        received.take().complete(new byte[] {2});
        assertArrayEquals(new byte[] {2}, fast.get());
        slowResponse.complete(new byte[] {1});
        assertArrayEquals(new byte[] {1}, slow.get());
    }

    @Test
    void when_a_response_is_late_then_it_is_not_taken_for_that_of_a_later_request() throws Exception {
        try (ServerSocket listening = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            InetSocketAddress address = new InetSocketAddress("127.0.0.1", listening.getLocalPort());
            assertFalse(clients.connected(address));
            try (UnknownClient member = new UnknownClient(listening.accept())) {
                member.openCalls();
                Await.until("a connection", () -> clients.connected(address));
                assertEquals("the connection timed out", reason(clients.call(address, REQUEST, 20 * SHORT)));
                CompletableFuture<byte[]> next = clients.call(address, new byte[] {2}, LONG);

                byte[] late = member.receive();
                byte[] current = member.receive();
                member.send(UnknownClient.frame(late));
                member.send(UnknownClient.frame(current));
                assertArrayEquals(new byte[] {2}, next.get());
            }
        }
    }

    @Test
    void when_the_handler_fails_then_only_its_call_fails() throws Exception {
        CompletableFuture<byte[]> call = call(LONG);
        received.take().completeExceptionally(new IllegalStateException("broken"));

        assertTrue(reason(call).endsWith("broken"));
        assertTrue(clients.connected(server.address()));
    }

    @Test
    void when_the_server_stops_then_the_call_in_progress_fails_and_is_not_repeated() throws Exception {
        CompletableFuture<byte[]> call = clients.callWhenReachable(server.address(), REQUEST, LONG);
        received.take();
        server.close();

        assertEquals("the server closed the connection", reason(call));
    }

    @Test
    void when_a_member_returns_after_many_refusals_then_the_next_call_reaches_it() throws Exception {
        server.close();
        CompletableFuture<byte[]> waiting = clients.bulk().callWhenReachable(server.address(), REQUEST, LONG);
        for (int i = 0; i < 30; i++) {
            assertEquals("pgraft does not listen there (connection refused)", reason(call(LONG)));
        }
        server = TestPort.open(server.number(), TestAuthority.none(), TestPort.ECHO);

        assertArrayEquals(REQUEST, call(LONG).get());
        assertArrayEquals(REQUEST, waiting.get());
    }

    @Test
    void when_calls_time_out_repeatedly_then_the_connection_is_replaced_but_a_long_call_continues() throws Exception {
        CompletableFuture<byte[]> longCall = call(LONG);
        CompletableFuture<byte[]> longResponse = received.take();
        Await.until("the connection is given up", () -> {
            assertEquals("the connection timed out", reason(call(SHORT)));
            return !clients.connected(server.address());
        });
        Await.until("a new connection", () -> clients.connected(server.address()));

        longResponse.complete(new byte[] {1});
        assertArrayEquals(new byte[] {1}, longCall.get());
    }

    @Test
    void when_the_port_is_paused_then_calls_wait_for_the_next_handler() throws Exception {
        server.port().pause();
        CompletableFuture<byte[]> call = call(LONG);
        assertEquals("the connection timed out", reason(call(SHORT)));

        server.port().serve(TestPort.ECHO);
        assertArrayEquals(REQUEST, call.get());
        assertNull(received.poll());
    }

    @Test
    void when_large_requests_are_not_answered_then_the_port_takes_no_more_but_other_calls_pass() throws Exception {
        byte[] large = Arrays.copyOf(REQUEST, Limits.MESSAGE_BYTES_MAX / 2);
        List<CompletableFuture<byte[]>> calls = Stream.generate(
                        () -> clients.bulk().call(server.address(), large, LONG))
                .limit(6)
                .toList();
        List<CompletableFuture<byte[]>> taken = List.of(received.take(), received.take());
        assertNull(received.poll(300, TimeUnit.MILLISECONDS));

        server.port().serve(TestPort.ECHO);
        assertArrayEquals(REQUEST, call(LONG).get());

        taken.forEach(response -> response.complete(large));
        for (CompletableFuture<byte[]> call : calls) {
            assertArrayEquals(large, call.get());
        }
    }

    @Test
    void when_the_clients_are_closed_then_no_call_waits() {
        server.close();
        CompletableFuture<byte[]> waiting = clients.bulk().callWhenReachable(server.address(), REQUEST, LONG);
        clients.close();

        assertThrows(ExecutionException.class, waiting::get);
        assertThrows(ExecutionException.class, call(LONG)::get);
    }

    @Test
    void when_the_host_is_unknown_then_the_reason_names_it() {
        assertEquals(
                "the host name \"not..valid\" cannot be resolved",
                reason(clients.call(InetSocketAddress.createUnresolved("not..valid", 1), REQUEST, LONG)));
    }

    @Test
    void when_the_usual_connection_is_replaced_then_the_idle_one_for_bulk_messages_is_too() throws Exception {
        CompletableFuture<byte[]> first = clients.bulk().call(server.address(), REQUEST, LONG);
        received.take().complete(REQUEST);
        first.get();

        Await.until("the connection is given up", () -> {
            reason(call(SHORT));
            return !clients.bulk().connected(server.address());
        });
    }
}
