package org.pgraft.consensus.ratis;

import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.leader.LeaderState;
import org.apache.ratis.server.leader.LogAppender;

/**
 * Changes the role of this node between follower and learner, which Ratis calls listener. Both roles receive the log in
 * the same way, but a learner neither votes nor starts elections.
 *
 * <p>Works around Ratis 3.3.1: a node that is added as a listener remains a follower, and closes its group when the
 * leader is silent. And a listener refuses to vote until its promotion is complete, although the next leader can need
 * its vote before. The leader also treats a new listener as catching up for ever, so that it starts no election after
 * its promotion. Found by reading the source; {@code LearnerTest} covers these. Remove this class when Ratis derives
 * the role from the configuration, and lets listeners answer vote requests.
 *
 * <p>Thread-safe. As in Ratis, the monitor of the member protects its role and its configuration.
 */
final class LearnerRole {
    private LearnerRole() {}

    /** Takes the role that the latest configuration has for this node. */
    static void update(RaftServer.Division member) {
        // The usual case must not wait for the monitor.
        if (member.getInfo().isListener() == isLearner(member)) {
            return;
        }
        synchronized (member) {
            if (!isLearner(member)) {
                allowVote(member);
            } else if (member.getInfo().isFollower()) {
                RatisInternals.setRole(member, RaftPeerRole.LISTENER);
            }
        }
    }

    private static boolean isLearner(RaftServer.Division member) {
        return member.getRaftConf().getCurrentPeers(RaftPeerRole.LISTENER).stream()
                .anyMatch(peer -> peer.getId().equals(member.getId()));
    }

    /** Makes a learner a follower. This is always safe, because a candidate counts only the votes of its voters. */
    static void allowVote(RaftServer.Division member) {
        synchronized (member) {
            if (member.getInfo().isListener()) {
                RatisInternals.setRole(member, RaftPeerRole.FOLLOWER);
            }
        }
    }

    /** A follower forgets a silent leader when it starts an election. A learner never does. */
    static boolean hasLostLeader(RaftServer.Division member) {
        final DivisionInfo info = member.getInfo();
        return info.isListener()
                && info.getRoleInfoProto().getFollowerInfo().getLeaderInfo().getLastRpcElapsedTimeMs()
                        > member.properties().maxRpcTimeoutMs();
    }

    /**
     * Called before a leader gets an appender for a follower. While a node gets or loses its vote, it is a voter in one
     * configuration and a learner in the other. A leader that is elected then creates two appenders for it, fails on
     * the duplicate, and remains a leader that does nothing. So the second one replaces the first, which has not
     * started.
     */
    static void avoidSecondAppender(RaftServer.Division member, LeaderState leader, RaftPeerId follower) {
        // Ratis records the new leader only after it has created the first appenders.
        if (member.getInfo().getLeaderId() == null) {
            RatisInternals.removeAppender(leader, follower);
        }
    }

    /** On the leader: ends the catch-up of a node as soon as the configuration lists it. */
    static void endCatchUp(LogAppender appender) {
        if (appender.getServer().getRaftConf().getPeer(appender.getFollowerId(), RaftPeerRole.LISTENER) != null) {
            RatisInternals.endCatchUp(appender.getFollower());
        }
    }
}
