package org.pgraft.consensus.ratis;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.nio.ByteBuffer;
import java.util.Arrays;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class LogBuffersTest {
    private static final int BYTES = 1 << 20;

    @ParameterizedTest
    @ValueSource(ints = {0, 1, 4095, 4096, 70_001})
    void when_a_buffer_is_released_then_only_its_remaining_bytes_change(int margin) {
        final byte[] ones = new byte[BYTES];
        Arrays.fill(ones, (byte) 1);
        final ByteBuffer buffer = ByteBuffer.allocateDirect(BYTES).put(ones);

        LogBuffers.release(buffer.duplicate().position(margin).limit(BYTES - margin));

        assertEquals(ByteBuffer.wrap(ones, 0, margin), buffer.slice(0, margin));
        assertEquals(ByteBuffer.wrap(ones, 0, margin), buffer.slice(BYTES - margin, margin));
        assertEquals(0, buffer.get(BYTES / 2), "the page was not released");
    }
}
