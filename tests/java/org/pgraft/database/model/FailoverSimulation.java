package org.pgraft.database.model;

import static org.pgraft.consensus.lease.LeaseSimulation.MS;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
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
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.settings.FailoverSettings;
import org.pgraft.store.VersionedRecord;

/**
 * Runs the real {@link FailoverService} on each member of a {@link LeaseSimulation}, which provides the time, the
 * network and Raft. One thread runs everything, and the seed decides everything.
 *
 * <p>No server may be elected while an earlier primary has a valid lease. Only a restore or a rollback may remove
 * acknowledged commits. When the faults end, all orders must end, and all servers must stream and count.
 */
final class FailoverSimulation extends SimulatedCluster {
    private static final long FIRST_EPOCH = 2;
    private static final int PRIORITY = 100;
    private static final int STANDBY_TIMEOUT_MILLIS = 3000;
    private static final int EVENTS_SHOWN = 40;

    final LeaseSimulation world;
    final LeaseBug bug;
    final VersionedRecord initial;
    final SimulatedTasks tasks;

    /** The leadership does not move to these members, so their primary lease depends on the network. */
    final Set<Integer> slowDisks;

    /** What has happened, with the times. */
    final List<String> history = new ArrayList<>();

    /** Runs when a primary begins to shut down as planned. */
    Runnable beforeShutdown = () -> {};

    private final List<SimulatedDisk> disks = new ArrayList<>();
    private final List<SimulatedMachine> machines = new ArrayList<>();

    /** The members that seem to refuse connections, although their engines run. */
    private final Set<Integer> firewalled = new HashSet<>();

    /**
     * Standbys that receive WAL delay an election, which would hide a wrong wait for the lease. So by default they do
     * not.
     */
    private int fenceWaitMillis = Integer.MIN_VALUE;

    /** Starts with a cluster that works. Node 1 is its primary. */
    FailoverSimulation(LeaseSimulation world, Rules rules, LeaseBug bug) {
        super(rules, world.random());
        this.world = world;
        this.bug = bug;
        world.members().forEach(member -> servers.put(member.id(), new SimulatedServer(member.id(), PRIORITY)));
        final SimulatedServer first = servers.get(1);
        state = new FailoverState(
                1,
                FIRST_EPOCH,
                Optional.empty(),
                first.report().member().address(),
                Set.of(new CommitQuorum(servers.keySet(), servers.size() / 2)),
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
            if (server != first) {
                server.follow(first, first.wal.size());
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
                PRIORITY,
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

    @Override
    void require(boolean holds, String guarantee) {
        if (!holds) {
            final List<String> last = history.subList(Math.max(0, history.size() - EVENTS_SHOWN), history.size());
            super.require(false, guarantee + ", " + world + "\n" + String.join("\n", last));
        }
    }

    /** Called when any member applies a change. */
    void commit(VersionedRecord change) {
        if (change.version() <= state.version()) {
            return;
        }
        final long lastCutover = state.origin().cutover();
        try {
            state = FailoverState.decode(change.state());
        } catch (PgraftException e) {
            throw new AssertionError(e);
        }
        if (state.origin().cutover() != lastCutover) {
            final List<Long> wal = tasks.made.get(state.origin().cutover()).wal();
            require(
                    discardsCommits() || SimulatedServer.startsWith(wal, SimulatedServer.converted(acknowledged)),
                    "commits lost by an upgrade");
            acknowledged = wal;
        }
        final Cutover cutover = state.orders().cutover();
        require(
                cutover.id() == 0
                        || cutover.phase().isCommitted()
                                == (cutover.id() == state.origin().cutover()),
                "a cutover that was canceled takes effect");
        checkLeases();
    }

    private boolean discardsCommits() {
        return state.origin().kind() != Cutover.Kind.UPGRADE;
    }

    void acknowledge(SimulatedServer primary) {
        final boolean discarded =
                discardsCommits() && primary.end().epoch() < state.origin().epoch();
        if (!discarded && !primary.wal.equals(acknowledged)) {
            acknowledgeConfirmed(primary, 0);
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
        final SimulatedServer primary = servers.get(state.primary());
        return serves()
                && orders.cutover().phase().compareTo(Phase.DONE) >= 0
                && !orders.restart().isActive()
                && orders.successor() == 0
                && orders.copies().isEmpty()
                && disks.stream()
                        .allMatch(disk -> state.isSynchronous(disk.server.node)
                                && (disk.server == primary || disk.server.receiving)
                                && disk.release == machine(primary.node).release()
                                && disk.server.startsWith(acknowledged));
    }
}
