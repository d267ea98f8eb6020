package org.pgraft.consensus.peer;

import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketException;
import java.net.UnknownHostException;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;
import org.apache.ratis.thirdparty.com.google.common.base.Suppliers;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.UnsafeByteOperations;
import org.apache.ratis.thirdparty.io.netty.channel.EventLoopGroup;
import org.apache.ratis.thirdparty.io.netty.handler.ssl.SslContext;
import org.pgraft.node.runtime.EngineThreads;
import org.pgraft.node.runtime.HostNames;

/**
 * Calls one member. It connects when there is something to send, and keeps the connection. A request is sent once at
 * most.
 *
 * <p>Runs on the event loop of the {@link PeerClients}. Any thread may call {@link #isConnected} and {@link #failure}.
 */
@SuppressWarnings("CollectionUndefinedEquality") // each call has its own future, so identity is right
final class PeerClient {
    private static final long RETRY_MILLIS = 200;
    private static final long REFUSED_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    /** For this time after an attempt without any response, calls fail without waiting for the next attempt. */
    private static final long SILENT_NANOS = TimeUnit.SECONDS.toNanos(2);

    /** @param waits whether the call outlasts failed attempts to connect */
    private record Call(ByteString request, long deadlineNanos, boolean waits) {}

    private final EventLoopGroup loop;
    private final InetSocketAddress address;
    private final Optional<SslContext> tls;
    private final Runnable lost;

    /** The calls that are not sent yet, by their responses, oldest first. */
    private final Map<CompletableFuture<byte[]>, Call> unsent = new LinkedHashMap<>();

    private volatile OutgoingCalls connection;
    private boolean isConnecting;
    private Future<?> retry = CompletableFuture.completedFuture(null);
    private long attemptedNanos;
    private long silentUntil = System.nanoTime();

    /** Why the last attempt to connect has failed; null if it has not. */
    private Throwable connectFailure;

    /** Why the last call has failed. Found out on demand and only once, because that can take milliseconds. */
    private volatile Supplier<ConnectionFailure> failure = () -> null;

    /** @param lost called when a connection has to be replaced */
    PeerClient(EventLoopGroup loop, InetSocketAddress address, Optional<SslContext> tls, Runnable lost) {
        this.loop = loop;
        this.address = address;
        this.tls = tls;
        this.lost = lost;
    }

    boolean isConnected() {
        final OutgoingCalls current = connection;
        return current != null && current.isUsable();
    }

    Optional<ConnectionFailure> failure() {
        return Optional.ofNullable(failure.get());
    }

    /** @param result other threads may complete it earlier; that does not affect the call */
    void call(byte[] request, long deadlineNanos, boolean waits, CompletableFuture<byte[]> result) {
        final CompletableFuture<byte[]> response = new CompletableFuture<>();
        final Future<?> timer =
                loop.schedule(() -> expire(response), deadlineNanos - System.nanoTime(), TimeUnit.NANOSECONDS);
        response.whenComplete((bytes, cause) -> {
            timer.cancel(false);
            if (cause == null) {
                failure = () -> null;
                result.complete(bytes);
            } else {
                failure = Suppliers.memoize(() -> ConnectionFailure.of(cause));
                result.completeExceptionally(cause);
            }
        });
        unsent.put(response, new Call(UnsafeByteOperations.unsafeWrap(request), deadlineNanos, waits));
        send();
        if (connectFailure != null && System.nanoTime() - silentUntil < 0) {
            failUnlessWaiting();
        }
    }

    private void expire(CompletableFuture<byte[]> response) {
        if (unsent.remove(response) != null && isConnected()) {
            connection.timedOut();
        }
        response.completeExceptionally(new TimeoutException(ConnectionFailure.NO_RESPONSE).initCause(connectFailure));
    }

    private void send() {
        while (!unsent.isEmpty() && isConnected() && connection.isWritable()) {
            final CompletableFuture<byte[]> response =
                    unsent.keySet().iterator().next();
            final Call call = unsent.remove(response);
            final long leftNanos = call.deadlineNanos() - System.nanoTime();
            if (leftNanos > 0) {
                connection.send(call.request(), leftNanos, response);
            } else {
                expire(response);
            }
        }
        if (!unsent.isEmpty()) {
            connect();
        }
    }

    /** Uses a new connection for the next call. */
    void retireConnection() {
        if (isConnected()) {
            connection.retire();
        }
    }

    /** For callers that ask many times per second. Attempts that fail take CPU time from the election of a leader. */
    void connectUnlessRefused() {
        if (connectFailure == null || System.nanoTime() - attemptedNanos > REFUSED_NANOS) {
            connect();
        }
    }

    /** Starts to connect, unless that is not necessary. */
    private void connect() {
        if (isConnecting || isConnected()) {
            return;
        }
        isConnecting = true;
        if (connection != null) {
            lost.run();
        }
        retry.cancel(false);
        final long beginNanos = System.nanoTime();
        final String host = address.getHostString();
        HostNames.KNOWN
                .resolve(host)
                .exceptionallyCompose(cause -> CompletableFuture.failedFuture(new UnknownHostException(host)))
                .thenComposeAsync(found -> open(found.iterator()), loop)
                .whenCompleteAsync((opened, cause) -> attempted(opened, EngineThreads.cause(cause), beginNanos), loop);
    }

    /** Tries the addresses in turn. If none works, a problem with TLS says more than a refusal at another address. */
    private CompletableFuture<OutgoingCalls> open(Iterator<InetAddress> hosts) {
        final CompletableFuture<OutgoingCalls> first =
                OutgoingCalls.open(loop, new InetSocketAddress(hosts.next(), address.getPort()), tls, this::send);
        if (!hosts.hasNext()) {
            return first;
        }
        return first.exceptionallyCompose(cause ->
                cause instanceof SocketException ? open(hosts) : open(hosts).exceptionallyCompose(other -> first));
    }

    private void attempted(OutgoingCalls opened, Throwable cause, long beginNanos) {
        isConnecting = false;
        connection = opened;
        connectFailure = cause;
        if (cause == null) {
            send();
            return;
        }
        final long now = System.nanoTime();
        attemptedNanos = now;
        final boolean isSilent = now - beginNanos >= TimeUnit.MILLISECONDS.toNanos(PeerChannels.CONNECT_TIMEOUT_MILLIS);
        silentUntil = isSilent ? now + SILENT_NANOS : now;
        failUnlessWaiting();
        if (!unsent.isEmpty()) {
            retry = loop.schedule(this::send, isSilent ? 0 : RETRY_MILLIS, TimeUnit.MILLISECONDS);
        }
    }

    private void failUnlessWaiting() {
        for (CompletableFuture<byte[]> response : List.copyOf(unsent.keySet())) {
            if (!unsent.get(response).waits()) {
                unsent.remove(response);
                response.completeExceptionally(connectFailure);
            }
        }
    }
}
