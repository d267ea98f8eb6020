package org.pgraft.database.model;

import static org.pgraft.consensus.lease.LeaseSimulation.MS;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import org.pgraft.consensus.lease.LeaseSimulation;
import org.pgraft.consensus.lease.LeaseSimulation.Overlap;
import org.pgraft.consensus.lease.SimulatedMember;
import org.pgraft.database.failover.FailoverService;
import org.pgraft.database.rules.CommitQuorum;
import org.pgraft.database.rules.Cutover;
import org.pgraft.database.rules.Cutover.Phase;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.Orders;
import org.pgraft.database.rules.Origin;
import org.pgraft.database.rules.Promotion;
import org.pgraft.database.rules.Rules;
import org.pgraft.database.rules.ServerReport.Role;
import org.pgraft.database.rules.ServerReport.UserData;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.settings.FailoverSettings;
import org.pgraft.store.VersionedRecord;

/**
 * Runs the real {@link FailoverService} on each member of a {@link LeaseSimulation}, which provides the time, the
 * network and Raft. One thread runs everything, and the seed decides everything.
 *
 * <p>No server may be elected while an earlier primary has a valid lease. Only a restore or a rollback may remove
 * acknowledged commits, and some server must keep those in its files. When the faults end, all orders must end, and all
 * servers must stream and count.
 */
final class FailoverSimulation {
    private static final long FIRST_EPOCH = 2;
    private static final int PRIORITY = 100;
    private static final int STANDBY_TIMEOUT_MILLIS = 3000;
    private static final int EVENTS_SHOWN = 40;

    final LeaseSimulation world;
    final Rules rules;
    final Random random;
    final LeaseBug bug;
    final Map<Integer, SimulatedServer> servers = new HashMap<>();
    final VersionedRecord initial;
    final SimulatedTasks tasks;

    /** The leadership does not move to these members, so their primary lease depends on the network. */
    final Set<Integer> slowDisks;

    /** What has happened, with the times. */
    final List<String> history = new ArrayList<>();

    /** The latest state that is committed. */
    FailoverState state;

    List<Long> acknowledged;

    /** Runs when a primary begins to shut down as planned. */
    Runnable beforeShutdown = () -> {};

    private final List<SimulatedDisk> disks = new ArrayList<>();
    private final List<SimulatedMachine> machines = new ArrayList<>();

    /** What was acknowledged before each restore or rollback. */
    private final List<List<Long>> discarded = new ArrayList<>();

    private List<Long> beforeUpgrade = List.of();

    /** The members that seem to refuse connections, although their engines run. */
    private final Set<Integer> firewalled = new HashSet<>();

    /**
     * Standbys that receive WAL delay an election, which would hide a wrong wait for the lease. So by default they do
     * not.
     */
    private int fenceWaitMillis = Integer.MIN_VALUE;

    FailoverSimulation(LeaseSimulation world, Rules rules, LeaseBug bug) {
        this(world, rules, bug, PRIORITY);
    }

    /** Starts with a cluster that works. Node 1 is its primary, and the last node has the given priority. */
    FailoverSimulation(LeaseSimulation world, Rules rules, LeaseBug bug, int lastPriority) {
        this.world = world;
        this.rules = rules;
        this.bug = bug;
        random = world.random();
        final Set<Integer> counting = new HashSet<>();
        for (int node = 1; node <= world.members().size(); node++) {
            final int priority = node == world.members().size() ? lastPriority : PRIORITY;
            servers.put(node, new SimulatedServer(node, priority));
            if (priority > 0) {
                counting.add(node);
            }
        }
        final SimulatedServer first = servers.get(1);
        state = new FailoverState(
                1,
                FIRST_EPOCH,
                Optional.empty(),
                first.report().member().address(),
                Set.of(new CommitQuorum(counting, counting.size() / 2)),
                List.of(new Promotion(FIRST_EPOCH, first.node, first.end(), 0, Promotion.Reason.CREATED, 0, 0)),
                first.systemId,
                0,
                false,
                Orders.NONE,
                FailoverSettings.NO_LOSS,
                Origin.NONE);
        initial = new VersionedRecord(state.version(), state.encode());
        first.promised = FIRST_EPOCH;
        first.beginPromotion();
        first.endPromotion();
        acknowledged = List.copyOf(first.wal);
        for (SimulatedServer server : servers.values()) {
            if (server != first && server.priority != FailoverSettings.WITNESS) {
                server.follow(first);
            }
            disks.add(new SimulatedDisk(server));
        }
        slowDisks = world.happens(0.5) ? Set.of(first.node) : Set.of();
        tasks = new SimulatedTasks(this, disks);
    }

    /** Runs for a minute. Returns how many elections of a primary have begun. */
    long run() {
        for (SimulatedMember member : world.members()) {
            final SimulatedMachine machine = new SimulatedMachine(this, member, disks.get(member.id() - 1));
            machines.add(machine);
            repeat(100 * MS, machine::tick);
        }
        repeat(500 * MS, this::injectFault);
        world.run();
        return state.epoch() - FIRST_EPOCH;
    }

    /** Like {@link #run}, while an operator gives orders. Then the faults end, and the cluster must recover. */
    List<String> runWithOperator() {
        final SimulatedOperator operator = new SimulatedOperator(this);
        fenceWaitMillis = 5000;
        repeat(2000 * MS, operator::act);
        run();
        operator.finishing = true;
        firewalled.clear();
        require(world.recover(this::isHealthy), "no recovery");
        for (List<Long> commits : discarded) {
            require(disks.stream().anyMatch(disk -> disk.has(commits)), "the last copy of a commit was deleted");
        }
        return history;
    }

    /**
     * Like {@link #run}, with the fastest failover again and again: the leader is on the node of the primary, is
     * isolated, and seems to refuse connections. The next leader then waits for nothing but the lease.
     */
    long runWithFastFailovers() {
        firewalled.addAll(servers.keySet());
        repeat(500 * MS, () -> {
            if (isHealthy()) {
                final SimulatedMember primary = machine(state.primary()).member;
                if (primary.lease().isHeld()) {
                    world.replace(primary);
                } else if (primary.leader() != 0 && primary.leader() != primary.id()) {
                    machine(primary.leader()).engine.transferLeadership(primary.id());
                }
            }
        });
        return run();
    }

    /** Like {@link #run}, with an action during the first break of the clients. */
    long runWith(Runnable action) {
        world.at(world.now() + 11_000 * MS, () -> {
            require(isHealthy() && !clientsWrite(), "the cluster is not idle");
            action.run();
        });
        return run();
    }

    /** Whether a primary admits clients. */
    boolean serves() {
        final SimulatedServer primary = servers.get(state.primary());
        return primary != null
                && primary.admitted
                && machine(primary.node).postgres.leasedEpoch() == state.epoch();
    }

    private void repeat(long pauseMax, Runnable action) {
        world.at(world.now() + random.nextLong(pauseMax), () -> {
            action.run();
            repeat(pauseMax, action);
        });
    }

    private void injectFault() {
        if (world.mayFail()) {
            final int node = anyNode();
            if (world.happens(0.02)) {
                log("n" + node + " crashes");
                machine(node).restart();
            } else if (!firewalled.remove(node)) {
                firewalled.add(node);
            }
        }
    }

    FailoverService.Options options(int node) {
        final FailoverSettings settings = new FailoverSettings(
                true,
                5432,
                "",
                "",
                false,
                FailoverSettings.NO_LOSS,
                STANDBY_TIMEOUT_MILLIS,
                fenceWaitMillis,
                servers.get(node).priority,
                true,
                "",
                "main",
                false);
        return new FailoverService.Options(
                servers.get(node).report().member(), settings, bug.leaseMillis(), bug.electionMillis(), rules);
    }

    SimulatedMachine machine(int node) {
        return machines.get(node - 1);
    }

    int anyNode() {
        return 1 + random.nextInt(servers.size());
    }

    Optional<SimulatedServer> source(SimulatedServer standby) {
        return standby.follows == 0
                ? Optional.empty()
                : servers.values().stream()
                        .filter(server ->
                                server.role == Role.PRIMARY && server.end().epoch() == standby.follows)
                        .findFirst();
    }

    boolean refusesConnections(int node) {
        return firewalled.contains(node) || machine(node).member.isDown();
    }

    /** Clients take breaks, in which the rounds become rare. */
    boolean clientsWrite() {
        return world.now() / (10_000 * MS) % 2 == 0;
    }

    void log(String event) {
        history.add(world.now() / MS + " ms: " + event);
    }

    /* ---------- guarantees ---------- */

    void require(boolean holds, String guarantee) {
        if (!holds) {
            final List<String> last = history.subList(Math.max(0, history.size() - EVENTS_SHOWN), history.size());
            throw new Violation(guarantee + ", " + world + "\n" + String.join("\n", last) + "\nacknowledged "
                    + acknowledged + "\n" + state + "\n" + servers.values());
        }
    }

    /** Called when any member applies a change. */
    void commit(VersionedRecord change) {
        if (change.version() <= state.version()) {
            return;
        }
        final FailoverState before = state;
        try {
            state = FailoverState.decode(change.state());
        } catch (PgraftException e) {
            throw new AssertionError(e);
        }
        if (state.origin().cutover() != before.origin().cutover()) {
            cutOver(before, tasks.made.get(state.origin().cutover()).wal());
        }
        final Cutover cutover = state.orders().cutover();
        require(
                cutover.id() == 0
                        || cutover.phase().isCommitted()
                                == (cutover.id() == state.origin().cutover()),
                "a cutover that was canceled takes effect");
        checkLeases();
    }

    private void cutOver(FailoverState before, List<Long> wal) {
        final Cutover.Kind kind = state.origin().kind();
        if (kind == Cutover.Kind.UPGRADE) {
            beforeUpgrade = acknowledged;
            require(
                    SimulatedServer.startsWith(wal, SimulatedServer.converted(acknowledged)),
                    "commits lost by an upgrade");
        } else if (!before.awaitsNewData() || before.origin().kind() != Cutover.Kind.RESTORE) {
            // Restored data that never had a primary is still in the backup.
            discarded.add(acknowledged);
            require(
                    kind == Cutover.Kind.RESTORE || SimulatedServer.startsWith(wal, beforeUpgrade),
                    "a rollback has lost commits from before the upgrade");
        }
        require(
                rules.mayGrant(state.quorums(), state.orders().cutover().roles().first()),
                "the servers with the new data cannot elect a primary");
        acknowledged = wal;
    }

    void endPromotion(SimulatedServer server) {
        final long epoch = server.promoting;
        server.endPromotion();
        require(state.epoch() != epoch || server.startsWith(acknowledged), "commits lost by a promotion");
    }

    /** Acknowledges the commits that enough standbys have confirmed. */
    void acknowledge(SimulatedServer primary) {
        final boolean replaced = state.origin().kind() != Cutover.Kind.UPGRADE
                && primary.end().epoch() < state.origin().epoch();
        if (replaced || primary.wal.equals(acknowledged)) {
            return;
        }
        // Tables come and go. Files without them are replaced with fewer checks.
        primary.userData = primary.wal.size() % 2 == 0 ? UserData.PRESENT : UserData.NONE;
        require(primary.startsWith(acknowledged), "commits lost");
        final CommitQuorum quorum = primary.counting.quorum();
        final List<Long> confirmed = quorum.servers().stream()
                .filter(node -> node != primary.node)
                .map(node -> primary.confirmed.getOrDefault(node, 0L))
                .sorted()
                .toList();
        final long position =
                quorum.copies() == 0 ? primary.wal.size() : confirmed.get(confirmed.size() - quorum.copies());
        final List<Long> commits = List.copyOf(primary.wal.subList(0, (int) Math.min(position, primary.wal.size())));
        if (commits.size() > acknowledged.size()) {
            require(
                    state.electing().isPresent()
                            || primary.end().epoch() == state.epoch()
                            || state.contains(SimulatedServer.end(commits)),
                    "an old primary has acknowledged a commit that the new one does not have");
            acknowledged = commits;
        }
    }

    /** Called after each change of the state and each renewal. Only these can break the invariant. */
    void checkLeases() {
        for (SimulatedMachine machine : machines) {
            final long leased = machine.postgres.leasedEpoch();
            if (leased != 0 && leased != state.lastEpoch()) {
                final Overlap overlap = new Overlap("node " + machine.member.id() + " has a lease of epoch " + leased
                        + ", but the primary of epoch " + state.lastEpoch() + " is elected, " + world);
                // The caller can be a future, which would hide the error.
                world.at(world.now(), () -> {
                    throw overlap;
                });
            }
        }
    }

    private boolean isHealthy() {
        final Orders orders = state.orders();
        return serves()
                && orders.cutover().phase().compareTo(Phase.DONE) >= 0
                && !orders.restart().isActive()
                && orders.successor() == 0
                && orders.copies().isEmpty()
                && disks.stream().allMatch(this::isHealthy);
    }

    private boolean isHealthy(SimulatedDisk disk) {
        final SimulatedServer server = disk.server;
        final boolean hasData = (server.node == state.primary() || server.receiving) && server.startsWith(acknowledged);
        return disk.release == machine(state.primary()).release()
                && state.isSynchronous(server.node) == (server.priority > 0)
                && (hasData || server.priority == FailoverSettings.WITNESS);
    }
}
