package org.pgraft.worker.engine;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.node.protocol.Batch;
import org.pgraft.node.protocol.LeaseRequest;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Request;
import org.pgraft.node.protocol.Requests;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.protocol.SqlState;
import org.pgraft.node.protocol.WireReader;
import org.pgraft.node.protocol.WireWriter;
import org.pgraft.node.runtime.ManualScheduler;
import org.pgraft.store.Store;
import org.pgraft.store.TtlLease;
import org.pgraft.store.files.StoreDirectory;

/** Expiry of TTL leases by the lessor of the leader. */
final class LessorTest {
    private static final long TTL_MILLIS = 10_000;

    @TempDir
    Path directory;

    private Store store;
    private long index;
    private long seconds = 100;
    private long term = 1;
    private final List<List<Long>> proposals = new ArrayList<>();
    private CompletableFuture<ByteBuffer> outcome;
    private final ManualScheduler scheduler = new ManualScheduler();
    private Lessor lessor;

    @BeforeEach
    void open() throws Exception {
        store = new StoreDirectory(directory, new Store.Limits(1L << 28, 8)).open(Optional.empty());
        index = store.position().index();
        lessor = new Lessor(
                () -> Optional.of(store),
                () -> term,
                this::propose,
                () -> TimeUnit.SECONDS.toNanos(seconds),
                scheduler);
    }

    @AfterEach
    void close() {
        store.close();
    }

    private CompletableFuture<ByteBuffer> propose(Request request) {
        proposals.add(((LeaseRequest.Expire) request).leases());
        return outcome != null ? outcome : CompletableFuture.completedFuture(apply(request.encode()));
    }

    private ByteBuffer apply(ByteBuffer request) {
        try {
            index++;
            return store.apply(term, index, new Batch(1, 1, index, 0, List.of(request)).encode())
                    .orElseThrow()
                    .responses()
                    .get(0);
        } catch (Exception e) {
            throw new AssertionError(e);
        }
    }

    private long grant() throws Exception {
        final ByteBuffer request =
                new WireWriter().u8(Request.VERSION).u8(7).i64(TTL_MILLIS).done();
        Requests.decode(request);
        return new WireReader(Responses.body(apply(request)), "lease").i64();
    }

    private void after(long passed) {
        seconds += passed;
        lessor.expireDue();
    }

    private List<Long> left() throws Exception {
        final WireReader in = new WireReader(Responses.body(lessor.list(term, store)), "list");
        final List<Long> left = new ArrayList<>();
        for (int i = in.i32(); i > 0; i--) {
            in.i64();
            in.i64();
            left.add(in.i64());
            in.i32();
            in.i64();
        }
        return left;
    }

    private List<Long> alive() {
        return store.ttlLeases().stream().map(TtlLease::id).toList();
    }

    @Test
    void when_a_lease_is_not_kept_alive_then_it_expires_after_its_ttl() throws Exception {
        final long lease = grant();
        after(0);
        after(9);
        assertEquals(List.of(lease), alive());
        assertEquals(List.of(1_000L), left());
        after(1);
        assertEquals(List.of(), alive());
        assertEquals(List.of(List.of(lease)), proposals);
    }

    @Test
    void when_there_are_leases_then_they_are_checked_until_the_last_one_has_expired() throws Exception {
        lessor.scheduleCheck();
        assertTrue(scheduler.isIdle());
        grant();
        lessor.scheduleCheck();
        for (int passed = 0; passed <= 10; passed++) {
            assertFalse(scheduler.isIdle());
            scheduler.runDue(TimeUnit.SECONDS.toNanos(seconds++));
        }
        assertEquals(List.of(), alive());
        assertTrue(scheduler.isIdle());
    }

    @Test
    void when_a_lease_is_kept_alive_then_its_ttl_restarts() throws Exception {
        final long lease = grant();
        after(9);
        final ByteBuffer answer = lessor.keepAlive(term, store, lease);
        assertEquals(TTL_MILLIS, new WireReader(Responses.body(answer), "ttl").i64());
        after(9);
        assertEquals(List.of(lease), alive());
        after(1);
        assertEquals(List.of(), alive());
    }

    @Test
    void when_the_leader_changes_then_every_ttl_restarts() throws Exception {
        final long lease = grant();
        after(0);
        after(9);
        term = 2;
        after(1);
        assertEquals(List.of(10_000L), left());
        after(9);
        assertEquals(List.of(lease), alive());
        after(1);
        assertEquals(List.of(), alive());
    }

    @Test
    void when_this_node_is_not_the_leader_then_it_expires_no_lease() throws Exception {
        grant();
        after(0);
        term = 0;
        after(100);
        assertEquals(List.of(), proposals);
    }

    @Test
    void when_the_expiry_is_proposed_then_keep_alive_fails_and_only_one_proposal_is_in_flight() throws Exception {
        final long lease = grant();
        after(0);
        outcome = new CompletableFuture<>();
        after(10);
        after(1);
        assertEquals(1, proposals.size());
        final PgraftException expired = assertThrows(PgraftException.class, () -> lessor.keepAlive(term, store, lease));
        assertEquals(SqlState.NO_SUCH_OBJECT, expired.failure().sqlState());
        assertEquals(List.of(0L), left());

        // The outcome is unknown, so the expiry is proposed again.
        outcome.completeExceptionally(new IllegalStateException("outcome unknown"));
        outcome = null;
        after(0);
        assertEquals(List.of(List.of(lease), List.of(lease)), proposals);
        assertEquals(List.of(), alive());
    }

    @Test
    void when_the_expiry_was_proposed_in_an_earlier_term_then_the_new_leader_can_keep_the_lease_alive()
            throws Exception {
        final long lease = grant();
        after(0);
        outcome = new CompletableFuture<>();
        after(10);
        term = 2;
        lessor.keepAlive(term, store, lease);
        final ByteBuffer late = apply(new LeaseRequest.Expire(1, List.of(lease)).encode());
        assertEquals(SqlState.WRONG_STATE, Responses.failure(late).sqlState());
        assertEquals(List.of(lease), alive());
    }

    @Test
    void when_many_leases_expire_then_several_entries_delete_them() throws Exception {
        for (int i = 0; i < 250; i++) {
            grant();
        }
        after(0);
        after(10);
        assertEquals(List.of(), alive());
        assertEquals(List.of(100, 100, 50), proposals.stream().map(List::size).toList());
    }
}
