package org.pgraft.worker.shmem;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.protocol.SqlState;

/** Requests and responses in slots, and what can happen in between. */
final class SlotTableTest {
    private static final int IN_SLOT = 8128;

    private final SharedArea area = new SharedArea();
    private final List<Integer> woken = new ArrayList<>();
    private final SlotTable table = new SlotTable(area.shared(), area.layout(), this::wake);
    private final Session session = new Session(area);
    private final List<byte[]> handled = new ArrayList<>();
    private final List<Long> deadlines = new ArrayList<>();
    private final List<CompletableFuture<ByteBuffer>> responses = new ArrayList<>();
    private Runnable onWake = () -> {};

    private void wake(int procno) {
        woken.add(procno);
        onWake.run();
    }

    @Test
    void when_a_request_is_ready_then_it_is_taken_once_and_unchanged() {
        session.submit(3, octets(100));

        takeReady();
        takeReady();

        assertEquals(1, handled.size());
        assertArrayEquals(octets(100), handled.get(0));
        assertEquals(List.of(Session.DEADLINE), deadlines);
        assertEquals("TAKEN", session.state(3));
        assertEquals(List.of(), woken, "woken without a response");
    }

    @Test
    void when_the_bit_is_set_again_while_the_request_is_taken_then_it_is_not_taken_twice() {
        session.submit(3, octets(10));
        takeReady();
        session.raise(3);
        takeReady();

        assertEquals(1, handled.size());
    }

    @Test
    void when_the_response_arrives_then_it_is_written_before_the_session_is_woken() {
        session.submit(3, octets(100));
        takeReady();
        final List<String> seen = new ArrayList<>();
        onWake = () -> seen.add(session.state(3) + " " + session.responseLength(3));

        responses.get(0).complete(ByteBuffer.wrap(octets(200)));

        assertEquals(List.of("DONE 200"), seen);
        assertEquals(List.of(Session.PROCNO + 3), woken);
        assertFalse(session.responseIsLarge(3));
        assertArrayEquals(octets(200), session.response(3));
        assertTrue(session.wordIsKept(3), "epoch and generation changed");
    }

    @Test
    void when_the_response_is_part_of_a_buffer_then_only_that_part_is_written() {
        session.submit(0, octets(1));
        takeReady();
        responses.get(0).complete(ByteBuffer.wrap(octets(100), 10, 20));

        assertArrayEquals(new Session.Part(octets(100), 10, 20).bytes(), session.response(0));
    }

    @Test
    void when_many_requests_are_ready_then_each_gets_its_own_response() {
        final int[] slots = {0, 1, 63, 64, SharedArea.SLOTS - 1};
        for (int slot : slots) {
            session.submit(slot, new byte[] {(byte) slot});
        }
        takeReady();
        for (int i = slots.length - 1; i >= 0; i--) {
            responses.get(i).complete(ByteBuffer.wrap(handled.get(i)));
        }

        for (int slot : slots) {
            assertArrayEquals(new byte[] {(byte) slot}, session.response(slot), "slot " + slot);
            assertEquals("DONE", session.state(slot));
        }
        assertEquals(slots.length, woken.size());
    }

    @Test
    void when_the_session_no_longer_waits_then_the_slot_becomes_free_and_no_session_is_woken() {
        session.submit(3, octets(10));
        takeReady();
        session.become(3, "ABANDONED");
        responses.get(0).complete(ByteBuffer.wrap(octets(10)));

        assertEquals("FREE", session.state(3));
        assertTrue(session.wordIsKept(3), "the generation changed");
        assertEquals(List.of(), woken);
    }

    @Test
    void when_a_request_is_unattended_then_it_is_carried_out_and_the_slot_becomes_free() {
        session.submit(3, octets(10));
        session.become(3, "UNATTENDED");
        takeReady();

        assertEquals(1, handled.size());
        assertEquals("ABANDONED", session.state(3));
        responses.get(0).complete(ByteBuffer.wrap(octets(10)));
        assertEquals("FREE", session.state(3));
        assertEquals(List.of(), woken);
    }

    @ParameterizedTest
    @ValueSource(strings = {"FREE", "CLAIMED", "DONE", "ABANDONED"})
    void when_a_request_was_withdrawn_then_its_ready_bit_is_ignored(String state) {
        session.submit(3, octets(10));
        session.become(3, state);
        session.submit(4, octets(11));
        takeReady();

        assertEquals(state, session.state(3));
        assertEquals(1, handled.size(), "only the other request");
        assertEquals(11, handled.get(0).length);
    }

    @Test
    void when_the_slot_has_a_new_owner_then_a_late_response_does_not_change_its_state() {
        session.submit(3, octets(10));
        takeReady();
        session.nextGeneration(3, "TAKEN");
        responses.get(0).complete(ByteBuffer.wrap(octets(10)));

        assertEquals("TAKEN", session.state(3));
        assertEquals(List.of(), woken);
    }

    @ParameterizedTest
    @CsvSource({"0", "1", "8128"})
    void when_request_and_response_fit_into_the_slot_then_no_large_buffer_is_used(int length) {
        session.submit(3, octets(length));
        takeReady();
        responses.get(0).complete(ByteBuffer.wrap(octets(length)));

        assertArrayEquals(octets(length), handled.get(0));
        assertFalse(session.responseIsLarge(3));
        assertArrayEquals(octets(length), session.response(3));
    }

    @ParameterizedTest
    @ValueSource(ints = {IN_SLOT + 1, 1310720})
    void when_the_slot_is_too_small_then_the_large_buffer_is_used(int length) {
        session.submitLarge(3, 1, octets(length));
        takeReady();
        assertArrayEquals(octets(length), handled.get(0));

        responses.get(0).complete(ByteBuffer.wrap(octets(length, 2)));
        assertTrue(session.responseIsLarge(3));
        assertArrayEquals(octets(length, 2), session.response(3));
        assertEquals("DONE", session.state(3));
    }

    @Test
    void when_a_large_request_has_a_short_response_then_the_response_is_in_the_slot() {
        session.submitLarge(3, 1, octets(IN_SLOT + 1));
        takeReady();
        responses.get(0).complete(ByteBuffer.wrap(octets(5)));

        assertFalse(session.responseIsLarge(3));
        assertArrayEquals(octets(5), session.response(3));
    }

    @Test
    void when_a_long_response_has_no_large_buffer_then_the_request_fails_with_the_limit() throws Exception {
        session.submit(3, octets(10));
        takeReady();
        responses.get(0).complete(ByteBuffer.wrap(octets(IN_SLOT + 1)));

        assertRejected(3, "pgraft response");
    }

    @Test
    void when_a_response_exceeds_the_large_buffer_then_the_request_fails_with_the_limit() throws Exception {
        session.submitLarge(3, 1, octets(10));
        takeReady();
        responses.get(0).complete(ByteBuffer.wrap(octets(area.largeBytes() + 1)));

        assertRejected(3, "pgraft response");
    }

    @ParameterizedTest
    @CsvSource({
        "-1, -1, 0",
        "8129, -1, 0",
        "2147483647, -1, 0",
        "-2147483648, 1, 1",
        "1310721, 1, 1",
        "10, -1, 1",
        "10, 2, 1",
        "10, 2147483647, 1"
    })
    void when_length_or_buffer_is_invalid_then_the_request_fails_and_is_not_handled(int length, int large, int inLarge)
            throws Exception {
        session.submitAbsurd(3, length, large, inLarge);
        session.submit(4, octets(10));
        takeReady();

        assertRejected(3, "pgraft request");
        assertEquals(1, handled.size(), "other requests are handled");
    }

    private void assertRejected(int slot, String what) throws Exception {
        assertEquals("DONE", session.state(slot));
        assertTrue(woken.contains(Session.PROCNO + slot));
        assertEquals(
                SqlState.LIMIT_EXCEEDED,
                Responses.failure(ByteBuffer.wrap(session.response(slot))).sqlState());
        final String message =
                Responses.failure(ByteBuffer.wrap(session.response(slot))).message();
        assertTrue(message.startsWith(what) && message.contains("1310720"), message);
    }

    private void takeReady() {
        table.takeReady((request, deadline) -> {
            final byte[] copy = new byte[request.remaining()];
            request.get(copy);
            handled.add(copy);
            deadlines.add(deadline);
            responses.add(new CompletableFuture<>());
            return responses.getLast();
        });
    }

    private static byte[] octets(int length) {
        return octets(length, 1);
    }

    private static byte[] octets(int length, int seed) {
        final byte[] octets = new byte[length];
        new Random(seed).nextBytes(octets);
        return octets;
    }
}
