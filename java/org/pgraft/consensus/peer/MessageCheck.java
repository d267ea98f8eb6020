package org.pgraft.consensus.peer;

import java.net.SocketAddress;
import java.util.Optional;
import java.util.UUID;
import java.util.function.Consumer;
import java.util.function.Function;
import org.apache.ratis.thirdparty.io.grpc.ForwardingServerCallListener.SimpleForwardingServerCallListener;
import org.apache.ratis.thirdparty.io.grpc.Grpc;
import org.apache.ratis.thirdparty.io.grpc.Metadata;
import org.apache.ratis.thirdparty.io.grpc.ServerCall;
import org.apache.ratis.thirdparty.io.grpc.ServerCallHandler;
import org.apache.ratis.thirdparty.io.grpc.ServerInterceptor;
import org.apache.ratis.thirdparty.io.grpc.Status;

/**
 * Checks each message on the peer port, and reports connections of members to the {@link ConnectionLimiter}.
 *
 * <p>Runs on the threads of gRPC and of the log. The only state is that of a call, which gRPC accesses sequentially.
 */
public final class MessageCheck implements ServerInterceptor {
    private final UUID cluster;
    private final Function<Object, Optional<String>> rejection;
    private final Consumer<SocketAddress> identified;

    /**
     * @param rejection returns the reason to reject a message of the Raft protocol; empty if it is accepted
     * @param identified receives the remote address of each connection on which a member has sent a message
     */
    public MessageCheck(
            UUID cluster, Function<Object, Optional<String>> rejection, Consumer<SocketAddress> identified) {
        this.cluster = cluster;
        this.rejection = rejection;
        this.identified = identified;
    }

    @Override
    public <Q, R> ServerCall.Listener<Q> interceptCall(
            ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
        return new CheckedListener<>(call, next.startCall(call, headers));
    }

    /** Checks a message with log entries, or a heartbeat, that arrived without gRPC. */
    public boolean accepts(Object message, SocketAddress from) {
        final boolean accepted = rejection.apply(message).isEmpty();
        if (accepted) {
            identified.accept(from);
        }
        return accepted;
    }

    /** Messages of pgraft are checked when they are decoded, because the response then contains the reason. */
    private Optional<String> rejection(Object message) {
        return message instanceof byte[] ? Optional.empty() : rejection.apply(message);
    }

    /** Whether an accepted message identifies the connection as that of a member. */
    private boolean isOfThisCluster(Object message) {
        if (!(message instanceof byte[] bytes)) {
            return true;
        }
        try {
            return PeerMessage.decode(bytes).cluster().equals(cluster);
        } catch (PeerMessage.MalformedException e) {
            return false;
        }
    }

    private final class CheckedListener<Q, R> extends SimpleForwardingServerCallListener<Q> {
        private final ServerCall<Q, R> call;
        private boolean reported;
        private boolean rejected;

        CheckedListener(ServerCall<Q, R> call, ServerCall.Listener<Q> listener) {
            super(listener);
            this.call = call;
        }

        @Override
        public void onMessage(Q message) {
            if (rejected) {
                return;
            }
            final Optional<String> rejection = rejection(message);
            if (rejection.isPresent()) {
                rejected = true;
                call.close(Status.PERMISSION_DENIED.withDescription(rejection.get()), new Metadata());
                return;
            }
            if (!reported && isOfThisCluster(message)) {
                reported = true;
                identified.accept(call.getAttributes().get(Grpc.TRANSPORT_ATTR_REMOTE_ADDR));
            }
            super.onMessage(message);
        }

        @Override
        public void onHalfClose() {
            if (!rejected) {
                super.onHalfClose();
            }
        }
    }
}
