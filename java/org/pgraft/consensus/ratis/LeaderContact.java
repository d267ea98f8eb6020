package org.pgraft.consensus.ratis;

import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.util.Timestamp;
import org.pgraft.consensus.lease.ShortHeartbeats;

/**
 * Records a {@linkplain ShortHeartbeats short heartbeat} in Ratis. Then this node starts no election, and votes for no
 * other member, for an election timeout.
 *
 * <p>Stateless. Blocks while Ratis holds the lock of the group, with which it also votes.
 */
public final class LeaderContact {
    private LeaderContact() {}

    /** Returns false, and records nothing, unless the member follows the sender in this term. */
    public static boolean record(RaftServer.Division member, RaftPeerId sender, long term) {
        synchronized (member) {
            final DivisionInfo info = member.getInfo();
            final RaftPeerId leader = info.getLeaderId();
            return leader != null
                    && info.getLifeCycleState().isRunning()
                    && ShortHeartbeats.mayAccept(
                            RatisPeers.node(sender), term, RatisPeers.node(leader), info.getCurrentTerm())
                    && RatisInternals.setLastMessage(member, Timestamp.currentTime());
        }
    }
}
