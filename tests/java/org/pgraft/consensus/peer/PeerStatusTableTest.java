package org.pgraft.consensus.peer;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;

import java.net.InetSocketAddress;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.pgraft.consensus.group.Follower;
import org.pgraft.consensus.group.Member;
import org.pgraft.consensus.group.RaftGroup;
import org.pgraft.node.runtime.EngineStatus.Health;
import org.pgraft.node.runtime.EngineStatus.MemberStatus;
import org.pgraft.node.runtime.Fake;
import org.pgraft.shared.os.HostPort;

/** The status of node 2 on the leader, node 1. */
final class PeerStatusTableTest {
    private static final long MS = TimeUnit.MILLISECONDS.toNanos(1);
    private static final long REACHABLE_MILLIS = 1000;
    private static final MemberStatus SELF =
            new MemberStatus(1, "", "h", 1, true, true, 0, 0, 0, 0, 0, 0, 0, Health.HEALTHY);

    private final PeerStatusTable table = new PeerStatusTable();

    /** @param logSilenceMillis time since the follower has responded to a log message */
    private MemberStatus follower(long nowMillis, long logSilenceMillis) {
        return table.leaderView(leader(logSilenceMillis), SELF, Map.of(), nowMillis * MS, REACHABLE_MILLIS * MS)
                .get(1);
    }

    private static RaftGroup leader(long logSilenceMillis) {
        final Map<Integer, InetSocketAddress> members =
                new TreeMap<>(Map.of(1, HostPort.parse("h:1"), 2, HostPort.parse("h:2")));
        final List<Follower> followers = List.of(new Follower(new Member(2, "h:2"), -1, -1, logSilenceMillis));
        return Fake.of(RaftGroup.class, (method, arguments) -> switch (method) {
            case "learners" -> Set.of();
            case "members" -> members;
            case "followers" -> followers;
            case "log" -> Optional.empty();
            default -> throw new UnsupportedOperationException(method);
        });
    }

    @Test
    void when_a_member_responds_to_log_messages_then_it_is_reachable_between_two_reports() {
        table.asked(2, 0);
        assertNull(follower(REACHABLE_MILLIS, 10).reachable(), "it may be a server with another directory");

        table.reported(2, new PeerStatusTable.Report(7, 5, 0, 0, MS));
        final MemberStatus status = follower(1 + 2 * REACHABLE_MILLIS, 10);
        assertEquals(true, status.reachable());
        assertEquals(10, status.lastContactMillis());
        assertEquals(5, status.appliedIndex());
    }

    @Test
    void when_a_member_responds_to_nothing_then_it_is_unreachable() {
        table.asked(2, 0);
        table.reported(2, new PeerStatusTable.Report(7, 5, 0, 0, MS));
        assertEquals(true, follower(1 + REACHABLE_MILLIS, 5000).reachable());
        final MemberStatus status = follower(2 + REACHABLE_MILLIS, 5000);
        assertEquals(false, status.reachable());
        assertEquals(1 + REACHABLE_MILLIS, status.lastContactMillis());
    }

    private static MemberStatus member(int node, boolean voter, Health health) {
        return new MemberStatus(node, "", "h", node, voter, null, 0, 0, 0, 0, 0, 0, 0, health);
    }

    /** Member 1 was removed, 3 has become a member, and 4 still catches up. */
    @Test
    void when_the_members_have_changed_then_a_follower_does_not_wait_for_the_status_from_the_leader() {
        final MemberStatus second = member(2, true, Health.HEALTHY);
        final MemberStatus learner = member(4, false, Health.UNKNOWN);
        table.received(List.of(member(1, true, Health.HEALTHY), second, member(3, false, Health.UNKNOWN), learner), MS);

        final List<MemberStatus> configured = List.of(member(2, true, Health.UNKNOWN), member(3, true, Health.UNKNOWN));
        assertEquals(
                List.of(second, configured.get(1), learner),
                table.received().forMembers(configured).members());
    }
}
