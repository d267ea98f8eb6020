package org.pgraft.database.rules;

import static org.pgraft.database.rules.ReportBuilder.server;

import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.pgraft.database.health.requirements.Lacks;
import org.pgraft.database.rules.Promotion.Reason;
import org.pgraft.database.rules.ServerReport.Role;
import org.pgraft.database.rules.ServerReport.Serving;
import org.pgraft.shared.postgres.WalEnd;

/**
 * What the leader knows about three servers. n1 was the first primary; it does not respond, and its lease has expired.
 */
public final class ThreeServers {
    public static final Set<Integer> ALL = Set.of(1, 2, 3);

    public final Map<Integer, ServerReport> reports = new TreeMap<>();
    public final Map<Integer, Lacks> lacks = new HashMap<>();
    public PrimaryDecision decision = new PrimaryDecision(new Rules(), true);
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
                server(node, role)
                        .priority(priority)
                        .promised(Math.max(1, state.epoch()))
                        .ready(role == Role.STANDBY)
                        .promotable(role != Role.FAILED)
                        .end(state.epoch() == 0 ? 1 : 2, position)
                        .serving(Serving.NONE.with(lacks.getOrDefault(node, Lacks.NONE)))
                        .build());
    }

    public PrimaryDecision.Cluster cluster() {
        return new PrimaryDecision.Cluster(ALL, reports, expired, 0, Map.of(), WalEnd.EMPTY, 0);
    }

    public void openElection() {
        state = state.openElection(Reason.LOST, 0);
    }

    public void grant(int node) {
        state = state.grant(reports.get(node), 0);
    }

    public void shutDownPrimary() {
        decision = new PrimaryDecision(new Rules(), false);
        state = state.withStopped();
    }

    public void recordQuorum(CommitQuorum quorum) {
        state = state.withQuorums(Set.of(quorum));
    }
}
