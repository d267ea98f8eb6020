package org.pgraft.database.model;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.pgraft.consensus.lease.LeaseSimulation.MS;

import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.pgraft.consensus.lease.LeaseSimulation;
import org.pgraft.consensus.lease.LeaseSimulation.Faults;
import org.pgraft.database.rules.Cutover.Phase;
import org.pgraft.database.rules.Rules;
import org.pgraft.node.protocol.FailoverRequest.Kind;

/** The replay of all standbys hangs while an operator stops the primary as planned. Node 1 is the primary. */
@Tag("simulation")
final class HangingReplaySimulationTest {
    private enum Plan {
        SWITCHOVER,
        UPGRADE
    }

    private FailoverSimulation cluster;
    private SimulatedOperator operator;

    private void create(int size, Rules rules) {
        cluster = new FailoverSimulation(new LeaseSimulation(1, size, Faults.NONE), rules, LeaseBug.NONE);
        operator = new SimulatedOperator(cluster);
    }

    private void hangStandbys() {
        cluster.servers.values().forEach(SimulatedServer::hang);
    }

    private void order(Plan plan) {
        if (plan == Plan.SWITCHOVER) {
            operator.give((leader, state) -> operator.order(leader, state, Kind.SWITCHOVER, 2));
            return;
        }
        final String release = "release=" + (cluster.machine(1).release() + 1);
        operator.give((leader, state) -> operator.cutover(leader, state, "upgrade", release));
        cluster.world.at(
                cluster.world.now() + 4000 * MS,
                () -> operator.give((leader, state) -> operator.cutover(
                        leader, state, "begin", "id=" + state.orders().cutover().id())));
    }

    /** Returns the number of elections. */
    private long orderAfterHang(Plan plan, Rules rules) {
        create(3, rules);
        return cluster.runWith(() -> {
            hangStandbys();
            order(plan);
        });
    }

    @ParameterizedTest
    @EnumSource
    void when_the_standbys_hang_before_the_order_then_the_primary_does_not_stop(Plan plan) {
        assertEquals(0, orderAfterHang(plan, new Rules()));
        assertTrue(cluster.serves());
        if (plan == Plan.UPGRADE) {
            assertEquals(Phase.FAILED, cluster.state.orders().cutover().phase());
        }
    }

    @ParameterizedTest
    @EnumSource
    void when_the_primary_stops_without_a_new_record_then_the_simulation_detects_it(Plan plan) {
        assertEquals(1, orderAfterHang(plan, Mutations.stopsWithoutNewRecord()));
    }

    @ParameterizedTest
    @EnumSource
    void when_the_standbys_hang_as_the_primary_stops_then_it_serves_again_within_20_seconds(Plan plan) {
        assertOldPrimaryReturns(3, plan);
    }

    @ParameterizedTest
    @ValueSource(ints = {4, 5})
    void when_there_are_more_standbys_then_the_same_holds(int size) {
        assertOldPrimaryReturns(size, Plan.SWITCHOVER);
    }

    private void assertOldPrimaryReturns(int size, Plan plan) {
        create(size, new Rules());
        cluster.beforeShutdown = () -> {
            hangStandbys();
            cluster.world.at(
                    cluster.world.now() + 20_000 * MS, () -> cluster.require(cluster.serves(), "there is no primary"));
        };
        assertEquals(1, cluster.runWith(() -> order(plan)));
        assertEquals(1, cluster.state.primary());
    }
}
