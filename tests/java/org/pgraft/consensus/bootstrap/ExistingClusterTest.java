package org.pgraft.consensus.bootstrap;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.pgraft.node.runtime.Errors;
import org.pgraft.node.settings.TestSettings;

/** A node must not create a cluster while members of a cluster with the same id contact it. */
final class ExistingClusterTest {
    private final AtomicLong now = new AtomicLong(TimeUnit.DAYS.toNanos(1));

    @Test
    void when_no_member_contacts_the_node_for_two_election_timeouts_then_it_may_create_a_cluster() throws Exception {
        ExistingCluster existing = existing("node_id=3");
        pass(5000);
        assertFalse(existing.isDecided(), "it is not listening yet");
        existing.startedListening();
        pass(1999);
        assertFalse(existing.isDecided());
        existing.contactedBy(3);
        pass(1);
        assertTrue(existing.isDecided(), "messages from itself do not count");
        assertTrue(existing.objection().isEmpty());
    }

    @Test
    void when_a_member_contacts_the_node_then_it_must_not_create_a_cluster_until_the_member_stops() throws Exception {
        ExistingCluster existing = existing("node_id=3");
        existing.startedListening();
        existing.contactedBy(1);
        assertTrue(existing.isDecided());
        String hint = existing.objection().orElseThrow().hint();
        assertTrue(hint.contains("pgraft_replace_node(3, 3, '10.0.0.3', 7001)"), hint);
        pass(2001);
        assertTrue(existing.isDecided());
        assertTrue(existing.objection().isEmpty());
    }

    @Test
    void when_an_initial_member_has_started_then_the_others_may_still_join_it() throws Exception {
        ExistingCluster existing =
                existing("name=n3", "initial_cluster=n1=10.0.0.1:7001,n2=10.0.0.2:7001,n3=10.0.0.3:7001");
        existing.contactedBy(1);
        assertFalse(existing.isKnown());
        existing.contactedBy(4);
        assertTrue(existing.isKnown());
    }

    @Test
    void when_a_configured_peer_is_a_member_then_no_cluster_may_be_created() throws Exception {
        ExistingCluster existing = existing("node_id=3");
        assertEquals("", existing.hint());
        existing.foundMember(2);
        pass(60_000);
        assertTrue(existing.hint().contains(Errors.FORM_AGAIN), "the other member can belong to an earlier cluster");
        assertEquals(
                "cluster \"pgraft\" already exists",
                existing.objection().orElseThrow().message());
    }

    private void pass(long millis) {
        now.addAndGet(TimeUnit.MILLISECONDS.toNanos(millis));
    }

    private ExistingCluster existing(String... more) throws Exception {
        List<String> lines = new ArrayList<>(List.of(more));
        lines.addAll(List.of(
                "address=10.0.0.3",
                "port=7001",
                "election_timeout=1000",
                "pgdata=/nowhere",
                "data_dir=/nowhere.pgraft"));
        return new ExistingCluster(TestSettings.parse(lines), now::get);
    }
}
