package org.pgraft.node.protocol;

import java.nio.ByteBuffer;

/**
 * An envelope around a request on keys. It states the version of the grants against which the session checked its
 * user's rights, or {@link #EXEMPT}. The request is rejected if the grants have changed since. Body: version (8),
 * request. Response: that of the request. Immutable.
 */
public record Authorized(long version, Request request) implements Request {
    /** The operation code of the envelope. */
    static final int CODE = 11;

    /** The user is a superuser, for whom no grants are needed. */
    public static final long EXEMPT = -1;

    /** Bytes before the request: version of the wire format, operation code, version of the grants. */
    static final int HEADER_BYTES = 1 + 1 + 8;

    /** The operation of the request in the envelope. */
    @Override
    public Op op() {
        return request.op();
    }

    @Override
    public String describe() {
        return request.describe();
    }

    /** Whether encoded bytes are an envelope. */
    static boolean isEnvelope(ByteBuffer bytes) {
        return bytes.remaining() > 1 && bytes.get(bytes.position() + 1) == CODE;
    }

    static Authorized read(WireReader in) throws PgraftException {
        final long version = in.i64();
        final ByteBuffer bytes = in.rest();
        // Nested envelopes would be decoded recursively until the stack overflows.
        if (isEnvelope(bytes)) {
            throw PgraftException.malformed("request");
        }
        final Request request = Requests.decode(bytes);
        if (request.op().access() != Op.Access.KEYS) {
            throw new PgraftException(SqlState.BAD_ARGUMENT, request.type() + " request does not need grants on keys");
        }
        return new Authorized(version, request);
    }
}
