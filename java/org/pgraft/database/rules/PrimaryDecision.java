package org.pgraft.database.rules;

import static org.pgraft.database.rules.ElectionResult.nobody;

import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.pgraft.database.health.requirements.Lacks;
import org.pgraft.database.rules.ElectionResult.Cause;
import org.pgraft.database.rules.Orders.Mode;
import org.pgraft.database.rules.Promotion.Reason;
import org.pgraft.database.rules.ServerReport.Fault;
import org.pgraft.database.rules.ServerReport.Role;
import org.pgraft.database.rules.ServerReport.UserData;
import org.pgraft.node.settings.FailoverSettings;
import org.pgraft.shared.health.ServerState;
import org.pgraft.shared.postgres.WalEnd;

/**
 * Elects the primary. The Raft leader asks for the next change of the replicated state, and proposes it.
 *
 * <p>Immutable; any thread.
 *
 * @param afterShutdown whether another server is promoted after a normal shutdown of the primary
 */
public record PrimaryDecision(Rules rules, boolean afterShutdown) {
    /** A primary that restarts twice within this time is replaced by another server if possible. */
    private static final long RELIABLE_MILLIS = 60_000;

    /**
     * After so many restarts in a row, each within this time, another server replaces the primary even if it lacks
     * commits.
     */
    private static final int RESTARTS_MAX = 3;

    /** After each replacement of a primary that clients could not use, the next one is delayed by this time more. */
    private static final long UNUSABLE_MILLIS = 60_000;

    /** Such a replacement no longer counts after this time. */
    private static final long UNUSABLE_MEMORY_MILLIS = 3_600_000;

    /**
     * What the leader knows about the servers.
     *
     * @param members ids of all members
     * @param reports the reports of the servers that respond
     * @param primaryExpired whether the primary lease has expired
     * @param nowMillis milliseconds since 1970. Only people may compare this with other times, because clocks differ
     * @param ages how many milliseconds ago the primaries of these epochs were elected. Those of other epochs were
     *     elected long ago
     * @param written how much WAL the last primary is known to have written
     * @param archived the latest timeline in the WAL archive; 0 if unknown. Another server can have archived it, and a
     *     new primary with the same number could not archive its WAL
     */
    public record Cluster(
            Set<Integer> members,
            Map<Integer, ServerReport> reports,
            boolean primaryExpired,
            long nowMillis,
            Map<Long, Long> ages,
            WalEnd written,
            long archived) {
        private long ageMillis(Promotion promotion) {
            return ages.getOrDefault(promotion.epoch(), Long.MAX_VALUE);
        }
    }

    /** Returns a report as elections must see it; see {@link FlushedWal#check}. */
    public ServerReport check(ServerReport server, FailoverState state, FlushedWal flushed) {
        return flushed.check(server, state, rules);
    }

    /** Returns the next change, or why there is none. */
    public ElectionResult next(FailoverState state, Cluster cluster) {
        final ElectionResult result = withinSite(state, cluster);
        final List<Integer> awaited =
                result.change().isPresent() ? ColdStart.awaited(rules, state, cluster) : List.of();
        return awaited.isEmpty() ? result : nobody(Cause.SITE_SILENT, awaited, List.of());
    }

    private ElectionResult withinSite(FailoverState state, Cluster cluster) {
        if (state.epoch() == 0) {
            return create(state, cluster);
        }
        if (state.isRecovering() && cluster.archived() >= state.epoch()) {
            return ElectionResult.of(state.openElection(Reason.FORCED, cluster.archived()));
        }
        if (state.electing().isPresent()) {
            return rules.mayElect(state.orders().cutover().phase()) ? elect(state, cluster) : nobody(Cause.CUTOVER);
        }
        final Optional<FailoverState> change = endEpoch(state, cluster);
        final ServerReport primary = cluster.reports().get(state.primary());
        if (!cluster.primaryExpired() || (primary != null && primary.promoting() == state.epoch())) {
            return new ElectionResult(change, Cause.NONE, List.of(), List.of());
        }
        if (change.isPresent()) {
            return ElectionResult.of(change.get());
        }
        return state.stopped()
                ? nobody(Cause.SHUT_DOWN)
                : withoutWinner(state, intact(state, cluster).toList());
    }

    /** Opens an election if one is needed and can be won, or records that the primary was shut down. */
    private Optional<FailoverState> endEpoch(FailoverState state, Cluster cluster) {
        final Cutover.Phase cutover = state.orders().cutover().phase();
        if (!afterShutdown
                && !state.stopped()
                && state.orders().successor() == 0
                && hasShutDown(state, cluster.reports())) {
            return Optional.of(state.withStopped());
        }
        final long latest = Math.max(
                cluster.archived(), latest(cluster.reports().values().stream().filter(state::isCopy)));
        return reasonToElect(state, cluster)
                .or(() -> givesUpPrimary(state, cluster) ? Optional.of(Reason.UNUSABLE) : Optional.empty())
                // A restore must also work if no server can be elected.
                .or(() -> Optional.of(Reason.LOST).filter(lost -> cutover.isFrozen() && cluster.primaryExpired()))
                .filter(reason -> reason == Reason.UNUSABLE || !awaitsLastWal(state, cluster))
                .map(reason -> preferOldPrimary(state, cluster).openElection(reason, latest));
    }

    /**
     * If the successor of a switchover has not admitted clients, the election prefers the old primary. The other
     * standbys can fail in the same way. Clients do not wait for an old primary that still replays its WAL.
     */
    private static FailoverState preferOldPrimary(FailoverState state, Cluster cluster) {
        final List<Promotion> all = state.promotions();
        final boolean failed = all.size() > 1
                && state.unserved().size() == 1
                && all.getLast().reason() == Reason.SWITCHOVER
                && state.orders().successor() == 0;
        final ServerReport old =
                failed ? cluster.reports().get(all.get(all.size() - 2).node()) : null;
        return old != null && isReady(old, state) ? state.preferring(old.node()) : state;
    }

    /**
     * An election ends streaming. In an upgrade, a standby that lacks the last record would have to copy all data. But
     * clients do not wait for one that is far behind.
     */
    private static boolean awaitsLastWal(FailoverState state, Cluster cluster) {
        final Cutover cutover = state.orders().cutover();
        return cutover.kind() == Cutover.Kind.UPGRADE
                && cutover.phase().isFrozen()
                && cluster.reports().values().stream()
                        .filter(server -> server.upstream().receiving())
                        .anyMatch(server -> !ReplayLag.isFar(
                                server.flushed().position(), cluster.written().position()));
    }

    /**
     * Whether a primary that clients cannot use shall be replaced, although it responds: only if clients can use the
     * other servers, and one of them can take over. If the last replacements for this reason did not help, the next one
     * waits.
     *
     * <p>The primary keeps its lease until the election. Otherwise it could end its sessions, recover, and stay.
     */
    boolean givesUpPrimary(FailoverState state, Cluster cluster) {
        final ServerReport primary = cluster.reports().get(state.primary());
        if (primary == null
                || !primary.leads(state.epoch())
                || primary.serving().fault() == Fault.NONE) {
            return false;
        }
        final long earlier = state.promotions().stream()
                .filter(last -> last.reason() == Reason.UNUSABLE && cluster.ageMillis(last) < UNUSABLE_MEMORY_MILLIS)
                .count();
        final Promotion current = state.promotions().getLast();
        // All servers can depend on the same storage.
        final Map<Integer, ServerReport> usable = new HashMap<>(cluster.reports());
        usable.values()
                .removeIf(server ->
                        server.node() != state.primary() && server.serving().fault() != Fault.NONE);
        final Cluster expired = new Cluster(
                cluster.members(),
                usable,
                true,
                cluster.nowMillis(),
                cluster.ages(),
                cluster.written(),
                cluster.archived());
        return cluster.ageMillis(current) >= earlier * UNUSABLE_MILLIS
                && reasonToElect(state, expired).isPresent();
    }

    /** Only when all members respond is it known which of them have user data. */
    private ElectionResult create(FailoverState state, Cluster cluster) {
        if (cluster.members().isEmpty()) {
            return nobody(Cause.IN_PROGRESS);
        }
        final Map<Integer, ServerReport> reports = cluster.reports();
        final List<ServerReport> all = reports.values().stream()
                .filter(server -> !server.member().isWitness())
                .toList();
        final List<ServerReport> unknown =
                all.stream().filter(server -> !isInspected(server)).toList();
        if (!reports.keySet().containsAll(cluster.members()) || !unknown.isEmpty()) {
            final List<Integer> missing = cluster.members().stream()
                    .filter(node ->
                            !reports.containsKey(node) || reports.get(node).role() == Role.FAILED)
                    .sorted()
                    .toList();
            return nobody(missing.isEmpty() ? Cause.NOT_INSPECTED : Cause.MEMBERS_MISSING, missing, unknown);
        }
        final List<ServerReport> used = all.stream()
                .filter(server -> server.userData() != UserData.NONE)
                .toList();
        if (!haveSameOrigin(used)) {
            return nobody(Cause.DIFFERENT_DATA, List.of(), used);
        }
        final long epoch = Math.max(cluster.archived(), latest(all.stream())) + 1;
        final Collection<ServerReport> candidates = origins(used.isEmpty() ? electable(all) : used);
        return best(state, candidates, 0)
                .map(first -> ElectionResult.of(state.create(first, epoch, cluster.nowMillis())))
                .orElseGet(() -> withoutBest(used.isEmpty() ? all : candidates, List.of()));
    }

    private static long latest(Stream<ServerReport> servers) {
        return servers.mapToLong(server -> server.end().epoch()).max().orElse(0);
    }

    /** If one of the servers was a primary, the others are its standbys, and only it can become the first one. */
    private static Collection<ServerReport> origins(Collection<ServerReport> servers) {
        final List<ServerReport> primaries =
                servers.stream().filter(server -> server.ownWal() != 0).toList();
        return primaries.isEmpty() ? servers : primaries;
    }

    /** Whether a server knows whether it has user data, and the end of its WAL. A delayed standby is never elected. */
    private static boolean isInspected(ServerReport server) {
        final boolean delayed = server.condition().state() == ServerState.DELAYED;
        return server.userData() != UserData.UNKNOWN && (server.ready() || delayed) && server.promised() > 0;
    }

    /**
     * Whether servers have copies of the same database. Then at most one of them was a primary, and the others were its
     * standbys. A copy that was promoted has another timeline.
     */
    private static boolean haveSameOrigin(Collection<ServerReport> servers) {
        final Optional<WalEnd> last = servers.stream().map(ServerReport::end).max(Comparator.naturalOrder());
        final List<ServerReport> primaries =
                servers.stream().filter(server -> server.ownWal() != 0).toList();
        return servers.stream()
                                .map(server ->
                                        List.of(server.systemId(), server.end().epoch()))
                                .distinct()
                                .count()
                        <= 1
                && primaries.stream().map(ServerReport::ownWal).distinct().count() <= 1
                && primaries.stream().allMatch(server -> server.end().equals(last.get()));
    }

    private Optional<Reason> reasonToElect(FailoverState state, Cluster cluster) {
        final ServerReport primary = cluster.reports().get(state.primary());
        final Reason reason;
        if (state.orders().acceptLoss()) {
            return Optional.of(Reason.FORCED);
        } else if (state.orders().mode() == Mode.DISABLED
                && primary != null
                && primary.end().epoch() > state.epoch()) {
            // Another server was promoted without pgraft, and may still run.
            return Optional.empty();
        } else if (primary != null && primary.promoting() == state.epoch() && !canBeReplaced(primary, state, cluster)) {
            // Another election would only interrupt it.
            return Optional.empty();
        } else if (primary != null
                && primary.role() != Role.PRIMARY
                && (primary.end().epoch() == state.epoch() || cluster.primaryExpired())) {
            // A restarted primary is a standby whose last record is from the current epoch. Without such a record, its
            // promotion has failed.
            reason = Reason.RESTARTED;
        } else if (state.orders().paused()) {
            return Optional.empty();
        } else if (state.stopped() || hasShutDown(state, cluster.reports())) {
            reason = state.orders().successor() != 0 ? Reason.SWITCHOVER : Reason.SHUT_DOWN;
            if (reason == Reason.SHUT_DOWN && !afterShutdown) {
                return Optional.empty();
            }
        } else if (cluster.primaryExpired()) {
            reason = primary != null && primary.serving().fault() != Fault.NONE ? Reason.UNUSABLE : Reason.LOST;
        } else {
            return Optional.empty();
        }
        final List<ServerReport> candidates = intact(state, cluster)
                .filter(server -> server.role() == Role.STANDBY)
                .toList();
        final boolean winnable = state.lossMax() == FailoverSettings.NO_LOSS
                ? electable(candidates).stream().anyMatch(server -> suffice(candidates, server, state, cluster))
                : mostAdvanced(state, cluster, candidates, state.orders().successor())
                        .isPresent();
        return winnable ? Optional.of(reason) : Optional.empty();
    }

    /** Whether there are enough reports for a winner, together with the servers that cannot replay their WAL. */
    private boolean suffice(List<ServerReport> reporters, ServerReport winner, FailoverState state, Cluster cluster) {
        final Set<Integer> nodes = new HashSet<>(nodes(reporters));
        copies(state, cluster)
                .filter(server -> countsWithoutReplay(server, winner, state))
                .forEach(server -> nodes.add(server.node()));
        return rules.mayGrant(state.quorums(), nodes);
    }

    private boolean countsWithoutReplay(ServerReport server, ServerReport winner, FailoverState state) {
        // Before the election, the winner may not have replayed all of its WAL yet.
        final WalEnd end = state.electing().isPresent() ? winner.end() : winner.flushedEnd();
        return server.knowsEndWithoutReplay()
                && server.promised() == state.epoch()
                && !server.outdated()
                && rules.mayCountWithoutReplay(end, server.replay().received());
    }

    /** Whether another server has all data of one that is being promoted. */
    private boolean canBeReplaced(ServerReport promoted, FailoverState state, Cluster cluster) {
        final List<ServerReport> ready = ready(state, cluster);
        final boolean lossless = state.lossMax() == FailoverSettings.NO_LOSS;
        final List<ServerReport> counted = lossless ? counted(state, ready) : ready;
        final List<ServerReport> others = counted.stream()
                .filter(server -> server.node() != promoted.node())
                .toList();
        final List<ServerReport> compared = lossless ? decisive(state, counted, others) : counted;
        return !state.orders().paused() && electable(others).stream().anyMatch(server -> hasAllData(server, compared));
    }

    /** The standbys whose end of the WAL is final. An operator who accepts a loss can also choose an outdated one. */
    private static List<ServerReport> ready(FailoverState state, Cluster cluster) {
        return copies(state, cluster)
                .filter(server -> isReady(server, state) && server.promotable() && server.role() == Role.STANDBY)
                .filter(server -> !server.outdated() || state.orders().acceptLoss())
                .toList();
    }

    private static List<ServerReport> counted(FailoverState state, List<ServerReport> servers) {
        return servers.stream()
                .filter(server -> state.quorums().stream()
                        .anyMatch(quorum -> quorum.servers().contains(server.node())))
                .toList();
    }

    private List<ServerReport> electable(Collection<ServerReport> servers) {
        return servers.stream()
                .filter(server -> rules.mayLead(server.member().priority()))
                .toList();
    }

    /** The servers with data of this cluster. Another one may have replaced files from which it could not start. */
    private static Stream<ServerReport> copies(FailoverState state, Cluster cluster) {
        return cluster.reports().values().stream().filter(state::isComparable);
    }

    /** Whether a server can take part in an election when it has replayed its WAL. */
    public static boolean isIntact(ServerReport server, FailoverState state) {
        return server.role() != Role.FAILED
                && !server.hangs()
                && server.promotable()
                && !server.outdated()
                && state.isComparable(server);
    }

    private static Stream<ServerReport> intact(FailoverState state, Cluster cluster) {
        return cluster.reports().values().stream().filter(server -> isIntact(server, state));
    }

    /** A switchover waits until its target has the complete WAL. */
    private static boolean hasShutDown(FailoverState state, Map<Integer, ServerReport> reports) {
        final int successor = state.orders().successor();
        return reports.values().stream()
                .filter(server -> !reports.containsKey(successor) || server.node() == successor)
                .anyMatch(server -> server.upstream().ended() == state.epoch());
    }

    private ElectionResult elect(FailoverState state, Cluster cluster) {
        final List<ServerReport> ready = ready(state, cluster);
        final Optional<FailoverState> granted = grant(state, cluster, ready);
        if (granted.isEmpty()) {
            return withoutWinner(state, ready);
        }
        if (state.orders().paused()
                && !state.orders().acceptLoss()
                && granted.get().primary() != state.lastPrimary()) {
            return nobody(nodes(ready).contains(state.lastPrimary()) ? Cause.PAUSED_WITH_LESS_DATA : Cause.PAUSED);
        }
        return ElectionResult.of(granted.get());
    }

    /** What the servers that take part lack for an election. */
    private ElectionResult withoutWinner(FailoverState state, List<ServerReport> ready) {
        final Set<Integer> present = nodes(ready);
        if (state.orders().paused() && !present.contains(state.lastPrimary())) {
            return nobody(Cause.PAUSED);
        }
        final List<Integer> missing = state.quorums().stream()
                .flatMap(quorum -> quorum.servers().stream())
                .filter(node -> !present.contains(node))
                .distinct()
                .sorted()
                .toList();
        final boolean enough = state.lossMax() == FailoverSettings.NO_LOSS
                ? rules.mayGrant(state.quorums(), present)
                : missing.isEmpty();
        return enough ? withoutBest(counted(state, ready), missing) : nobody(Cause.REPORTS_MISSING, missing, List.of());
    }

    /** Enough servers take part. See {@link #best}. */
    private ElectionResult withoutBest(Collection<ServerReport> servers, List<Integer> missing) {
        final List<ServerReport> complete =
                servers.stream().filter(server -> hasAllData(server, servers)).toList();
        return !complete.isEmpty() && electable(complete).isEmpty()
                ? nobody(Cause.PRIORITY_ZERO, missing, complete)
                : nobody(Cause.IN_PROGRESS);
    }

    /** The state with the winner, if there is one. */
    private Optional<FailoverState> grant(FailoverState state, Cluster cluster, List<ServerReport> ready) {
        final Orders orders = state.orders();
        if (orders.acceptLoss()) {
            return electable(ready).stream()
                    .filter(server -> server.node() == orders.successor() && cluster.primaryExpired())
                    .findFirst()
                    .map(winner -> state.grantAlone(winner, cluster.nowMillis(), Reason.FORCED, Promotion.UNKNOWN));
        }
        final boolean stay = orders.paused() || (!afterShutdown && orders.successor() == 0);
        final boolean failed = !orders.paused() && state.failedPromotions(state.lastPrimary()) > 0;
        final int preferred = stay && !failed ? state.lastPrimary() : orders.successor();
        // After a crash, its recovery can take long.
        final boolean returns = state.stopped() && state.electing().equals(Optional.of(Reason.RESTARTED));
        if (stay && returns && isPreparing(preferred, state, cluster)) {
            return Optional.empty();
        }
        if (state.lossMax() != FailoverSettings.NO_LOSS) {
            return electWithLoss(state, cluster, electable(ready), preferred);
        }
        final List<ServerReport> counted = counted(state, ready);
        if (!rules.mayGrant(state.quorums(), nodes(counted))) {
            return best(state, counted, preferred)
                    .filter(winner -> suffice(counted, winner, state, cluster))
                    .map(winner -> state.grant(winner, cluster.nowMillis()));
        }
        final List<ServerReport> complete = decisive(state, counted, electable(counted));
        final List<ServerReport> reliable = complete.stream()
                .filter(server -> orders.paused() || isReliable(server, state, cluster))
                .toList();
        final List<ServerReport> candidates = decisive(state, complete, reliable);
        return best(state, candidates, preferred).map(winner -> state.grant(winner, cluster.nowMillis()));
    }

    /**
     * Elects a primary after one that did not wait for standbys. No number of reports proves that a server has all
     * commits, so all servers that respond and can win are compared.
     */
    private Optional<FailoverState> electWithLoss(
            FailoverState state, Cluster cluster, List<ServerReport> ready, int preferred) {
        final boolean paused = state.orders().paused();
        final Stream<ServerReport> standbys = copies(state, cluster)
                .filter(server -> server.role() == Role.STANDBY)
                .filter(server -> (server.promotable() && !server.outdated()) || !isReady(server, state));
        final List<ServerReport> replaying = electable(standbys.toList()).stream()
                .filter(server -> !ready.contains(server))
                .toList();
        final int restarts = ready.stream()
                .mapToInt(server -> restarts(server, state, cluster))
                .max()
                .orElse(0);
        final List<ServerReport> reliable = ready.stream()
                .filter(server -> paused || isReliable(server, state, cluster))
                .toList();
        return mostAdvanced(state, cluster, reliable, preferred)
                // A primary that has returned has all commits. It is not replaced by a server with less, unless it
                // crashes again and again.
                .filter(winner -> restarts >= RESTARTS_MAX || hasAllData(winner, ready))
                .or(() -> mostAdvanced(state, cluster, ready, preferred))
                // One that has not replayed all of its WAL can have more.
                .filter(winner -> isComplete(winner, state)
                        || replaying.stream().allMatch(server -> countsWithoutReplay(server, winner, state)))
                .map(winner -> state.grantAlone(
                        winner,
                        cluster.nowMillis(),
                        state.electing().orElseThrow(),
                        ready.stream()
                                        .anyMatch(server -> isComplete(server, state)
                                                && server.end().equals(winner.end()))
                                ? 0
                                : Promotion.UNKNOWN));
    }

    /** The best server, unless it lacks too much, or the last primary can still acknowledge commits. */
    private Optional<ServerReport> mostAdvanced(
            FailoverState state, Cluster cluster, List<ServerReport> servers, int preferred) {
        final ServerReport last = cluster.reports().get(state.lastPrimary());
        final boolean stopped = cluster.primaryExpired() || (last != null && isComplete(last, state));
        final WalEnd written = cluster.written();
        return best(state, electable(servers), preferred)
                .filter(winner -> isComplete(winner, state)
                        || (stopped
                                && written.epoch() == state.lastEpoch()
                                && rules.mayLose(
                                        state.lossMax(), written.position() - state.commonWith(winner.end()))));
    }

    /** Whether a server has everything that the last primary has written, and that one writes nothing more. */
    private static boolean isComplete(ServerReport server, FailoverState state) {
        return (server.role() == Role.STANDBY && server.upstream().ended() == state.lastEpoch())
                || hasReturned(server, state);
    }

    /** Whether a server was the last primary, and has restarted with its data. */
    private static boolean hasReturned(ServerReport server, FailoverState state) {
        return server.role() == Role.STANDBY
                && server.node() == state.lastPrimary()
                && server.end().epoch() == state.lastEpoch();
    }

    private List<ServerReport> decisive(
            FailoverState state, List<ServerReport> reporters, List<ServerReport> preferred) {
        final Set<Integer> nodes = rules.decisive(state.quorums(), nodes(reporters), nodes(preferred));
        return reporters.stream()
                .filter(server -> nodes.contains(server.node()))
                .toList();
    }

    /** Whether a standby responds, but has not yet replayed all of its WAL. */
    private static boolean isPreparing(int node, FailoverState state, Cluster cluster) {
        final ServerReport server = cluster.reports().get(node);
        return server != null && server.role() == Role.STANDBY && !isReady(server, state);
    }

    /** Whether a server has promised the current epoch, and has replayed all of its WAL. */
    private static boolean isReady(ServerReport server, FailoverState state) {
        return server.ready() && server.promised() == state.epoch();
    }

    private static Set<Integer> nodes(Collection<ServerReport> servers) {
        return servers.stream().map(ServerReport::node).collect(Collectors.toSet());
    }

    private static boolean isReliable(ServerReport server, FailoverState state, Cluster cluster) {
        return restarts(server, state, cluster) == 0 && state.failedPromotions(server.node()) == 0;
    }

    /**
     * How often in a row a server has continued as the primary soon after a restart. It may continue, but not for ever:
     * its disk can be full, for example.
     */
    private static int restarts(ServerReport server, FailoverState state, Cluster cluster) {
        int restarts = 0;
        long laterMillis = 0;
        for (int i = state.promotions().size() - 1; i >= 0; i--) {
            final Promotion last = state.promotions().get(i);
            final boolean soon = cluster.ageMillis(last) - laterMillis < RELIABLE_MILLIS;
            if (server.node() != last.node() || last.reason() != Reason.RESTARTED || !soon) {
                break;
            }
            laterMillis = cluster.ageMillis(last);
            restarts++;
        }
        return restarts;
    }

    /**
     * The winner has all data of the others. Nobody wins if only servers that may not be the primary have some of it.
     */
    private Optional<ServerReport> best(FailoverState state, Collection<ServerReport> servers, int preferred) {
        return electable(servers).stream()
                .max(Comparator.comparing(ServerReport::end, this::compare)
                        .thenComparing(server -> server.node() == preferred)
                        .thenComparingInt(server -> -state.failedPromotions(server.node()))
                        .thenComparing(server -> server.serving().fault() == Fault.NONE)
                        .thenComparing(server -> server.serving().lacks(), Lacks.PREFERENCE)
                        .thenComparingInt(server -> server.member().priority())
                        .thenComparingInt(server -> server.slots().kept(server.node() == state.lastPrimary()))
                        .thenComparingInt(server -> -server.node()))
                .filter(winner -> hasAllData(winner, servers));
    }

    private boolean hasAllData(ServerReport server, Collection<ServerReport> others) {
        return others.stream().allMatch(other -> rules.isAsAdvanced(server.end(), other.end()));
    }

    private int compare(WalEnd one, WalEnd other) {
        return Boolean.compare(rules.isAsAdvanced(one, other), rules.isAsAdvanced(other, one));
    }
}
