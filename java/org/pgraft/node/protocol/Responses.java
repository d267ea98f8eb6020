package org.pgraft.node.protocol;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.CompletableFuture;

/**
 * Encodes and decodes responses. Wire format: version (1 byte), status (1 byte, 0 for a result, 1 for an error); then
 * the body of the result, or SQLSTATE (5 bytes), message, detail and hint. Stateless.
 */
public final class Responses {
    private static final int VERSION = 1;
    private static final int OK = 0;
    private static final int ERROR = 1;
    private static final int HEADER_BYTES = 2;
    private static final int SQLSTATE_BYTES = 5;

    private Responses() {}

    /** A result with the given body. Does not change the buffer's position. */
    public static ByteBuffer ok(ByteBuffer body) {
        return begin().raw(body).done();
    }

    /** A result of one number with eight bytes. */
    public static ByteBuffer number(long value) {
        return begin().i64(value).done();
    }

    /** The result of a request without a return value: the byte 1. */
    public static ByteBuffer success() {
        return begin().u8(1).done();
    }

    /** A writer that already contains the header of a result. */
    public static WireWriter begin() {
        return new WireWriter().u8(VERSION).u8(OK);
    }

    /** An error. */
    public static ByteBuffer error(Failure failure) {
        return new WireWriter()
                .u8(VERSION)
                .u8(ERROR)
                .raw(ByteBuffer.wrap(failure.sqlState().getBytes(StandardCharsets.US_ASCII)))
                .text(failure.message())
                .text(failure.detail())
                .text(failure.hint())
                .done();
    }

    /** An error, as a completed future. */
    public static CompletableFuture<ByteBuffer> failed(Failure failure) {
        return CompletableFuture.completedFuture(error(failure));
    }

    /** Whether a response is a result. */
    public static boolean isOk(ByteBuffer response) {
        return response.remaining() >= HEADER_BYTES && response.get(response.position() + 1) == OK;
    }

    /** Whether a response is an error with this SQLSTATE. */
    public static boolean isError(ByteBuffer response, String sqlState) {
        final ByteBuffer state = ByteBuffer.wrap(sqlState.getBytes(StandardCharsets.US_ASCII));
        return response.remaining() >= HEADER_BYTES + SQLSTATE_BYTES
                && response.get(response.position() + 1) == ERROR
                && response.slice(response.position() + HEADER_BYTES, SQLSTATE_BYTES)
                        .equals(state);
    }

    /**
     * Returns a response that is a result.
     *
     * @throws PgraftException with its error otherwise
     */
    public static ByteBuffer require(ByteBuffer response) throws PgraftException {
        if (!isOk(response)) {
            throw new PgraftException(failure(response));
        }
        return response;
    }

    /** The body of a result, as a view. */
    public static ByteBuffer body(ByteBuffer response) {
        return response.slice(response.position() + HEADER_BYTES, response.remaining() - HEADER_BYTES);
    }

    /**
     * The error in a response.
     *
     * @throws PgraftException if the response is not an error or malformed
     */
    public static Failure failure(ByteBuffer response) throws PgraftException {
        final WireReader in = new WireReader(response.duplicate(), "response");
        in.version(VERSION);
        if (in.u8() != ERROR) {
            throw PgraftException.malformed("error");
        }
        final byte[] state = new byte[SQLSTATE_BYTES];
        for (int i = 0; i < state.length; i++) {
            state[i] = (byte) in.u8();
        }
        return new Failure(new String(state, StandardCharsets.US_ASCII), in.text(), in.text(), in.text());
    }
}
