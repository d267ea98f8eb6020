package org.pgraft.node.protocol;

import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Decodes requests. Stateless. */
public final class Requests {
    /** All operations. */
    static final List<Op> OPS = Stream.<Op[]>of(
                    Op.Log.values(), Op.Leader.values(), Op.Membership.values(), Op.Local.values())
            .flatMap(Stream::of)
            .toList();

    /** A {@link ReplaceRecord} has one of several operations, and names it itself. */
    private static final Map<Class<? extends Request>, Op> BY_CLASS = OPS.stream()
            .filter(op -> op.format().request() != ReplaceRecord.class)
            .collect(Collectors.toUnmodifiableMap(op -> op.format().request(), Function.identity()));

    private static final Op[] BY_CODE =
            new Op[OPS.stream().mapToInt(Op::code).max().orElseThrow() + 1];
    private static final int OP_AT = 1;

    static {
        for (Op op : OPS) {
            BY_CODE[op.code()] = op;
        }
    }

    private Requests() {}

    static Op op(Class<? extends Request> request) {
        return BY_CLASS.get(request);
    }

    static WireWriter header(Op op) {
        return new WireWriter().u8(Request.VERSION).u8(op.code());
    }

    /**
     * Decodes a request and checks its limits.
     *
     * @param bytes exactly one request; the result contains views of it
     * @throws PgraftException if the bytes are malformed, the operation is unknown or a limit is exceeded
     */
    public static Request decode(ByteBuffer bytes) throws PgraftException {
        final WireReader in = new WireReader(bytes.duplicate(), "request");
        if (bytes.remaining() > maxBytes(bytes)) {
            throw new PgraftException(
                    SqlState.LIMIT_EXCEEDED,
                    "request is too long",
                    "It has " + bytes.remaining() + " bytes, the limit is " + Limits.REQUEST_BYTES_MAX + ".",
                    "Split it into several requests.");
        }
        in.version(Request.VERSION);
        final int code = in.u8();
        final Request request = code == Authorized.CODE
                ? Authorized.read(in)
                : op(code).format().body().read(in);
        in.end();
        return request;
    }

    private static Op op(int code) throws PgraftException {
        if (code >= BY_CODE.length || BY_CODE[code] == null) {
            throw PgraftException.notUnderstood(
                    SqlState.NOT_SUPPORTED, "request " + code + " is not supported by this node");
        }
        return BY_CODE[code];
    }

    /** The operation of an encoded request; empty if it is unknown or in an {@link Authorized} envelope. */
    public static Optional<Op> peek(ByteBuffer bytes) {
        final int code = bytes.remaining() > OP_AT ? bytes.get(bytes.position() + OP_AT) : 0;
        return code > 0 && code < BY_CODE.length ? Optional.ofNullable(BY_CODE[code]) : Optional.empty();
    }

    /** The envelope does not count towards the limit. */
    private static int maxBytes(ByteBuffer bytes) {
        return Limits.REQUEST_BYTES_MAX + (Authorized.isEnvelope(bytes) ? Authorized.HEADER_BYTES : 0);
    }
}
