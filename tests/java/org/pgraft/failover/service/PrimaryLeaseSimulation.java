package org.pgraft.failover.service;

import static org.pgraft.lease.LeaseSimulation.MS;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import org.pgraft.config.FailoverSettings;
import org.pgraft.failover.CommitQuorum;
import org.pgraft.failover.FailoverState;
import org.pgraft.failover.Orders;
import org.pgraft.failover.Origin;
import org.pgraft.failover.Promotion;
import org.pgraft.failover.Promotion.Reason;
import org.pgraft.failover.WalEnd;
import org.pgraft.lease.LeaseSimulation;
import org.pgraft.lease.LeaseSimulation.Faults;
import org.pgraft.lease.LeaseSimulation.Overlap;
import org.pgraft.lease.SimulatedMember;

/**
 * Adds the primary lease to a {@link LeaseSimulation}. No server may be elected while an earlier primary still has a
 * valid lease. So there are never two valid primary leases.
 */
final class PrimaryLeaseSimulation {
    /** An inserted bug. */
    enum Mutation {
        NONE,
        /** A primary whose node refuses connections is replaced without a wait for its lease. */
        REFUSAL_SKIPS_LEASE,
        /** The primary lease is not limited by the leader lease. */
        OUTLAST_LEADER_LEASE,
        /** The primary lease counts from the answer, not from the report. */
        COUNT_FROM_ANSWER,
        /** The primary is replaced as soon as its lease has expired. */
        REPLACE_AT_EXPIRY
    }

    static final long SYSTEM_ID = 7;
    private static final long FIRST_EPOCH = 2;

    private final LeaseSimulation simulation;
    private final Faults faults;
    private final Set<Integer> nodes;
    private final FailoverState initial;
    private final List<SimulatedFailover> servers = new ArrayList<>();

    /** The members that seem to refuse connections, although their engines run. */
    private final Set<Integer> firewalled = new HashSet<>();

    /** The latest state that any leader has committed. */
    private FailoverState committed;

    PrimaryLeaseSimulation(long seed, int size, Faults faults, Mutation mutation) {
        this.simulation = new LeaseSimulation(seed, size, faults);
        this.faults = faults;
        nodes = simulation.members().stream().map(SimulatedMember::id).collect(Collectors.toSet());
        initial = new FailoverState(
                1,
                FIRST_EPOCH,
                Optional.empty(),
                "10.0.0.1:5432",
                Set.of(new CommitQuorum(nodes, size / 2)),
                List.of(new Promotion(FIRST_EPOCH, 1, new WalEnd(1, 100), 0, Reason.CREATED, 0, 0)),
                SYSTEM_ID,
                0,
                false,
                Orders.NONE,
                FailoverSettings.NO_LOSS,
                Origin.NONE);
        committed = initial;
        for (SimulatedMember member : simulation.members()) {
            servers.add(new SimulatedFailover(this, simulation, member, mutation));
            member.onCommit(() -> commit(member.applied(initial)));
        }
    }

    /** Returns how many elections of a primary have begun. Throws an error if a lease was valid for too long. */
    long run() {
        if (faults != Faults.HARMLESS) {
            injectFault();
        }
        simulation.run();
        return committed.epoch() - FIRST_EPOCH;
    }

    private void injectFault() {
        simulation.at(simulation.now() + simulation.random().nextLong(500 * MS), this::injectFault);
        final int node = 1 + simulation.random().nextInt(nodes.size());
        if (simulation.happens(0.02)) {
            server(node).restartServer();
        } else if (!firewalled.remove(node)) {
            firewalled.add(node);
        }
    }

    private void commit(FailoverState state) {
        if (state.version() > committed.version()) {
            committed = state;
            checkLeases();
        }
    }

    /** Called after each change of the state and each renewal. Only these can break the invariant. */
    void checkLeases() {
        final long elected =
                committed.promotions().get(committed.promotions().size() - 1).epoch();
        for (int node : nodes) {
            final long leased = server(node).leasedEpoch();
            if (leased != 0 && leased != elected) {
                throw new Overlap("node " + node + " has a lease of epoch " + leased + ", but the primary of epoch "
                        + elected + " is elected, " + simulation);
            }
        }
    }

    boolean refusesConnections(int node) {
        return firewalled.contains(node) || simulation.members().get(node - 1).isDown();
    }

    /**
     * Whether the sender of a lost message gets an error. After a reset it always does. Otherwise it can wait for its
     * timeout.
     */
    boolean noticesLoss() {
        return faults == Faults.HARMLESS || simulation.happens(0.8);
    }

    FailoverState initial() {
        return initial;
    }

    Set<Integer> nodes() {
        return nodes;
    }

    SimulatedFailover server(int node) {
        return servers.get(node - 1);
    }
}
