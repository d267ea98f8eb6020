package org.pgraft.fauxdb.wire;

import de.bwaldvogel.mongo.bson.Document;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.zip.CRC32C;
import org.pgraft.fauxdb.bson.Bson;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.command.Request;
import org.pgraft.fauxdb.replica.Hello;

/**
 * A message of a client, as in "MongoDB Wire Protocol": OP_MSG, or the OP_QUERY with which drivers say hello and log
 * in. The header is valid; the rest is not checked until {@link #parse}.
 */
record Message(byte[] bytes) {
    static final int HEADER = 16;

    private static final int OP_REPLY = 1;
    private static final int OP_QUERY = 2004;
    private static final int OP_MSG = 2013;
    private static final int CHECKSUM = 1;
    private static final int MORE_TO_COME = 2;
    private static final int QUERY_FAILURE = 2;
    private static final int EXHAUST_ALLOWED = 1 << 16;

    /** Whether a message may have this length and operation code. */
    static boolean isValidHeader(int length, int operation) {
        return length > HEADER + 4
                && length <= Hello.MAX_MESSAGE_SIZE
                && (operation == OP_MSG || operation == OP_QUERY);
    }

    private ByteBuffer buffer() {
        return ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
    }

    int id() {
        return buffer().getInt(4);
    }

    private boolean isQuery() {
        return buffer().getInt(12) == OP_QUERY;
    }

    /**
     * Whether this is a query of an old driver. It would take a reply for a document unless the reply has the flag for
     * a failure.
     */
    boolean isLegacyFind() {
        int end = HEADER + 4;
        while (isQuery() && end < bytes.length && bytes[end] != 0) {
            end++;
        }
        return isQuery() && !new String(bytes, end - 5, 5, StandardCharsets.ISO_8859_1).equals(".$cmd");
    }

    private boolean has(int flag) {
        return !isQuery() && (buffer().getInt(HEADER) & flag) != 0;
    }

    boolean expectsReply() {
        return !has(MORE_TO_COME);
    }

    boolean allowsStream() {
        return has(EXHAUST_ALLOWED);
    }

    /** The part of an OP_MSG that its reply needs. */
    Message withoutSections() {
        return new Message(Arrays.copyOf(bytes, HEADER + 4));
    }

    /** Fails with an error for the client. */
    Request parse() {
        ByteBuffer buffer = buffer().position(HEADER + 4);
        try {
            return isQuery() ? parseQuery(buffer) : parseSections(buffer);
        } catch (BufferUnderflowException | IndexOutOfBoundsException | IllegalArgumentException e) {
            throw Code.InvalidBSON.error("message is truncated or has a wrong length");
        }
    }

    private Request parseQuery(ByteBuffer buffer) {
        String namespace = name(buffer);
        Document body = Bson.decode(document(buffer.position(buffer.position() + 8)));
        Request request = new Request(body.get("$query") instanceof Document wrapped ? wrapped : body, Map.of());
        if (!namespace.endsWith(".$cmd")
                || (!request.isHello() && !request.name().startsWith("sasl"))) {
            throw Code.UnsupportedOpQueryCommand.error(
                    "FauxDB supports OP_QUERY only for hello and the login; the driver may need an upgrade");
        }
        return request;
    }

    private Request parseSections(ByteBuffer buffer) {
        if (has(0xffff & ~CHECKSUM & ~MORE_TO_COME)) {
            throw Code.InvalidBSON.error("message has an unknown flag");
        }
        if (has(CHECKSUM)) {
            CRC32C checksum = new CRC32C();
            checksum.update(bytes, 0, bytes.length - 4);
            if ((int) checksum.getValue() != buffer.getInt(bytes.length - 4)) {
                throw Code.InvalidBSON.error("message has a wrong checksum");
            }
            buffer.limit(bytes.length - 4);
        }
        Document body = null;
        Map<String, List<byte[]>> sequences = new HashMap<>();
        while (buffer.hasRemaining()) {
            byte kind = buffer.get();
            if (kind == 0 && body == null) {
                body = Bson.decode(document(buffer));
            } else if (kind == 1 && sequences.isEmpty()) {
                ByteBuffer section = document(buffer).position(4);
                List<byte[]> documents = new ArrayList<>();
                sequences.put(name(section), documents);
                // One more than the limit is enough for the error.
                while (section.hasRemaining() && documents.size() <= Hello.MAX_BATCH_SIZE) {
                    ByteBuffer document = document(section);
                    documents.add(Arrays.copyOfRange(
                            bytes, document.arrayOffset(), document.arrayOffset() + document.limit()));
                }
            } else {
                throw Code.InvalidBSON.error("message has an unexpected section");
            }
        }
        if (body == null) {
            throw Code.InvalidBSON.error("message has no body");
        }
        return new Request(body, sequences);
    }

    /** The next part that starts with its length. */
    private static ByteBuffer document(ByteBuffer buffer) {
        int length = buffer.getInt(buffer.position());
        if (length < 5) {
            throw new IllegalArgumentException("length is too small");
        }
        ByteBuffer part = buffer.slice(buffer.position(), length).order(ByteOrder.LITTLE_ENDIAN);
        buffer.position(buffer.position() + length);
        return part;
    }

    private String name(ByteBuffer buffer) {
        int start = buffer.position();
        int length = 0;
        while (buffer.get() != 0) {
            length++;
        }
        return new String(bytes, buffer.arrayOffset() + start, length, StandardCharsets.UTF_8);
    }

    /**
     * The bytes before the document of a reply.
     *
     * @param more whether another reply follows without a request
     */
    byte[] replyHeader(int id, int responseTo, boolean more, int documentLength) {
        ByteBuffer header = ByteBuffer.allocate(HEADER + (isQuery() ? 20 : 5)).order(ByteOrder.LITTLE_ENDIAN);
        header.putInt(header.capacity() + documentLength).putInt(id).putInt(responseTo);
        if (isQuery()) {
            return header.putInt(OP_REPLY)
                    .putInt(isLegacyFind() ? QUERY_FAILURE : 0)
                    .putLong(0)
                    .putInt(0)
                    .putInt(1)
                    .array();
        }
        return header.putInt(OP_MSG).putInt(more ? MORE_TO_COME : 0).array();
    }
}
