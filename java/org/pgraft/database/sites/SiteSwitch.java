package org.pgraft.database.sites;

import static org.pgraft.node.protocol.PgraftException.refused;

import java.util.List;
import java.util.Set;
import java.util.function.IntFunction;
import org.pgraft.database.orders.SlotLoss;
import org.pgraft.database.rules.Cutover;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.Orders;
import org.pgraft.database.rules.PrimaryDecision.Cluster;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.database.rules.SiteReport;
import org.pgraft.database.rules.Sites;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.SqlState;

/**
 * Checks the order to switch to another site, before anything changes. {@link VoteDecision} carries it out.
 *
 * <p>Immutable; any thread.
 *
 * @param names the names of the nodes
 */
public record SiteSwitch(
        FailoverState state, Cluster cluster, Set<Integer> voters, Limits limits, IntFunction<String> names) {
    /**
     * During the switch, the leader lease needs one round trip between the sites, and the primary lease another one.
     * The rest is for the time between two renewals.
     */
    private static final int ROUND_TRIPS_PER_LEASE = 3;

    private static final String SEE_STATUS = "See pgraft status.";

    /**
     * The settings of the leader.
     *
     * @param strict whether commits must be on more than one server
     */
    public record Limits(long leaseMillis, long electionMillis, boolean strict) {}

    /**
     * Returns the orders with this switch.
     *
     * @param acceptSlotLoss whether the next primary may lack logical slots
     * @throws PgraftException if it is refused, with the reason
     */
    public Orders to(String site, boolean acceptSlotLoss) throws PgraftException {
        final Orders orders = state.orders();
        final Sites sites = orders.sites();
        if (!sites.all().contains(site)) {
            throw new PgraftException(
                    SqlState.NO_SUCH_OBJECT,
                    "site \"" + site + "\" does not exist",
                    "",
                    "The sites are " + String.join(", ", sites.all()) + ".");
        }
        if (sites.target().equals(site)) {
            return orders;
        }
        requireCalm();
        if (site.equals(state.activeSite())) {
            throw refused("site \"" + site + "\" is already active", "", "");
        }
        if (sites.isReadOnly(site)) {
            throw refused(
                    "site \"" + site + "\" is read-only",
                    "",
                    "To let it take over, set pgraft.site_read_only = off on its members, and restart them.");
        }
        requireMajority();
        requireCandidates(site);
        requireSlots(site, acceptSlotLoss);
        requireTests(site);
        return orders.with(sites.withTarget(site));
    }

    private void requireCalm() throws PgraftException {
        final Orders orders = state.orders();
        if (cluster.primaryExpired() || !cluster.reports().containsKey(state.primary())) {
            throw refused("there is no primary", "", SEE_STATUS);
        }
        if (orders.paused()) {
            throw refused("failover is paused", "", "Run pgraft resume first.");
        }
        if (!orders.sites().target().isEmpty()
                || orders.successor() != 0
                || orders.restart().isActive()
                || orders.cutover().phase().compareTo(Cutover.Phase.DONE) < 0) {
            throw refused(
                    "a switchover, a restart, an upgrade or a restore is in progress",
                    "",
                    "Retry when it has finished.");
        }
    }

    /** A member gets a vote only if a majority responds without it. */
    private void requireMajority() throws PgraftException {
        final List<String> silent = voters.stream()
                .filter(node -> !cluster.reports().containsKey(node))
                .sorted()
                .map(names::apply)
                .toList();
        if (!silent.isEmpty() && voters.size() - silent.size() <= (voters.size() + 1) / 2) {
            throw refused(
                    "too few members of the active site respond",
                    "These do not: " + String.join(", ", silent) + ".",
                    "Start them, or remove them with pgraft remove.");
        }
    }

    private void requireCandidates(String site) throws PgraftException {
        final String message = "site \"" + site + "\" cannot take over";
        final ServerReport primary = cluster.reports().get(state.primary());
        int candidates = 0;
        for (int node : state.orders().sites().members(site).stream().sorted().toList()) {
            final String server = "Server \"" + names.apply(node) + "\" ";
            final ServerReport report = cluster.reports().get(node);
            if (report == null || !VoteDecision.isReady(report, state, cluster)) {
                throw refused(
                        message,
                        server + (report == null ? "does not respond." : "does not stream, or is far behind."),
                        "Wait until it streams, or remove it. " + SEE_STATUS);
            }
            final List<String> lacking =
                    report.serving().lacks().beyond(primary.serving().lacks());
            if (!lacking.isEmpty()) {
                throw refused(
                        message,
                        server + "lacks " + String.join(" and ", lacking) + ", which the databases need.",
                        SEE_STATUS);
            }
            requireConnections(message, report);
            requireTimeouts(server, report.member().site());
            candidates += report.member().site().mayLead() ? 1 : 0;
        }
        if (candidates == 0) {
            throw refused(
                    message,
                    "None of its servers may become the primary.",
                    "Set pgraft.failover_priority above 0 on one of them, and restart it.");
        }
        if (candidates == 1 && limits.strict()) {
            throw refused(
                    message,
                    "Its commits would be on one server only, but pgraft.durability is \"strict\".",
                    "Add a server to the site.");
        }
    }

    /** The successor is chosen later, so each server that can be chosen needs the slots. */
    private void requireSlots(String site, boolean acceptLoss) throws PgraftException {
        final SlotLoss loss =
                new SlotLoss(cluster.reports().get(state.primary()), "pgraft switchover --site " + site, acceptLoss);
        for (int node : state.orders().sites().members(site)) {
            final ServerReport server = cluster.reports().get(node);
            if (server.member().site().mayLead()) {
                loss.requireCopies(server, names.apply(node));
            }
        }
    }

    /** The old site must follow the new primary, and the new voters need each other. */
    private void requireConnections(String message, ServerReport target) throws PgraftException {
        for (ServerReport other : cluster.reports().values()) {
            if (Boolean.FALSE.equals(other.member().site().connections().get(target.node()))) {
                throw refused(
                        message,
                        "Server \"" + names.apply(other.node()) + "\" cannot connect to \"" + names.apply(target.node())
                                + "\".",
                        "Run pgraft doctor.");
            }
        }
    }

    /**
     * Members test their connections again after each start and each change of the primary. A standby that does not
     * stream tests nothing, so the switch does not wait for it.
     */
    private void requireTests(String site) throws PgraftException {
        final List<ServerReport> testing = cluster.reports().values().stream()
                .filter(server -> server.node() == state.primary() || VoteDecision.isReady(server, state, cluster))
                .toList();
        for (int target : state.orders().sites().members(site)) {
            for (ServerReport other : testing) {
                if (other.node() != target
                        && !other.member().site().connections().containsKey(target)) {
                    throw new PgraftException(
                            SqlState.NOT_ACCEPTED,
                            "the members are still testing their connections",
                            "Server \"" + names.apply(other.node()) + "\" has not tested its connection to \""
                                    + names.apply(target) + "\" yet.",
                            "Retry in a few seconds.");
                }
            }
        }
    }

    private void requireTimeouts(String server, SiteReport site) throws PgraftException {
        final long needed = ROUND_TRIPS_PER_LEASE * (long) site.roundTripMillis();
        if (needed <= limits.leaseMillis()) {
            return;
        }
        final String slow = "needs " + site.roundTripMillis() + " ms for a round trip to the leader.";
        if (site.warmingUp()) {
            throw new PgraftException(
                    SqlState.NOT_ACCEPTED,
                    "the distance between the sites is not known yet",
                    server + "has just started, and " + slow,
                    "Retry in a few seconds.");
        }
        throw refused(
                "pgraft.election_timeout is too short for the distance between the sites",
                server + slow,
                "Run pgraft config set pgraft.election_timeout=" + electionSeconds(needed) + "s, and pgraft restart.");
    }

    /** An election timeout that gives this lease, with a margin. */
    private long electionSeconds(long leaseMillis) {
        return Math.max(limits.electionMillis(), 4 * leaseMillis) / 1000 + 1;
    }
}
