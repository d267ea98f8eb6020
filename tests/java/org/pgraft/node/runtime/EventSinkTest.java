package org.pgraft.node.runtime;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.pgraft.worker.engine.EngineFixture;
import org.pgraft.worker.engine.TestEngine;

/** Events of real engines. */
final class EventSinkTest extends EngineFixture {
    @Test
    void when_a_cluster_is_created_and_changed_then_each_event_is_reported_once_also_after_a_restart()
            throws Exception {
        final int[] ports = TestEngine.freePorts(2);
        startWithoutCluster(ports);
        final TestEngine first = engines.get(0);
        first.init();
        first.put("a", "1");
        first.addNode(2, ports[1]);
        first.snapshot();
        TestEngine.await(
                "the event on the new member",
                () -> engines.get(1).events("MEMBER_ADDED").size() == 1);
        first.removeNode(2);

        assertEquals(List.of("node 1 leads in term 1"), first.events("LEADER_CHANGED"));
        assertEquals(List.of("node 2; the members are 1, 2"), first.events("MEMBER_ADDED"));
        assertEquals(List.of("node 2; the members are 1"), first.events("MEMBER_REMOVED"));
        assertEquals(1, first.events("SNAPSHOT_TAKEN").size());
        assertTrue(first.events("SNAPSHOT_TAKEN").get(0).matches("up to entry \\d+ of term 1"), first::toString);
        assertEquals(List.of("node 2; the members are 1, 2"), engines.get(1).events("MEMBER_ADDED"));
        assertEquals(
                List.of("node 1 leads in term 1"),
                engines.get(1).events("LEADER_CHANGED").subList(0, 1));

        first.stop();
        assertEquals(List.of("in term 1"), first.events("LEADER_LEASE_RELEASED"));
        // On a busy machine, the node can lose its lease and acquire it again.
        final int leases = first.events("LEADER_LEASE_LOST").size() + 1;
        assertEquals(Collections.nCopies(leases, "in term 1"), first.events("LEADER_LEASE_ACQUIRED"));
        first.start();
        TestEngine.await(
                "the first node to be the leader again",
                () -> first.events("LEADER_LEASE_ACQUIRED").size() > leases);
        assertEquals(1, first.events("MEMBER_ADDED").size());
        assertEquals(1, first.events("MEMBER_REMOVED").size());
        assertEquals(1, first.events("SNAPSHOT_TAKEN").size());
        assertEquals(List.of(), first.events("STORE_REBUILT"));
    }
}
