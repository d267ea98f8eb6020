package org.pgraft.consensus.ratis;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.util.ArrayList;
import java.util.List;
import java.util.stream.LongStream;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.leader.LeaderState;
import org.apache.ratis.server.leader.LogAppender;
import org.apache.ratis.server.protocol.TermIndex;
import org.junit.jupiter.api.Test;
import org.pgraft.node.runtime.Fake;

/** The commit index that a leader sends to followers. The leader has committed the entries 0 to 7. */
final class CommitNotifyingLeaderStateTest {
    private static final long COMMITTED = 7;

    private static final long TERM = 3;

    private long currentTerm = TERM;
    private long due = COMMITTED;
    private final LeaderState state =
            new CommitNotifyingLeaderState(new Ratis(), appender -> {}, () -> due, () -> currentTerm);

    @Test
    void when_a_follower_need_not_know_a_commit_yet_then_only_heartbeats_carry_it() {
        due = 4;
        assertEquals(4, leaderCommit(TermIndex.valueOf(1, 7), 8));
        assertEquals(COMMITTED, leaderCommit(TermIndex.valueOf(1, 7)));
    }

    @Test
    void when_a_heartbeat_has_no_previous_entry_then_it_commits_nothing() {
        assertEquals(-1, leaderCommit(null));
    }

    @Test
    void when_entries_start_the_log_then_at_most_these_are_committed() {
        assertEquals(0, leaderCommit(null, 0));
        assertEquals(2, leaderCommit(null, 0, 1, 2));
        assertEquals(COMMITTED, leaderCommit(null, 0, 1, 2, 3, 4, 5, 6, 7, 8));
    }

    @Test
    void when_there_is_a_previous_entry_then_all_up_to_the_last_entry_are_committed() {
        assertEquals(3, leaderCommit(TermIndex.valueOf(1, 3)));
        assertEquals(5, leaderCommit(TermIndex.valueOf(1, 3), 4, 5));
        assertEquals(COMMITTED, leaderCommit(TermIndex.valueOf(1, 8)));
    }

    @Test
    void when_there_is_a_new_term_then_the_commit_index_may_be_that_of_another_leader() {
        currentTerm = TERM + 1;
        assertThrows(IllegalStateException.class, () -> leaderCommit(TermIndex.valueOf(1, 3)));
    }

    @Test
    void when_a_follower_reports_its_commit_index_then_only_that_is_recorded() {
        final List<Object> recorded = new ArrayList<>();
        state.onFollowerCommitIndex(Fake.of(FollowerInfo.class, (method, arguments) -> recorded.add(arguments[0])), 3);
        assertEquals(List.of(3L), recorded);
    }

    private long leaderCommit(TermIndex previous, long... indexes) {
        final List<LogEntryProto> entries = LongStream.of(indexes)
                .mapToObj(index ->
                        LogEntryProto.newBuilder().setTerm(1).setIndex(index).build())
                .toList();
        return state.newAppendEntriesRequestProto(null, entries, previous, 1).getLeaderCommit();
    }

    /** The parts of Ratis' leader state that this test needs. */
    private static final class Ratis implements LeaderState {
        /** Same calculation as {@code ServerImplUtils.effectiveCommitIndex}. */
        @Override
        public AppendEntriesRequestProto newAppendEntriesRequestProto(
                FollowerInfo follower, List<LogEntryProto> entries, TermIndex previous, long callId) {
            final long before = previous == null ? 0 : previous.getIndex();
            return AppendEntriesRequestProto.newBuilder()
                    .setLeaderTerm(TERM)
                    .addAllEntries(entries)
                    .setLeaderCommit(Math.min(COMMITTED, before + entries.size()))
                    .build();
        }

        @Override
        public void restart(LogAppender appender) {
            throw new AssertionError("not expected");
        }

        @Override
        public void checkHealth(FollowerInfo follower) {
            throw new AssertionError("not expected");
        }

        @Override
        public boolean onFollowerTerm(FollowerInfo follower, long followerTerm) {
            throw new AssertionError("not expected");
        }

        @Override
        public void onFollowerCommitIndex(FollowerInfo follower, long commitIndex) {
            throw new AssertionError("not expected");
        }

        @Override
        public void onFollowerSuccessAppendEntries(FollowerInfo follower) {
            throw new AssertionError("not expected");
        }

        @Override
        public boolean isFollowerBootstrapping(FollowerInfo follower) {
            throw new AssertionError("not expected");
        }

        @Override
        public void onAppendEntriesReply(LogAppender appender, AppendEntriesReplyProto reply) {
            throw new AssertionError("not expected");
        }
    }
}
