package org.pgraft.consensus.ratis.transport;

import java.io.IOException;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotResult;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.server.RaftServerRpc;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.leader.LogAppender;
import org.apache.ratis.statemachine.SnapshotInfo;
import org.apache.ratis.thirdparty.io.netty.handler.ssl.SslContext;
import org.pgraft.consensus.peer.PeerClients;
import org.pgraft.consensus.ratis.storage.ConfigurationFile;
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
            final LogEntryProto applied = ConfigurationFile.read(appender.getServer()
                    .getRaftStorage()
                    .getStorageDir()
                    .getCurrentDir()
                    .toPath());
            for (InstallSnapshotRequestProto part :
                    appender.newInstallSnapshotRequests(UUID.randomUUID().toString(), snapshot)) {
                if (!appender.isRunning()) {
                    return;
                }
                follower.updateLastRpcSendTime(false);
                final InstallSnapshotReplyProto response = calls.installSnapshot(withConfiguration(part, applied));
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

    /**
     * Lets only the last part have a configuration. That one is committed, and its index is within the snapshot.
     *
     * <p>Works around Ratis 3.3.1, which sends the latest configuration of the leader with each part. If that is later
     * than the snapshot, the follower drops it with the next entries, and returns to one from before the snapshot. If
     * it is not committed, another one can get its index, and the follower then fails at each start. Found by reading
     * the source. Remove this method when Ratis sends the configuration of the snapshot.
     *
     * @param applied the last configuration that the leader has applied
     */
    static InstallSnapshotRequestProto withConfiguration(InstallSnapshotRequestProto part, LogEntryProto applied) {
        if (!part.getSnapshotChunk().getDone()) {
            return part.toBuilder().clearLastRaftConfigurationLogEntryProto().build();
        }
        final long index = Math.min(
                applied.getIndex(), part.getSnapshotChunk().getTermIndex().getIndex());
        // As in Ratis, term 0 marks a configuration from a snapshot.
        return part.toBuilder()
                .setLastRaftConfigurationLogEntryProto(
                        applied.toBuilder().clearTerm().setIndex(index))
                .build();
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
