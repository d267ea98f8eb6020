package org.pgraft.database.sites;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.pgraft.database.health.Replay.Stall;
import org.pgraft.database.rules.Cutover;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.Orders;
import org.pgraft.database.rules.PrimaryDecision.Cluster;
import org.pgraft.database.rules.ReplayLag;
import org.pgraft.database.rules.Rules;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.database.rules.Sites;
import org.pgraft.node.settings.FailoverSettings;
import org.pgraft.shared.health.ServerState;

/**
 * Decides which members vote: those of the active site. The leader takes one step at a time, and only while a primary
 * serves clients. Each step follows from the state and the reports, so any later leader continues.
 *
 * <p>A planned switch to another site has these steps:
 *
 * <ol>
 *   <li>Members of the target get votes. The active site keeps its majority, so commits do not wait for the target.
 *   <li>A switchover makes one of them the primary.
 *   <li>The other members of the target get votes, and count for commits. The order then ends.
 *   <li>The primary no longer counts the old site, and its members lose their votes.
 * </ol>
 *
 * <p>Immutable; any thread.
 *
 * @param voters the members with a vote
 */
public record VoteDecision(Rules rules, FailoverState state, Cluster cluster, Set<Integer> voters) {
    /** Two voters are worse than one, because the cluster needs both. */
    private static final int VOTERS_MIN = 3;

    /** What the leader shall do. */
    public sealed interface Step {}

    /** Proposes the next state. */
    public record Change(FailoverState next) implements Step {}

    /** Gives a member a vote, or takes it. */
    public record Vote(int node, boolean wanted) implements Step {}

    /** Returns the next step, if there is one. */
    public Optional<Step> next() {
        final Orders orders = state.orders();
        final ServerReport primary = cluster.reports().get(state.primary());
        if (primary == null
                || cluster.primaryExpired()
                || !primary.leads(state.epoch())
                || !primary.serving().admitted()
                || orders.successor() != 0
                || isPausingClients(orders.cutover().phase())) {
            return Optional.empty();
        }
        final Orders seen = orders.with(sites().seen(cluster.members(), voters, cluster.reports()))
                .with(orders.recovery().among(cluster.members()));
        if (!seen.equals(orders)) {
            return change(seen);
        }
        if (sites().target().isEmpty()) {
            return admit().or(this::demote);
        }
        return sites().target().equals(state.activeSite()) ? finishSwitch() : beginSwitch();
    }

    /** A cutover has chosen its servers among the voters. */
    private static boolean isPausingClients(Cutover.Phase phase) {
        return phase.compareTo(Cutover.Phase.FLUSHING) >= 0 && phase.compareTo(Cutover.Phase.FINISHING) < 0;
    }

    private Sites sites() {
        return state.orders().sites();
    }

    private Optional<Step> change(Orders orders) {
        return Optional.of(new Change(state.withOrders(orders)));
    }

    private Optional<Step> beginSwitch() {
        final String target = sites().target();
        final List<Integer> there = votersAt(target);
        final List<ServerReport> candidates = there.stream()
                .map(cluster.reports()::get)
                .filter(server -> server != null && server.member().site().mayLead() && isReady(server))
                .toList();
        // A majority must remain while the old primary restarts.
        final boolean needsVoter = candidates.isEmpty()
                || there.size() < votersAt(state.activeSite()).size() - 1
                || voters.size() < VOTERS_MIN;
        final Optional<Step> promotion = needsVoter ? promote(target) : Optional.empty();
        if (promotion.isPresent() || !candidates.stream().allMatch(this::counts)) {
            return promotion;
        }
        return candidates.stream()
                .max(Comparator.comparing(
                                (ServerReport server) -> server.replay().stall() == Stall.NONE)
                        .thenComparingInt(server -> server.member().priority())
                        .thenComparingInt(server -> -server.node()))
                .flatMap(successor -> change(state.orders().withSuccessor(successor.node(), false)));
    }

    /** The old site counts for commits until the new one does. Otherwise some commits would be on one server only. */
    private Optional<Step> finishSwitch() {
        final String site = state.activeSite();
        final boolean counting = votersAt(site).stream()
                .map(cluster.reports()::get)
                .filter(server -> server != null && server.member().site().mayLead() && isReady(server))
                .allMatch(this::counts);
        return promote(site)
                .or(() -> counting ? change(state.orders().with(sites().withTarget(""))) : Optional.empty());
    }

    /** Whether a voter knows of its vote, and has the commits from now on. */
    private boolean counts(ServerReport server) {
        return rules.mayLead(server.member().priority())
                && (state.lossMax() != FailoverSettings.NO_LOSS || state.isSynchronous(server.node()));
    }

    /** The learners of a site that could vote, the best first. */
    private List<ServerReport> readyLearners(String site) {
        return cluster.reports().values().stream()
                .filter(server -> cluster.members().contains(server.node()) && !voters.contains(server.node()))
                .filter(server -> sites().of(server.node()).equals(site) && isReady(server))
                .sorted(Comparator.comparing(
                                (ServerReport server) -> !server.member().site().mayLead())
                        .thenComparingInt(ServerReport::node))
                .toList();
    }

    /** {@link SiteSwitch} has checked the connections of a site that takes over. */
    private Optional<Step> promote(String site) {
        return readyLearners(site).stream().findFirst().map(server -> new Vote(server.node(), true));
    }

    /** A new voter that cannot reach another one would be of no use in the first failure. */
    private Optional<Step> admit() {
        final List<ServerReport> learners = readyLearners(state.activeSite());
        final List<ServerReport> admitted = new ArrayList<>();
        final List<ServerReport> working = new ArrayList<>(votersAt(state.activeSite()).stream()
                .map(cluster.reports()::get)
                .filter(server -> server != null && server.condition().state().works())
                .toList());
        for (ServerReport learner : learners) {
            if (working.stream().allMatch(other -> connects(learner, other) && connects(other, learner))) {
                admitted.add(learner);
                working.add(learner);
            }
        }
        return votersAt(state.activeSite()).size() + admitted.size() >= VOTERS_MIN
                ? admitted.stream().findFirst().map(server -> new Vote(server.node(), true))
                : Optional.empty();
    }

    private static boolean connects(ServerReport from, ServerReport to) {
        return from.member().site().connections().getOrDefault(to.node(), false);
    }

    /**
     * Members that do not work go first, because each step needs a majority of the remaining voters. The last report of
     * an old primary is still recent while it restarts.
     */
    private Optional<Step> demote() {
        return voters.stream()
                .filter(node -> state.isPassive(node) && rules.mayLoseVote(state.quorums(), node))
                .min(Comparator.<Integer, Boolean>comparing(
                                node -> cluster.reports().containsKey(node)
                                        && isReady(cluster.reports().get(node)))
                        .thenComparing(Comparator.reverseOrder()))
                .map(node -> new Vote(node, false));
    }

    private List<Integer> votersAt(String site) {
        return voters.stream().filter(node -> sites().of(node).equals(site)).toList();
    }

    private boolean isReady(ServerReport server) {
        return isReady(server, state, cluster);
    }

    /** Whether a member needs no restart, and would not delay commits. */
    public static boolean isReady(ServerReport server, FailoverState state, Cluster cluster) {
        final ServerState does = server.condition().state();
        if (!server.member().site().configured()) {
            return false;
        }
        if (does == ServerState.VOTING || does == ServerState.DELAYED) {
            return true;
        }
        final ServerReport primary = cluster.reports().get(state.primary());
        return does == ServerState.STREAMING
                && server.promotable()
                && !state.orders().copies().contains(server.node())
                && primary.serving().standbys().containsKey(server.node())
                && !ReplayLag.isFar(server.flushed().position(), primary.end().position());
    }
}
