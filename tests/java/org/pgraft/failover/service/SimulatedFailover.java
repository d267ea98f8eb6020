package org.pgraft.failover.service;

import static org.pgraft.lease.LeaseSimulation.ELECTION_MILLIS;
import static org.pgraft.lease.LeaseSimulation.LEASE_MILLIS;
import static org.pgraft.lease.LeaseSimulation.MS;

import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.pgraft.failover.FailoverState;
import org.pgraft.failover.FlushedWal;
import org.pgraft.failover.LeaderView;
import org.pgraft.failover.PrimaryDecision;
import org.pgraft.failover.Rules;
import org.pgraft.failover.ServerReport;
import org.pgraft.failover.ServerReport.Member;
import org.pgraft.failover.ServerReport.Role;
import org.pgraft.failover.ServerReport.Serving;
import org.pgraft.failover.ServerReport.Upstream;
import org.pgraft.failover.ServerReport.UserData;
import org.pgraft.failover.WalEnd;
import org.pgraft.failover.service.PrimaryLeaseSimulation.Mutation;
import org.pgraft.lease.LeaderLease;
import org.pgraft.lease.LeaseSimulation;
import org.pgraft.lease.SimulatedMember;

/**
 * Failover on one member of a {@link PrimaryLeaseSimulation}: the rounds of {@link FailoverService} with the real
 * {@link FailoverLeader}, and a server without data. Standbys never report that they receive WAL, because that would
 * only delay an election.
 */
final class SimulatedFailover {
    private static final long FENCE_WAIT_MILLIS = 5000;
    private static final long PROPOSAL = 500 * MS;
    private static final long POSITION = 100;

    private final PrimaryLeaseSimulation cluster;
    private final LeaseSimulation simulation;
    private final SimulatedMember member;
    private final Mutation mutation;

    // The server and its shared memory, which outlive the engine.
    private Role role;
    private long timeline;
    private long promised;
    private long leaseUntilNanos;

    // Lost in a restart of the engine.
    private int starts;
    private FailoverLeader leader;
    private LeaderView view;
    private long proposedVersion;
    private long proposingUntil;

    /** Number of the last report, the node to which it was sent, and how long this member waits for the answer. */
    private int reports;

    private int reportedTo;
    private long waitingUntil;

    SimulatedFailover(
            PrimaryLeaseSimulation cluster, LeaseSimulation simulation, SimulatedMember member, Mutation mutation) {
        this.cluster = cluster;
        this.simulation = simulation;
        this.member = member;
        this.mutation = mutation;
        role = cluster.initial().primary() == member.id() ? Role.PRIMARY : Role.STANDBY;
        timeline = cluster.initial().epoch();
        promised = timeline;
        followRestart();
        simulation.at(simulation.random().nextLong(Pace.FAST.millis * MS), this::round);
    }

    /** The epoch in which this server accepts writes now, by its own clock; 0 if it has no valid lease. */
    long leasedEpoch() {
        return role == Role.PRIMARY && member.nanos() < leaseUntilNanos ? timeline : 0;
    }

    /** Every start of a server is a start as a standby. */
    void restartServer() {
        role = Role.STANDBY;
        promised = 0;
        leaseUntilNanos = 0;
    }

    private void followRestart() {
        if (starts == member.starts()) {
            return;
        }
        starts = member.starts();
        // A leader that counts with a tiny lease does not wait for the real one, which answer() grants.
        final long lease = mutation == Mutation.REFUSAL_SKIPS_LEASE ? 1 : LEASE_MILLIS;
        final long silence = mutation == Mutation.REPLACE_AT_EXPIRY ? 0 : ELECTION_MILLIS;
        leader = new FailoverLeader(
                new PrimaryDecision(new Rules(), true),
                node -> "n" + node,
                cluster::refusesConnections,
                Set::of,
                member::nanos,
                PrimaryLease.Timeouts.ofMillis(lease, silence, FENCE_WAIT_MILLIS),
                () -> {});
        view = LeaderView.NONE;
        proposingUntil = 0;
        waitingUntil = 0;
    }

    private void round() {
        // Changes request additional rounds.
        simulation.at(simulation.now() + (simulation.happens(0.2) ? 5 : Pace.FAST.millis) * MS, this::round);
        if (member.isPaused()) {
            return;
        }
        followRestart();
        final FailoverState state = member.applied(cluster.initial());
        if (view.version() <= state.version()) {
            leader.learn(state, view);
            act(state);
        }
        member.lease().onExtension(this::renewOwnLease);
        report();
        coordinate(state);
    }

    /** A real server restarts together with its engine, so no engine knows the report of an earlier primary. */
    private void renewOwnLease() {
        final FailoverState state = member.applied(cluster.initial());
        final long now = member.nanos();
        final long granted = leader.renewOwn(member.id(), state, member.lease().remainingNanos(now));
        if (granted > 0 && role == Role.PRIMARY && timeline == state.epoch()) {
            leaseUntilNanos = Math.max(leaseUntilNanos, now + granted);
            cluster.checkLeases();
        }
    }

    private void act(FailoverState state) {
        if (role == Role.PRIMARY) {
            // A restart takes time, and only the lease stops the sessions until then.
            if (timeline != state.epoch() && simulation.happens(0.1)) {
                restartServer();
            }
            return;
        }
        promised = Math.max(promised, state.epoch());
        if (state.primary() == member.id() && promised == state.epoch() && timeline < promised) {
            role = Role.PRIMARY;
            timeline = promised;
        } else if (state.primary() != 0 && cluster.server(state.primary()).timeline == promised) {
            timeline = promised;
        }
    }

    /** Like {@link ReportSender}: one report at a time, but a new leader gets one at once. */
    private void report() {
        if (member.leader() == 0 || member.leader() == reportedTo && member.nanos() < waitingUntil) {
            return;
        }
        final ServerReport own = new ServerReport(
                new Member(member.id(), "10.0.0." + member.id() + ":5432", 100),
                PrimaryLeaseSimulation.SYSTEM_ID,
                0,
                UserData.PRESENT,
                role,
                promised,
                role == Role.STANDBY,
                true,
                new WalEnd(timeline, POSITION),
                Upstream.NONE,
                new Serving(0, 0, 0, role == Role.PRIMARY, Map.of()));
        final int number = ++reports;
        final int sender = starts;
        final long sent = member.nanos();
        reportedTo = member.leader();
        waitingUntil = sent + ELECTION_MILLIS * MS;
        final SimulatedFailover receiver = cluster.server(reportedTo);
        final Runnable receive = () -> {
            final Optional<LeaderView> answer = receiver.answer(own);
            if (sender == member.starts()
                    && !member.deliver(receiver.member, () -> answered(number, own, sent, answer))) {
                lost(number);
            }
        };
        if (!receiver.member.deliver(member, receive)) {
            lost(number);
        }
    }

    private void lost(int number) {
        if (number == reports && cluster.noticesLoss()) {
            waitingUntil = 0;
        }
    }

    /** Only a member with the leader lease answers. */
    private Optional<LeaderView> answer(ServerReport report) {
        followRestart();
        final long remaining = member.lease().remainingNanos(member.nanos());
        if (remaining == 0) {
            return Optional.empty();
        }
        final long limit = mutation == Mutation.OUTLAST_LEADER_LEASE ? Long.MAX_VALUE : remaining;
        final LeaderView answer =
                leader.received(report, false, member.applied(cluster.initial()), cluster.nodes(), limit);
        if (mutation == Mutation.REFUSAL_SKIPS_LEASE && answer.leaseNanos() > 0) {
            return Optional.of(new LeaderView(
                    remaining,
                    answer.version(),
                    answer.served(),
                    answer.oldest(),
                    answer.unarchived(),
                    answer.obstacle(),
                    answer.mayRestart(),
                    answer.servers(),
                    answer.states(),
                    FlushedWal.NONE));
        }
        return Optional.of(answer);
    }

    /** The answer to a canceled report can renew the lease too, because it can already be in progress. */
    private void answered(int number, ServerReport own, long sent, Optional<LeaderView> answer) {
        if (number == reports) {
            waitingUntil = 0;
            view = answer.orElse(view);
        }
        final long granted = answer.map(LeaderView::leaseNanos).orElse(0L);
        if (granted > 0 && role == Role.PRIMARY && own.leads(timeline)) {
            leaseUntilNanos = Math.max(
                    leaseUntilNanos, (mutation == Mutation.COUNT_FROM_ANSWER ? member.nanos() : sent) + granted);
            cluster.checkLeases();
        }
    }

    private void coordinate(FailoverState state) {
        final LeaderLease lease = member.lease();
        final long held = lease.heldTerm(member.nanos());
        if (held == 0) {
            return;
        }
        final Optional<FailoverState> next =
                leader.next(state, cluster.nodes(), held, lease.grantedUntilNanos(), lease.failedLeader());
        if (state.version() < proposedVersion && member.nanos() < proposingUntil) {
            return;
        }
        if (next.isPresent()) {
            propose(next.get());
        } else if (state.lastOutageUnknown() && view.served() && view.version() == state.version()) {
            propose(state.withOutage(0));
        }
    }

    /** A proposal can be delayed, so that it reaches a later leader. */
    private void propose(FailoverState change) {
        proposedVersion = change.version();
        proposingUntil = member.nanos() + PROPOSAL;
        simulation.at(
                simulation.now()
                        + (simulation.happens(0.2) ? simulation.random().nextLong(4 * PROPOSAL) : 0),
                () -> {
                    if (member.leader() != 0) {
                        final SimulatedMember receiver = cluster.server(member.leader()).member;
                        receiver.deliver(member, () -> receiver.propose(change));
                    }
                });
    }
}
