package org.pgraft.node.protocol;

import java.nio.ByteBuffer;
import java.util.List;

/**
 * The responses to a batch, in the order of its requests. Wire format: version (1 byte), index (8), term (8), number
 * (2), responses.
 *
 * @param index log index at which the batch was first applied
 * @param term term of that entry
 * @param responses one response for each request
 */
public record BatchResult(long index, long term, List<ByteBuffer> responses) {
    private static final int VERSION = 1;

    /** Encodes the result. */
    public ByteBuffer encode() {
        return new WireWriter()
                .u8(VERSION)
                .i64(index)
                .i64(term)
                .list(responses, WireWriter::bytes)
                .done();
    }

    /**
     * Decodes a result. The responses are views of {@code bytes}.
     *
     * @throws PgraftException if the bytes are not a result of this version
     */
    public static BatchResult decode(ByteBuffer bytes) throws PgraftException {
        final WireReader in = new WireReader(bytes.duplicate(), "batch result");
        in.version(VERSION);
        final BatchResult result = new BatchResult(in.i64(), in.i64(), in.list(WireReader::bytes));
        in.end();
        return result;
    }
}
