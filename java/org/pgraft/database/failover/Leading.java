package org.pgraft.database.failover;

import java.util.Optional;
import org.pgraft.consensus.lease.LeaderLease;
import org.pgraft.database.leader.FailoverLeader;
import org.pgraft.database.leader.LeaderPlacement;
import org.pgraft.database.leader.OutageMeter;
import org.pgraft.database.leader.SiteLags;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.node.runtime.BootClock;

/**
 * The last phase of a round. On the leader, it elects the primary with {@link FailoverLeader}, chooses the voters, and
 * moves the leadership to the primary. Each other node remembers what it would need as the next leader.
 *
 * <p>Threads: that of the rounds. Any thread may call {@link #knowsServers}.
 */
final class Leading {
    private final RoundContext context;
    private final ClusterAccess group;
    private final ClusterKnowledge known;
    private final LeaderLease lease;
    private final BootClock clock;
    private final FailoverLeader leader;
    private final SiteKeeper sites;
    private final SiteLags lags;
    private final LeaderPlacement placement;
    private final OutageMeter outages = new OutageMeter();

    Leading(RoundContext context, FailoverLeader leader, SiteKeeper sites, SiteLags lags) {
        this.context = context;
        this.group = context.group();
        this.known = context.known();
        this.lease = group.lease();
        this.clock = context.clock();
        this.leader = leader;
        this.sites = sites;
        this.lags = lags;
        placement = new LeaderPlacement(context.self(), group::slowDisks, group::transferLeadership);
    }

    /** Called before this node reports, because as the leader it answers that report with this knowledge. */
    void remember(Observation seen) {
        sites.see(seen.state(), clock.nanos());
        lags.see(seen.state(), seen.view(), clock.nanos());
        outages.see(seen.view(), seen.state(), group.heardNanos(clock.nanos()), clock.nanos());
        if (seen.standing() == Observation.Standing.CURRENT) {
            leader.learn(seen.state(), seen.view());
        }
    }

    /** Uses the latest answer, because the leader has just answered its own report. */
    void lead(Observation seen) {
        final FailoverState state = seen.state();
        final long now = clock.nanos();
        final long term = lease.heldTerm(now);
        if (term != 0 && !awaitsArchive(state)) {
            elect(state, term, now);
            followPrimary(seen.own(), state, now);
        }
        if (knowsServers()) {
            leader.servers(state, group.members(), group::silence);
        } else if (lease.heldNanos(clock.nanos()) == 0) {
            leader.follow(known.view());
        }
    }

    /** The timeline of the first primary can be in the archive already, for example after a restore. */
    private boolean awaitsArchive(FailoverState state) {
        return (state.epoch() == 0 || state.isRecovering())
                && !context.machine().archive().hasSearched();
    }

    private void elect(FailoverState state, long term, long now) {
        if (known.view().served() && state.primary() != context.self()) {
            // The primary gets only what is left of this lease. That must last for two round trips to it.
            lease.renewEarly();
        }
        leader.archived(context.machine().archive().latest());
        final Optional<FailoverState> next =
                leader.next(state, group.members(), term, lease.grantedUntilNanos(), lease.failedLeader());
        if (next.isPresent()) {
            known.propose(next.get());
            return;
        }
        if (state.lastOutageUnknown()) {
            outages.before(state.epoch()).ifPresent(millis -> known.propose(state.withOutage(millis)));
        }
        if (known.view().served() && knowsServers() && sites.lead(state, leader.cluster(state, group.members()), now)) {
            context.rounds().changed();
        }
    }

    private void followPrimary(ServerReport own, FailoverState state, long now) {
        // A former primary that hangs cannot restart as a standby.
        final boolean hangs = !own.serving().fault().allowsReads();
        final boolean settled =
                known.view().served() && !state.orders().cutover().phase().isFrozen();
        if (settled
                && (context.options().self().isWitness()
                        || context.server().isDelayed()
                        || own.upstream().receiving()
                        || hangs
                        || state.origin().supersedes(own))) {
            placement.follow(state, lease.heldNanos(now), now);
        }
    }

    /** Whether this node is the leader and knows which servers respond. */
    boolean knowsServers() {
        return leader.knowsServers(group.members(), lease.heldNanos(clock.nanos()));
    }
}
