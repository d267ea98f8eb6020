package org.pgraft.database.health.status;

import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.pgraft.database.health.Activity;
import org.pgraft.database.health.Obstacle;
import org.pgraft.database.orders.LeastLoss;
import org.pgraft.database.rules.CommitQuorum;
import org.pgraft.database.rules.ElectionResult;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.Orders;
import org.pgraft.database.rules.PrimaryDecision;
import org.pgraft.database.rules.PrimaryDecision.Cluster;
import org.pgraft.database.rules.Rules;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.database.rules.ServerReport.Role;
import org.pgraft.database.rules.ServerReport.UserData;
import org.pgraft.node.runtime.Errors;
import org.pgraft.node.settings.FailoverSettings;

/**
 * Puts into words why {@link PrimaryDecision} elects nobody. Without a Raft leader, see {@link NoLeader}. Immutable.
 */
public final class NoPrimary {
    private static final Obstacle REPLACED =
            new Obstacle("has no data of this cluster", "{server} copies the next primary.");
    private static final Obstacle PROMOTED =
            new Obstacle("was promoted without pgraft", "{server} follows the next primary.");
    private static final Obstacle OUTDATED = new Obstacle(
            "its files are older than the WAL that it had confirmed",
            "The files of {server} were restored from a backup or a snapshot. If its newer files still exist, stop it,"
                    + " put them back, and start it.");

    private final FailoverState state;
    private final Cluster cluster;
    private final IntFunction<String> names;
    private final LeastLoss loss;

    private NoPrimary(FailoverState state, Cluster cluster, IntFunction<String> names) {
        this.state = state;
        this.cluster = cluster;
        this.names = names;
        this.loss = new LeastLoss(new Rules(), state, cluster, names);
    }

    /**
     * Returns the reason; {@link Obstacle#NONE} if there is a primary, or if its lease has not expired yet.
     *
     * @param names the names of the nodes
     */
    public static Obstacle explain(
            PrimaryDecision decision, FailoverState state, Cluster cluster, IntFunction<String> names) {
        return new NoPrimary(state, cluster, names).explain(decision.next(state, cluster));
    }

    private Obstacle explain(ElectionResult result) {
        final List<Integer> missing = result.missing();
        final List<ServerReport> servers = result.servers();
        return switch (result.cause()) {
            case NONE -> Obstacle.NONE;
            case IN_PROGRESS ->
                new Obstacle(
                        state.epoch() == 0 ? "choosing the first primary" : "electing a primary",
                        "Wait a few seconds.");
            case MEMBERS_MISSING ->
                new Obstacle(
                        waitingFor(missing),
                        sentences(
                                hint(missing, missing.size()),
                                "A new cluster needs all of its members once, with pgraft.failover = on."));
            case NOT_INSPECTED ->
                new Obstacle(
                        "looking for user data on " + names(servers),
                        Activity.INSPECTING
                                .condition()
                                .obstacle()
                                .of(names(servers))
                                .hint());
            case DIFFERENT_DATA ->
                new Obstacle(
                        "several servers have different user data: " + names(servers),
                        "Keep one of them. Stop each other one, move its data directory away, create a new one with"
                                + " initdb, and start it.");
            case CUTOVER ->
                new Obstacle(
                        "the " + state.orders().cutover().kind().word() + " is in progress",
                        "Wait. To continue with the old data instead, run "
                                + state.orders().cutover().kind().cancelCommand() + ".");
            case SHUT_DOWN -> shutDown();
            case PAUSED -> paused();
            case PAUSED_WITH_LESS_DATA ->
                new Obstacle(
                        "failover is paused, and " + last() + " has less data than another server", anotherPrimary());
            case REPORTS_MISSING -> reportsMissing(missing);
            case SITE_SILENT -> siteSilent(missing);
            case PRIORITY_ZERO -> priorityZero(servers, missing);
        };
    }

    private String last() {
        return names.apply(state.lastPrimary());
    }

    private Obstacle shutDown() {
        final String alternative = loss.candidate()
                .filter(server -> server.node() != state.lastPrimary())
                .map(server -> names.apply(server.node()))
                .map(name -> "To make another server the primary instead, run SELECT pgraft_failover('" + name + "').")
                .orElse("");
        return new Obstacle(
                last() + " was shut down, and pgraft.failover_on_shutdown is off",
                sentences(start(last()), alternative));
    }

    private Obstacle paused() {
        final ServerReport server = cluster.reports().get(state.lastPrimary());
        if (server == null) {
            return new Obstacle(
                    "failover is paused, and " + last() + " does not respond",
                    sentences(start(last()), anotherPrimary()));
        }
        final Obstacle delay = delay(server).of(last());
        return new Obstacle(
                "failover is paused, and " + last() + " is not ready: " + delay.cause(),
                sentences(delay.hint(), anotherPrimary()));
    }

    private Obstacle siteSilent(List<Integer> missing) {
        final String site = "site " + state.orders().sites().of(missing.get(0));
        final String best = cluster.reports().values().stream()
                .filter(server -> server.member().priority() > 0 && state.isComparable(server))
                .max(Comparator.comparing(ServerReport::end).thenComparingInt(server -> -server.node()))
                .map(server -> names.apply(server.node()))
                .orElseGet(this::last);
        return new Obstacle(
                "all voters have restarted, and " + site + " may have taken over; " + waitingFor(missing),
                "Restore the connection to " + site + ". If you are sure that pgraft recover was not run there, run"
                        + " pgraft failover " + best + ".");
    }

    private Obstacle priorityZero(List<ServerReport> complete, List<Integer> missing) {
        return new Obstacle(
                "pgraft.failover_priority is 0 on the only servers with all data: " + names(complete),
                sentences(
                        "On " + names.apply(complete.get(0).node())
                                + ", run ALTER SYSTEM SET pgraft.failover_priority = 100, and restart the server.",
                        missing.isEmpty() ? "" : "It also helps to start " + names.apply(missing.get(0)) + "."));
    }

    private Obstacle reportsMissing(List<Integer> missing) {
        final boolean lossless = state.lossMax() == FailoverSettings.NO_LOSS;
        final int needed = lossless ? needed(missing) : missing.size();
        final List<Integer> absent =
                missing.stream().filter(node -> !isReplaying(node)).toList();
        if (lossless ? needed(absent) == 0 : absent.isEmpty()) {
            // The election completes without an operator, and loses nothing.
            return new Obstacle(waitingFor(missing), hint(missing, needed));
        }
        return new Obstacle(
                waitingFor(missing) + (lossless ? "" : "; the others may lack more than pgraft.max_failover_lag"),
                sentences(
                        hint(missing, needed),
                        loss.advice(name -> acceptLoss(missing, name)).orElseGet(this::withoutCandidate)));
    }

    /** Whether a server takes part in the election as soon as it has replayed its WAL. */
    private boolean isReplaying(int node) {
        final ServerReport server = cluster.reports().get(node);
        return server != null && server.role() == Role.STANDBY && PrimaryDecision.isIntact(server, state);
    }

    /** How many of the missing servers an election needs at least. See {@link CommitQuorum#isCoveredBy}. */
    private int needed(List<Integer> missing) {
        return state.quorums().stream()
                .mapToInt(quorum -> (int) missing.stream()
                                .filter(quorum.servers()::contains)
                                .count()
                        - quorum.copies())
                .reduce(0, Math::max);
    }

    private String acceptLoss(List<Integer> missing, String candidate) {
        final String order = LeastLoss.statement(candidate);
        if (missing.stream().map(cluster.reports()::get).anyMatch(server -> server != null && server.outdated())) {
            return "Otherwise, acknowledged commits may be lost. To continue without them: " + order;
        }
        return (missing.size() == 1 ? "It" : "They") + " may have commits that no other server has. If "
                + (missing.size() == 1 ? "it is" : "they are") + " lost for good, continue without these commits: "
                + order;
    }

    private String withoutCandidate() {
        final boolean replaced = cluster.reports().keySet().containsAll(cluster.members())
                && cluster.reports().values().stream().noneMatch(state::isCopy);
        return replaced ? Errors.FORM_AGAIN : "No other server has a complete copy of the data.";
    }

    /**
     * After {@code pgraft_failover_disable()}, the last primary may run without pgraft, so only an operator can exclude
     * it.
     */
    private String anotherPrimary() {
        return state.orders().mode() == Orders.Mode.PAUSED
                ? "To let another server take over, run SELECT pgraft_failover_resume()."
                : loss.advice(name ->
                                "If it is lost for good, run " + LeastLoss.statement(name) + " This can lose commits.")
                        .map(advice -> "Failover was disabled, so it may run without pgraft. " + advice)
                        .orElse("");
    }

    /* ---------- missing servers ---------- */

    /** The names of the servers, and what those of them do that respond. */
    private String waitingFor(List<Integer> missing) {
        return "waiting for "
                + Stream.concat(
                                Stream.of(missing.stream().map(names::apply).collect(Collectors.joining(", "))),
                                missing.stream()
                                        .map(cluster.reports()::get)
                                        .filter(server -> server != null)
                                        .map(server -> names.apply(server.node()) + ": "
                                                + delay(server).cause()))
                        .collect(Collectors.joining("; "));
    }

    /** @param needed how many of the servers are needed */
    private String hint(List<Integer> missing, int needed) {
        final List<String> silent = missing.stream()
                .filter(node -> !cluster.reports().containsKey(node))
                .map(names::apply)
                .toList();
        final Stream<String> delays = missing.stream()
                .filter(cluster.reports()::containsKey)
                .map(node ->
                        delay(cluster.reports().get(node)).of(names.apply(node)).hint());
        final String start =
                silent.isEmpty() ? "" : start(String.join(needed < missing.size() ? " or " : " and ", silent));
        return sentences(Stream.concat(Stream.of(start), delays).distinct().toArray(String[]::new));
    }

    /** Why a server that responds does not take part. */
    private Obstacle delay(ServerReport server) {
        if (state.origin().supersedes(server) || state.orders().recovery().isPending(server.node())) {
            return server.condition().obstacle();
        }
        if (server.role() != Role.FAILED && server.ready() && !state.isComparable(server)) {
            // A server with user data of another cluster copies the next primary only if an operator deletes this data.
            return state.isCopy(server)
                    ? PROMOTED
                    : server.userData() == UserData.PRESENT
                            ? Activity.OTHER_DATA.condition().obstacle()
                            : REPLACED;
        }
        if (server.role() == Role.FAILED
                || server.hangs()
                || (!server.condition().isNormal() && !server.promotable())) {
            return server.condition().obstacle();
        }
        if (server.promotable() && server.outdated()) {
            return OUTDATED;
        }
        if (server.promotable()
                && server.condition().state() == Activity.REPLAYING.condition().state()) {
            // The server names the process for which it waits.
            return server.condition().obstacle();
        }
        return server.promotable()
                ? Activity.REPLAYING.condition().obstacle()
                : new Obstacle("its copy of the data is incomplete", "Start another server with a copy of the data.");
    }

    private static String sentences(String... all) {
        return Stream.of(all).filter(text -> !text.isEmpty()).collect(Collectors.joining(" "));
    }

    private static String start(String servers) {
        return "Start PostgreSQL on " + servers + ". " + Errors.RUN_DOCTOR;
    }

    private String names(Collection<ServerReport> servers) {
        return servers.stream()
                .map(server -> names.apply(server.node()))
                .sorted()
                .collect(Collectors.joining(", "));
    }
}
