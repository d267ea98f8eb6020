package org.pgraft.consensus.ratis;

import java.util.Set;
import org.apache.ratis.thirdparty.io.grpc.Metadata;
import org.apache.ratis.thirdparty.io.grpc.ServerCall;
import org.apache.ratis.thirdparty.io.grpc.ServerCallHandler;
import org.apache.ratis.thirdparty.io.grpc.ServerInterceptor;
import org.apache.ratis.thirdparty.io.grpc.Status;
import org.pgraft.consensus.peer.PeerService;

/**
 * Rejects all calls on the peer port that are not between members.
 *
 * <p>Works around Ratis 3.3.0: its gRPC server always offers the client and administration services, through which any
 * client could append entries or change the membership. Observed in {@code PeerProtocolTest}. Remove this class when
 * Ratis can serve its server protocol alone.
 *
 * <p>pgraft calls Ratis in process and does not need these services. They respond with UNIMPLEMENTED, as if they did
 * not exist. Stateless; runs on gRPC's threads.
 */
final class AllowedServices implements ServerInterceptor {
    private static final Set<String> ALLOWED = Set.of("ratis.grpc.RaftServerProtocolService", PeerService.SERVICE_NAME);

    @Override
    public <Q, R> ServerCall.Listener<Q> interceptCall(
            ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
        if (ALLOWED.contains(call.getMethodDescriptor().getServiceName())) {
            return next.startCall(call, headers);
        }
        call.close(Status.UNIMPLEMENTED.withDescription("not available on the peer port"), new Metadata());
        return new ServerCall.Listener<>() {};
    }
}
