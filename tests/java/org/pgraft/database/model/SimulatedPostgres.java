package org.pgraft.database.model;

import static org.pgraft.consensus.lease.LeaseSimulation.MS;

import java.util.List;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import org.pgraft.consensus.lease.LeaseSimulation;
import org.pgraft.database.health.Obstacle;
import org.pgraft.database.health.Replay.Stall;
import org.pgraft.database.localserver.HandOverSteps;
import org.pgraft.database.localserver.ServerMaintenance;
import org.pgraft.database.localserver.UnmanagedServer;
import org.pgraft.database.rules.CommitQuorum;
import org.pgraft.database.rules.PrimaryQuorum;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.database.rules.ServerReport.Member;
import org.pgraft.database.rules.ServerReport.Role;
import org.pgraft.shared.postgres.WalEnd;

/** What {@code native/failover} does with a server. It outlives the engine, and ends when the server restarts. */
final class SimulatedPostgres extends UnmanagedServer implements ServerMaintenance {
    private static final long SILENCE = 700 * MS;

    private final SimulatedMachine machine;
    private final FailoverSimulation cluster;
    private final LeaseSimulation world;
    private final SimulatedServer server;
    private final SimulatedHandOver handOver;
    private final long start;

    private Action action = Action.NONE;
    private long leaseEpoch;
    private long leaseUntilNanos;
    private long receivedAt = -SILENCE;
    private boolean configured;
    private boolean restartWanted;

    // Whom to notify of changes, and what was last notified.
    private Runnable progressed = () -> {};
    private BooleanSupplier active = () -> true;
    private List<Object> progress = List.of();
    private int records;

    /** The service only logs the exception of a round. But such a round does not reach {@link #explain}. */
    private boolean inRound;

    SimulatedPostgres(SimulatedMachine machine) {
        this.machine = machine;
        cluster = machine.cluster;
        world = cluster.world;
        server = machine.disk.server;
        handOver = new SimulatedHandOver(machine);
        start = world.now();
    }

    /** The epoch in which this server accepts writes now, by its own clock; 0 if it has no valid lease. */
    long leasedEpoch() {
        return server.role == Role.PRIMARY
                        && server.end().epoch() == leaseEpoch
                        && machine.member.nanos() < leaseUntilNanos
                ? leaseEpoch
                : 0;
    }

    void tick() {
        cluster.require(!inRound, "a round of failover has thrown an exception; see the log");
        // A restart takes time, and only the lease stops the sessions until then.
        if ((action == Action.RESTART || (restartWanted && server.role == Role.STANDBY)) && world.happens(0.1)) {
            machine.restart();
        } else if (server.role != Role.PRIMARY) {
            recover();
        } else if (handOver.tick(action == Action.HAND_OVER || action == Action.DRAIN)) {
            shutDown();
        } else {
            serve();
        }
        notifyEngine();
    }

    private void notifyEngine() {
        final List<Object> found = List.of(
                server.role, server.follows, server.ended, server.receiving, server.counting, server.confirmed.size());
        if (!found.equals(progress)) {
            progress = found;
            machine.member.later(0, progressed);
        }
        final boolean expired = leaseEpoch != 0 && leasedEpoch() == 0;
        if ((records != server.wal.size() || expired) && active.getAsBoolean()) {
            records = server.wal.size();
        }
    }

    private void recover() {
        if (action == Action.FOLLOW) {
            server.follows = server.promised;
            server.ownWal = 0;
        } else if (server.follows != server.promised || action == Action.FENCE) {
            server.follows = 0;
        }
        if (action == Action.PROMOTE) {
            server.beginPromotion();
        }
        if (server.promoting != 0 && world.happens(0.5)) {
            cluster.endPromotion(server);
        }
        final Optional<SimulatedServer> source = cluster.source(server);
        if (source.isPresent() && world.connects(server.node, source.get().node) && world.happens(0.5)) {
            stream(source.get(), server);
            receivedAt = world.now();
        }
        server.receiving = source.isPresent() && world.now() - receivedAt < SILENCE;
    }

    private void stream(SimulatedServer primary, SimulatedServer standby) {
        if (!standby.end().equals(primary.end())) {
            cluster.require(
                    primary.systemId == standby.systemId && primary.startsWith(standby.wal),
                    "a standby streams from a server with other data");
            standby.wal.addAll(primary.wal.subList(standby.wal.size(), primary.wal.size()));
        }
        primary.confirmed.put(standby.node, (long) standby.wal.size());
        primary.heardNanos.put(
                standby.node, cluster.machine(primary.node).member.nanos());
    }

    private void serve() {
        final long epoch = server.end().epoch();
        server.confirmed
                .keySet()
                .removeIf(node -> cluster.servers.get(node).follows != epoch && world.connects(node, server.node));
        if (server.counting.quorum() != null && server.counting.since() == PrimaryQuorum.Counting.PENDING) {
            server.counting = new PrimaryQuorum.Counting(server.counting.quorum(), server.wal.size());
        }
        if (server.admitted && leasedEpoch() != 0) {
            if (cluster.clientsWrite() && world.happens(0.2)) {
                server.wal.add(epoch);
            }
            cluster.acknowledge(server);
        }
    }

    /** A normal shutdown sends the complete WAL to the standbys that are connected. */
    private void shutDown() {
        final long epoch = server.end().epoch();
        cluster.beforeShutdown.run();
        server.wal.add(epoch);
        for (SimulatedServer standby : cluster.servers.values()) {
            if (standby.follows == epoch && world.connects(standby.node, server.node)) {
                stream(server, standby);
                standby.ended = epoch;
            }
        }
        machine.restart();
    }

    @Override
    public Optional<ServerReport> report(Member member) {
        inRound = true;
        return Optional.of(server.report());
    }

    @Override
    public Stall replayStall() {
        return server.stall();
    }

    @Override
    public long writeRecord() {
        final WalEnd end = server.end();
        server.wal.add(end.epoch());
        return end.position();
    }

    @Override
    public void explain(List<Obstacle> obstacles) {
        inRound = false;
    }

    @Override
    public void onChange(Runnable awaited, BooleanSupplier other) {
        progressed = awaited;
        active = other;
    }

    @Override
    public void apply(long promised, Action wanted, String upstream) {
        if (server.promised != promised || action != wanted) {
            server.promised = promised;
            action = wanted;
            progress = List.of();
            world.at(world.now() + MS, machine::tick);
        }
    }

    @Override
    public void renewLease(long epoch, long untilNanos) {
        leaseUntilNanos = leaseEpoch == epoch ? Math.max(leaseUntilNanos, untilNanos) : untilNanos;
        leaseEpoch = epoch;
        cluster.checkLeases();
    }

    @Override
    public void countBy(CommitQuorum quorum, String standbyNames) {
        if (!quorum.equals(server.counting.quorum())) {
            server.counting = new PrimaryQuorum.Counting(quorum, PrimaryQuorum.Counting.PENDING);
        }
    }

    @Override
    public PrimaryQuorum.Counting counting() {
        return server.counting;
    }

    @Override
    public void admit(long epoch) {
        server.admitted = epoch == server.end().epoch();
    }

    @Override
    public HandOverSteps handOver() {
        return handOver;
    }

    @Override
    public ServerMaintenance maintenance() {
        return this;
    }

    @Override
    public long start() {
        return start;
    }

    @Override
    public void restart(boolean wanted) {
        restartWanted = wanted;
    }

    @Override
    public boolean isConfigured() {
        return configured;
    }

    @Override
    public void configured() {
        configured = true;
    }

    /* ---------- The settings never change, and no client reads. ---------- */

    @Override
    public void reload() {}

    @Override
    public boolean isReloading() {
        return false;
    }

    @Override
    public boolean needsRestart() {
        return false;
    }

    @Override
    public long limitsWal() {
        return 0;
    }

    @Override
    public boolean isClosed(long nowNanos) {
        return false;
    }

    @Override
    public void closeUntil(long nanos) {}

    @Override
    public void analyzing(boolean running) {}
}
