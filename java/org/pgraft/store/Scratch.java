package org.pgraft.store;

import java.nio.ByteBuffer;
import org.pgraft.node.protocol.Limits;

/** Reusable direct buffers for LMDB keys, because allocating them is slow. Not thread-safe. */
final class Scratch {
    private final ByteBuffer key = ByteBuffer.allocateDirect(Limits.KEY_BYTES_MAX);

    /** A position, see {@link Layout#POSITION_BYTES}. */
    private final ByteBuffer position = ByteBuffer.allocateDirect(Layout.POSITION_BYTES);

    /** The complement of a position. */
    private final ByteBuffer duplicate = ByteBuffer.allocateDirect(Layout.POSITION_BYTES);

    /** Copies a key. Does not move the position of the argument. */
    ByteBuffer key(ByteBuffer of) {
        final int length = of.remaining();
        key.clear();
        key.put(0, of, of.position(), length);
        return key.limit(length);
    }

    /** The key of the record at a position. */
    ByteBuffer position(long revision, int sub) {
        return position.putLong(0, revision).putInt(Layout.POSITION_SUB, sub);
    }

    /** The entry for a position in the key table. Newer positions sort first. */
    ByteBuffer duplicate(long revision, int sub) {
        return duplicate.putLong(0, ~revision).putInt(Layout.POSITION_SUB, sub);
    }
}
