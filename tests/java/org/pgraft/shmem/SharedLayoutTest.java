package org.pgraft.shmem;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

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
    void when_the_c_header_changes_then_the_java_constants_must_match() {
        assertEquals(area.c.offset("PgraftShared.ready"), SharedLayout.READY);
        assertEquals(area.c.size("PgraftSlot"), SharedLayout.SLOT_BYTES);
        assertEquals(area.c.constant("PGRAFT_SLOT_SIZE"), SharedLayout.SLOT_BYTES);
    }

    @Test
    void when_the_buffer_has_another_byte_order_then_the_header_is_read_in_native_order() {
        area.memory.order(
                ByteOrder.nativeOrder() == ByteOrder.LITTLE_ENDIAN ? ByteOrder.BIG_ENDIAN : ByteOrder.LITTLE_ENDIAN);

        assertEquals(SharedArea.SLOTS, area.layout().slots());
    }

    @Test
    void when_the_magic_is_wrong_then_the_memory_is_rejected() {
        area.header("magic", area.c.constant("PGRAFT_SHARED_MAGIC") + 1);

        assertThrows(IllegalStateException.class, area::layout);
    }

    @Test
    void when_the_version_differs_then_the_memory_is_rejected() {
        area.headerInt("version", (int) area.c.constant("PGRAFT_SHARED_VERSION") + 1);

        assertThrows(IllegalStateException.class, area::layout);
    }

    @Test
    void when_the_slot_size_differs_then_the_memory_is_rejected() {
        area.headerInt("slot_size", SharedLayout.SLOT_BYTES * 2);

        assertThrows(IllegalStateException.class, area::layout);
    }

    private int headerAt(String field) {
        return area.c.offset("PgraftShared." + field);
    }
}
