package org.pgraft.worker.shmem;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.ByteOrder;
import org.junit.jupiter.api.Test;

/** The header of the shared memory. Other versions are rejected. */
final class SharedLayoutTest {
    private final SharedArea area = new SharedArea();

    @Test
    void when_the_header_is_valid_then_the_layout_has_its_offsets() {
        final SharedLayout layout = area.layout();

        assertEquals(SharedArea.SLOTS, layout.slots());
        assertEquals(SharedArea.LARGE_BUFFERS, layout.largeBuffers());
        assertEquals(area.c.constant("PGRAFT_LARGE_SIZE"), layout.largeBytes());
        assertEquals(area.memory.getLong(headerAt("off_status")), layout.status());
        assertEquals(area.memory.getLong(headerAt("off_lease_history")), layout.leases());
        assertEquals(area.memory.getLong(headerAt("off_members")), layout.members());
        assertEquals(area.slot(0, "word"), layout.firstSlot());
        assertEquals(area.largeAt(0), layout.firstLarge());
    }

    @Test
    void when_the_buffer_has_another_byte_order_then_the_header_is_read_in_native_order() {
        area.memory.order(
                ByteOrder.nativeOrder() == ByteOrder.LITTLE_ENDIAN ? ByteOrder.BIG_ENDIAN : ByteOrder.LITTLE_ENDIAN);

        assertEquals(SharedArea.SLOTS, area.layout().slots());
    }

    @Test
    void when_the_library_has_another_layout_then_the_memory_is_rejected() {
        area.header("fingerprint", Headers.FINGERPRINT + 1);

        final String message =
                assertThrows(IllegalStateException.class, area::layout).getMessage();
        assertTrue(message.startsWith("the pgraft library and its jar have different versions"), message);
    }

    private int headerAt(String field) {
        return area.c.offset("PgraftShared." + field);
    }
}
