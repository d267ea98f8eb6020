package org.pgraft.node.protocol;

import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.UUID;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;
import org.apache.ratis.thirdparty.com.google.protobuf.Parser;
import org.pgraft.node.proto.MemberProtos.DirectoryIdProto;

/**
 * Encodes and decodes the protobuf messages of {@code org.pgraft.node.proto}. Each message follows its length (4
 * bytes), because protobuf accepts a message that is truncated between two fields. Stateless.
 */
public final class Messages {
    /** The limit for a message of another node. Hostile bytes can need many times their size on the heap. */
    static final int BYTES_MAX = 64 << 10;

    private Messages() {}

    /** The message with its length. */
    public static ByteBuffer encode(MessageLite.Builder message) {
        return new WireWriter().message(message).done();
    }

    /**
     * Decodes a message of another node. Does not change the buffer's position.
     *
     * @param what name of the message, for errors
     * @throws PgraftException if the bytes are malformed or too long, or lack a required field
     */
    public static <T> T decode(ByteBuffer bytes, Parser<T> parser, String what) throws PgraftException {
        final WireReader in = new WireReader(bytes.duplicate(), what);
        final T message = in.message(parser);
        in.end();
        return message;
    }

    /** As {@link #decode}, but without a limit, because a node must be able to read all that it has stored. */
    public static <T> T decodeStored(ByteBuffer bytes, Parser<T> parser, String what) throws PgraftException {
        final WireReader in = new WireReader(bytes.duplicate(), what);
        final T message = in.message(parser, Integer.MAX_VALUE);
        in.end();
        return message;
    }

    /** Converts the id of a directory for a message. */
    public static DirectoryIdProto directory(UUID id) {
        return DirectoryIdProto.newBuilder()
                .setHigh(id.getMostSignificantBits())
                .setLow(id.getLeastSignificantBits())
                .build();
    }

    /** Converts the id of a directory from a message. */
    public static UUID uuid(DirectoryIdProto id) {
        return new UUID(id.getHigh(), id.getLow());
    }

    /** Converts the id of a directory from an optional field. */
    public static Optional<UUID> uuid(boolean present, DirectoryIdProto id) {
        return present ? Optional.of(uuid(id)) : Optional.empty();
    }
}
