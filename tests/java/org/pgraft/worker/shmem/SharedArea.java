package org.pgraft.worker.shmem;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;

/** Shared memory with the server's layout. Tests read and write it like the C code. */
public final class SharedArea {
    /** More than 64, so that the ready bits need two words. */
    static final int SLOTS = 70;

    static final int LARGE_BUFFERS = 2;
    static final int POOLERS = 3;

    /** Gaps between the parts. Their offsets must be read from the header, not computed from the sizes. */
    private static final int GAP = 4096;

    final SharedHeader c = new SharedHeader();
    final ByteBuffer memory;
    private final int status;
    private final int leases;
    private final int members;
    private final int poolers;
    private final int slots;
    private final int large;

    public SharedArea() {
        status = c.size("PgraftShared") + GAP;
        leases = status + c.size("PgraftStatus") + GAP;
        members = leases + c.size("PgraftLeaseHistory") + GAP;
        poolers = members + c.size("PgraftMember") * (int) c.constant("PGRAFT_MEMBERS_MAX") + GAP;
        slots = poolers + c.size("PgraftPoolerPage") + c.size("PgraftPooler") * POOLERS + GAP;
        large = slots + c.size("PgraftSlot") * SLOTS + GAP;
        final int total = large + largeBytes() * LARGE_BUFFERS;
        memory = ByteBuffer.allocateDirect(total).order(ByteOrder.nativeOrder());
        header("fingerprint", Headers.FINGERPRINT);
        headerInt("nslots", SLOTS);
        headerInt("nlarge", LARGE_BUFFERS);
        headerInt("large_size", largeBytes());
        header("off_status", status);
        header("off_lease_history", leases);
        header("off_members", members);
        header("off_poolers", poolers);
        header("off_slots", slots);
        header("off_large", large);
        header("total", total);
        memory.putLong(poolers + c.offset("PgraftPoolerPage.count"), POOLERS);
    }

    void header(String field, long value) {
        memory.putLong(c.offset("PgraftShared." + field), value);
    }

    void headerInt(String field, int value) {
        memory.putInt(c.offset("PgraftShared." + field), value);
    }

    public SharedLayout layout() {
        return SharedLayout.of(memory);
    }

    public SharedMemory shared() {
        return new SharedMemory(memory);
    }

    int largeBytes() {
        return (int) c.constant("PGRAFT_LARGE_SIZE");
    }

    int largeAt(int number) {
        return large + number * largeBytes();
    }

    /** The offset of a field of a slot. */
    int slot(int number, String field) {
        return slots + number * c.size("PgraftSlot") + c.offset("PgraftSlot." + field);
    }

    public long status(String field) {
        return memory.getLong(status + c.offset("PgraftStatus." + field));
    }

    public String statusText(String field) {
        return text(status + c.offset("PgraftStatus." + field));
    }

    /** The offset of a field of a member. */
    int member(int number, String field) {
        return members + number * c.size("PgraftMember") + c.offset("PgraftMember." + field);
    }

    /** The offset of a field of a pooler. */
    int pooler(int number, String field) {
        return poolers
                + c.offset("PgraftPoolerPage.entries")
                + number * c.size("PgraftPooler")
                + c.offset("PgraftPooler." + field);
    }

    long leasesCounted() {
        return memory.getLong(leases + c.offset("PgraftLeaseHistory.next"));
    }

    long lease(int place, String field) {
        final int entries = leases + c.offset("PgraftLeaseHistory.entries");
        return memory.getLong(
                entries + place * c.size("PgraftLeaseInterval") + c.offset("PgraftLeaseInterval." + field));
    }

    /** Reads a NUL-terminated UTF-8 string. */
    String text(int at) {
        int end = at;
        while (memory.get(end) != 0) {
            end++;
        }
        return new String(bytes(at, end - at), StandardCharsets.UTF_8);
    }

    byte[] bytes(int at, int length) {
        final byte[] bytes = new byte[length];
        memory.get(at, bytes);
        return bytes;
    }
}
