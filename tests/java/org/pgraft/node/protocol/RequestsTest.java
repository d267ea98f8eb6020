package org.pgraft.node.protocol;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Every request as it travels, whole, cut, and as nonsense. */
final class RequestsTest {
    private static final Set<String> REFUSALS =
            Set.of(SqlState.PROTOCOL_VIOLATION, SqlState.BAD_ARGUMENT, SqlState.LIMIT_EXCEEDED, SqlState.NOT_SUPPORTED);

    private final Map<Request, ByteBuffer> samples = Samples.requests();

    @Test
    void when_samples_are_listed_then_no_operation_is_forgotten() {
        final Set<Op> ops = new HashSet<>(Requests.OPS);
        samples.keySet().forEach(request -> ops.remove(request.op()));

        assertEquals(Set.of(), ops, "add them to Samples");
    }

    @Test
    void when_a_transaction_is_described_then_each_branch_shows_its_first_operations() {
        final ByteBuffer key = ByteBuffer.wrap(new byte[] {'k'});
        final KeyRange one = new KeyRange(key, ByteBuffer.allocate(0));
        final List<TxnOp> few = List.of(new Request.Delete(one), new Request.Range(one, 0, 0, false, false));
        final List<TxnOp> many = Collections.nCopies(9, new Request.Put(key, key, 0));

        assertEquals("0 comparisons else delete k, get k", new Request.Txn(List.of(), List.of(), few).describe());
        assertEquals(
                "0 comparisons then " + "put k, ".repeat(8) + "and 1 more",
                new Request.Txn(List.of(), many, List.of()).describe());
    }

    @Test
    void when_a_request_is_read_then_it_is_what_was_sent() throws Exception {
        for (Map.Entry<Request, ByteBuffer> sample : samples.entrySet()) {
            final ByteBuffer bytes = sample.getValue();
            final int length = bytes.remaining();

            assertEquals(sample.getKey(), Requests.decode(bytes));
            assertEquals(length, bytes.remaining(), "the caller's buffer was moved");
        }
    }

    @Test
    void when_the_engine_writes_its_own_requests_then_they_are_the_bytes_that_are_read() {
        int written = 0;
        for (Map.Entry<Request, ByteBuffer> sample : samples.entrySet()) {
            if (sample.getKey().op().access() == Op.Access.ENGINE || sample.getKey() instanceof Request.Compact) {
                assertEquals(
                        sample.getValue(),
                        sample.getKey().encode(),
                        sample.getKey().type());
                written++;
            }
        }
        assertTrue(written >= 6, "only " + written);
    }

    @Test
    void when_a_request_lies_within_a_larger_buffer_then_only_its_part_is_read() throws Exception {
        for (Map.Entry<Request, ByteBuffer> sample : samples.entrySet()) {
            final ByteBuffer large = ByteBuffer.allocate(sample.getValue().remaining() + 20);
            large.position(7).put(sample.getValue().duplicate()).flip().position(7);

            assertEquals(sample.getKey(), Requests.decode(large));
        }
    }

    @Test
    void when_a_request_is_cut_anywhere_then_it_is_malformed() {
        samples.forEach((request, bytes) -> {
            for (int length = 0; length < bytes.remaining(); length++) {
                final ByteBuffer cut = bytes.slice(0, length);
                final PgraftException refused =
                        assertThrows(PgraftException.class, () -> Requests.decode(cut), request + " cut to " + length);
                assertEquals(SqlState.PROTOCOL_VIOLATION, refused.failure().sqlState(), request + " cut to " + length);
            }
        });
    }

    @Test
    void when_something_follows_a_request_then_it_is_malformed() {
        samples.forEach((request, bytes) -> {
            final ByteBuffer longer = ByteBuffer.allocate(bytes.remaining() + 1)
                    .put(bytes.duplicate())
                    .rewind();
            assertEquals(SqlState.PROTOCOL_VIOLATION, refusal(longer).sqlState(), request.type());
        });
    }

    @Test
    void when_the_version_is_another_then_it_is_malformed() {
        samples.forEach((request, bytes) -> {
            final ByteBuffer other = ByteBuffer.allocate(bytes.remaining())
                    .put(bytes.duplicate())
                    .put(0, (byte) 2);
            assertEquals(SqlState.PROTOCOL_VIOLATION, refusal(other.rewind()).sqlState(), request.type());
        });
    }

    @Test
    void when_the_operation_is_not_known_then_the_sender_is_told_that_it_may_be_newer() {
        final Set<Integer> known = new HashSet<>(Set.of(Authorized.CODE));
        for (Op op : Requests.OPS) {
            assertTrue(known.add(op.code()), "two operations have the code " + op.code());
        }
        for (int code = 0; code < 256; code++) {
            if (!known.contains(code)) {
                final Failure refused = refusal(new WireWriter().u8(1).u8(code).done());
                assertEquals(SqlState.NOT_SUPPORTED, refused.sqlState(), "code " + code);
                assertFalse(refused.hint().isEmpty());
            }
        }
    }

    @ParameterizedTest
    @MethodSource("ops")
    void when_the_body_is_noise_then_it_is_read_or_refused_and_nothing_else(Op op) {
        final Random random = new Random(op.code());
        for (int i = 0; i < 1000; i++) {
            final byte[] noise = new byte[2 + random.nextInt(60)];
            random.nextBytes(noise);
            noise[0] = 1;
            noise[1] = (byte) op.code();
            // Lengths that can be true, so that not only the first one is looked at.
            for (int at = 2; at + 3 < noise.length; at += 1 + random.nextInt(8)) {
                if (random.nextBoolean()) {
                    Arrays.fill(noise, at, at + 3, (byte) 0);
                    noise[at + 3] = (byte) random.nextInt(6);
                }
            }
            readOrRefuse(noise);
        }
    }

    @Test
    void when_bytes_of_a_request_are_flipped_then_it_is_read_or_refused_and_nothing_else() {
        final Random random = new Random(3);
        final List<ByteBuffer> bases = new ArrayList<>(samples.values());
        int refused = 0;
        for (int i = 0; i < 10_000; i++) {
            final ByteBuffer base = bases.get(random.nextInt(bases.size()));
            final byte[] bytes = new byte[base.remaining()];
            base.duplicate().get(bytes);
            for (int flips = random.nextInt(3); flips >= 0; flips--) {
                bytes[random.nextInt(bytes.length)] = (byte) random.nextInt(256);
            }
            refused += readOrRefuse(bytes) ? 0 : 1;
        }
        assertTrue(refused > 1000 && refused < 10_000, refused + " refused");
    }

    @Test
    void when_a_request_is_described_then_its_values_stay_secret() {
        samples.forEach((request, bytes) -> {
            if (!(request instanceof Request.LogAppend)) {
                assertFalse(request.describe().contains(Samples.SECRET), request.describe());
            }
        });
        assertTrue(Samples.describe(Op.Log.PUT).contains("key"));
        assertTrue(Samples.describe(Op.Log.DELETE).contains("key to "));
        assertTrue(Samples.describe(Op.Log.TXN).contains("put key"), Samples.describe(Op.Log.TXN));
    }

    /** Whether the bytes could be read. */
    private static boolean readOrRefuse(byte[] bytes) {
        try {
            final Request request = Requests.decode(ByteBuffer.wrap(bytes));
            // What could be read can also be shown.
            assertFalse(request.type().isEmpty());
            request.describe();
            return true;
        } catch (PgraftException e) {
            assertTrue(REFUSALS.contains(e.failure().sqlState()), e.failure().toString());
            return false;
        }
    }

    private static List<Op> ops() {
        return Requests.OPS;
    }

    private static Failure refusal(ByteBuffer bytes) {
        return assertThrows(PgraftException.class, () -> Requests.decode(bytes)).failure();
    }
}
