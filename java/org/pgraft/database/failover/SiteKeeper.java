package org.pgraft.database.failover;

import java.util.Arrays;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.LeaderView;
import org.pgraft.database.rules.PrimaryDecision.Cluster;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.database.rules.SiteReport;
import org.pgraft.database.sites.VoteDecision;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reports the site of this member. On the leader, it carries out the steps of {@link VoteDecision}.
 *
 * <p>Threads: that of {@link FailoverService}. Any thread may call {@link #answered}.
 */
final class SiteKeeper {
    private static final Logger LOG = LoggerFactory.getLogger(SiteKeeper.class);

    /** A switch to another site that takes longer is canceled. Its switchover alone can take 90 seconds. */
    private static final long SWITCH_NANOS = TimeUnit.MINUTES.toNanos(3);

    /** The pause after a step that has failed. */
    private static final long RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

    /** The shortest of so many round trips counts, because a busy machine delays some of them. */
    private static final int ROUND_TRIPS = 32;

    /** After a start, the engine loads and compiles code, and the server catches up. That delays all round trips. */
    private static final long WARM_UP_NANOS = TimeUnit.SECONDS.toNanos(30);

    private final RoundContext context;
    private final ClusterAccess group;
    private final long startNanos;

    /** The monitor of this array guards it and {@link #answers}. */
    private final long[] roundTripNanos = new long[ROUND_TRIPS];

    private long answers;
    private volatile boolean cold = true;
    private CompletableFuture<Boolean> step = CompletableFuture.completedFuture(true);
    private long stepNanos;

    /** The site that shall take over, and when this node has first seen the order. */
    private String target = "";

    private long targetNanos;

    SiteKeeper(RoundContext context) {
        this.context = context;
        this.group = context.group();
        this.startNanos = context.clock().nanos();
    }

    /** Called when the leader has answered a report. */
    void answered(LeaderView answer, long waitedNanos) {
        if (cold && answer.served()) {
            cold = false;
            context.machine().boot().renew().run();
        }
        synchronized (roundTripNanos) {
            roundTripNanos[(int) (answers++ % ROUND_TRIPS)] = waitedNanos;
        }
    }

    /** Returns the server of this node with its site, and without a priority while it has no vote. */
    ServerReport.Member describe() {
        final ServerReport.Member self = context.options().self();
        final long shortest;
        synchronized (roundTripNanos) {
            shortest = Arrays.stream(roundTripNanos)
                    .filter(nanos -> nanos > 0)
                    .min()
                    .orElse(0);
        }
        final ServerReport.Member member = self.with(new SiteReport(
                context.options().settings().site(),
                context.options().settings().siteReadOnly(),
                context.options().rules().mayLead(self.priority()),
                cold,
                context.machine().boot().differs(),
                context.server().maintenance().isConfigured(),
                (int) TimeUnit.NANOSECONDS.toMillis(shortest),
                context.clock().nanos() - startNanos < WARM_UP_NANOS,
                context.machine().connections().results()));
        return group.isLearner(self.node()) ? member.asLearner() : member;
    }

    /** Called in each round, on any node. */
    void see(FailoverState state, long now) {
        if (!target.equals(state.orders().sites().target())) {
            target = state.orders().sites().target();
            targetNanos = now;
        }
    }

    /** As the leader: takes the next step. Returns whether there is more to do. */
    boolean lead(FailoverState state, Cluster cluster, long now) {
        if (!target.isEmpty()
                && now - targetNanos > SWITCH_NANOS
                && state.orders().successor() == 0) {
            LOG.warn("canceling the switch to site {}, because it takes too long", target);
            context.known()
                    .propose(state.withOrders(
                            state.orders().with(state.orders().sites().withTarget(""))));
            return true;
        }
        if (!step.isDone()
                || (!step.join() && now - stepNanos < RETRY_NANOS)
                || group.members().isEmpty()) {
            return true;
        }
        final Optional<VoteDecision.Step> next =
                new VoteDecision(context.options().rules(), state, cluster, group.voters()).next();
        next.ifPresent(found -> take(found, state, now));
        return next.isPresent();
    }

    private void take(VoteDecision.Step next, FailoverState state, long now) {
        if (next instanceof VoteDecision.Change change) {
            context.known().propose(change.next());
        } else if (next instanceof VoteDecision.Vote vote) {
            stepNanos = now;
            if (vote.node() == context.self()) {
                group.transferLeadership(state.primary());
                step = CompletableFuture.completedFuture(false);
            } else {
                step = group.setVote(vote.node(), vote.wanted());
                step.thenRun(context.rounds()::request);
            }
        }
    }
}
