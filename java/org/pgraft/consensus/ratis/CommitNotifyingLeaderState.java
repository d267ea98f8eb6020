package org.pgraft.consensus.ratis;

import java.util.List;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.leader.LeaderState;
import org.apache.ratis.server.leader.LogAppender;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.RaftLog;

/**
 * Wraps the leader state of Ratis for one log appender. It passes each reply to {@link CommitNotifier}, and limits the
 * commit index in messages to followers.
 *
 * <p>Works around Ratis 3.3.1: without a previous entry, {@code ServerImplUtils.effectiveCommitIndex} is one too high,
 * so a heartbeat commits entry 0 of a follower unseen. Observed after a bootstrap with two elections in a row: a
 * follower kept entry 0 of the first leader and rejected all later entries. Remove the limit when that method returns
 * the index of the last entry in the message; {@code CommitNotifyingLeaderStateTest} covers it.
 *
 * <p>As thread-safe as the wrapped object. Called on the threads that send the log, and on those that receive the
 * responses.
 *
 * @param replied called after each reply
 * @param dueIndex see {@link CommitNotifier#dueIndex}
 * @param currentTerm the current term of this node
 */
record CommitNotifyingLeaderState(
        LeaderState leader, Consumer<LogAppender> replied, LongSupplier dueIndex, LongSupplier currentTerm)
        implements LeaderState {

    @Override
    public void onAppendEntriesReply(LogAppender appender, AppendEntriesReplyProto reply) {
        leader.onAppendEntriesReply(appender, reply);
        if (leader.isFollowerBootstrapping(appender.getFollower())) {
            LearnerRole.endCatchUp(appender);
        }
        replied.accept(appender);
    }

    @Override
    public void restart(LogAppender appender) {
        leader.restart(appender);
    }

    /**
     * Limits the commit index to the last entry that the follower can verify with this message (Raft paper, figure 2:
     * commitIndex = min(leaderCommit, index of last new entry)).
     *
     * <p>Ratis 3.3.1 checks the term before it reads the commit index. In between, another leader may have replaced
     * entries and committed its own ones. A follower that does not know that leader yet would commit the replaced
     * entries. So this method checks the term again.
     *
     * @throws IllegalStateException if there is a new term, so that this node is no longer the leader
     */
    @Override
    public AppendEntriesRequestProto newAppendEntriesRequestProto(
            FollowerInfo follower, List<LogEntryProto> entries, TermIndex previous, long callId) {
        final AppendEntriesRequestProto request =
                leader.newAppendEntriesRequestProto(follower, entries, previous, callId);
        if (request.getLeaderTerm() != currentTerm.getAsLong()) {
            throw new IllegalStateException("this node is no longer the leader of term " + request.getLeaderTerm());
        }
        final long limit;
        if (entries.isEmpty()) {
            limit = previous == null ? RaftLog.INVALID_LOG_INDEX : previous.getIndex();
        } else {
            limit = Math.min(entries.getLast().getIndex(), dueIndex.getAsLong());
        }
        // The commit indexes of all members are most of a heartbeat, and only clients of Ratis use them.
        return request.toBuilder()
                .clearCommitInfos()
                .setLeaderCommit(Math.min(request.getLeaderCommit(), limit))
                .build();
    }

    @Override
    public void checkHealth(FollowerInfo follower) {
        leader.checkHealth(follower);
    }

    @Override
    public boolean onFollowerTerm(FollowerInfo follower, long followerTerm) {
        return leader.onFollowerTerm(follower, followerTerm);
    }

    /** Ratis would also notify all appenders, and clients that wait for this commit. pgraft has no such clients. */
    @Override
    public void onFollowerCommitIndex(FollowerInfo follower, long commitIndex) {
        follower.updateCommitIndex(commitIndex);
    }

    @Override
    public void onFollowerSuccessAppendEntries(FollowerInfo follower) {
        leader.onFollowerSuccessAppendEntries(follower);
    }

    @Override
    public boolean isFollowerBootstrapping(FollowerInfo follower) {
        return leader.isFollowerBootstrapping(follower);
    }
}
