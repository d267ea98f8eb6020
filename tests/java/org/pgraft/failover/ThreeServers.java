package org.pgraft.failover;

import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.pgraft.failover.Promotion.Reason;
import org.pgraft.failover.ServerReport.Member;
import org.pgraft.failover.ServerReport.Role;
import org.pgraft.failover.ServerReport.Serving;
import org.pgraft.failover.ServerReport.Upstream;
import org.pgraft.failover.ServerReport.UserData;

/**
 * What the leader knows about three servers. n1 was the first primary; it does not respond, and its lease has expired.
 */
public final class ThreeServers {
    public static final Set<Integer> ALL = Set.of(1, 2, 3);

    public final Map<Integer, ServerReport> reports = new TreeMap<>();
    public FailoverState state = FailoverState.INITIAL;
    public boolean expired = true;

    public ThreeServers() {
        ALL.forEach(node -> report(node, Role.STANDBY, 100, 100));
        state = state.create(reports.get(1), 2, 0)
                .withQuorums(Set.of(new CommitQuorum(ALL, 1)))
                .withOutage(0);
        reports.clear();
        report(2, Role.STANDBY, 100, 500);
        report(3, Role.STANDBY, 100, 400);
    }

    public void report(int node, Role role, int priority, long position) {
        reports.put(
                node,
                new ServerReport(
                        new Member(node, "10.0.0." + node + ":5432", priority),
                        7,
                        0,
                        UserData.NONE,
                        role,
                        Math.max(1, state.epoch()),
                        role == Role.STANDBY,
                        role != Role.FAILED,
                        new WalEnd(state.epoch() == 0 ? 1 : 2, position),
                        Upstream.NONE,
                        Serving.NONE));
    }

    public PrimaryDecision.Cluster cluster() {
        return new PrimaryDecision.Cluster(ALL, reports, expired, 0, Map.of(), WalEnd.EMPTY, 0);
    }

    public void openElection() {
        state = state.openElection(Reason.LOST, 0);
    }

    public void shutDownPrimary() {
        state = state.withStopped();
    }

    public void recordQuorum(CommitQuorum quorum) {
        state = state.withQuorums(Set.of(quorum));
    }
}
