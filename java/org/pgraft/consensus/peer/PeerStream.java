package org.pgraft.consensus.peer;

import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import org.apache.ratis.thirdparty.io.grpc.CallOptions;
import org.apache.ratis.thirdparty.io.grpc.ManagedChannel;
import org.apache.ratis.thirdparty.io.grpc.stub.ClientCallStreamObserver;
import org.apache.ratis.thirdparty.io.grpc.stub.ClientCalls;
import org.apache.ratis.thirdparty.io.grpc.stub.ClientResponseObserver;

/**
 * Sends requests to a member on a gRPC stream, one after the other. Lease requests and reports can be sent many times
 * per second, and a unary call for each would cost several times as much CPU time. After a timeout, the stream is
 * closed, so that a late response is not taken for that of the next request.
 *
 * <p>There is no timer, because it would wake up a thread for each request. The next request closes the stream instead.
 *
 * <p>Thread-safe, never blocks. Futures complete on gRPC's threads.
 */
final class PeerStream {
    /** A request without a response. */
    private record Pending(CompletableFuture<byte[]> response, long deadlineNanos) {}

    private final AtomicReference<Pending> pending = new AtomicReference<>();
    private final ClientCallStreamObserver<byte[]> requests;
    private volatile boolean closed;

    private PeerStream(ManagedChannel channel) {
        requests = (ClientCallStreamObserver<byte[]>) ClientCalls.asyncBidiStreamingCall(
                channel.newCall(PeerService.STREAM, CallOptions.DEFAULT), new ResponseObserver());
    }

    static PeerStream open(ManagedChannel channel) {
        return new PeerStream(channel);
    }

    /** Whether the stream is closed. */
    boolean isClosed() {
        return closed;
    }

    /**
     * Sends a request, unless another one is in progress.
     *
     * @param timeoutNanos after this time, the next request closes the stream, and the future fails
     * @return the response; null if another request is in progress
     */
    CompletableFuture<byte[]> call(byte[] request, long timeoutNanos) {
        final CompletableFuture<byte[]> response = new CompletableFuture<>();
        final long now = System.nanoTime();
        if (!pending.compareAndSet(null, new Pending(response, now + timeoutNanos))) {
            closeIfLate(now);
            return null;
        }
        try {
            requests.onNext(request);
        } catch (IllegalStateException e) {
            // The stream was closed by another thread.
            close(e);
        }
        if (closed) {
            close(new IllegalStateException("the stream to the member is closed"));
        }
        return response;
    }

    private void closeIfLate(long now) {
        final Pending previous = pending.get();
        if (previous != null && now - previous.deadlineNanos() >= 0) {
            close(new IllegalStateException("the member did not respond in time"));
        }
    }

    private void close(Throwable cause) {
        closed = true;
        requests.cancel("no response in time", cause);
        fail(cause);
    }

    private void fail(Throwable cause) {
        final Pending waiting = pending.getAndSet(null);
        if (waiting != null) {
            waiting.response().completeExceptionally(cause);
        }
    }

    private final class ResponseObserver implements ClientResponseObserver<byte[], byte[]> {
        @Override
        public void beforeStart(ClientCallStreamObserver<byte[]> stream) {
            // Nothing to configure.
        }

        @Override
        public void onNext(byte[] bytes) {
            if (closed) {
                // Response to a request that has timed out.
                return;
            }
            final Pending waiting = pending.getAndSet(null);
            if (waiting != null) {
                waiting.response().complete(bytes);
            }
        }

        @Override
        public void onError(Throwable failure) {
            closed = true;
            fail(failure);
        }

        @Override
        public void onCompleted() {
            onError(new CancellationException("the member has closed the stream"));
        }
    }
}
