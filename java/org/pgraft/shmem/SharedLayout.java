package org.pgraft.shmem;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * The layout of the shared memory, read from its header. It must match {@code native/shmem/shared.h}.
 *
 * @param slots number of request slots
 * @param largeBuffers number of large buffers
 * @param largeBytes size of a large buffer
 * @param status offset of the status page
 * @param leases offset of the history of the leader lease
 * @param members offset of the members
 * @param failover offset of the state of failover
 * @param poolers offset of the reports of connection poolers
 * @param firstSlot offset of the first slot
 * @param firstLarge offset of the first large buffer
 */
public record SharedLayout(
        int slots,
        int largeBuffers,
        int largeBytes,
        int status,
        int leases,
        int members,
        int failover,
        int poolers,
        int firstSlot,
        int firstLarge) {
    /** Offset of the bitmap of slots with a new request. */
    static final int READY = 80;

    /** Size of a slot. */
    static final int SLOT_BYTES = 8192;

    private static final int FAILOVER = 1192;
    private static final int POOLERS = 1200;
    private static final long MAGIC = 0x5047524146543031L;
    private static final int VERSION = 12;

    /**
     * Reads the header.
     *
     * @throws IllegalStateException if the layout has another version
     */
    public static SharedLayout of(ByteBuffer memory) {
        final ByteBuffer header = memory.duplicate().order(ByteOrder.nativeOrder());
        if (header.getLong(0) != MAGIC || header.getInt(8) != VERSION || header.getInt(16) != SLOT_BYTES) {
            throw new IllegalStateException("the pgraft library and its jar have different versions");
        }
        return new SharedLayout(
                header.getInt(12),
                header.getInt(20),
                header.getInt(24),
                Math.toIntExact(header.getLong(32)),
                Math.toIntExact(header.getLong(40)),
                Math.toIntExact(header.getLong(48)),
                Math.toIntExact(header.getLong(FAILOVER)),
                Math.toIntExact(header.getLong(POOLERS)),
                Math.toIntExact(header.getLong(56)),
                Math.toIntExact(header.getLong(64)));
    }
}
