package org.pgraft.consensus.peer;

import java.net.InetSocketAddress;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.function.Supplier;
import org.apache.ratis.thirdparty.com.google.common.base.Suppliers;
import org.apache.ratis.thirdparty.io.grpc.CallOptions;
import org.apache.ratis.thirdparty.io.grpc.ClientCall;
import org.apache.ratis.thirdparty.io.grpc.ConnectivityState;
import org.apache.ratis.thirdparty.io.grpc.ManagedChannel;
import org.apache.ratis.thirdparty.io.grpc.netty.NettyChannelBuilder;
import org.apache.ratis.thirdparty.io.grpc.stub.ClientCalls;
import org.apache.ratis.thirdparty.io.grpc.stub.StreamObserver;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelOption;
import org.pgraft.node.tls.Credentials;
import org.pgraft.shared.os.HostPort;

/**
 * Calls other members through {@link PeerService}. There is one channel per address, which is created on first use and
 * then kept. After several failures in a row, the channel reconnects, because after a network failure TCP waits longer
 * and longer between retransmissions.
 *
 * <p>Thread-safe, never blocks. Futures complete on gRPC's threads.
 */
public final class PeerClients implements AutoCloseable {
    private static final int CONNECT_TIMEOUT_MILLIS = 1000;
    private static final int FAILURES_BEFORE_RECONNECT = 5;

    static {
        PeerNameResolver.install();
    }

    private final Map<InetSocketAddress, Peer> peers = new ConcurrentHashMap<>();
    private final int messageBytesMax;
    private final Credentials credentials;
    private final Function<InetSocketAddress, String> certified;
    private volatile boolean closed;

    /**
     * @param messageBytesMax maximum size of a response
     * @param credentials TLS configuration, if connections are encrypted
     * @param certified returns the host name that the certificate of the server at an address must contain
     */
    public PeerClients(int messageBytesMax, Credentials credentials, Function<InetSocketAddress, String> certified) {
        this.messageBytesMax = messageBytesMax;
        this.credentials = credentials;
        this.certified = certified;
    }

    /** Returns clients with the same settings, which have no connections yet. The caller closes them. */
    public PeerClients unconnected() {
        return new PeerClients(messageBytesMax, credentials, certified);
    }

    /**
     * Sends a message.
     *
     * @param address address of the member; the host name is resolved for each connection
     * @param timeoutNanos after this time, the future fails
     * @return the response; after a failure, the member may or may not have received the message
     */
    public CompletableFuture<byte[]> call(InetSocketAddress address, byte[] request, long timeoutNanos) {
        return call(address, request, timeoutNanos, CallOptions.DEFAULT);
    }

    /** Like {@link #call}, but waits until the member is reachable. */
    public CompletableFuture<byte[]> callWhenReachable(InetSocketAddress address, byte[] request, long timeoutNanos) {
        return call(address, request, timeoutNanos, CallOptions.DEFAULT.withWaitForReady());
    }

    /**
     * Like {@link #call}, but cheaper for regular requests. Only the next one detects a timeout; see
     * {@link PeerStream}.
     */
    public CompletableFuture<byte[]> callOnStream(InetSocketAddress address, byte[] request, long timeoutNanos) {
        if (closed) {
            return CompletableFuture.failedFuture(new IllegalStateException("the peer clients are closed"));
        }
        final Peer known = peers.get(address);
        final CompletableFuture<byte[]> response = known == null ? null : known.callOnStream(request, timeoutNanos);
        return response != null ? response : call(address, request, timeoutNanos);
    }

    private CompletableFuture<byte[]> call(
            InetSocketAddress address, byte[] request, long timeoutNanos, CallOptions options) {
        final CompletableFuture<byte[]> response = new CompletableFuture<>();
        if (closed) {
            response.completeExceptionally(new IllegalStateException("the peer clients are closed"));
            return response;
        }
        try {
            peers.computeIfAbsent(address, this::open)
                    .call(
                            request,
                            options.withDeadlineAfter(Math.max(1, timeoutNanos), TimeUnit.NANOSECONDS),
                            response);
        } catch (IllegalArgumentException e) {
            // The host name is invalid.
            response.completeExceptionally(e);
        }
        return response;
    }

    /** Whether there is a connection now. If not, starts to connect. */
    public boolean connected(InetSocketAddress address) {
        if (closed) {
            return false;
        }
        final ManagedChannel channel = peers.computeIfAbsent(address, this::open).channel;
        final ConnectivityState state = channel.getState(true);
        if (state == ConnectivityState.TRANSIENT_FAILURE) {
            channel.resetConnectBackoff();
        }
        return state == ConnectivityState.READY;
    }

    /** Whether the last attempt to connect has failed. */
    boolean isUnreachable(InetSocketAddress address) {
        final Peer known = peers.get(address);
        return known != null && known.channel.getState(false) == ConnectivityState.TRANSIENT_FAILURE;
    }

    /** Why the last request to a member has failed; empty if it has not. */
    public Optional<ConnectionFailure> failure(InetSocketAddress address) {
        return Optional.ofNullable(peers.get(address)).map(peer -> peer.failure.get());
    }

    private Peer open(InetSocketAddress address) {
        final NettyChannelBuilder builder = NettyChannelBuilder.forAddress(address.getHostString(), address.getPort())
                .directExecutor()
                .maxInboundMessageSize(messageBytesMax)
                .withOption(ChannelOption.CONNECT_TIMEOUT_MILLIS, CONNECT_TIMEOUT_MILLIS);
        credentials
                .clientContext()
                .ifPresentOrElse(
                        tls -> builder.sslContext(tls)
                                .overrideAuthority(HostPort.format(certified.apply(address), address.getPort())),
                        builder::usePlaintext);
        return new Peer(builder.build());
    }

    @Override
    public void close() {
        closed = true;
        peers.values().forEach(peer -> peer.channel.shutdownNow());
    }

    private static final class Peer {
        private final ManagedChannel channel;
        private final AtomicInteger failuresInARow = new AtomicInteger();

        /**
         * Why the last request has failed; null if it has not. Found out on demand and only once, because that can take
         * milliseconds.
         */
        private volatile Supplier<ConnectionFailure> failure = () -> null;

        private PeerStream peerStream;

        Peer(ManagedChannel channel) {
            this.channel = channel;
        }

        /** Sends a request on the stream. Returns null if there is no stream, or another request is in progress. */
        CompletableFuture<byte[]> callOnStream(byte[] request, long timeoutNanos) {
            final PeerStream current;
            synchronized (this) {
                if (peerStream == null || peerStream.isClosed()) {
                    // Without a connection, return null: the unary call then connects.
                    peerStream = channel.getState(false) == ConnectivityState.READY ? PeerStream.open(channel) : null;
                }
                current = peerStream;
            }
            final CompletableFuture<byte[]> response = current == null ? null : current.call(request, timeoutNanos);
            return response == null ? null : response.whenComplete((bytes, failure) -> count(failure));
        }

        /**
         * Counts failures in a row. A connection that fails repeatedly may be broken without an error, so it is
         * replaced.
         */
        private void count(Throwable cause) {
            failure = cause == null ? () -> null : Suppliers.memoize(() -> ConnectionFailure.of(cause));
            if (cause == null) {
                failuresInARow.set(0);
            } else if (failuresInARow.incrementAndGet() % FAILURES_BEFORE_RECONNECT == 0) {
                channel.enterIdle();
            }
        }

        void call(byte[] request, CallOptions options, CompletableFuture<byte[]> response) {
            if (channel.getState(false) == ConnectivityState.TRANSIENT_FAILURE) {
                channel.resetConnectBackoff();
            }
            final ClientCall<byte[], byte[]> call = channel.newCall(PeerService.CALL, options);
            ClientCalls.asyncUnaryCall(call, request, new StreamObserver<>() {
                @Override
                public void onNext(byte[] value) {
                    count(null);
                    response.complete(value);
                }

                @Override
                public void onError(Throwable failure) {
                    count(failure);
                    response.completeExceptionally(failure);
                }

                @Override
                public void onCompleted() {
                    response.completeExceptionally(new IllegalStateException("the member sent no response"));
                }
            });
        }
    }
}
