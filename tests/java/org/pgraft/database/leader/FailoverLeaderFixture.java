package org.pgraft.database.leader;

import static org.pgraft.database.rules.ReportBuilder.server;

import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.pgraft.database.health.Obstacle;
import org.pgraft.database.health.requirements.Lacks;
import org.pgraft.database.rules.CommitQuorum;
import org.pgraft.database.rules.FailoverReport;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.FlushedWal;
import org.pgraft.database.rules.LeaderView;
import org.pgraft.database.rules.Orders;
import org.pgraft.database.rules.Origin;
import org.pgraft.database.rules.PrimaryDecision;
import org.pgraft.database.rules.Promotion;
import org.pgraft.database.rules.Promotion.Reason;
import org.pgraft.database.rules.Rules;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.database.rules.ServerReport.Fault;
import org.pgraft.database.rules.ServerReport.Role;
import org.pgraft.database.rules.ServerReport.Serving;
import org.pgraft.database.rules.ServerReport.Upstream;
import org.pgraft.node.settings.FailoverSettings;
import org.pgraft.shared.postgres.WalEnd;

/** A leader with a simulated clock. Node 1 is the primary of epoch 2. Times are in milliseconds. */
abstract class FailoverLeaderFixture {
    static final Set<Integer> ALL = Set.of(1, 2, 3);
    static final long LEASE = 1000;

    /** The clocks of leader and primary may differ by a quarter. */
    static final long EXPIRY = 1250;

    /** An election timeout that is much longer than the lease, as with the default settings. */
    static final long ELECTION = 3000;

    static final long FENCE_WAIT = 5000;
    static final long FIRST_REPORT = 250;
    static final long FIRST_REPORTS = 1000;
    static final long SWITCHOVER = 90_000;
    static final long PROMOTION = 10_000;
    static final long UNUSABLE = 60_000;
    static final long STEP = 50;

    long now = 1_000_000;
    long term = 1;
    long grantedUntil;
    int failedLeader;
    boolean receiving;

    /** The node that refuses connections, 0 for none. */
    int ended;

    Set<Integer> slowDisks = Set.of();

    /** Why clients cannot use the primary. */
    Fault fault = Fault.NONE;

    /** The server that still replays its WAL, 0 for none. */
    int preparing;

    /** The server that has lost its files, 0 for none. */
    int empty;

    /** Runs when the leader requests a round. */
    Runnable round = () -> {};

    FailoverState state = new FailoverState(
            5,
            2,
            Optional.empty(),
            "10.0.0.1:5432",
            Set.of(new CommitQuorum(ALL, 1)),
            List.of(new Promotion(2, 1, new WalEnd(1, 100), 0, Reason.CREATED, 0, 0)),
            7,
            0,
            false,
            Orders.NONE,
            FailoverSettings.NO_LOSS,
            Origin.NONE);

    FailoverLeader leader = leader(EXPIRY);

    FailoverLeader leader(long electionTimeout) {
        return new FailoverLeader(
                new PrimaryDecision(new Rules(), true),
                node -> "n" + node,
                node -> node == ended,
                node -> false,
                () -> slowDisks,
                () -> nanos(now),
                System::currentTimeMillis,
                PrimaryLease.Timeouts.ofMillis(LEASE, electionTimeout, FENCE_WAIT),
                () -> round.run());
    }

    static long nanos(long millis) {
        return TimeUnit.MILLISECONDS.toNanos(millis);
    }

    /** The leader receives a report. Returns the duration of the renewed primary lease. */
    long report(int node, Role role, long leaderLease) {
        return TimeUnit.NANOSECONDS.toMillis(
                report(node, role, leaderLease, false).leaseNanos());
    }

    LeaderView report(int node, Role role, long leaderLease, boolean restart) {
        final ServerReport report = server(node, role)
                .promised(state.epoch())
                .ready(node != preparing)
                .promotable(node != empty)
                .end(role == Role.PRIMARY ? state.epoch() : 2, 500)
                .upstream(new Upstream(receiving && role == Role.STANDBY, 0))
                .serving(new Serving(200, 0, 0, role == Role.PRIMARY, Map.of()))
                .build();
        final ServerReport sent = report.withFault(role == Role.PRIMARY ? fault : Fault.NONE);
        return leader.received(new FailoverReport(sent, restart, 0, FlushedWal.NONE), state, ALL, nanos(leaderLease));
    }

    long reportPrimary() {
        return report(1, Role.PRIMARY, LEASE);
    }

    Optional<FailoverState> next() {
        return leader.next(state, ALL, term, nanos(grantedUntil), failedLeader);
    }

    /**
     * Both standbys report for some time. Returns after which time the leader changed the state; the whole time if it
     * did not.
     */
    long passUntilChange(long millis) {
        final long start = now;
        while (now - start < millis) {
            report(2, Role.STANDBY, LEASE);
            report(3, Role.STANDBY, LEASE);
            if (next().isPresent()) {
                break;
            }
            now += STEP;
        }
        return now - start;
    }

    FailoverState election(Reason reason, String address) {
        return new FailoverState(
                state.version() + 1,
                3,
                Optional.ofNullable(reason),
                address,
                state.quorums(),
                reason == null
                        ? List.of(new Promotion(3, 1, new WalEnd(2, 500), 0, Reason.RESTARTED, 0, 0))
                        : state.promotions(),
                7,
                0,
                false,
                Orders.NONE,
                FailoverSettings.NO_LOSS,
                Origin.NONE);
    }

    void hearOfPrimary() {
        leader.learn(
                state,
                new LeaderView(
                        0,
                        5,
                        true,
                        0,
                        0,
                        Obstacle.NONE,
                        false,
                        Map.of(1, new LeaderView.Server(500, true, false, false, 100, Lacks.NONE, "")),
                        Map.of(),
                        FlushedWal.NONE));
    }
}
