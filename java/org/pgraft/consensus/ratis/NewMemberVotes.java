package org.pgraft.consensus.ratis;

import java.io.IOException;
import java.util.Optional;
import java.util.function.Supplier;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.util.LifeCycle;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Lets a new member vote before it knows that it is a member. The leader counts a new member as soon as the
 * configuration that lists it is in the leader's log. If that leader fails before the new member has the entry, the
 * next election may need the vote of the new member. This is always the case when a cluster of one grows to two. So a
 * server must vote even if its own configuration does not list it (Ongaro, "Consensus: Bridging Theory and Practice",
 * section 4.1).
 *
 * <p>Works around Ratis 3.3.1: a new member rejects vote requests with ServerNotReadyException until it has received an
 * AppendEntries message that is not part of the catch-up. Observed in {@code InterruptedInitTest}: the cluster had no
 * leader after the restart of a member. Remove this class when Ratis votes in the state STARTING.
 *
 * <p>A candidate with committed entries also ignores the votes of members whose log is empty, because these can have
 * lost their disk. Observed in {@code ReelectionTest}: two of three members had no leader, because one of them had
 * never received an entry. In pgraft, a member that has lost its directory does not start ({@code JoinVerifier}), so
 * these votes count.
 *
 * <p>Before a vote request, this class passes such a message without entries to Ratis. Ratis then takes the candidate
 * for the leader until the election ends, for one election timeout at most, and the status of this node shows it as the
 * leader. If no leader contacts this node after the vote, Ratis closes the group, because the configuration of this
 * node does not list it. The engine then restarts ({@link RatisHealth#isAbandoned}).
 *
 * <p>Thread-safe. Runs on the threads of the peer port.
 */
final class NewMemberVotes {
    private static final Logger LOG = LoggerFactory.getLogger(NewMemberVotes.class);

    private final Supplier<Optional<RaftServer.Division>> group;

    private volatile boolean listed;

    /** @param group this node's Raft group; empty if there is none */
    NewMemberVotes(Supplier<Optional<RaftServer.Division>> group) {
        this.group = group;
    }

    /** Called when a configuration was applied. */
    void configured() {
        group.get().ifPresent(LearnerRole::update);
        seeConfiguration();
    }

    /** Also called when the group has opened with the configuration of an earlier run. */
    void seeConfiguration() {
        if (group.get()
                .filter(member -> RatisPeers.members(member.getRaftConf()).contains(RatisPeers.node(member.getId())))
                .isPresent()) {
            listed = true;
        }
    }

    /** Whether a configuration has listed this node since its start. Until then, it may only lack that entry. */
    boolean wasListed() {
        return listed;
    }

    /** Asks Ratis for the vote of this node. */
    RequestVoteReplyProto vote(RaftServer server, RequestVoteRequestProto request) throws IOException {
        group.get().filter(member -> member.getInfo().isListener()).ifPresent(LearnerRole::allowVote);
        group.get().filter(NewMemberVotes::isNew).ifPresent(member -> prepare(member, request.getServerRequest()));
        // Without the end of the log, the candidate counts the vote even if the log is empty.
        return server.requestVote(request).toBuilder().clearLastEntry().build();
    }

    private static boolean isNew(RaftServer.Division member) {
        return member.getInfo().getLifeCycleState() == LifeCycle.State.STARTING;
    }

    private void prepare(RaftServer.Division member, RaftRpcRequestProto candidate) {
        // If Ratis knows a leader in this term, it accepts the message only from that leader.
        final RaftPeerId leader = member.getInfo().getLeaderId();
        final RaftRpcRequestProto.Builder sender = candidate.toBuilder();
        if (leader != null) {
            sender.setRequestorId(leader.toByteString());
        }
        try {
            member.getRaftServer()
                    .appendEntries(AppendEntriesRequestProto.newBuilder()
                            .setServerRequest(sender)
                            .setLeaderTerm(member.getInfo().getCurrentTerm())
                            .setLeaderCommit(RaftLog.INVALID_LOG_INDEX)
                            .build());
        } catch (IOException e) {
            LOG.info("this node cannot vote yet: {}", e.toString());
        }
    }
}
