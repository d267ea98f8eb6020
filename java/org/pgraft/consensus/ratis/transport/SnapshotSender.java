package org.pgraft.consensus.ratis.transport;

import java.io.IOException;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotResult;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.server.RaftServerRpc;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.leader.LogAppender;
import org.apache.ratis.statemachine.SnapshotInfo;
import org.apache.ratis.thirdparty.io.netty.handler.ssl.SslContext;
import org.pgraft.consensus.peer.PeerClients;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends a snapshot to a follower, one part after the other (Raft paper, section 7). Each attempt has a new connection,
 * so it delays no other messages.
 *
 * <p>Stateless. Blocks the thread of the appender.
 */
final class SnapshotSender {
    private static final Logger LOG = LoggerFactory.getLogger(SnapshotSender.class);

    /** If the follower needs longer for the last part, the next attempt finds that it has the snapshot. */
    private static final long PART_MILLIS = 10_000;

    private static final long RETRY_MILLIS = 250;

    private SnapshotSender() {}

    /** After a failure, the follower still needs a snapshot, and the appender calls this method again. */
    static void send(LogAppender appender, SnapshotInfo snapshot, Optional<SslContext> tls)
            throws InterruptedException {
        final FollowerInfo follower = appender.getFollower();
        final RaftServerRpc usual = appender.getServerRpc();
        try (PeerClients clients = new PeerClients(tls)) {
            final RaftCalls calls = new RaftCalls(
                    usual.getRpcType(), clients, usual.getInetSocketAddress().getPort(), PART_MILLIS);
            calls.addRaftPeers(RaftPeer.newBuilder(follower.getPeer())
                    .setAddress(RaftCalls.addressOf(appender))
                    .build());
            for (InstallSnapshotRequestProto part :
                    appender.newInstallSnapshotRequests(UUID.randomUUID().toString(), snapshot)) {
                if (!appender.isRunning()) {
                    return;
                }
                follower.updateLastRpcSendTime(false);
                final InstallSnapshotReplyProto response = calls.installSnapshot(part);
                follower.updateLastRpcResponseTime();
                check(appender, response);
            }
            follower.setSnapshotIndex(snapshot.getTermIndex().getIndex());
            follower.setAttemptedToInstallSnapshot();
        } catch (IOException | RuntimeException e) {
            LOG.info("could not send a snapshot to {}", follower.getPeer(), e);
            TimeUnit.MILLISECONDS.sleep(RETRY_MILLIS);
        }
    }

    private static void check(LogAppender appender, InstallSnapshotReplyProto response) throws IOException {
        final InstallSnapshotResult result = response.getResult();
        if (result == InstallSnapshotResult.NOT_LEADER) {
            appender.onFollowerTerm(response.getTerm());
        }
        if (result != InstallSnapshotResult.SUCCESS && result != InstallSnapshotResult.ALREADY_INSTALLED) {
            throw new IOException("the follower has responded with " + result);
        }
    }
}
