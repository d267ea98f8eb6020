package org.pgraft.shmem;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.pgraft.failover.PostgresServer;
import org.pgraft.failover.ServerReport.Role;
import org.pgraft.shmem.FailoverPage.Offsets;

/** The offsets in Java are those of the C struct, and only an expired lease can be given up. */
final class FailoverPageTest {
    private final SharedHeader c = new SharedHeader();
    private final ByteBuffer memory =
            ByteBuffer.allocateDirect(c.size("PgraftFailover")).order(ByteOrder.nativeOrder());
    private final FailoverPage page =
            new FailoverPage(new SharedMemory(memory), new SharedLayout(0, 0, 0, 0, 0, 0, 0, 0, 0, 0), () -> {});

    private void assertField(String name, int offset) {
        assertEquals(c.offset("PgraftFailover." + name), offset, name);
    }

    @Test
    void when_the_struct_changes_then_the_java_offsets_must_match() {
        assertField("lease_epoch", Offsets.LEASE_EPOCH);
        assertField("peers_count", Offsets.PEERS_COUNT);
        assertField("upstream", Offsets.UPSTREAM);
        assertField("quorum", Offsets.QUORUM);
        assertField("slot", Offsets.SLOT);
        assertField("peers", Offsets.PEERS);
        assertField("primary_unarchived", Offsets.PRIMARY_UNARCHIVED);
        assertField("archived_timeline", Offsets.ARCHIVED_TIMELINE);
        assertField("fork_timeline", Offsets.FORK_TIMELINE);
        assertField("delayed", Offsets.DELAYED);
        assertField("lost_lease_ns", Offsets.LOST_LEASE);
        assertField("guard", Offsets.GUARD);
        assertField("readable", Offsets.READABLE);
        assertField("kept_promise", Offsets.KEPT_PROMISE);
        assertField("ended_epoch", Offsets.ENDED_EPOCH);
        assertField("own_wal", Offsets.OWN_WAL);
        assertField("report_sequence", Offsets.REPORT_SEQUENCE);
        assertField("first_record", Offsets.FIRST_RECORD);
        assertField("oldest_wal", Offsets.OLDEST_WAL);
        assertField("unarchived_wal", Offsets.UNARCHIVED_WAL);
        assertField("archiving_failed", Offsets.ARCHIVING_FAILED);
        assertField("certificate_expiry", Offsets.CERTIFICATE_EXPIRY);
        assertField("unused_slot", Offsets.UNUSED_SLOT);
        assertField("user_data", Offsets.USER_DATA);
        assertField("quorum_applied", Offsets.QUORUM_APPLIED);
        assertField("problem", Offsets.PROBLEM);
        assertField("delayed_by", Offsets.DELAYED_BY);
        assertField("guarded", Offsets.GUARDED);
        assertField("standbys", Offsets.STANDBYS);
        assertField("stopping", Offsets.STOPPING);
        assertField("fenced_commits", Offsets.FENCED_COMMITS);
        assertField("recovery_error", Offsets.RECOVERY_ERROR);
        assertEquals(c.size("PgraftPeerServer"), Offsets.PEER_BYTES);
        assertEquals(c.size("PgraftStandby"), Offsets.STANDBY_BYTES);
    }

    private void assertAction(PostgresServer.Action expected) {
        assertEquals(expected.ordinal(), memory.getLong(Offsets.ACTION) & 0xFF);
    }

    @Test
    void when_the_primary_is_removed_from_the_cluster_then_it_may_start_without_pgraft_only_as_a_standby() {
        memory.putLong(Offsets.ROLE, Role.PRIMARY.ordinal());
        memory.putLong(Offsets.GUARDED, 1);
        page.leave();
        assertAction(PostgresServer.Action.RESTART);
        assertEquals(0, memory.getLong(Offsets.GUARD));

        memory.putLong(Offsets.ROLE, Role.STANDBY.ordinal());
        memory.putLong(Offsets.PROMOTING, 3);
        page.leave();
        assertAction(PostgresServer.Action.RESTART);
        assertEquals(0, memory.getLong(Offsets.GUARD), "it is being promoted");

        memory.putLong(Offsets.PROMOTING, 0);
        page.leave();
        assertAction(PostgresServer.Action.NONE);
        assertEquals(2, memory.getLong(Offsets.GUARD));
    }

    @Test
    void when_failover_was_disabled_before_the_removal_then_the_primary_continues() {
        memory.putLong(Offsets.ROLE, Role.PRIMARY.ordinal());
        page.leave();
        assertAction(PostgresServer.Action.NONE);
        assertEquals(2, memory.getLong(Offsets.GUARD));
    }

    @Test
    void when_the_primary_becomes_silent_then_the_engine_learns_it_at_once() {
        final AtomicInteger rounds = new AtomicInteger();
        page.onProgress(rounds::incrementAndGet);
        memory.putLong(Offsets.RECEIVING, 1);
        page.check();
        page.check();
        assertEquals(1, rounds.get());
        memory.putLong(Offsets.RECEIVING, 0);
        page.check();
        assertEquals(2, rounds.get());
    }

    @Test
    void when_the_lease_is_given_up_then_sessions_still_wait_for_the_next_one() {
        page.renewLease(2, 100);
        page.giveUpLease(99);
        assertEquals(0, memory.getLong(Offsets.LOST_LEASE), "the lease is still valid");
        page.giveUpLease(100);
        assertEquals(100, memory.getLong(Offsets.LOST_LEASE));
        page.renewLease(2, 200);
        page.giveUpLease(199);
        assertEquals(100, memory.getLong(Offsets.LOST_LEASE), "the next lease is not lost");
    }

    @Test
    void when_the_lease_expires_then_sessions_are_served_until_they_end() {
        assertFalse(page.serves(2, 50, 0), "there was no lease");
        page.renewLease(2, 100);
        assertTrue(page.serves(2, 50, 99));
        assertFalse(page.serves(3, 50, 99), "the lease of an earlier promotion");
        assertTrue(page.serves(2, 50, 149), "sessions wait for the renewal");
        assertFalse(page.serves(2, 50, 150));
        page.giveUpLease(110);
        assertFalse(page.serves(2, 50, 110), "sessions do not wait any more");
    }
}
