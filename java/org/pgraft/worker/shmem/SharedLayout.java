package org.pgraft.worker.shmem;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import org.pgraft.worker.shmem.Headers.PgraftShared;

/**
 * The places of the parts of the shared memory, read from its header. They depend on the settings of the server.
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
    /**
     * Reads the header.
     *
     * @throws IllegalStateException if the library was built from other headers than this jar
     */
    public static SharedLayout of(ByteBuffer memory) {
        final ByteBuffer header = memory.duplicate().order(ByteOrder.nativeOrder());
        if (header.getLong(PgraftShared.FINGERPRINT) != Headers.FINGERPRINT) {
            throw new IllegalStateException("the pgraft library and its jar have different versions;"
                    + " install both from the same build, and restart PostgreSQL");
        }
        return new SharedLayout(
                header.getInt(PgraftShared.NSLOTS_INT),
                header.getInt(PgraftShared.NLARGE_INT),
                header.getInt(PgraftShared.LARGE_SIZE_INT),
                Math.toIntExact(header.getLong(PgraftShared.OFF_STATUS)),
                Math.toIntExact(header.getLong(PgraftShared.OFF_LEASE_HISTORY)),
                Math.toIntExact(header.getLong(PgraftShared.OFF_MEMBERS)),
                Math.toIntExact(header.getLong(PgraftShared.OFF_FAILOVER)),
                Math.toIntExact(header.getLong(PgraftShared.OFF_POOLERS)),
                Math.toIntExact(header.getLong(PgraftShared.OFF_SLOTS)),
                Math.toIntExact(header.getLong(PgraftShared.OFF_LARGE)));
    }
}
