package org.pgraft.database.cutover;

import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.pgraft.database.health.Replay.Stall;
import org.pgraft.database.health.requirements.Lacks;
import org.pgraft.database.orders.LeastLoss;
import org.pgraft.database.orders.OperatorRequests;
import org.pgraft.database.rules.Cutover;
import org.pgraft.database.rules.Cutover.Kind;
import org.pgraft.database.rules.Cutover.Phase;
import org.pgraft.database.rules.Cutover.Roles;
import org.pgraft.database.rules.CutoverFinding;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.NewData;
import org.pgraft.database.rules.PrimaryDecision.Cluster;
import org.pgraft.database.rules.ReplayLag;
import org.pgraft.database.rules.Rules;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.database.sites.VoteDecision;
import org.pgraft.node.protocol.FailoverRequest;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.shared.postgres.WalEnd;

/** Decides whether the leader accepts the order of an operator, and chooses the servers. Immutable. */
public record CutoverOrders(Rules rules, FailoverState state, Cluster cluster, IntFunction<String> names) {
    private static final String SEE_STATUS = "pgraft status shows the state of the servers.";

    /**
     * Returns the state that records an order.
     *
     * @throws PgraftException if it is refused, with the reason
     */
    public FailoverState next(FailoverRequest.CutoverOrder order) throws PgraftException {
        final Map<String, String> options = CutoverOptions.parse(order);
        if (options.containsKey("id")
                && Long.parseLong(options.get("id")) != current().id()) {
            throw refused("the last upgrade or restore has another id", "Somebody else has prepared one since.");
        }
        return switch (order.action()) {
            case "upgrade" -> record(upgrade(options));
            case "restore" -> record(restore(options));
            case "rollback" -> record(rollback(options));
            case "begin" -> {
                CutoverOptions.require(options, "id");
                if (current().kind() == Kind.UPGRADE && !current().options().containsKey("copy_sites")) {
                    requireCurrentSites();
                }
                yield record(begin());
            }
            case "cancel" -> cancel();
            default -> finish();
        };
    }

    private Cutover current() {
        return state.orders().cutover();
    }

    private FailoverState record(Cutover next) {
        return state.withOrders(state.orders().with(next));
    }

    /** A restore can replace a cutover whose servers do not start. */
    private Cutover prepare(Kind kind, Map<String, String> options, Roles roles, Set<Integer> checking)
            throws PgraftException {
        final Phase phase = current().phase();
        if (phase.isOpen() ? phase != Phase.PREPARED : phase.isCommitted() && phase != Phase.DONE && hasPrimary()) {
            throw refused(
                    "the " + current().kind().word() + " is in progress", "Wait until it has finished, or cancel it.");
        }
        if (kind != Kind.ROLLBACK && state.origin().kept() != 0) {
            throw refused(
                    server(state.origin().kept()) + " keeps the old release",
                    "Run pgraft upgrade --finish first. Afterwards, a rollback is impossible.");
        }
        requireNoOrders();
        return Cutover.begin(state.version() + 1, kind, options, roles, checking)
                .with(lacking(kind == Kind.UPGRADE ? roles.kept() : roles.primary()));
    }

    /** Warns of a server that will or can become the primary. It is not refused, because older data can need less. */
    private List<CutoverFinding> lacking(int node) {
        final ServerReport server = cluster.reports().get(node);
        if (server == null || essential(server).isEmpty()) {
            return List.of();
        }
        return List.of(new CutoverFinding(
                node,
                CutoverFinding.Level.WARNING,
                "lacks " + String.join(" and ", essential(server)) + ", which the databases need",
                "Correct this before it becomes the primary; see pgraft doctor."));
    }

    private static List<String> essential(ServerReport server) {
        return server.serving().lacks().essential();
    }

    private void requireNoOrders() throws PgraftException {
        if (state.epoch() == 0) {
            throw refused("there has not been a primary yet", SEE_STATUS);
        }
        if (state.orders().paused()) {
            throw refused("failover is paused", "Run pgraft resume first.");
        }
        if (state.orders().restart().isActive()
                || !state.orders().sites().target().isEmpty()
                || (state.orders().successor() != 0 && !state.awaitsNewData())) {
            throw refused("a rolling restart or a switchover is in progress", "Retry when it has finished.");
        }
    }

    /** A standby converts the catalog while the primary restarts, which shortens the pause. */
    private Cutover upgrade(Map<String, String> options) throws PgraftException {
        CutoverOptions.require(options, "release");
        final int kept = options.containsKey("keep") ? member(options.get("keep")) : 0;
        final int source = standbys(kept).stream().findFirst().orElse(state.primary());
        final Set<Integer> responding = responding();
        if (!options.containsKey("copy_sites")) {
            requireCurrentSites();
        }
        final List<CutoverFinding> absent = cluster.members().stream()
                .filter(node -> !responding.contains(node))
                .map(node -> new CutoverFinding(
                        node,
                        CutoverFinding.Level.WARNING,
                        "does not respond, and was not checked",
                        "Install the new release there before you start it. It then copies the primary.",
                        CutoverFinding.Code.ABSENT))
                .toList();
        final Cutover cutover =
                prepare(Kind.UPGRADE, options, roles(source, kept), responding).with(absent);
        for (int node : responding) {
            final ServerReport server = cluster.reports().get(node);
            if (!server.member().isWitness() && !(state.isCopy(server) && server.promotable() && !server.hangs())) {
                throw refused(
                        server(node) + " has no usable copy of the data",
                        "Wait until it streams, or stop it. " + SEE_STATUS);
            }
        }
        return cutover;
    }

    /** A server that lacks the last WAL must copy the primary. Another site would have no usable data meanwhile. */
    private void requireCurrentSites() throws PgraftException {
        final ServerReport primary = cluster.reports().get(state.primary());
        for (int node :
                cluster.members().stream().filter(state::isPassive).sorted().toList()) {
            final ServerReport server = cluster.reports().get(node);
            if (server == null || (primary != null && !VoteDecision.isReady(server, state, cluster))) {
                throw refused(
                        server(node) + " of site \"" + state.orders().sites().of(node) + "\" "
                                + (server == null ? "does not respond" : "does not stream, or is far behind"),
                        "Wait until it streams. If it may copy all data again after the upgrade, use --copy-sites.");
            }
        }
    }

    private boolean hasPrimary() {
        final ServerReport primary = cluster.reports().get(state.primary());
        return primary != null && primary.serving().admitted();
    }

    /** The standbys that stream and can take over, the best first. */
    private List<Integer> standbys(int except) throws PgraftException {
        final ServerReport primary = cluster.reports().get(state.primary());
        if (!hasPrimary()) {
            throw refused("there is no primary", SEE_STATUS);
        }
        return cluster.reports().values().stream()
                .filter(server ->
                        server.node() != except && primary.serving().standbys().containsKey(server.node()))
                .filter(server -> !state.orders().copies().contains(server.node()))
                .filter(server -> rules.mayJoinQuorum(
                        server.promotable() && !server.outdated() && !server.hangs(),
                        server.member().priority()))
                .sorted(Comparator.comparing((ServerReport server) -> ReplayLag.isFar(
                                server.end().position(), primary.end().position()))
                        .thenComparing(server -> !state.isSynchronous(server.node()))
                        .thenComparing(server -> server.replay().stall() != Stall.NONE)
                        .thenComparing(server -> server.serving().lacks(), Lacks.PREFERENCE.reversed())
                        .thenComparingInt(server -> -server.member().priority())
                        .thenComparingInt(ServerReport::node))
                .map(ServerReport::node)
                .toList();
    }

    /** As few servers as possible start first. The others serve reads meanwhile. */
    private Roles roles(int source, int kept) throws PgraftException {
        final List<Integer> others = standbys(kept);
        if (kept != 0 && (others.isEmpty() || !standbys(0).contains(kept))) {
            throw refused(
                    server(kept) + " cannot keep the old release",
                    "This needs two standbys that stream and can take over, and it must be one of them.");
        }
        final Set<Integer> first = new HashSet<>(List.of(state.primary(), source));
        for (int node : others) {
            if (!suffice(first, kept)) {
                first.add(node);
            }
        }
        if (!suffice(first, kept)) {
            throw refused("too few standbys stream from the primary", SEE_STATUS);
        }
        return new Roles(state.primary(), source, kept, first);
    }

    private boolean suffice(Set<Integer> first, int kept) {
        return first.size() > CutoverDecision.nextQuorum(state, first, kept).copies()
                && rules.mayCommit(state.quorums(), first);
    }

    private Cutover restore(Map<String, String> options) throws PgraftException {
        final int source = options.containsKey("server") ? member(options.get("server")) : usualSource();
        // The primary archives its latest WAL.
        final Set<Integer> checking = new HashSet<>(List.of(source, state.primary()));
        checking.retainAll(cluster.reports().keySet());
        if (source != 0 && !checking.contains(source)) {
            throw refused(server(source) + " does not respond", "Name another server with --server.");
        }
        final Cutover cutover =
                prepare(Kind.RESTORE, options, alone(source), checking).with(otherCopies());
        return cutover.with(NewData.replacing(cluster.reports().values().stream()
                .filter(server -> state.lastEpoch() != 0 && state.isCopy(server) && state.contains(server))
                .map(ServerReport::end)
                .max(Comparator.naturalOrder())
                .orElse(WalEnd.EMPTY)));
    }

    /** Without a primary, the last WAL is not archived, so members can have commits that the archive lacks. */
    private List<CutoverFinding> otherCopies() {
        if (hasPrimary()) {
            return List.of();
        }
        final Stream<CutoverFinding> silent = cluster.members().stream()
                .filter(node -> !cluster.reports().containsKey(node))
                .sorted()
                .map(node -> new CutoverFinding(
                        node,
                        CutoverFinding.Level.WARNING,
                        "does not respond, and may have WAL that the archive lacks",
                        ""));
        final Stream<CutoverFinding> best = new LeastLoss(rules, state, cluster, names)
                .mostAdvanced().stream()
                        .map(server -> new CutoverFinding(
                                server.node(),
                                CutoverFinding.Level.WARNING,
                                "has the WAL up to "
                                        + WalEnd.lsn(server.knownEnd().position()) + " on timeline "
                                        + server.end().epoch(),
                                "If the recovery ends earlier, do not restore, and follow the hint of pgraft doctor."));
        return Stream.concat(best, silent).toList();
    }

    /** The last primary, unless another server lacks less. A server without the data does not know what it lacks. */
    private int usualSource() {
        final ServerReport last = cluster.reports().get(state.lastPrimary());
        return cluster.reports().values().stream()
                .filter(server -> last != null
                        && essential(server).size() < essential(last).size())
                .filter(server -> state.isCopy(server)
                        && server.promotable()
                        && rules.mayLead(server.member().priority()))
                .max(Comparator.comparing(
                                (ServerReport server) -> server.serving().lacks(), Lacks.PREFERENCE)
                        .thenComparingInt(server -> server.member().priority())
                        .thenComparingInt(server -> -server.node()))
                .map(ServerReport::node)
                .orElse(state.lastPrimary());
    }

    /** The other members must still have the old release. The kept standby reports which one that is. */
    private Cutover rollback(Map<String, String> options) throws PgraftException {
        final Roles roles = alone(kept());
        final Map<String, String> all = new HashMap<>(options);
        cluster.reports()
                .get(kept())
                .columns()
                .lines()
                .map(line -> line.split("=", 2))
                .filter(column -> column[0].equals("release"))
                .forEach(column -> all.put(column[0], column[1]));
        return prepare(Kind.ROLLBACK, all, roles, responding());
    }

    private Set<Integer> responding() {
        return cluster.members().stream().filter(cluster.reports()::containsKey).collect(Collectors.toSet());
    }

    /** The other servers copy this one afterwards. */
    private Roles alone(int node) throws PgraftException {
        requireNoOrders();
        final ServerReport server = cluster.reports().get(node);
        if (server == null || !rules.mayLead(server.member().priority())) {
            throw refused(
                    server(node) + (server == null ? " does not respond" : " cannot become the primary"), SEE_STATUS);
        }
        return new Roles(node, node, 0, Set.of(node));
    }

    private int kept() throws PgraftException {
        if (state.origin().kept() == 0) {
            throw refused("no server keeps the old release", "Only pgraft upgrade --keep leaves one.");
        }
        return state.origin().kept();
    }

    private Cutover begin() throws PgraftException {
        final Cutover cutover = current();
        final Roles before = cutover.roles();
        if (cutover.phase() != Phase.PREPARED) {
            throw refused(
                    "the " + cutover.kind().word() + " is not prepared",
                    "Its phase is \"" + cutover.phase().word() + "\".");
        }
        if (cutover.options().containsKey("check")) {
            throw refused("the restore is only a trial", "Repeat it without --check.");
        }
        if (cutover.kind() != Kind.UPGRADE) {
            return cutover.with(alone(before.source())).in(Phase.CONVERTING, Set.of(before.source()));
        }
        requireNoOrders();
        if (state.primary() != before.primary()
                || (before.source() != before.primary() && !standbys(0).contains(before.source()))) {
            throw refused("the servers have changed since the rehearsal", "Repeat the command.");
        }
        final Roles roles = roles(before.source(), before.kept());
        return cutover.with(roles).in(Phase.FLUSHING, roles.needed());
    }

    private FailoverState cancel() throws PgraftException {
        if (!rules.mayCancel(current().phase())) {
            throw current().phase().isCommitted()
                    ? refused(
                            "the " + current().kind().word() + " is committed, and cannot be canceled",
                            "The servers complete it by themselves.")
                    : refused("no upgrade or restore is in progress", "");
        }
        return CutoverDecision.abandon(state, current().in(Phase.CANCELED));
    }

    private FailoverState finish() throws PgraftException {
        kept();
        if (current().phase().isOpen()) {
            throw refused("a rollback is in progress", "Cancel it first.");
        }
        return state.with(state.origin().withoutKept());
    }

    private int member(String name) throws PgraftException {
        return OperatorRequests.member(name, cluster, names);
    }

    private String server(int node) {
        return "server \"" + names.apply(node) + "\"";
    }

    private static PgraftException refused(String message, String hint) {
        return PgraftException.refused(message, "", hint);
    }
}
