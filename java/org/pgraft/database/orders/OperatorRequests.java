package org.pgraft.database.orders;

import static org.pgraft.node.protocol.PgraftException.refused;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.BiFunction;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import org.pgraft.database.health.Obstacle;
import org.pgraft.database.health.Replay.Stall;
import org.pgraft.database.health.requirements.Lacks;
import org.pgraft.database.rules.ColdStart;
import org.pgraft.database.rules.Cutover;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.Orders;
import org.pgraft.database.rules.Orders.Mode;
import org.pgraft.database.rules.PrimaryDecision.Cluster;
import org.pgraft.database.rules.ReplacedFiles;
import org.pgraft.database.rules.ReplayLag;
import org.pgraft.database.rules.RestartDecision;
import org.pgraft.database.rules.RollingRestart;
import org.pgraft.database.rules.Rules;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.database.rules.ServerReport.Fault;
import org.pgraft.database.rules.ServerReport.Role;
import org.pgraft.node.protocol.FailoverRequest.Kind;
import org.pgraft.node.protocol.FailoverRequest.Order;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.SqlState;
import org.pgraft.node.settings.FailoverSettings;

/**
 * Decides whether the leader carries out what an operator orders, and chooses the server if the operator does not.
 *
 * <p>Immutable; any thread.
 *
 * @param names the names of the nodes
 * @param noPrimary explains why there is no primary, for the detail of an error
 */
public record OperatorRequests(
        Rules rules, IntFunction<String> names, BiFunction<FailoverState, Cluster, Obstacle> noPrimary) {
    private static final String SEE_STATUS = "See pgraft status, or SELECT * FROM pgraft.failover_status.";

    /**
     * An accepted order.
     *
     * @param node the server that the order names or that was chosen, 0 for none
     * @param warning what the operator must know about it; empty for nothing
     */
    public record Accepted(Orders orders, int node, String warning) {
        /** An order without a warning. */
        public Accepted(Orders orders, int node) {
            this(orders, node, "");
        }
    }

    /**
     * Checks an order.
     *
     * @throws PgraftException if it is refused, with the reason
     */
    public Accepted check(Order order, FailoverState state, Cluster cluster, Set<Integer> voters)
            throws PgraftException {
        final Orders orders = state.orders();
        if (orders.cutover().phase().isFrozen() || orders.cutover().phase() == Cutover.Phase.FLUSHING) {
            throw refused(
                    "the " + orders.cutover().kind().word() + " is in progress",
                    "",
                    "Retry when it has finished, or run "
                            + orders.cutover().kind().cancelCommand() + ".");
        }
        return switch (order.kind()) {
            case PAUSE -> new Accepted(pause(orders), 0);
            case RESUME -> new Accepted(resume(orders), 0);
            case DISABLE -> new Accepted(withoutPlans(orders.withMode(Mode.DISABLED)), 0);
            case SWITCHOVER -> switchover(order.server(), order.acceptLoss(), state, cluster);
            case SWITCH_SITE -> throw new IllegalArgumentException("SiteSwitch checks this order");
            case FAILOVER, FORCE_FAILOVER -> failover(order, state, cluster);
            case COPY -> copy(member(order.server(), cluster, names), state, cluster);
            case DELETE_AND_COPY -> deleteAndCopy(member(order.server(), cluster, names), state, cluster);
            case RESTART -> new Accepted(restart(false, order.acceptLoss(), state, cluster, voters), 0);
            case RESTART_PENDING -> new Accepted(restart(true, order.acceptLoss(), state, cluster, voters), 0);
            case CANCEL_RESTART ->
                new Accepted(RestartDecision.end(state, orders.restart().canceled()), 0);
        };
    }

    /* ---------- pause ---------- */

    private static Orders pause(Orders orders) throws PgraftException {
        return switch (orders.mode()) {
            case ACTIVE -> withoutPlans(orders.withMode(Mode.PAUSED));
            case PAUSED, DISABLED -> orders;
            case RESUMING ->
                throw refused(
                        "failover is being resumed", "The primary has not responded yet.", "Retry in a few seconds.");
        };
    }

    /** Cancels a switchover and a rolling restart. */
    private static Orders withoutPlans(Orders orders) {
        return orders.with(orders.sites().withTarget(""))
                .withSuccessor(0, false)
                .withRestart(orders.restart().canceled());
    }

    private static Orders resume(Orders orders) {
        return orders.withMode(
                orders.mode() == Mode.DISABLED || orders.mode() == Mode.RESUMING ? Mode.RESUMING : Mode.ACTIVE);
    }

    /* ---------- switchover ---------- */

    private Accepted switchover(String target, boolean acceptSlotLoss, FailoverState state, Cluster cluster)
            throws PgraftException {
        final Orders orders = state.orders();
        final int named = target.isEmpty() ? 0 : member(target, cluster, names);
        requirePrimary(state, cluster, "Use pgraft_failover() if no server takes over.");
        if (orders.paused()) {
            throw refused("failover is paused", "", "Run SELECT pgraft_failover_resume() before a switchover.");
        }
        if (named == state.primary()) {
            throw refused("server \"" + target + "\" is already the primary", "", "");
        }
        final int pending = orders.successor();
        if (pending != 0 && named != 0 && named != pending) {
            throw refused(
                    "a switchover to server \"" + names.apply(pending) + "\" is in progress",
                    "",
                    "Retry when it has finished. It is canceled if it takes too long.");
        }
        if (pending != 0) {
            return new Accepted(orders, pending);
        }
        if (named != 0) {
            final Optional<String> obstacle = obstacle(named, state, cluster);
            if (obstacle.isPresent()) {
                throw refused("server \"" + target + "\" cannot take over", "It " + obstacle.get() + ".", SEE_STATUS);
            }
        }
        final int successor = named != 0 ? named : successor(state, cluster);
        new SlotLoss(cluster.reports().get(state.primary()), ("pgraft switchover " + target).strip(), acceptSlotLoss)
                .requireCopies(cluster.reports().get(successor), names.apply(successor));
        return new Accepted(orders.withSuccessor(successor, false), successor);
    }

    /**
     * The standby with the highest priority, or the most advanced one of them. The primary sends all WAL before it
     * stops. A standby whose replay is far behind or stalled, or that lacks a locale or a library, is the last choice.
     */
    private int successor(FailoverState state, Cluster cluster) throws PgraftException {
        final List<ServerReport> ready = new ArrayList<>();
        final List<String> others = new ArrayList<>();
        for (int node : cluster.members().stream()
                .filter(member -> member != state.primary())
                .sorted()
                .toList()) {
            obstacle(node, state, cluster)
                    .ifPresentOrElse(
                            reason -> others.add("Server \"" + names.apply(node) + "\" " + reason + "."),
                            () -> ready.add(cluster.reports().get(node)));
        }
        final long end = cluster.reports().get(state.primary()).end().position();
        return ready.stream()
                .max(Comparator.comparing((ServerReport server) ->
                                !ReplayLag.isFar(server.end().position(), end))
                        .thenComparing(server -> server.replay().stall() == Stall.NONE)
                        .thenComparing(server -> server.serving().lacks(), Lacks.PREFERENCE)
                        .thenComparing(server -> server.slots()
                                .hasCopiesOf(
                                        cluster.reports().get(state.primary()).slots()))
                        .thenComparingInt(server -> server.member().priority())
                        .thenComparing(ServerReport::end)
                        .thenComparingInt(server -> -server.node()))
                .orElseThrow(() -> refused("no standby can take over", String.join(" ", others), SEE_STATUS))
                .node();
    }

    /** Why a server cannot take over from the primary, as a predicate; empty if it can. */
    private Optional<String> obstacle(int node, FailoverState state, Cluster cluster) {
        final ServerReport server = cluster.reports().get(node);
        final ServerReport primary = cluster.reports().get(state.primary());
        if (server == null) {
            return Optional.of("does not respond");
        }
        if (state.isPassive(node)) {
            return Optional.of("belongs to another site");
        }
        if (!rules.mayLead(server.member().priority())) {
            return Optional.of(server.member().isWitness() ? "is a witness" : "has pgraft.failover_priority 0");
        }
        if (server.serving().fault() != Fault.NONE) {
            return Optional.of(
                    "does not work: " + server.serving().fault().obstacle().cause());
        }
        if (server.hangs()) {
            return Optional.of("does not replay its WAL");
        }
        if (!server.promotable() || !primary.serving().standbys().containsKey(node)) {
            return Optional.of("does not stream from the primary");
        }
        if (server.outdated()) {
            return Optional.of("has not caught up since its files were replaced");
        }
        if (state.lossMax() == FailoverSettings.NO_LOSS
                && state.quorums().stream().noneMatch(quorum -> quorum.servers().contains(node))) {
            return Optional.of("does not count for commits yet");
        }
        final List<String> lacking =
                server.serving().lacks().beyond(primary.serving().lacks());
        if (!lacking.isEmpty()) {
            return Optional.of("lacks " + String.join(" and ", lacking) + ", which the databases need");
        }
        // Any role can block replay, so only the received WAL counts here. The primary continues until the successor
        // has caught up.
        final long lag = primary.end().position() - server.flushed().position();
        return ReplayLag.isFar(server.flushed().position(), primary.end().position())
                ? Optional.of("is " + (lag >> 20) + " MB behind the primary")
                : Optional.empty();
    }

    /* ---------- failover ---------- */

    private Accepted failover(Order order, FailoverState state, Cluster cluster) throws PgraftException {
        final int node = member(order.server(), cluster, names);
        final String name = names.apply(node);
        final ServerReport target = cluster.reports().get(node);
        if (state.epoch() == 0) {
            throw refused(
                    "there has not been a primary yet",
                    sentence(noPrimary.apply(state, cluster).cause()),
                    SEE_STATUS);
        }
        if (hasPrimary(state, cluster) && !hasRestartedCold(state, cluster)) {
            final String primary = "server \"" + names.apply(state.primary()) + "\"";
            throw cluster.reports().containsKey(state.primary())
                    ? refused(
                            primary + " is the primary",
                            "",
                            "To change it, run pgraft switchover " + order.server() + ".")
                    : refused(
                            primary + " may still be the primary",
                            "It does not respond, but its lease has not expired yet.",
                            "Retry in a few seconds.");
        }
        if (target == null) {
            throw refused(
                    "server \"" + name + "\" does not respond",
                    "",
                    "Start it, or choose another server. " + SEE_STATUS);
        }
        if (target.role() != Role.STANDBY
                || target.member().isWitness()
                || !target.promotable()
                || !state.isComparable(target)) {
            throw refused(
                    "server \"" + name + "\" cannot become the primary",
                    "It has no complete copy of the data.",
                    "Choose another server. " + SEE_STATUS);
        }
        if (target.hangs()) {
            throw refused(
                    "server \"" + name + "\" cannot become the primary",
                    "It does not replay its WAL.",
                    target.condition().obstacle().of(name).hint());
        }
        if (state.isPassive(node) && !rules.mayLead(target.member().priority())) {
            throw refused(
                    "server \"" + name + "\" cannot become the primary",
                    "It belongs to another site.",
                    "To continue there, stop the members of the active site, and run pgraft recover.");
        }
        if (!rules.mayLead(target.member().priority())) {
            throw refused(
                    "server \"" + name + "\" cannot become the primary",
                    "It has pgraft.failover_priority 0.",
                    "Set a higher value and restart the server, or choose another one.");
        }
        final LeastLoss loss = new LeastLoss(rules, state, cluster, names);
        if (!order.acceptLoss()) {
            requireSafe(target, state, cluster, loss);
        } else if (order.kind() != Kind.FORCE_FAILOVER) {
            requireLeastLoss(target, loss);
        }
        final Orders orders = state.orders().withSuccessor(node, order.acceptLoss());
        final String warning =
                order.acceptLoss() ? loss.unanswered(target, false).orElse("") : "";
        // The operator has decided that no other site has taken over.
        return new Accepted(orders.with(orders.sites().withWaived(true)), node, warning);
    }

    /** The operator accepts the loss of what the missing servers have, and may not know of other copies. */
    private void requireLeastLoss(ServerReport target, LeastLoss loss) throws PgraftException {
        final String server = "server \"" + names.apply(target.node()) + "\"";
        final Optional<String> awaited = loss.awaited(target);
        if (awaited.isPresent()) {
            throw new PgraftException(
                    SqlState.NOT_ACCEPTED,
                    "it is not known yet whether " + server + " has the most WAL",
                    "The reason is that " + awaited.get() + ".",
                    "Retry in a few seconds. If you cannot wait, add --force, or force => true.");
        }
        final Optional<Obstacle> better = loss.betterThan(target);
        if (better.isPresent()) {
            throw refused(
                    server + " lacks commits that can still be saved",
                    "Another copy exists: " + better.get().cause()
                            + loss.unanswered(target, false)
                                    .map(clause -> "; " + clause)
                                    .orElse("")
                            + ".",
                    better.get().hint() + " To lose them nevertheless, add --force, or force => true.");
        }
    }

    /** No election has begun then, so the state still names the last primary. */
    private boolean hasRestartedCold(FailoverState state, Cluster cluster) {
        final ServerReport last = cluster.reports().get(state.primary());
        return last != null
                && last.role() == Role.STANDBY
                && !ColdStart.awaited(rules, state, cluster).isEmpty();
    }

    /** Without the acceptance of a loss, only a server with all acknowledged commits may become the primary. */
    private void requireSafe(ServerReport target, FailoverState state, Cluster cluster, LeastLoss loss)
            throws PgraftException {
        final String name = names.apply(target.node());
        final String accept = loss.advice(best -> "If the others are lost, run " + LeastLoss.statement(best))
                .orElseThrow();
        if (target.outdated()) {
            throw refused(
                    "server \"" + name + "\" may lack acknowledged commits",
                    "Its files are older than the WAL that it had confirmed.",
                    "Choose another server. " + accept);
        }
        final Map<Integer, ServerReport> counted = cluster.reports().entrySet().stream()
                .filter(server -> state.quorums().stream()
                        .anyMatch(quorum -> quorum.servers().contains(server.getKey())))
                .filter(server -> state.isComparable(server.getValue())
                        && !server.getValue().outdated())
                .collect(Collectors.toMap(Map.Entry::getKey, Map.Entry::getValue));
        if (!rules.mayGrant(state.quorums(), counted.keySet())) {
            final String missing = state.quorums().stream()
                    .flatMap(quorum -> quorum.servers().stream())
                    .distinct()
                    .filter(server -> !counted.containsKey(server))
                    .sorted()
                    .map(names::apply)
                    .collect(Collectors.joining(", "));
            throw refused(
                    "server \"" + name + "\" may lack acknowledged commits",
                    "These servers may have more, but do not respond"
                            + (cluster.reports().values().stream().anyMatch(ServerReport::outdated)
                                    ? ", or have older files than before: "
                                    : ": ")
                            + missing + ".",
                    "Start enough of them. A primary is then elected automatically. " + accept);
        }
        final Optional<ServerReport> ahead = counted.values().stream()
                .filter(server -> !rules.isAsAdvanced(target.end(), server.end()))
                .findFirst();
        if (ahead.isPresent() || !counted.containsKey(target.node())) {
            throw refused(
                    "server \"" + name + "\" may lack acknowledged commits",
                    ahead.map(server -> "Server \"" + names.apply(server.node()) + "\" has more data.")
                            .orElse("It did not confirm commits before the primary was lost."),
                    "Choose a server with more data. " + accept);
        }
        if (state.orders().paused()) {
            throw refused(
                    "failover is paused",
                    "",
                    state.orders().mode() == Mode.PAUSED
                            ? "Run SELECT pgraft_failover_resume(). A primary is then elected automatically."
                            : "Failover was disabled, so the last primary may run without pgraft. Start it with"
                                    + " pgraft. "
                                    + accept);
        }
    }

    /* ---------- copy ---------- */

    private Accepted copy(int node, FailoverState state, Cluster cluster) throws PgraftException {
        requirePrimary(state, cluster, "Retry when there is a primary from which the server can copy.");
        if (node == state.primary()) {
            throw refused(
                    "server \"" + names.apply(node) + "\" is the primary",
                    "Its data cannot be replaced by a copy of the primary.",
                    "Use pgraft_switchover() first.");
        }
        final ServerReport server = cluster.reports().get(node);
        if (server != null && server.member().isWitness()) {
            throw refused("server \"" + names.apply(node) + "\" is a witness", "It has no copy of the data.", "");
        }
        new MemberRemoval(rules, state, cluster, names).checkRollback(node);
        return new Accepted(state.orders().withCopy(node, true), node);
    }

    /** The files can be given up only if the primary has all of their commits, and can be copied now. */
    private Accepted deleteAndCopy(int node, FailoverState state, Cluster cluster) throws PgraftException {
        final Orders orders = copy(node, state, cluster).orders();
        final String name = names.apply(node);
        final ServerReport primary = cluster.reports().get(state.primary());
        if (!primary.leads(state.epoch())
                || !primary.serving().admitted()
                || primary.serving().fault() != ServerReport.Fault.NONE) {
            throw refused(
                    "the primary does not work",
                    "The files of server \"" + name + "\" may still be needed.",
                    "Retry when the primary serves clients. " + SEE_STATUS);
        }
        final ServerReport server = cluster.reports().get(node);
        final String risk = "server \"" + name + "\" may have commits that the primary lacks";
        if (server == null) {
            throw refused(risk, "It does not respond.", "Start it, and retry.");
        }
        if (!ReplacedFiles.end(state, server)
                .map(end -> ReplacedFiles.mayDelete(state, end))
                .orElse(true)) {
            throw refused(
                    risk,
                    "Its files are not known to be a part of the primary's history.",
                    "Free disk space on " + name + ", and run pgraft reinit " + name + ", which keeps its files. Or"
                            + " stop it, move its data directory to another disk, and continue with \"The data"
                            + " directory was deleted\" in docs/how-to/repair-a-server.md.");
        }
        return new Accepted(orders.withDeletion(node), node);
    }

    /* ---------- rolling restart ---------- */

    /** A member that is down needs no restart. It gets the configuration when it starts. */
    private Orders restart(
            boolean pendingOnly, boolean acceptSlotLoss, FailoverState state, Cluster cluster, Set<Integer> voters)
            throws PgraftException {
        if (state.orders().restart().isActive()) {
            return state.orders().withRestart(state.orders().restart().withSlotLoss(acceptSlotLoss));
        }
        requirePrimary(state, cluster, "Retry when there is a primary.");
        if (state.orders().paused()) {
            throw refused("failover is paused", "", "Run SELECT pgraft_failover_resume() before a rolling restart.");
        }
        if (!state.orders().sites().target().isEmpty()) {
            throw refused("a switch to another site is in progress", "", "Retry when it has finished.");
        }
        final Set<Integer> running = cluster.members().stream()
                .filter(cluster.reports()::containsKey)
                .collect(Collectors.toSet());
        if (!RestartDecision.canSpare(state.primary(), voters, running::contains)) {
            final String missing = voters.stream()
                    .filter(node -> !running.contains(node))
                    .sorted()
                    .map(names::apply)
                    .collect(Collectors.joining(", "));
            throw refused(
                    "a restart would cost the cluster its majority",
                    missing.isEmpty()
                            ? "Only two members have a vote."
                            : "These members do not respond: " + missing + ".",
                    missing.isEmpty() ? "Add a third member, which can be a witness." : "Start them first.");
        }
        SlotLoss.checkRestart(pendingOnly, acceptSlotLoss, state, cluster, voters);
        return state.orders()
                .withRestart(RollingRestart.begin(state.version() + 1, pendingOnly, running)
                        .withSlotLoss(acceptSlotLoss));
    }

    /* ---------- common checks ---------- */

    private static boolean hasPrimary(FailoverState state, Cluster cluster) {
        return state.primary() != 0 && !cluster.primaryExpired();
    }

    private void requirePrimary(FailoverState state, Cluster cluster, String hint) throws PgraftException {
        if (!hasPrimary(state, cluster) || !cluster.reports().containsKey(state.primary())) {
            throw refused(
                    "there is no primary",
                    sentence(noPrimary.apply(state, cluster).cause()),
                    hint);
        }
    }

    /** Returns the id of the member with a name or an id. */
    public static int member(String name, Cluster cluster, IntFunction<String> names) throws PgraftException {
        return cluster.members().stream()
                .filter(node -> names.apply(node).equals(name))
                .findFirst()
                .or(() -> cluster.members().stream()
                        .filter(node -> Integer.toString(node).equals(name))
                        .findFirst())
                .orElseThrow(() -> new PgraftException(
                        SqlState.NO_SUCH_OBJECT,
                        "server \"" + name + "\" is not a member of the cluster",
                        "",
                        "The members are "
                                + cluster.members().stream()
                                        .sorted()
                                        .map(names::apply)
                                        .collect(Collectors.joining(", "))
                                + "."));
    }

    private static String sentence(String text) {
        return text.isEmpty() ? "" : Character.toUpperCase(text.charAt(0)) + text.substring(1) + ".";
    }
}
