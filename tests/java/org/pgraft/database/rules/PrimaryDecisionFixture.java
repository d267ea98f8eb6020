package org.pgraft.database.rules;

import static org.pgraft.database.rules.ReportBuilder.server;

import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import org.junit.jupiter.api.BeforeEach;
import org.pgraft.database.health.requirements.Lacks;
import org.pgraft.database.rules.ServerReport.Role;
import org.pgraft.database.rules.ServerReport.Serving;
import org.pgraft.database.rules.ServerReport.Upstream;
import org.pgraft.shared.postgres.WalEnd;

/** Three servers, their reports, and the decisions that follow from them. Node 1 is the first primary. */
abstract class PrimaryDecisionFixture {
    static final Set<Integer> ALL = Set.of(1, 2, 3);
    static final long CLUSTER = ReportBuilder.SYSTEM_ID;

    final PrimaryDecision decision = new PrimaryDecision(new Rules(), true);
    final Map<Integer, ServerReport> reports = new HashMap<>();
    FailoverState state = FailoverState.INITIAL;
    boolean primaryExpired;

    /** What is known about the WAL of the last primary. */
    WalEnd written = WalEnd.EMPTY;

    /** The latest timeline in the WAL archive. */
    long archived;

    /** Servers with priority 0. */
    final Set<Integer> excluded = new HashSet<>();

    /** Servers that have replayed all of their WAL, but need more to be consistent. */
    final Set<Integer> incomplete = new HashSet<>();

    /** What the machines of the servers lack. */
    final Map<Integer, Lacks> lacks = new HashMap<>();

    @BeforeEach
    void createCluster() {
        ALL.forEach(node -> report(node, Role.STANDBY, new WalEnd(1, 100), Upstream.NONE));
        decide();
        state = state.withQuorums(Set.of(new CommitQuorum(ALL, 1))).withOutage(0);
        report(1, Role.PRIMARY, new WalEnd(2, 500), Upstream.NONE);
        report(2, Role.STANDBY, new WalEnd(2, 500), Upstream.NONE);
        report(3, Role.STANDBY, new WalEnd(2, 400), Upstream.NONE);
    }

    void report(int node, Role role, WalEnd end, Upstream upstream) {
        reports.put(
                node,
                server(node, role)
                        .priority(excluded.contains(node) ? 0 : 100)
                        .promised(Math.max(state.epoch(), 1))
                        .promotable(!incomplete.contains(node))
                        .end(end)
                        .upstream(upstream)
                        .serving(Serving.NONE.with(lacks.getOrDefault(node, Lacks.NONE)))
                        .build());
    }

    PrimaryDecision.Cluster cluster() {
        return cluster(0);
    }

    /** All elections were so many milliseconds ago. */
    PrimaryDecision.Cluster cluster(long ageMillis) {
        final Map<Long, Long> ages =
                state.promotions().stream().collect(Collectors.toMap(Promotion::epoch, promotion -> ageMillis));
        return new PrimaryDecision.Cluster(ALL, reports, primaryExpired, 0, ages, written, archived);
    }

    /** Applies the next decision. Returns false if there is none. */
    boolean decide() {
        final Optional<FailoverState> next = decision.next(state, cluster()).change();
        next.ifPresent(changed -> state = changed);
        return next.isPresent();
    }

    /** All standbys promise the current epoch. */
    void promise() {
        List.copyOf(reports.values()).stream()
                .filter(server -> server.role() == Role.STANDBY)
                .forEach(server -> report(server.node(), Role.STANDBY, server.end(), server.upstream()));
    }
}
