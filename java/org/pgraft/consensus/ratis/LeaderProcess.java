package org.pgraft.consensus.ratis;

import java.io.IOException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.util.Timestamp;
import org.pgraft.consensus.peer.MovedMembers;
import org.pgraft.node.runtime.HostNames;
import org.pgraft.shared.os.HostPort;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects that the process of the leader has ended: its kernel has closed its connections, and refuses new ones. Then
 * the followers need not wait for an election timeout. If the machine or the network has failed, no connection is
 * refused, and they wait.
 *
 * <p>This can be wrong, for example if a firewall refuses connections. Then there is a needless election, which is
 * safe: no rule of Raft and of the leader lease depends on when an election starts. Other followers do not vote for
 * this node while they hear from the leader (Raft dissertation, section 4.2.3).
 *
 * <p>Ratis knows only the time of the last message. So this class sets it back, as if the leader had been silent for a
 * timeout. Then this node votes for others, and its {@link ElectionTimer} starts an election soon.
 *
 * <p>Thread-safe.
 *
 * @param group this node's Raft group; empty if there is none
 * @param silenceMillis how long a leader must be silent before this node votes for another one
 * @param ended called when the process of the leader has ended
 */
record LeaderProcess(
        Supplier<Optional<RaftServer.Division>> group, MovedMembers moved, long silenceMillis, Runnable ended) {
    private static final Logger LOG = LoggerFactory.getLogger(LeaderProcess.class);
    private static final int CONNECT_MILLIS = 500;
    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(1);

    /**
     * Called when a connection of a leader has ended. Blocks until a new one is established or refused, and the log is
     * on disk.
     */
    void disconnected(RaftPeerId leader) {
        group.get().filter(member -> follows(member, leader)).ifPresent(member -> check(member, leader));
    }

    private static boolean follows(RaftServer.Division member, RaftPeerId leader) {
        return member.getInfo().isFollower() && leader.equals(member.getInfo().getLeaderId());
    }

    private void check(RaftServer.Division member, RaftPeerId leader) {
        final RaftPeer peer = member.getRaftConf().getPeer(leader);
        if (peer == null || !refusesConnections(HostPort.parse(moved.of(RatisPeers.node(leader), peer.getAddress())))) {
            return;
        }
        awaitWrites(member, leader);
        synchronized (member) {
            if (follows(member, leader)) {
                LOG.info("the process of the leader has ended");
                RatisInternals.setLastMessage(member, Timestamp.currentTime().addTimeMs(-silenceMillis));
            }
        }
        ended.run();
    }

    /** Waits until the last entries of the leader are on disk. Ratis counts that as a message of the leader. */
    private static void awaitWrites(RaftServer.Division member, RaftPeerId leader) {
        while (follows(member, leader)
                && member.getInfo().getRoleInfoProto().getFollowerInfo().getOutstandingOp() > 0) {
            LockSupport.parkNanos(POLL_NANOS);
        }
    }

    /** Whether the kernel refuses connections to all known addresses of a member. */
    private static boolean refusesConnections(InetSocketAddress member) {
        final List<InetAddress> known = HostNames.KNOWN
                .resolve(member.getHostString())
                .exceptionally(failure -> List.of())
                .join();
        for (InetAddress address : known) {
            try (Socket socket = new Socket()) {
                socket.connect(new InetSocketAddress(address, member.getPort()), CONNECT_MILLIS);
                return false;
            } catch (ConnectException e) {
                LOG.debug("{} refuses connections", address);
            } catch (IOException e) {
                return false;
            }
        }
        return !known.isEmpty();
    }
}
