package org.pgraft.consensus.peer;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.pgraft.consensus.group.RaftGroup;
import org.pgraft.harness.Ports;
import org.pgraft.harness.UnknownClient;
import org.pgraft.worker.engine.TestEngine;

/** Limits of unidentified connections on the peer port. */
class ConnectionLimiterTest {
    private static final UUID CLUSTER = RaftGroup.idOf("pgraft");
    private static final int TIMEOUT_MILLIS = 30_000;
    private static final long LONG = TimeUnit.MINUTES.toMillis(10);
    private static final long MANY = 1 << 30;

    private final List<Socket> sockets = new ArrayList<>();
    private final PeerClients clients = new PeerClients(Optional.empty());
    private ConnectionLimiter connectionLimiter;
    private TestPort server;

    @AfterEach
    void close() throws Exception {
        clients.close();
        for (Socket socket : sockets) {
            socket.close();
        }
        server.close();
    }

    @Test
    void when_a_connection_stays_unidentified_then_it_is_closed() throws Exception {
        listen(new ConnectionLimiter.Limits(10, 200, MANY, MANY));
        assertClosed(connect());
        TestEngine.await("the connection to close", () -> connectionLimiter.connections() == 0);
    }

    @Test
    void when_there_are_too_many_connections_then_the_oldest_unidentified_one_is_closed() throws Exception {
        listen(new ConnectionLimiter.Limits(3, LONG, MANY, MANY));
        final Socket first = connect();
        TestEngine.await("the first connection", () -> connectionLimiter.connections() == 1);
        connect();
        connect();
        TestEngine.await("the third connection", () -> connectionLimiter.connections() == 3);
        connect();
        assertClosed(first);
        assertEquals(3, connectionLimiter.connections());
    }

    @Test
    void when_an_unidentified_connection_sends_too_much_then_it_is_closed() throws Exception {
        listen(new ConnectionLimiter.Limits(10, LONG, 10_000, MANY));
        final Socket socket = connect();
        sendPart(socket, 20_000);
        assertClosed(socket);
    }

    @Test
    void when_unidentified_connections_together_send_too_much_then_the_largest_sender_is_closed() throws Exception {
        listen(new ConnectionLimiter.Limits(10, LONG, MANY, 20_000));
        final Socket small = connect();
        final Socket large = connect();
        sendPart(small, 5_000);
        sendPart(large, 16_000);
        assertClosed(large);
        assertEquals(1, connectionLimiter.connections());
    }

    @Test
    void when_a_member_has_sent_a_message_then_its_connection_stays_open() throws Exception {
        listen(new ConnectionLimiter.Limits(2, 2000, 4000, 4000));
        final byte[] message = new PeerMessage(PeerMessage.Kind.MEMBERS, CLUSTER, 2, ByteBuffer.allocate(0)).encode();
        assertEquals(1, call(message).length);
        for (int i = 0; i < 2; i++) {
            assertClosed(connect());
        }
        assertTrue(clients.connected(address()), "the member's connection is open");
        assertEquals(1, call(new byte[100_000]).length);
    }

    private byte[] call(byte[] message) throws Exception {
        return clients.callWhenReachable(address(), message, TimeUnit.MILLISECONDS.toNanos(TIMEOUT_MILLIS))
                .get(TIMEOUT_MILLIS, TimeUnit.MILLISECONDS);
    }

    private InetSocketAddress address() {
        return server.address();
    }

    private void listen(ConnectionLimiter.Limits limits) throws IOException {
        connectionLimiter = new ConnectionLimiter(limits, System::nanoTime, channel -> {});
        server = TestPort.open(
                Ports.take(), connectionLimiter, (request, timeout) -> CompletableFuture.completedFuture(new byte[1]));
    }

    private Socket connect() throws IOException {
        final Socket socket = new Socket();
        sockets.add(socket);
        socket.connect(address(), TIMEOUT_MILLIS);
        socket.setSoTimeout(TIMEOUT_MILLIS);
        return socket;
    }

    /** Sends the beginning of a large message. */
    private static void sendPart(Socket socket, int bytes) throws IOException {
        final UnknownClient client = new UnknownClient(socket);
        client.sendPreface();
        client.send(ByteBuffer.allocate(bytes).putInt(1 << 20).array());
    }

    private static void assertClosed(Socket socket) {
        try {
            final byte[] buffer = new byte[1000];
            int read;
            do {
                read = socket.getInputStream().read(buffer);
            } while (read >= 0);
        } catch (java.net.SocketTimeoutException e) {
            throw new AssertionError("the connection is still open", e);
        } catch (IOException e) {
            assertTrue(e.getMessage().contains("reset"), e.toString());
        }
    }
}
