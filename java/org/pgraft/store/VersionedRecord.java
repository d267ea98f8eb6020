package org.pgraft.store;

import java.nio.ByteBuffer;

/**
 * A part of the replicated state that is replaced as a whole: that of failover, or the configuration.
 *
 * @param version number of changes, 0 if there is no state
 * @param state the encoded state, read-only; do not change its position
 */
public record VersionedRecord(long version, ByteBuffer state) {
    /** It was never written. */
    public static final VersionedRecord NONE =
            new VersionedRecord(0, ByteBuffer.allocate(0).asReadOnlyBuffer());
}
