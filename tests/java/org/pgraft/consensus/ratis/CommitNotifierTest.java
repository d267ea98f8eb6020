package org.pgraft.consensus.ratis;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.leader.LeaderState;
import org.apache.ratis.server.leader.LogAppender;
import org.apache.ratis.server.raftlog.RaftLog;
import org.junit.jupiter.api.Test;
import org.pgraft.node.runtime.Fake;
import org.pgraft.node.runtime.ManualScheduler;

/** What the leader does after the reply of a follower. */
final class CommitNotifierTest {
    private final ManualScheduler scheduler = new ManualScheduler();
    private final CommitNotifier notifier = new CommitNotifier(scheduler);
    private long committed = 7;
    private long matchIndex = committed;
    private long commitIndex = committed;
    private boolean catchingUp;
    private boolean running = true;
    private int heartbeats;
    private int checks;

    /** The methods that are missing in the map return null. */
    private static <T> T fake(Class<T> type, Map<String, Supplier<Object>> methods) {
        return Fake.of(
                type,
                (method, arguments) -> methods.getOrDefault(method, () -> null).get());
    }

    private void reply() {
        final FollowerInfo follower = fake(
                FollowerInfo.class, Map.of("getMatchIndex", () -> matchIndex, "getCommitIndex", () -> commitIndex));
        final RaftLog log = fake(RaftLog.class, Map.of("getLastCommittedIndex", () -> committed));
        final LeaderState leader = fake(
                LeaderState.class,
                Map.of("isFollowerBootstrapping", () -> catchingUp, "onFollowerSuccessAppendEntries", () -> ++checks));
        final LogAppender appender = fake(
                LogAppender.class,
                Map.of(
                        "getFollowerId",
                        () -> RatisPeers.id(2),
                        "getFollower",
                        () -> follower,
                        "getRaftLog",
                        () -> log,
                        "getLeaderState",
                        () -> leader,
                        "isRunning",
                        () -> running,
                        "triggerHeartbeat",
                        () -> ++heartbeats));
        notifier.appending(appender);
        notifier.replied(appender);
    }

    private void later() {
        scheduler.runDue(TimeUnit.SECONDS.toNanos(1));
    }

    @Test
    void when_a_follower_knows_all_commits_then_its_replies_cause_no_work() {
        reply();
        assertTrue(scheduler.isIdle());
    }

    @Test
    void when_a_follower_has_an_entry_but_does_not_know_that_it_is_committed_then_it_gets_a_heartbeat() {
        commitIndex = committed - 1;
        reply();
        later();
        assertEquals(1, heartbeats);
    }

    /**
     * Otherwise, each response of the other followers would wake up the leader again, until there is another leader.
     */
    @Test
    void when_a_member_was_removed_before_it_knew_all_commits_then_it_causes_no_work() {
        commitIndex = committed - 1;
        running = false;
        reply();
        assertTrue(scheduler.isIdle());
    }

    @Test
    void when_the_next_entry_has_told_the_follower_then_only_the_last_commit_needs_a_heartbeat() {
        commitIndex = committed - 1;
        reply();
        commitIndex = committed;
        matchIndex = ++committed;
        scheduler.runDue(TimeUnit.MILLISECONDS.toNanos(5));
        assertEquals(0, heartbeats);
        later();
        assertEquals(1, heartbeats);
    }

    @Test
    void when_a_new_member_catches_up_then_each_reply_makes_ratis_check_its_progress() {
        catchingUp = true;
        reply();
        later();
        assertEquals(1, checks);
        assertEquals(0, heartbeats);
    }

    @Test
    void when_an_entry_is_committed_then_it_is_due_after_a_delay_or_when_a_session_waits() {
        reply();
        notifier.committed(committed);
        assertEquals(-1, notifier.dueIndex(RatisPeers.id(2)));
        later();
        assertEquals(committed, notifier.dueIndex(RatisPeers.id(2)));

        committed++;
        notifier.awaited(2);
        assertEquals(committed, notifier.dueIndex(RatisPeers.id(2)));
    }
}
