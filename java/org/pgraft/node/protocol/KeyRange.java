package org.pgraft.node.protocol;

import java.nio.ByteBuffer;

/**
 * A key, or the keys from {@code key} up to but not including {@code end}. As in etcd, an empty end means a single key,
 * and an end of one zero byte means all keys from {@code key} on.
 *
 * @param key the key, or the first one
 * @param end the end, or empty
 */
public record KeyRange(ByteBuffer key, ByteBuffer end) {
    /** All keys. */
    public static final KeyRange ALL = new KeyRange(ByteBuffer.allocate(0), ByteBuffer.allocate(1));

    /** Whether it is a single key. */
    public boolean single() {
        return !end.hasRemaining();
    }

    /** Whether it has no upper end. */
    public boolean unbounded() {
        return end.remaining() == 1 && end.get(end.position()) == 0;
    }

    /** Whether the range contains a key. */
    public boolean contains(ByteBuffer other) {
        if (single()) {
            return key.equals(other);
        }
        return Bytes.compare(other, key) >= 0 && (unbounded() || Bytes.compare(other, end) < 0);
    }

    static KeyRange read(WireReader in) throws PgraftException {
        return new KeyRange(in.bytes(), in.bytes());
    }

    /** @throws PgraftException if a key is too long, or a single key is empty */
    void check() throws PgraftException {
        if (single()) {
            Checks.key(key);
        } else if (key.remaining() > Limits.KEY_BYTES_MAX || end.remaining() > Limits.KEY_BYTES_MAX) {
            throw Checks.keyTooLong(Math.max(key.remaining(), end.remaining()));
        }
    }
}
