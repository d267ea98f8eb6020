package org.pgraft.consensus.peer;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.ByteArrayInputStream;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.thirdparty.io.grpc.CallOptions;
import org.apache.ratis.thirdparty.io.grpc.ClientCall;
import org.apache.ratis.thirdparty.io.grpc.ManagedChannel;
import org.apache.ratis.thirdparty.io.grpc.Metadata;
import org.apache.ratis.thirdparty.io.grpc.MethodDescriptor;
import org.apache.ratis.thirdparty.io.grpc.Server;
import org.apache.ratis.thirdparty.io.grpc.netty.NettyChannelBuilder;
import org.apache.ratis.thirdparty.io.grpc.netty.NettyServerBuilder;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Requests on a gRPC stream, with a real client and server. */
final class PeerStreamTest {
    private static final long TIMEOUT = TimeUnit.SECONDS.toNanos(60);

    /** Responses of the server. Each completes immediately, or when the test completes it. */
    private final List<CompletableFuture<byte[]>> responses = new CopyOnWriteArrayList<>();

    private volatile boolean immediately = true;
    private Server server;
    private ManagedChannel channel;

    @BeforeEach
    void open() throws Exception {
        server = NettyServerBuilder.forPort(0)
                .addService(PeerService.definition(request -> {
                    final CompletableFuture<byte[]> response = new CompletableFuture<>();
                    responses.add(response);
                    if (immediately) {
                        response.complete(request.clone());
                    }
                    return response;
                }))
                .build()
                .start();
        channel = NettyChannelBuilder.forAddress("127.0.0.1", server.getPort())
                .usePlaintext()
                .directExecutor()
                .build();
    }

    @AfterEach
    void close() {
        channel.shutdownNow();
        server.shutdownNow();
    }

    @Test
    void when_requests_are_sequential_then_each_receives_its_response() {
        final PeerStream peerStream = PeerStream.open(channel);
        for (byte i = 0; i < 100; i++) {
            assertArrayEquals(
                    new byte[] {i}, peerStream.call(new byte[] {i}, TIMEOUT).join());
        }
        assertFalse(peerStream.isClosed());
    }

    @Test
    void when_a_request_is_in_progress_then_no_other_one_is_sent() throws Exception {
        immediately = false;
        final PeerStream peerStream = PeerStream.open(channel);
        final CompletableFuture<byte[]> first = peerStream.call(new byte[] {1}, TIMEOUT);
        assertNull(peerStream.call(new byte[] {2}, TIMEOUT));
        while (responses.isEmpty()) {
            Thread.sleep(5);
        }
        responses.get(0).complete(new byte[] {3});
        assertArrayEquals(new byte[] {3}, first.join());
        assertEquals(1, responses.size());
    }

    @Test
    void when_a_request_has_timed_out_then_the_next_one_closes_the_stream() throws Exception {
        immediately = false;
        final PeerStream peerStream = PeerStream.open(channel);
        final CompletableFuture<byte[]> late = peerStream.call(new byte[] {1}, TimeUnit.MILLISECONDS.toNanos(50));
        while (!late.isDone()) {
            Thread.sleep(5);
            assertNull(peerStream.call(new byte[] {2}, TIMEOUT));
        }
        assertThrows(CompletionException.class, late::join);
        assertTrue(peerStream.isClosed());
    }

    @Test
    void when_a_response_is_late_then_it_is_not_taken_for_that_of_a_later_request() {
        final LateChannel late = new LateChannel();
        final PeerStream peerStream = PeerStream.open(late);
        final CompletableFuture<byte[]> first = peerStream.call(new byte[] {1}, 0);
        assertNull(peerStream.call(new byte[] {2}, TIMEOUT));
        assertThrows(CompletionException.class, first::join);

        // The response arrived before the call was cancelled, and is delivered while the next request is sent.
        late.lateResponse = new byte[] {9};
        final CompletableFuture<byte[]> third = peerStream.call(new byte[] {3}, TIMEOUT);
        assertThrows(CompletionException.class, third::join);
    }

    /** Delivers a response when the test wants it. */
    private static final class LateChannel extends ManagedChannel {
        private byte[] lateResponse;

        @Override
        public <Q, A> ClientCall<Q, A> newCall(MethodDescriptor<Q, A> method, CallOptions options) {
            return new ClientCall<>() {
                private Listener<A> listener;

                @Override
                public void start(Listener<A> responses, Metadata headers) {
                    listener = responses;
                }

                @Override
                public void sendMessage(Q request) {
                    if (lateResponse != null) {
                        listener.onMessage(method.parseResponse(new ByteArrayInputStream(lateResponse)));
                    }
                }

                @Override
                public void request(int count) {}

                @Override
                public void cancel(String message, Throwable cause) {}

                @Override
                public void halfClose() {}
            };
        }

        @Override
        public String authority() {
            return "";
        }

        @Override
        public ManagedChannel shutdown() {
            return this;
        }

        @Override
        public ManagedChannel shutdownNow() {
            return this;
        }

        @Override
        public boolean isShutdown() {
            return false;
        }

        @Override
        public boolean isTerminated() {
            return false;
        }

        @Override
        public boolean awaitTermination(long timeout, TimeUnit unit) {
            return false;
        }
    }

    @Test
    void when_the_server_stops_then_the_request_in_progress_fails() throws Exception {
        immediately = false;
        final PeerStream peerStream = PeerStream.open(channel);
        final CompletableFuture<byte[]> pending = peerStream.call(new byte[] {1}, TIMEOUT);
        while (responses.isEmpty()) {
            Thread.sleep(5);
        }
        server.shutdownNow();
        assertThrows(CompletionException.class, pending::join);
        assertTrue(peerStream.isClosed());
    }
}
