package org.pgraft.worker.shmem;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.pgraft.database.localserver.PostgresServer;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.database.rules.ServerReport.Role;
import org.pgraft.worker.shmem.Headers.PgraftFailover;
import org.pgraft.worker.shmem.Headers.PgraftFailoverAction;
import org.pgraft.worker.shmem.Headers.PgraftServerRole;

/** What the engine reads from the server and writes for it. Only an expired lease can be given up. */
final class FailoverPageTest {
    private final ByteBuffer memory =
            ByteBuffer.allocateDirect(PgraftFailover.SIZEOF).order(ByteOrder.nativeOrder());
    private final FailoverPage page =
            new FailoverPage(new SharedMemory(memory), new SharedLayout(0, 0, 0, 0, 0, 0, 0, 0, 0, 0), () -> {});

    private void assertAction(PostgresServer.Action expected) {
        assertEquals(PgraftFailoverAction.code(expected), memory.getLong(PgraftFailover.ACTION) & 0xFF);
    }

    @Test
    void when_the_primary_is_removed_from_the_cluster_then_it_may_start_without_pgraft_only_as_a_standby() {
        memory.putLong(PgraftFailover.ROLE, PgraftServerRole.code(Role.PRIMARY));
        memory.putLong(PgraftFailover.GUARDED, 1);
        page.leave();
        assertAction(PostgresServer.Action.RESTART);
        assertEquals(0, memory.getLong(PgraftFailover.GUARD));

        memory.putLong(PgraftFailover.ROLE, PgraftServerRole.code(Role.STANDBY));
        memory.putLong(PgraftFailover.PROMOTING, 3);
        page.leave();
        assertAction(PostgresServer.Action.RESTART);
        assertEquals(0, memory.getLong(PgraftFailover.GUARD), "it is being promoted");

        memory.putLong(PgraftFailover.PROMOTING, 0);
        page.leave();
        assertAction(PostgresServer.Action.NONE);
        assertEquals(2, memory.getLong(PgraftFailover.GUARD));
    }

    @Test
    void when_failover_was_disabled_before_the_removal_then_the_primary_continues() {
        memory.putLong(PgraftFailover.ROLE, PgraftServerRole.code(Role.PRIMARY));
        page.leave();
        assertAction(PostgresServer.Action.NONE);
        assertEquals(2, memory.getLong(PgraftFailover.GUARD));
    }

    @Test
    void when_a_standby_has_not_kept_its_promise_yet_then_it_is_not_ready_for_the_election() {
        final ServerReport.Member member = new ServerReport.Member(1, "10.0.0.1:5432", 100);
        memory.putLong(PgraftFailover.REPORT_SEQUENCE, 2);
        memory.putLong(PgraftFailover.ROLE, PgraftServerRole.code(Role.STANDBY));
        memory.putLong(PgraftFailover.PROMISED, 3);
        memory.putLong(PgraftFailover.KEPT_PROMISE, 2);
        assertFalse(page.report(member).orElseThrow().ready(), "its WAL can still grow");
        memory.putLong(PgraftFailover.KEPT_PROMISE, 3);
        assertTrue(page.report(member).orElseThrow().ready());
    }

    @Test
    void when_the_primary_becomes_silent_then_the_engine_learns_it_at_once() {
        final AtomicInteger rounds = new AtomicInteger();
        page.onChange(rounds::incrementAndGet, () -> true);
        memory.putLong(PgraftFailover.RECEIVING, 1);
        page.check(0);
        page.check(0);
        assertEquals(1, rounds.get());
        memory.putLong(PgraftFailover.RECEIVING, 0);
        page.check(0);
        assertEquals(2, rounds.get());
    }

    @Test
    void when_the_lease_is_given_up_then_sessions_still_wait_for_the_next_one() {
        page.renewLease(2, 100);
        page.giveUpLease(99);
        assertEquals(0, memory.getLong(PgraftFailover.LOST_LEASE_NS), "the lease is still valid");
        page.giveUpLease(100);
        assertEquals(100, memory.getLong(PgraftFailover.LOST_LEASE_NS));
        page.renewLease(2, 200);
        page.giveUpLease(199);
        assertEquals(100, memory.getLong(PgraftFailover.LOST_LEASE_NS), "the next lease is not lost");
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

    @Test
    void when_there_is_new_wal_or_the_lease_has_expired_then_the_server_is_not_idle() {
        final AtomicInteger changes = new AtomicInteger();
        page.onChange(() -> {}, () -> changes.incrementAndGet() > 1);
        page.renewLease(2, 100);
        memory.putLong(PgraftFailover.WAL_END, 500);
        page.check(97);
        page.check(98);
        page.check(99);
        assertEquals(2, changes.get(), "the first call was too early");
        page.check(100);
        assertEquals(3, changes.get());
    }
}
