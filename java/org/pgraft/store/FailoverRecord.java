package org.pgraft.store;

import java.nio.ByteBuffer;

/**
 * The replicated state of failover.
 *
 * @param version number of changes, 0 if there is no state
 * @param state the encoded state, read-only; do not change its position
 */
public record FailoverRecord(long version, ByteBuffer state) {
    /** Failover has never been used. */
    public static final FailoverRecord NONE =
            new FailoverRecord(0, ByteBuffer.allocate(0).asReadOnlyBuffer());
}
