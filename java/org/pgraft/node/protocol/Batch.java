package org.pgraft.node.protocol;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/**
 * Requests that are appended to the log as one entry. Wire format: version (1 byte), kind (1 byte, 1), node (4), start
 * (8), sequence (8), time (8), number of requests (2), requests.
 *
 * @param node the node whose sessions sent them
 * @param start the run of that node's engine; see {@link Request.NodeStart}
 * @param seq number of the batch in that run; node, start and seq identify the batch
 * @param timeMillis when that node created the batch, in milliseconds of the Unix epoch. Members use only this time
 *     when they apply the batch, so all get the same result
 */
public record Batch(int node, long start, long seq, long timeMillis, List<ByteBuffer> requests) {
    private static final int VERSION = 1;
    private static final int KIND = 1;

    /** Encodes the batch. */
    public ByteBuffer encode() {
        return new WireWriter()
                .u8(VERSION)
                .u8(KIND)
                .i32(node)
                .i64(start)
                .i64(seq)
                .i64(timeMillis)
                .list(requests, WireWriter::bytes)
                .done();
    }

    /**
     * Decodes a batch. The requests are views of {@code bytes}.
     *
     * @throws PgraftException if the bytes are not a batch of this version
     */
    public static Batch decode(ByteBuffer bytes) throws PgraftException {
        final WireReader in = new WireReader(bytes.duplicate(), "log entry");
        in.version(VERSION);
        if (in.u8() != KIND) {
            throw PgraftException.malformed("log entry");
        }
        final Batch batch = new Batch(in.i32(), in.i64(), in.i64(), in.i64(), in.list(WireReader::bytes));
        in.end();
        return batch;
    }

    /**
     * Decodes all requests.
     *
     * @throws PgraftException if this version does not understand one of them as a request for the log
     */
    public List<Request> decodeRequests() throws PgraftException {
        final List<Request> decoded = new ArrayList<>(requests.size());
        for (ByteBuffer bytes : requests) {
            final Request request = Requests.decode(bytes);
            if (!(request.op() instanceof Op.Log)) {
                throw new PgraftException(SqlState.BAD_ARGUMENT, request.type() + " request is not allowed in the log");
            }
            decoded.add(request);
        }
        return decoded;
    }
}
