package org.pgraft.database.model;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import org.pgraft.database.condition.Activity;
import org.pgraft.database.condition.Obstacle;
import org.pgraft.database.cutover.CutoverDecision;
import org.pgraft.database.cutover.CutoverOrders;
import org.pgraft.database.cutover.Task;
import org.pgraft.database.cutover.work.Result;
import org.pgraft.database.model.SimulatedDisk.Attempt;
import org.pgraft.database.orders.OperatorRequests;
import org.pgraft.database.rules.Cutover;
import org.pgraft.database.rules.Cutover.Kind;
import org.pgraft.database.rules.Cutover.Phase;
import org.pgraft.database.rules.Desired;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.PrimaryDecision;
import org.pgraft.database.rules.ReplacedFiles;
import org.pgraft.database.rules.Rules;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.database.rules.ServerReport.Role;
import org.pgraft.database.rules.ServerReport.UserData;
import org.pgraft.node.protocol.FailoverRequest;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.settings.FailoverSettings;
import org.pgraft.shared.postgres.WalEnd;

/**
 * Adds upgrades, rollbacks and restores to the simulation. Only the last two may remove commits, and some server must
 * keep those in its files. Without faults, each cutover must end, and all servers must stream the same data.
 */
final class CutoverSimulation extends Simulation {
    private static final int STEPS_PER_SERVER = 1500;
    private static final long STEP_MILLIS = 20;
    private static final int LINK_ATTEMPTS = 5;

    private final Map<Integer, SimulatedDisk> disks = new HashMap<>();
    private final SimulatedTasks tasks = new SimulatedTasks(this, disks.values());
    private final Map<Integer, ServerReport> lastReports = new HashMap<>();

    /** What was acknowledged before each restore or rollback. */
    private final List<List<Long>> discarded = new ArrayList<>();

    private List<Long> beforeUpgrade = List.of();
    private long phaseMillis;

    /** One of so many events fails; 0 for none. */
    private int rarity;

    /** The cutovers that were committed. */
    final List<Kind> committed = new ArrayList<>();

    /** The servers that have copied the primary since the last upgrade or restore was ordered. */
    final Set<Integer> copied = new HashSet<>();

    /** Starts with a cluster that works. Its durability depends on the seed. */
    CutoverSimulation(long seed, Rules rules, int candidates, int... others) {
        super(new SplittableRandom(seed).nextLong(), rules, candidates, others);
        servers.forEach((node, server) -> disks.put(node, new SimulatedDisk(server)));
        if (seed % 5 == 0) {
            lossMax = 0;
            copiesMin = 0;
        }
        settle();
    }

    /* ---------- stories ---------- */

    /** Operators give random orders while everything fails. Then all faults end. */
    void runWithFaults() {
        runWithFaults(() -> {});
        rarity = 0;
        servers.values().forEach(server -> server.off = false);
        request(FailoverRequest.Kind.RESUME, 0);
        settle();
        for (List<Long> commits : discarded) {
            require(
                    disks.values().stream().anyMatch(disk -> disk.has(commits)),
                    "the last copy of a commit was deleted");
        }
    }

    /** The files of servers also go back in time. So the cluster can need an operator in the end. */
    void runWithOldFiles() {
        runWithFaults(() -> {
            final SimulatedServer server = any();
            // Nothing records how much WAL the source of a rollback must have.
            final boolean known =
                    state.origin().kind() != Kind.ROLLBACK || !state.lastOutageUnknown() && !state.awaitsNewData();
            if (random.nextInt(400) == 0
                    && known
                    && server.consistent()
                    && state.isComparable(server.report())
                    && lossMax != 0) {
                disks.get(server.node).backUpOrGoBack(state);
            }
        });
    }

    private void runWithFaults(Runnable more) {
        // Otherwise, rollbacks would be rare.
        if (order("upgrade", "release=16", "keep=" + any().node)) {
            runUntil(() -> cutover().phase() == Phase.LINKING);
        }
        final int usual = 20 << random.nextInt(5);
        for (int i = 0; i < STEPS_PER_SERVER * servers.size(); i++) {
            // Otherwise, few cutovers would reach their critical phases.
            rarity = cutover().phase().isFrozen() || cutover().phase() == Phase.STARTING ? usual / 4 : usual;
            advance();
            if (random.nextInt(20) == 0) {
                operate();
            }
            final SimulatedServer server = any();
            if (server.off ? random.nextInt(150) == 0 : fails() && random.nextInt(30) == 0) {
                server.restart();
                server.off = !server.off;
            }
            more.run();
        }
    }

    private void operate() {
        final String release = "release=" + (disks.get(state.lastPrimary()).release + random.nextInt(2));
        if (cutover().phase() == Phase.PREPARED && random.nextInt(8) > 0) {
            begin();
            return;
        }
        switch (random.nextInt(40)) {
            case 0, 1, 2, 3, 4, 5 -> order("upgrade", release);
            case 6, 7, 8, 9, 10, 11, 12, 13 -> order("upgrade", release, "keep=" + any().node);
            case 14, 15, 16, 17 -> order("rollback");
            case 18 -> order("restore", "server=" + any().node);
            case 19 -> order("finish");
            case 20 -> order(random.nextBoolean() ? "cancel" : "finish");
            case 21, 22, 23 -> request(FailoverRequest.Kind.RESUME, 0);
            case 24 -> {
                if (state.awaitsNewData() && !state.orders().paused()) {
                    request(FailoverRequest.Kind.FAILOVER, any().node);
                }
            }
            default -> {}
        }
    }

    /** Returns whether the leader accepts an order. */
    boolean order(String action, String... options) {
        try {
            propose(Optional.of(new CutoverOrders(rules, state, cluster(false), String::valueOf)
                    .next(new FailoverRequest.CutoverOrder(action, List.of(options)))));
            return true;
        } catch (PgraftException refused) {
            return false;
        }
    }

    @Override
    void order(SimulatedServer server) {
        request(random.nextBoolean() ? FailoverRequest.Kind.PAUSE : FailoverRequest.Kind.SWITCHOVER, server.node);
    }

    private void request(FailoverRequest.Kind kind, int node) {
        try {
            state = state.withOrders(new OperatorRequests(rules, String::valueOf, (current, cluster) -> Obstacle.NONE)
                    .check(
                            new FailoverRequest.Order(kind, String.valueOf(node), true),
                            state,
                            cluster(false),
                            servers.keySet())
                    .orders());
        } catch (PgraftException refused) {
            // The state stays as it is.

        }
    }

    private void begin() {
        if (!order("begin", "id=" + cutover().id())) {
            order("cancel");
        }
    }

    /** Continues without faults. The operator confirms a cutover that is prepared. */
    void runUntil(BooleanSupplier reached) {
        for (int left = STEPS_TO_RECOVER; !reached.getAsBoolean(); left--) {
            require(left > 0, "no recovery");
            if (cutover().phase() == Phase.PREPARED) {
                begin();
            }
            if (left % (STEPS_TO_RECOVER / 4) == 1) {
                // The leader cancels a switchover that takes too long.
                state = state.withOrders(state.orders().withSuccessor(0, false));
            }
            advance();
        }
    }

    /** Continues until the cutover has ended, and all servers that run have the data and the release of the primary. */
    void settle() {
        runUntil(() -> cutover().phase().compareTo(Phase.DONE) >= 0
                && state.primary() != 0
                && state.orders().successor() == 0
                && state.quorums().size() == 1
                && !acknowledged.isEmpty()
                && servers.values().stream().allMatch(this::isSettled));
    }

    private boolean isSettled(SimulatedServer server) {
        final SimulatedServer primary = servers.get(state.primary());
        if (server == primary) {
            return server.admitted && !server.closing && server.report().leads(state.epoch());
        }
        if (server.off || server.node == state.origin().kept()) {
            return server.off || server.role != Role.FAILED;
        }
        final boolean counts = server.node > candidates || lossMax == 0 || state.isSynchronous(server.node);
        return disks.get(server.node).release == disks.get(primary.node).release
                && !cutover().pending().contains(server.node)
                && (server.priority == FailoverSettings.WITNESS
                        || (server.consistent() && primary.confirmed.containsKey(server.node) && counts));
    }

    void turnOff(int node) {
        servers.get(node).restart();
        servers.get(node).off = true;
    }

    Cutover cutover() {
        return state.orders().cutover();
    }

    /** The release of the primary. */
    int release() {
        return disks.get(state.primary()).release;
    }

    SimulatedServer any() {
        return servers.get(1 + random.nextInt(servers.size()));
    }

    /* ---------- steps ---------- */

    private boolean fails() {
        return rarity > 0 && random.nextInt(rarity) == 0;
    }

    private void advance() {
        phaseMillis += STEP_MILLIS;
        step(fails());
        for (SimulatedServer server : servers.values()) {
            server.receiving = source(server).isPresent();
            server.confirmed
                    .keySet()
                    .removeIf(node -> servers.get(node).follows != server.end().epoch());
            if (server.closing
                    && servers.values().stream()
                            .noneMatch(
                                    other -> other.follows == server.end().epoch() && other.ended != other.follows)) {
                server.restart();
            }
        }
        final SimulatedDisk disk = disks.get(any().node);
        if (disk.attempt != null && disk.result == null && random.nextInt(8) == 0) {
            disk.result = tasks.run(disk, fails() && random.nextInt(4) == 0);
        }
    }

    /** Some reports are old. */
    @Override
    PrimaryDecision.Cluster cluster(boolean faults) {
        final PrimaryDecision.Cluster cluster = super.cluster(faults);
        cluster.reports().replaceAll((node, report) -> fails() ? lastReports.getOrDefault(node, report) : report);
        lastReports.putAll(cluster.reports());
        return cluster;
    }

    /** A round of {@code CutoverService} and {@code ServerControl}. */
    @Override
    Desired decide(SimulatedServer server) {
        final SimulatedDisk disk = disks.get(server.node);
        final Cutover cutover = server.seen.orders().cutover();
        // The end of the WAL is unknown until recovery has begun.
        final boolean starting = server.role == Role.STANDBY && server.promised == 0 && random.nextBoolean();
        final ServerReport own = starting ? server.report(WalEnd.EMPTY) : checked(server);
        final CutoverDecision decision = new CutoverDecision(rules, server.seen, servers.keySet(), own, local(disk));
        final Task task = decision.task();
        if (task != Task.NONE
                && (disk.attempt == null
                        || disk.attempt.task() != task
                        || disk.attempt.cutover().id() != cutover.id())) {
            disk.attempt = new Attempt(task, server.seen, own);
            disk.result = null;
        }
        final Optional<Result> result = Optional.ofNullable(task == Task.NONE ? null : disk.result);
        decision.change().or(() -> result.flatMap(decision::completed)).ifPresent(proposed::add);
        proposed.removeIf(change -> change.version() <= state.version());
        if (task.switches() && result.isPresent()) {
            if (result.get().hasFailed()) {
                disk.result = null;
            } else if (decision.restartsAtOnce() || random.nextInt(20) == 0) {
                return new Desired(server.promised, Desired.Action.DEMOTE, Activity.DEMOTING);
            }
        }
        final Desired desired = decision.waiting().orElseGet(() -> super.decide(server));
        if (desired.action() == Desired.Action.FOLLOW) {
            require(disk.plan == null, "a server follows the primary, but its next start replaces its data");
            disk.old.removeIf(old -> ReplacedFiles.mayDelete(server.seen, old.end()));
        }
        final boolean stops = server.role == Role.PRIMARY
                && desired.action() == Desired.Action.NONE
                && cutover.phase().isFrozen();
        return stops ? new Desired(server.promised, Desired.Action.HAND_OVER, Activity.HANDING_OVER) : desired;
    }

    /** With faults, any time limit can be reached at any moment. */
    private CutoverDecision.Local local(SimulatedDisk disk) {
        final long millis = fails() && random.nextInt(20) == 0 ? Long.MAX_VALUE : phaseMillis;
        final Set<Integer> lost = servers.keySet().stream()
                .filter(node -> servers.get(node).off && millis > 5000)
                .collect(Collectors.toSet());
        return new CutoverDecision.Local(disk.release, millis, millis, millis, lost, disk.failedLinks >= LINK_ATTEMPTS);
    }

    /** The standbys receive the last record one after the other. */
    @Override
    void shutDown(SimulatedServer primary) {
        if (!primary.closing) {
            primary.wal.add(primary.end().epoch());
        }
        primary.closing = true;
    }

    @Override
    Optional<SimulatedServer> source(SimulatedServer standby) {
        return standby.ended == standby.follows ? Optional.empty() : super.source(standby);
    }

    @Override
    void stream(SimulatedServer standby) {
        source(standby).ifPresent(primary -> {
            require(
                    primary.systemId == standby.systemId && primary.startsWith(standby.wal),
                    "a standby streams from a server with other data");
            standby.wal.addAll(
                    primary.wal.subList(standby.wal.size(), Math.min(primary.wal.size(), standby.wal.size() + 5)));
            if (primary.closing && standby.wal.size() == primary.wal.size()) {
                standby.ended = standby.follows;
            }
        });
    }

    @Override
    void rebuild(SimulatedServer server, SimulatedServer primary, boolean rewind) {
        final SimulatedDisk disk = disks.get(server.node);
        require(server.node != state.origin().kept(), "the standby with the old release was replaced");
        // pg_basebackup fails otherwise.
        if (disk.release == disks.get(primary.node).release) {
            disk.keep(rewind ? Optional.empty() : ReplacedFiles.end(server.seen, server.report()));
            disk.plan = null;
            server.copy(primary, Math.max(primary.firstRecord, primary.wal.size() - random.nextInt(3)));
            if (!rewind) {
                copied.add(server.node);
            }
        }
    }

    /* ---------- guarantees ---------- */

    @Override
    void acknowledge(SimulatedServer primary) {
        final long epoch = primary.end().epoch();
        if (epoch < state.lastEpoch()
                || (epoch < state.origin().epoch() && state.origin().kind() != Kind.UPGRADE)) {
            // The next election waits until its lease has expired.
            return;
        }
        require(primary.node == state.lastPrimary(), "there are two primaries");
        require(
                epoch >= state.origin().epoch() && primary.systemId == state.systemId(),
                "a primary has the data from before a cutover");
        primary.admitted = true;
        primary.userData = random.nextBoolean() ? UserData.PRESENT : UserData.NONE;
        super.acknowledge(primary);
    }

    @Override
    void propose(Optional<FailoverState> change) {
        final FailoverState before = state;
        super.propose(change);
        if (cutover().phase() != before.orders().cutover().phase()) {
            phaseMillis = 0;
        }
        if (cutover().id() != before.orders().cutover().id()) {
            copied.clear();
        }
        if (state.origin().cutover() != before.origin().cutover()) {
            commit(before, tasks.made.get(cutover().id()).wal());
        }
        require(
                cutover().id() == 0
                        || cutover().phase().isCommitted()
                                == (cutover().id() == state.origin().cutover()),
                "a cutover that was canceled takes effect");
    }

    private void commit(FailoverState before, List<Long> wal) {
        committed.add(cutover().kind());
        if (cutover().kind() == Kind.UPGRADE) {
            beforeUpgrade = acknowledged;
            require(
                    SimulatedServer.startsWith(wal, SimulatedServer.converted(acknowledged)),
                    "commits lost by an upgrade");
        } else if (!before.awaitsNewData() || before.origin().kind() != Kind.RESTORE) {
            // Restored data that never had a primary is still in the backup.
            discarded.add(acknowledged);
            require(
                    cutover().kind() == Kind.RESTORE || SimulatedServer.startsWith(wal, beforeUpgrade),
                    "a rollback has lost commits from before the upgrade");
        }
        require(
                rules.mayGrant(state.quorums(), cutover().roles().first()),
                "the servers with the new data cannot elect a primary");
        acknowledged = wal;
    }
}
