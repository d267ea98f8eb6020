package org.pgraft.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.pgraft.node.protocol.Batch;
import org.pgraft.node.protocol.BatchResult;
import org.pgraft.node.protocol.Failure;
import org.pgraft.node.protocol.Incarnations;
import org.pgraft.node.protocol.Request;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.protocol.SqlState;
import org.pgraft.shared.version.Version;

/** The replicated records of members and of the leader lease. */
final class MemberAndLeaseTest extends StoreFixture {
    private static final UUID OWN = new UUID(1, 1);
    private static final UUID FOREIGN = new UUID(2, 2);
    private static final int NODE = 7;

    @BeforeEach
    void setTerm() {
        store.term = 4;
    }

    @Test
    void when_a_node_starts_then_it_is_registered_durably() throws Exception {
        store.call(start(OWN, run(1)));
        final MemberRecord expected = new MemberRecord(
                NODE, OWN, run(1), "host", 7001, "name", Version.CURRENT, false, MemberRecord.NO_START);
        assertEquals(Optional.of(expected), store.store.member(NODE));

        reopen();
        assertEquals(List.of(expected), store.store.members());
    }

    @Test
    void when_a_node_restarts_with_its_directory_then_its_newest_run_is_registered() throws Exception {
        store.call(start(OWN, run(1)));
        store.call(start(OWN, run(2)));

        assertEquals(run(2), store.store.member(NODE).orElseThrow().start());
    }

    @Test
    void when_a_node_starts_with_another_address_then_it_keeps_its_registered_address() throws Exception {
        final Request.NodeStart first =
                new Request.NodeStart(NODE, OWN, run(1), 0, "host", 7001, "name", Version.CURRENT);
        store.call(first.encode());
        store.call(new Request.NodeStart(NODE, OWN, run(2), run(1), "host", 7001, "name", Version.CURRENT)
                .at(InetSocketAddress.createUnresolved("elsewhere", 7009))
                .encode());

        final MemberRecord known = store.store.member(NODE).orElseThrow();
        assertEquals(List.of("host", 7001, run(2)), List.of(known.host(), known.port(), known.start()));
    }

    @Test
    void when_a_node_starts_with_another_directory_then_it_is_rejected() throws Exception {
        store.call(start(OWN, run(1)));
        final Failure rejected = store.rejected(start(FOREIGN, run(2)));

        assertEquals(SqlState.WRONG_STATE, rejected.sqlState());
        assertTrue(rejected.message().startsWith("name "), rejected.message());
        assertEquals(OWN, store.store.member(NODE).orElseThrow().directory());
    }

    @Test
    void when_a_node_starts_with_an_old_copy_of_its_directory_then_it_is_rejected() throws Exception {
        store.call(start(OWN, run(5)));

        assertTrue(store.rejected(start(OWN, run(5) + 1)).message().contains("old copy"), "same count, another run");
        assertTrue(store.rejected(start(OWN, run(4))).message().contains("old copy"));
        assertTrue(store.rejected(start(OWN, run(6), run(5) + 1)).message().contains("old copy"), "after another run");
        assertEquals(run(5), store.store.member(NODE).orElseThrow().start());
        store.call(start(OWN, run(6), run(5)));
        store.call(start(OWN, run(9), run(8)));
        assertEquals(run(9), store.store.member(NODE).orElseThrow().start(), "runs may be missing");
    }

    @Test
    void when_a_node_was_removed_then_it_returns_only_with_another_directory() throws Exception {
        store.call(start(OWN, run(5)));
        store.call(new Request.NodeRemoved(NODE, "h", 7001).encode());
        assertTrue(store.store.member(NODE).orElseThrow().removed());
        assertEquals(SqlState.WRONG_STATE, store.rejected(start(OWN, run(6))).sqlState());

        store.call(start(FOREIGN, run(1)));
        final MemberRecord back = store.store.member(NODE).orElseThrow();
        assertEquals(FOREIGN, back.directory());
        assertEquals(run(5), back.retiredStart());
    }

    @Test
    void when_a_node_was_removed_then_its_earlier_batches_are_not_applied() throws Exception {
        store.call(start(OWN, run(5)));
        store.call(new Request.NodeRemoved(NODE, "h", 7001).encode());
        assertUnknown(store.apply(new Batch(NODE, run(5), 1, 0, List.of(Wire.put("k", "late")))));

        store.call(start(FOREIGN, run(1)));
        assertUnknown(store.apply(new Batch(NODE, run(5), 2, 0, List.of(Wire.put("k", "late")))));
        assertEquals(List.of(), store.all(0));
        final BatchResult fresh = store.apply(new Batch(NODE, run(1), 1, 0, List.of(Wire.put("k", "new"))));
        assertTrue(Responses.isOk(fresh.responses().get(0)), "the runs of the new directory start from 1");
    }

    @Test
    void when_a_node_that_never_started_is_removed_then_its_address_is_stored_and_it_may_start_later()
            throws Exception {
        store.call(new Request.NodeRemoved(NODE, "10.0.0.9", 7009).encode());
        final MemberRecord removed = store.store.member(NODE).orElseThrow();
        assertTrue(removed.removed());
        assertEquals("10.0.0.9", removed.host());
        assertEquals(7009, removed.port());

        store.call(start(OWN, run(1)));
        final MemberRecord back = store.store.member(NODE).orElseThrow();
        assertFalse(back.removed());
        assertEquals(OWN, back.directory());
        assertEquals("10.0.0.9", back.host(), "an id keeps its address");
        assertEquals(MemberRecord.NO_START, back.retiredStart());
    }

    @Test
    void when_the_lease_is_acquired_and_released_then_both_are_durable() throws Exception {
        store.call(new Request.Acquire(NODE, 4, 900).encode());
        assertEquals(Optional.of(new LeaderLeaseRecord(NODE, 4, 900, false)), store.store.lease());
        reopen();
        assertEquals(Optional.of(new LeaderLeaseRecord(NODE, 4, 900, false)), store.store.lease());

        store.call(new Request.Release(NODE, 4).encode());
        reopen();
        assertEquals(Optional.of(new LeaderLeaseRecord(NODE, 4, 900, true)), store.store.lease());
    }

    @Test
    void when_the_term_of_an_acquisition_is_not_that_of_its_entry_then_it_is_rejected() throws Exception {
        final Failure rejected = store.rejected(new Request.Acquire(NODE, 3, 900).encode());

        assertEquals(SqlState.WRONG_STATE, rejected.sqlState());
        assertEquals(Optional.empty(), store.store.lease());
        assertEquals(
                SqlState.BAD_ARGUMENT,
                store.rejected(new Request.Acquire(NODE, 4, 0).encode()).sqlState());
    }

    @Test
    void when_another_node_releases_the_lease_then_the_lease_is_unchanged() throws Exception {
        assertEquals(
                SqlState.WRONG_STATE,
                store.rejected(new Request.Release(NODE, 4).encode()).sqlState());
        store.call(new Request.Acquire(NODE, 4, 900).encode());

        assertEquals(
                SqlState.WRONG_STATE,
                store.rejected(new Request.Release(NODE + 1, 4).encode()).sqlState());
        assertEquals(
                SqlState.WRONG_STATE,
                store.rejected(new Request.Release(NODE, 3).encode()).sqlState());
        assertEquals(Optional.of(new LeaderLeaseRecord(NODE, 4, 900, false)), store.store.lease());
    }

    @Test
    void when_an_entry_is_for_a_term_then_it_is_accepted_only_in_that_term() throws Exception {
        assertEquals(0, store.call(Wire.logAppend(4, "mine")).i64());
        assertEquals(
                1,
                store.call(Wire.logAppend(Request.LogAppend.ANY_TERM, "anybody's"))
                        .i64());
        final Failure rejected = store.rejected(Wire.logAppend(3, "late"));

        assertEquals(SqlState.WRONG_STATE, rejected.sqlState());
        assertTrue(rejected.message().contains("term 3") && rejected.message().contains("term 4"), rejected.message());
        assertEquals(1, store.store.stats().revision(), "an appended entry does not change keys");
    }

    private static void assertUnknown(BatchResult result) throws Exception {
        assertEquals(
                SqlState.OUTCOME_UNKNOWN,
                Responses.failure(result.responses().get(0)).sqlState());
    }

    private static long run(long count) {
        return count << Incarnations.RANDOM_BITS;
    }

    /** A start that directly follows the previous one. */
    private static ByteBuffer start(UUID directory, long run) {
        return start(directory, run, run - run(1));
    }

    private static ByteBuffer start(UUID directory, long run, long previous) {
        return new Request.NodeStart(NODE, directory, run, previous, "host", 7001, "name", Version.CURRENT).encode();
    }
}
