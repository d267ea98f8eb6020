package org.pgraft.consensus.ratis;

import org.apache.ratis.conf.Parameters;
import org.apache.ratis.grpc.GrpcConfigKeys;
import org.apache.ratis.grpc.GrpcFactory;
import org.apache.ratis.grpc.server.GrpcServices;
import org.apache.ratis.grpc.server.GrpcServicesImpl;
import org.apache.ratis.rpc.RpcFactory;
import org.apache.ratis.rpc.RpcType;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.leader.LeaderState;
import org.apache.ratis.server.leader.LogAppender;
import org.apache.ratis.thirdparty.io.netty.handler.ssl.SslContext;
import org.pgraft.consensus.ratis.transport.LogTransport;
import org.pgraft.consensus.ratis.transport.NettyLogAppender;

/**
 * The gRPC transport of Ratis, with four differences:
 *
 * <ul>
 *   <li>The log is sent through a {@link LogTransport}.
 *   <li>Log appenders report to a {@link CommitNotifier}.
 *   <li>Followers confirm only entries that are on disk, see {@link DurableResponses}.
 *   <li>TLS applies only to outgoing connections, because {@link org.pgraft.node.tls.TlsAcceptor} handles incoming
 *       ones.
 * </ul>
 *
 * Ratis creates this class by its name, so the class and its constructor are public.
 *
 * <p>Stateless.
 */
public final class PgraftRpcType implements RpcType {
    private static final String NOTIFIER = "pgraft.commit.notifier";
    private static final String LOG_TRANSPORT = "pgraft.log.transport";
    private static final String CLIENT_TLS = "pgraft.tls.client";

    /** Called by Ratis. */
    public PgraftRpcType() {}

    public static void setCommitNotifier(Parameters parameters, CommitNotifier notifier) {
        parameters.put(NOTIFIER, notifier, CommitNotifier.class);
    }

    public static void setLogTransport(Parameters parameters, LogTransport transport) {
        parameters.put(LOG_TRANSPORT, transport, LogTransport.class);
    }

    public static void setClientTls(Parameters parameters, SslContext clientTls) {
        parameters.put(CLIENT_TLS, clientTls, SslContext.class);
    }

    @Override
    public String name() {
        return PgraftRpcType.class.getName();
    }

    @Override
    public RpcFactory newFactory(Parameters parameters) {
        return new Factory(parameters, parameters.get(NOTIFIER, CommitNotifier.class));
    }

    private static final class Factory extends GrpcFactory {
        private final CommitNotifier notifier;
        private final LogTransport transport;
        private final GrpcServices.Customizer customizer;
        private final SslContext clientTls;

        Factory(Parameters parameters, CommitNotifier notifier) {
            super(parameters);
            this.notifier = notifier;
            this.transport = parameters.get(LOG_TRANSPORT, LogTransport.class);
            this.customizer = GrpcConfigKeys.Server.servicesCustomizer(parameters);
            this.clientTls = parameters.get(CLIENT_TLS, SslContext.class);
        }

        @Override
        public GrpcServices newRaftServerRpc(RaftServer server) {
            final RaftServer receiver = DurableResponses.of(server);
            transport.deliverTo(receiver);
            return GrpcServicesImpl.newBuilder()
                    .setServer(receiver)
                    .setCustomizer(customizer)
                    .setServerSslContextForClient(clientTls)
                    .build();
        }

        @Override
        public LogAppender newLogAppender(RaftServer.Division server, LeaderState state, FollowerInfo follower) {
            final LeaderState notifying = new CommitNotifyingLeaderState(
                    state,
                    notifier::replied,
                    () -> notifier.dueIndex(follower.getId()),
                    server.getInfo()::getCurrentTerm);
            final LogAppender appender = new NettyLogAppender(server, notifying, follower, transport);
            notifier.appending(appender);
            return appender;
        }
    }
}
