package org.pgraft.database.model;

import static org.pgraft.consensus.lease.LeaseSimulation.MS;

import java.util.List;
import org.pgraft.consensus.lease.SimulatedMember;
import org.pgraft.database.cutover.CutoverOrders;
import org.pgraft.database.failover.FailoverService;
import org.pgraft.database.orders.OperatorRequests;
import org.pgraft.database.rules.Cutover;
import org.pgraft.database.rules.Cutover.Phase;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.node.protocol.FailoverRequest;
import org.pgraft.node.protocol.PgraftException;

/** Gives random orders to the leader of a {@link FailoverSimulation}. */
final class SimulatedOperator {
    private final FailoverSimulation cluster;

    /** Whether the operator only completes what has begun. */
    boolean finishing;

    SimulatedOperator(FailoverSimulation cluster) {
        this.cluster = cluster;
    }

    /** The state that the leader proposes for an order. */
    interface Order {
        FailoverState next(FailoverService leader, FailoverState state) throws PgraftException;
    }

    void act() {
        give(this::next);
    }

    void give(Order order) {
        for (SimulatedMember member : cluster.world.members()) {
            member.later(0, () -> askIfLeader(cluster.machine(member.id()).engine, order));
        }
    }

    private void askIfLeader(SimulatedEngine engine, Order order) {
        final FailoverService service = engine.service;
        if (service.knowsServers()) {
            try {
                final FailoverState state = service.stateOf(engine.stored().orElseThrow());
                service.record(order.next(service, state), 2000 * MS);
            } catch (PgraftException refused) {
                cluster.log("refused: " + refused.getMessage());
            }
        }
    }

    private FailoverState next(FailoverService leader, FailoverState state) throws PgraftException {
        final Cutover current = state.orders().cutover();
        if (current.phase() == Phase.PREPARED) {
            return cutover(leader, state, cluster.world.happens(0.8) ? "begin" : "cancel", "id=" + current.id());
        }
        if (finishing) {
            return cutover(leader, state, "finish");
        }
        if (state.origin().kept() != 0 && cluster.world.happens(0.5)) {
            return cutover(leader, state, cluster.world.happens(0.7) ? "rollback" : "finish");
        }
        final int node = cluster.anyNode();
        final String release =
                "release=" + (cluster.machine(state.lastPrimary()).release() + 1);
        return switch (cluster.random.nextInt(10)) {
            case 0, 1 -> cutover(leader, state, "upgrade", release);
            case 2, 3, 4 -> cutover(leader, state, "upgrade", release, "keep=" + node);
            case 5 -> cutover(leader, state, "restore", "server=" + node);
            case 6 -> cutover(leader, state, "cancel");
            case 7 -> order(leader, state, FailoverRequest.Kind.RESTART, node);
            case 8 -> order(leader, state, FailoverRequest.Kind.SWITCHOVER, node);
            default -> order(leader, state, FailoverRequest.Kind.COPY, node);
        };
    }

    FailoverState cutover(FailoverService leader, FailoverState state, String action, String... options)
            throws PgraftException {
        return new CutoverOrders(cluster.rules, state, leader.cluster(state), String::valueOf)
                .next(new FailoverRequest.CutoverOrder(action, List.of(options)));
    }

    FailoverState order(FailoverService leader, FailoverState state, FailoverRequest.Kind kind, int node)
            throws PgraftException {
        final FailoverRequest.Order order = new FailoverRequest.Order(kind, String.valueOf(node), false);
        return state.withOrders(new OperatorRequests(cluster.rules, String::valueOf, leader::withoutPrimary)
                .check(order, state, leader.cluster(state), cluster.servers.keySet())
                .orders());
    }
}
