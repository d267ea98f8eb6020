package org.pgraft.database.model;

import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.pgraft.database.condition.Replay.Stall;
import org.pgraft.database.rules.Desired;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.FlushedWal;
import org.pgraft.database.rules.Orders.Mode;
import org.pgraft.database.rules.PrimaryDecision;
import org.pgraft.database.rules.PrimaryQuorum;
import org.pgraft.database.rules.Rules;
import org.pgraft.database.rules.ServerDecision;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.database.rules.ServerReport.Role;
import org.pgraft.database.rules.ServerReport.UserData;
import org.pgraft.node.settings.FailoverSettings;
import org.pgraft.shared.postgres.WalEnd;

/**
 * Runs the decisions on the leader, on the servers and in the primary's quorum on simulated servers, in random order
 * and with crashes. No acknowledged commit may be lost, and without faults the cluster must recover. At the start, the
 * servers have different data.
 */
class Simulation extends SimulatedCluster {
    private static final int STEPS = 800;
    static final int STEPS_TO_RECOVER = 20_000;
    private static final int RESTORE_STEPS = 50;
    private static final int HANG_STEPS = 10;
    private static final int HANG_PERIODS = 4;
    private static final int PRIORITY = 100;

    /** Number of steps of a slow promotion, on average. */
    private static final int SLOW = 10;

    private final ServerDecision serverDecision;
    private final PrimaryDecision primaryDecision;
    private final PrimaryQuorum quorums;

    /** The servers up to this id can become the primary. */
    final int candidates;

    /** Number of standbys that must have a commit, also if fewer count. */
    int copiesMin;

    /** With another value, commits do not wait for standbys. */
    long lossMax = FailoverSettings.NO_LOSS;

    /** Whether a promotion can take longer than an election waits for it. */
    private final boolean slow;

    private boolean watched;

    /** How often the files of a server may still go back in time. */
    private int restores;

    /** What members that always respond would know. */
    private FlushedWal flushed = FlushedWal.NONE;

    /** The data of users before the first primary was elected. */
    private List<Long> used = List.of();

    private boolean admitted;

    /** Changes of the state that were proposed, and may be applied or not. */
    final List<FailoverState> proposed = new ArrayList<>();

    /**
     * @param candidates number of servers that can become the primary
     * @param others priorities of the other servers
     */
    Simulation(long seed, Rules rules, int candidates, int... others) {
        super(rules, new Random(seed));
        serverDecision = new ServerDecision(rules);
        quorums = new PrimaryQuorum(rules);
        primaryDecision = new PrimaryDecision(rules, random.nextBoolean());
        this.candidates = candidates;
        copiesMin = random.nextBoolean() ? candidates / 2 : 0;
        slow = seed % 4 == 0;
        IntStream.rangeClosed(1, candidates).forEach(node -> servers.put(node, new SimulatedServer(node, PRIORITY)));
        for (int priority : others) {
            servers.put(servers.size() + 1, new SimulatedServer(servers.size() + 1, priority));
        }
    }

    /** The files of servers go back in time this often. */
    Simulation withRestores(int count) {
        restores = count;
        return this;
    }

    /** After each step, the members look for old files, and must find none. */
    Simulation watched() {
        watched = true;
        return this;
    }

    /** Returns the number of acknowledged records. */
    int run() {
        final boolean conflict = prepareData();
        for (int i = 0; i < STEPS; i++) {
            step(true);
            if (watched) {
                requireNoFalseAlarm();
            }
            if (restores > 0 && !acknowledged.isEmpty() && random.nextInt(RESTORE_STEPS) == 0) {
                restore(servers.get(1 + random.nextInt(candidates)));
            }
        }
        if (conflict) {
            require(state.epoch() == 0, "a primary was elected, although two servers have different data of users");
            return 0;
        }
        recover();
        return acknowledged.size();
    }

    /** After a {@link #run}, the replay of standbys hangs in short periods of faults. All servers count before each. */
    void runWithHangingReplay() {
        for (int period = run() == 0 ? 0 : HANG_PERIODS; period > 0 && isHealthy(); period--) {
            for (int i = 0; i < STEPS / HANG_PERIODS; i++) {
                step(true);
                hangReplay();
            }
            servers.values().forEach(server -> server.hangsAt = null);
            recover();
        }
    }

    private void recover() {
        if (state.orders().paused()) {
            state = state.withOrders(state.orders().withMode(Mode.ACTIVE));
        }
        for (int left = STEPS_TO_RECOVER; !isHealthy() && !needsOperator(); left--) {
            require(left > 0, "no recovery");
            step(false);
        }
    }

    /** Returns whether two servers have different data of users. */
    private boolean prepareData() {
        final SimulatedServer first = servers.get(1 + random.nextInt(candidates));
        final boolean conflict = random.nextInt(8) == 0;
        if (random.nextBoolean()) {
            first.userData = UserData.PRESENT;
            IntStream.rangeClosed(1, 3).forEach(first::write);
            used = List.copyOf(first.wal);
        }
        for (SimulatedServer server : servers.values()) {
            if (server == first) {
                continue;
            }
            switch (random.nextInt(4)) {
                case 0 -> server.clone(first);
                case 1 -> server.follow(first, 1 + random.nextInt(first.wal.size()));
                case 2 -> {
                    // A clone of a machine without data of users, which was started since.
                    server.systemId = first.systemId;
                    server.write(10 + server.node);
                }
                default -> {}
            }
        }
        final SimulatedServer other = servers.get(1 + first.node % candidates);
        if (conflict) {
            other.clone(first);
            other.write(20);
            other.userData = UserData.PRESENT;
            first.write(21);
            first.userData = UserData.PRESENT;
        }
        return conflict;
    }

    /** The dangerous moment is rare, so the primary often crashes in it: only a hanging standby has a commit. */
    private void hangReplay() {
        final SimulatedServer standby = servers.get(1 + random.nextInt(servers.size()));
        if (random.nextInt(HANG_STEPS) == 0) {
            standby.hang();
        }
        final boolean alone = servers.values().stream()
                .filter(server -> server.role == Role.STANDBY)
                .allMatch(server -> server.startsWith(acknowledged) == (server == standby));
        if (standby.stall() != Stall.NONE && alone) {
            source(standby).ifPresent(primary -> {
                primary.restart();
                primary.role = Role.FAILED;
            });
        }
    }

    private void requireNoFalseAlarm() {
        for (SimulatedServer server : servers.values()) {
            final ServerReport report = server.report();
            flushed = flushed.with(report, server.seen).withAcknowledged(report, server.seen);
            require(
                    !report.promotable() || !flushed.check(report, state, rules).outdated(),
                    "a server counts as outdated");
        }
        require(flushed.correct(state).isEmpty(), "an election counts as outdated: " + flushed);
    }

    private void restore(SimulatedServer server) {
        if (server.consistent() && state.isComparable(server.report())) {
            server.restore(1 + random.nextInt(server.wal.size()), state);
            restores--;
        }
    }

    /** The report of a server, with what all members know about its WAL. */
    ServerReport checked(SimulatedServer server) {
        final FlushedWal known =
                servers.values().stream().map(each -> each.flushed).reduce(FlushedWal.NONE, FlushedWal::with);
        return known.check(server.report(), state, rules);
    }

    /** Whether there is no primary, and too many servers are outdated for an election. */
    private boolean needsOperator() {
        final Set<Integer> current = servers.values().stream()
                .filter(server -> !checked(server).outdated())
                .map(server -> server.node)
                .collect(Collectors.toSet());
        return servers.values().stream().noneMatch(server -> server.report().leads(state.epoch()))
                && current.size() < servers.size()
                && !rules.mayGrant(state.quorums(), current);
    }

    private boolean isHealthy() {
        final SimulatedServer primary = servers.get(state.primary());
        return primary != null
                && primary.report().leads(state.epoch())
                && admitted
                && state.quorums().size() == 1
                && state.quorums()
                        .iterator()
                        .next()
                        .servers()
                        .equals(IntStream.rangeClosed(1, candidates).boxed().collect(Collectors.toSet()));
    }

    void step(boolean faults) {
        final SimulatedServer server = servers.get(1 + random.nextInt(servers.size()));
        if (server.off) {
            return;
        }
        switch (random.nextInt(faults ? 17 : 15)) {
            case 0, 1 -> coordinate(faults);
            case 2, 3 -> server.read(state);
            case 4, 5, 6 -> act(server);
            case 7, 8, 9 -> stream(server);
            case 10, 11 -> confirm(server);
            case 12 -> write(server);
            case 13 -> lead(server, faults);
            case 14 -> deliver(faults);
            default -> {
                if (random.nextInt(4) == 0) {
                    server.restart();
                    if (faults && random.nextInt(4) == 0) {
                        server.role = Role.FAILED;
                    }
                } else if (random.nextInt(8) == 0 && server.role == Role.PRIMARY) {
                    shutDown(server);
                } else if (random.nextInt(8) == 0) {
                    order(server);
                }
            }
        }
    }

    /** An operator pauses or resumes failover, or requests another primary. */
    void order(SimulatedServer server) {
        if (state.epoch() > 0) {
            state = state.withOrders(
                    random.nextBoolean()
                            ? state.orders().withMode(state.orders().paused() ? Mode.ACTIVE : Mode.PAUSED)
                            : state.orders().withSuccessor(server.node, false));
        }
    }

    /** Some servers do not respond, and a primary that does not respond loses its lease. */
    PrimaryDecision.Cluster cluster(boolean faults) {
        final Map<Integer, ServerReport> reports = new HashMap<>();
        servers.values().stream()
                .filter(server -> !server.off && !server.closing)
                .filter(server -> !faults || random.nextInt(4) > 0)
                .forEach(server -> reports.put(server.node, checked(server)));
        final ServerReport primary = reports.get(state.primary());
        final boolean expired = primary == null || !primary.leads(state.epoch()) && random.nextInt(20) == 0;
        final SimulatedServer last = servers.get(state.lastPrimary());
        final WalEnd written = last == null ? WalEnd.EMPTY : new WalEnd(state.lastEpoch(), last.wal.size());
        return new PrimaryDecision.Cluster(servers.keySet(), reports, expired, 0, Map.of(), written, 0);
    }

    private void coordinate(boolean faults) {
        final PrimaryDecision.Cluster cluster = cluster(faults);
        final ServerReport primary = cluster.reports().get(state.primary());
        final Optional<FailoverState> next =
                primaryDecision.next(state, cluster).change();
        final boolean served = admitted && primary != null && primary.leads(state.epoch()) && state.lastOutageUnknown();
        propose(next.isEmpty() && served ? Optional.of(state.withOutage(0)) : next);
    }

    void propose(Optional<FailoverState> change) {
        if (change.isPresent() && change.get().version() == state.version() + 1) {
            final FailoverState next = change.get();
            require(
                    !state.orders().paused() || next.lastPrimary() == state.lastPrimary(),
                    "another server was elected during the pause");
            state = next;
        }
    }

    /** The proposals of primaries are applied in any order. Some are lost. */
    private void deliver(boolean faults) {
        if (!proposed.isEmpty()) {
            final FailoverState change = proposed.remove(random.nextInt(proposed.size()));
            propose(faults && random.nextInt(4) == 0 ? Optional.empty() : Optional.of(change));
        }
    }

    Desired decide(SimulatedServer server) {
        return serverDecision.next(server.seen, checked(server), false);
    }

    private void act(SimulatedServer server) {
        if (server.promoting != 0 && random.nextInt(SLOW) == 0) {
            endPromotion(server);
        }
        if (!server.informed || server.closing) {
            return;
        }
        final Desired desired = decide(server);
        if (server.role == Role.STANDBY && desired.promised() > server.promised) {
            server.promised = desired.promised();
            server.follows = 0;
        }
        final SimulatedServer primary = servers.get(server.seen.primary());
        switch (desired.action()) {
            case NONE, WAIT_DIVERGED, INSPECT -> {}
            case DEMOTE, RECOVER -> server.restart();
            case HAND_OVER -> shutDown(server);
            case FOLLOW -> {
                server.follows = server.promised;
                server.ownWal = 0;
            }
            case PROMOTE -> {
                if (server.promised == server.seen.epoch()) {
                    server.beginPromotion();
                    if (!slow && server.promoting != 0) {
                        endPromotion(server);
                    }
                }
            }
            case REWIND, COPY -> {
                require(
                        server.userData != UserData.PRESENT || state.epoch() == 0 || primary.startsWith(used),
                        "data of users was replaced");
                if (primary.report().leads(desired.promised())) {
                    rebuild(server, primary, desired.action() == Desired.Action.REWIND);
                }
            }
        }
    }

    void rebuild(SimulatedServer server, SimulatedServer primary, boolean rewind) {
        server.copy(primary, rewind ? server.commonRecords(primary) : 0);
    }

    /** A normal shutdown sends the complete WAL to the standbys that respond. */
    void shutDown(SimulatedServer primary) {
        for (SimulatedServer standby : servers.values()) {
            if (standby.follows == primary.end().epoch()
                    && standby.promised == standby.follows
                    && standby.wal.size() <= primary.wal.size()
                    && random.nextInt(4) > 0) {
                standby.wal.addAll(primary.wal.subList(standby.wal.size(), primary.wal.size()));
                standby.ended = standby.follows;
            }
        }
        primary.restart();
    }

    void stream(SimulatedServer standby) {
        source(standby)
                .filter(primary -> standby.wal.size() < primary.wal.size())
                .ifPresent(primary -> {
                    require(primary.startsWith(standby.wal), "a standby streams from a server with other data");
                    standby.wal.add(primary.wal.get(standby.wal.size()));
                });
    }

    private void confirm(SimulatedServer standby) {
        source(standby)
                .filter(primary -> rules.mayConfirm(standby.promised, standby.follows))
                .ifPresent(primary -> primary.confirmed.put(standby.node, (long) standby.wal.size()));
    }

    private void write(SimulatedServer server) {
        if (server.role == Role.PRIMARY && !server.closing) {
            server.wal.addAll(
                    Collections.nCopies(1 + random.nextInt(5), server.end().epoch()));
        }
    }

    /**
     * The primary changes its quorum and acknowledges commits, also if another one was elected that it does not know.
     */
    private void lead(SimulatedServer server, boolean faults) {
        if (server.closing
                || !server.report().leads(server.seen.epoch())
                || server.seen.electing().isPresent()) {
            return;
        }
        if (!rules.knowsQuorums(server.seen.version(), server.proposed)) {
            proposed.add(server.seen.renewed());
            return;
        }
        if (!rules.mayServe(server.seen.lossMax(), lossMax)) {
            proposed.add(server.seen.withLossMax(lossMax));
            return;
        }
        final Set<Integer> standbys = servers.values().stream()
                .filter(other -> other != server && server.confirmed.containsKey(other.node))
                .filter(other -> rules.mayJoinQuorum(other.consistent(), other.priority))
                .filter(other -> !faults || random.nextInt(5) > 0)
                .map(other -> other.node)
                .collect(Collectors.toSet());
        if (faults && random.nextBoolean()) {
            // Those of the recorded quorums have some time to connect.
            server.seen.quorums().forEach(quorum -> standbys.addAll(quorum.servers()));
            standbys.remove(server.node);
        }
        if (lossMax != FailoverSettings.NO_LOSS) {
            standbys.clear();
        }
        final PrimaryQuorum.Step step =
                quorums.next(server.seen, server.report(), server.counting, standbys, copiesMin);
        step.change().ifPresent(change -> {
            proposed.add(change);
            server.proposed = change.version();
        });
        if (!step.countBy().equals(server.counting.quorum())) {
            server.counting = new PrimaryQuorum.Counting(step.countBy(), server.wal.size());
        }
        if (step.admit()) {
            acknowledge(server);
        }
        admitted = step.admit();
    }

    /** A restarted primary shows only commits that enough standbys have. */
    private void requireCopies(SimulatedServer primary) {
        final List<Long> recovered = primary.wal.subList(0, primary.firstRecord);
        final long copies = servers.values().stream()
                .filter(server -> server != primary && server.node <= candidates)
                .filter(server ->
                        server.startsWith(recovered) || checked(server).outdated())
                .count();
        final boolean first = state.promotions().size() == 1;
        require(
                first || state.epoch() != primary.end().epoch() || copies >= copiesMin,
                "clients see a commit that waits");
    }

    void acknowledge(SimulatedServer primary) {
        requireCopies(primary);
        acknowledgeConfirmed(primary, copiesMin);
    }
}
