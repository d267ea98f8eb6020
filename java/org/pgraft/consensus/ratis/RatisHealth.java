package org.pgraft.consensus.ratis;

import java.io.IOException;
import java.nio.file.attribute.FileTime;
import java.util.Optional;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.util.LifeCycle;
import org.pgraft.consensus.group.RaftHealth;
import org.pgraft.consensus.ratis.storage.TermCheck;
import org.pgraft.node.runtime.EngineException;

/** Finds out whether the threads of Ratis and its files still work. */
record RatisHealth(RatisServer server, RatisStateMachine stateMachine, NewMemberVotes newMemberVotes, TermCheck terms)
        implements RaftHealth {

    @Override
    public long processedIndex() {
        return stateMachine.handledIndex();
    }

    @Override
    public long dueIndex() {
        return stateMachine.isApplying()
                ? server.division()
                        .map(RaftServer.Division::getRaftLog)
                        .map(RatisHealth::committedHere)
                        .orElse(RaftLog.INVALID_LOG_INDEX)
                : RaftLog.INVALID_LOG_INDEX;
    }

    /** The highest committed log index that this node has. */
    private static long committedHere(RaftLog log) {
        return Math.min(log.getLastCommittedIndex(), log.getNextIndex() - 1);
    }

    /**
     * Ratis closes the group if the leader is silent, and the configuration does not list this node. That also happens
     * to a member that has not received its log yet.
     */
    boolean isRemoved() {
        return newMemberVotes.wasListed()
                && server.closedMembers()
                        .filter(members -> !members.contains(server.node()))
                        .isPresent();
    }

    private boolean isClosedAsMember() {
        return server.closedMembers().isPresent() && !isRemoved();
    }

    /**
     * Whether Ratis has closed the group although this node was not removed. Ratis 3.3.1 does so after an error on one
     * of its essential threads, without any notification. {@code DiskFailureTest} covers it. Remove this check when
     * Ratis notifies the state machine.
     */
    @Override
    public boolean isClosedByError() {
        return !stateMachine.isClosedNormally() && isClosedAsMember();
    }

    /** If this node was removed after all, the handshake of the next start shows it. */
    @Override
    public boolean isAbandoned() {
        return stateMachine.isClosedNormally() && isClosedAsMember();
    }

    @Override
    public Optional<EngineException> termFailure() {
        return terms.check();
    }

    @Override
    public void removeAbortedTransfers(FileTime idleSince) throws IOException {
        stateMachine.removeAbortedTransfers(idleSince);
    }

    /** Whether log and store are closed. */
    boolean isClosed() {
        return stateMachine.getLifeCycleState() == LifeCycle.State.CLOSED;
    }
}
