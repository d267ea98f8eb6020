package org.pgraft.database.orders;

import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.IntFunction;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.pgraft.database.health.Obstacle;
import org.pgraft.database.health.Replay;
import org.pgraft.database.rules.ArchivedWal;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.PrimaryDecision.Cluster;
import org.pgraft.database.rules.Rules;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.database.rules.ServerReport.Role;

/**
 * Finds the way that loses least if no primary can be elected without a loss. Each copy of a commit counts: that of a
 * server which cannot be elected, and that in the WAL archive. Each hint that suggests a loss comes from here.
 *
 * <p>Immutable; any thread.
 *
 * @param names the names of the nodes
 */
public record LeastLoss(Rules rules, FailoverState state, Cluster cluster, IntFunction<String> names) {
    /** The statement with which an operator accepts a loss. A standby can refuse logins until it is promoted. */
    public static String statement(String server) {
        return "SELECT pgraft_failover('" + server + "', accept_data_loss => true). If " + server
                + " accepts no session, run pgraft failover " + server + " --accept-data-loss there.";
    }

    /** The server with the most WAL among those that an operator can make the primary. */
    public Optional<ServerReport> candidate() {
        return copies().filter(this::isElectable).max(byWal());
    }

    /** The server with the most WAL among those with complete data, whether it can be elected or not. */
    public Optional<ServerReport> mostAdvanced() {
        return copies().filter(ServerReport::promotable).max(byWal());
    }

    /**
     * What an operator shall do if the missing servers are lost, as sentences; empty if no server has the data.
     *
     * @param order makes the sentence that suggests a forced failover from the name of the server
     */
    public Optional<String> advice(UnaryOperator<String> order) {
        return candidate()
                .map(best -> advice(best, order))
                .or(() -> mostAdvanced()
                        .map(best -> "If the missing servers are lost for good, " + name(best) + " has the most WAL. "
                                + way(best)));
    }

    private String advice(ServerReport best, UnaryOperator<String> order) {
        final Optional<Obstacle> better = betterThan(best);
        final Optional<String> awaited = awaited(best);
        if (awaited.isPresent()) {
            return "Accept no loss yet, because " + awaited.get() + ".";
        }
        return unanswered(best, true).map(clause -> "Also, " + clause + ". ").orElse("")
                + better.map(way -> "If the missing servers are lost for good, do not accept a loss yet: " + way.text()
                                + " If that is impossible, pgraft failover needs --accept-data-loss and --force.")
                        .orElseGet(() -> order.apply(name(best)));
    }

    /** The answer that is still on its way and can change the choice of this server, as a clause. */
    Optional<String> awaited(ServerReport target) {
        final boolean least = betterThan(target).isEmpty();
        return copies().filter(server -> server.node() != target.node() || !least)
                .filter(LeastLoss::replays)
                .min(Comparator.comparingInt(ServerReport::node))
                .map(server -> name(server) + " still replays its WAL")
                .or(() -> least && isAsking(target)
                        ? Optional.of(name(target) + " is asking the WAL archive for later commits")
                        : Optional.empty());
    }

    /** After its start, a server shows less WAL than it has. One that does not reach the end is not awaited. */
    private static boolean replays(ServerReport server) {
        return server.role() == Role.STANDBY
                && !server.ready()
                && server.replay().equals(Replay.NONE)
                && !isHeld(server);
    }

    private static boolean isHeld(ServerReport server) {
        return server.columns().contains("replay_held=true");
    }

    /** Whether the archive can still answer within its time limit. */
    private static boolean isAsking(ServerReport target) {
        return target.flushed().archived().kind() == ArchivedWal.Kind.ASKING;
    }

    /** A source that has commits which a server lacks, and the way to keep them; empty if none is known. */
    Optional<Obstacle> betterThan(ServerReport target) {
        return copies().max(byWal())
                .filter(best -> !rules.losesLeast(counted(target), counted(best)))
                .map(best -> new Obstacle(name(best) + " has more WAL than " + name(target), way(best)))
                .or(() -> target.flushed().archived().ahead(name(target)))
                .or(() -> foundByOthers(target));
    }

    /** The archive can fail on one machine only. */
    private Optional<Obstacle> foundByOthers(ServerReport target) {
        return copies().filter(server -> target.flushed().archived().kind() == ArchivedWal.Kind.SILENT)
                .filter(server -> rules.losesLeast(counted(server), counted(target)))
                .sorted(byWal().reversed())
                .flatMap(server -> server.flushed().archived().ahead(name(server)).stream())
                .findFirst();
    }

    /**
     * The sources that have not said how much WAL they have, as a clause.
     *
     * @param others whether to leave out the servers of the quorums, for which the election waits anyway
     */
    Optional<String> unanswered(ServerReport target, boolean others) {
        final Stream<String> members = cluster.members().stream()
                .filter(node -> node != target.node())
                .filter(node -> !others
                        || state.quorums().stream()
                                .noneMatch(quorum -> quorum.servers().contains(node)))
                .sorted()
                .flatMap(node -> silence(cluster.reports().get(node)).map(why -> names.apply(node) + why).stream());
        final Stream<String> archive =
                isAsking(target) || target.flushed().archived().kind() == ArchivedWal.Kind.SILENT
                        ? Stream.of("the WAL archive (check restore_command on " + name(target) + ")")
                        : Stream.empty();
        final List<String> all = Stream.concat(members, archive).toList();
        return all.isEmpty()
                ? Optional.empty()
                : Optional.of("these sources may have more WAL: " + String.join(", ", all));
    }

    /** A server knows the end of its WAL only when it has replayed all of it. */
    private Optional<String> silence(ServerReport server) {
        if (server == null) {
            return Optional.of(" (no answer)");
        }
        if (server.member().isWitness() || server.role() == Role.PRIMARY || !state.isComparable(server)) {
            return Optional.empty();
        }
        if (server.role() == Role.FAILED) {
            return Optional.of(" (its recovery has failed)");
        }
        if (isHeld(server)) {
            return Optional.of(" (its replay is delayed or paused)");
        }
        return server.ready() ? Optional.empty() : Optional.of(" (it still replays its WAL)");
    }

    /** How a server becomes the primary. */
    private String way(ServerReport best) {
        final String name = name(best);
        if (isElectable(best)) {
            return "To keep it, run " + statement(name);
        }
        if (best.role() != Role.STANDBY || !best.promotable() || best.hangs()) {
            return "To keep it, repair " + name + ", and restart it. pgraft status shows its problem.";
        }
        if (!best.member().site().mayLead()) {
            return "To keep it, run ALTER SYSTEM SET pgraft.failover_priority = 100 on " + name + ", and restart it.";
        }
        // Only a recovery gives a member its vote without a primary, and it refuses while a majority responds.
        final String voters = cluster.reports().keySet().stream()
                .filter(node -> node != best.node() && !state.isPassive(node))
                .sorted()
                .map(names::apply)
                .collect(Collectors.joining(" and "));
        return "To keep it, stop PostgreSQL on " + voters + ", run pgraft recover on " + name
                + ", and start the stopped servers again.";
    }

    private Stream<ServerReport> copies() {
        return cluster.reports().values().stream()
                .filter(server -> !server.member().isWitness() && state.isComparable(server));
    }

    private boolean isElectable(ServerReport server) {
        return server.role() == Role.STANDBY
                && server.promotable()
                && !server.hangs()
                && rules.mayLead(server.member().priority());
    }

    private Comparator<ServerReport> byWal() {
        return Comparator.comparingLong(this::counted)
                .thenComparing(this::isElectable)
                .thenComparing(server -> !state.hasAbandoned(server.knownEnd()))
                .thenComparing(
                        server -> server.promotable() && server.member().site().mayLead())
                .thenComparing(ServerReport::end)
                .thenComparingInt(server -> -server.node());
    }

    private long counted(ServerReport server) {
        return rules.countedWal(state, server.knownEnd());
    }

    private String name(ServerReport server) {
        return names.apply(server.node());
    }
}
