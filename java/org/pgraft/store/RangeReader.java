package org.pgraft.store;

import org.pgraft.node.protocol.Limits;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Request;
import org.pgraft.node.protocol.SqlState;
import org.pgraft.node.protocol.WireWriter;

/** Writes the keys of a range in the form of a response. Stateless. */
final class RangeReader {
    /** Overhead of a key in a response, in addition to key and value: two lengths and four numbers. */
    private static final int ROW_BYTES = 2 * Integer.BYTES + 4 * Long.BYTES;

    private RangeReader() {}

    /**
     * Writes count (8), whether there are more keys (1), number of keys (4), keys. The count covers the whole range, as
     * in etcd.
     *
     * @param query the keys, at an available revision
     * @param bytesMax maximum size of {@code out} afterwards
     * @param whole whether a longer result is an error; otherwise it is truncated and marked as incomplete
     * @throws PgraftException if the result is too long
     */
    static void write(Versions versions, Request.Range query, WireWriter out, int bytesMax, boolean whole)
            throws PgraftException {
        final int head = out.length();
        out.i64(0).u8(0).i32(0);
        long count = 0;
        int returned = 0;
        boolean truncated = false;
        for (boolean found = versions.first(query.keys(), query.revision()); found; found = versions.next()) {
            count++;
            if (truncated || query.countOnly() || (query.limit() > 0 && count > query.limit())) {
                continue;
            }
            final int valueLength = query.keysOnly() ? 0 : versions.valueLength();
            if ((long) out.length() + ROW_BYTES + versions.keyLength() + valueLength > bytesMax) {
                if (whole) {
                    throw tooLong();
                }
                truncated = true;
                continue;
            }
            out.bytes(versions.key());
            if (query.keysOnly()) {
                out.i32(0);
            } else {
                out.bytes(versions.value());
            }
            out.i64(versions.createRevision());
            out.i64(versions.revision());
            out.i64(versions.version());
            out.i64(versions.lease());
            returned++;
        }
        out.i64At(head, count);
        out.u8At(head + Long.BYTES, !query.countOnly() && count > returned ? 1 : 0);
        out.i32At(head + Long.BYTES + 1, returned);
    }

    /** An upper bound for the size of what {@link #write} writes. */
    static long measure(Versions versions, Request.Range query) {
        long bytes = Long.BYTES + 1 + Integer.BYTES;
        if (query.countOnly()) {
            return bytes;
        }
        long count = 0;
        for (boolean found = versions.first(query.keys(), query.revision()); found; found = versions.next()) {
            if (query.limit() > 0 && ++count > query.limit()) {
                break;
            }
            bytes += ROW_BYTES + versions.keyLength() + (query.keysOnly() ? 0 : versions.valueLength());
        }
        return bytes;
    }

    /** The size of one key in a response. */
    static long rowBytes(int keyLength, int valueLength) {
        return (long) ROW_BYTES + keyLength + valueLength;
    }

    static PgraftException tooLong() {
        return new PgraftException(
                SqlState.LIMIT_EXCEEDED,
                "the result is too long",
                "The limit is " + Limits.RESPONSE_BYTES_MAX + " bytes.",
                "Read fewer keys in one request.");
    }
}
