package org.pgraft.node.protocol;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import org.apache.ratis.thirdparty.com.google.protobuf.InvalidProtocolBufferException;
import org.apache.ratis.thirdparty.com.google.protobuf.Parser;

/**
 * Reads pgraft's wire format: big-endian numbers, and byte strings with a 4-byte length. Each read checks the remaining
 * length, so malformed bytes lead to an error. Byte strings are views of the buffer, not copies.
 *
 * <p>Not thread-safe.
 */
public final class WireReader {
    private final ByteBuffer in;
    private final String what;

    /**
     * @param in the bytes; reading changes the position
     * @param what name of the object that is decoded, for error messages
     */
    public WireReader(ByteBuffer in, String what) {
        this.in = in;
        this.what = what;
    }

    private void need(int bytes) throws PgraftException {
        if (in.remaining() < bytes) {
            throw PgraftException.malformed(what);
        }
    }

    /** One byte, 0 to 255. */
    public int u8() throws PgraftException {
        need(1);
        return in.get() & 0xff;
    }

    /** One byte, 0 for false. */
    public boolean flag() throws PgraftException {
        return u8() != 0;
    }

    /** One byte, in which only the given bits may be set. */
    int flags(int known) throws PgraftException {
        final int flags = u8();
        if ((flags & ~known) != 0) {
            throw PgraftException.malformed(what);
        }
        return flags;
    }

    /** Two bytes, 0 to 65535. */
    public int u16() throws PgraftException {
        need(2);
        return in.getShort() & 0xffff;
    }

    /** Four bytes, signed. */
    public int i32() throws PgraftException {
        need(4);
        return in.getInt();
    }

    /** Eight bytes, signed. */
    public long i64() throws PgraftException {
        need(8);
        return in.getLong();
    }

    /** A byte string, as a view. */
    public ByteBuffer bytes() throws PgraftException {
        final int length = i32();
        if (length < 0 || length > in.remaining()) {
            throw PgraftException.malformed(what);
        }
        final ByteBuffer view = in.slice(in.position(), length);
        in.position(in.position() + length);
        return view;
    }

    /** The remaining bytes, as a view. */
    ByteBuffer rest() {
        final ByteBuffer view = in.slice();
        in.position(in.limit());
        return view;
    }

    /** A byte string in UTF-8. */
    public String text() throws PgraftException {
        return StandardCharsets.UTF_8.decode(bytes()).toString();
    }

    /** Reads a part of a message. */
    @FunctionalInterface
    public interface Element<T> {
        T read(WireReader in) throws PgraftException;
    }

    /** A list: the number of its elements in two bytes, then the elements. */
    public <T> List<T> list(Element<T> element) throws PgraftException {
        final List<T> all = new ArrayList<>();
        for (int left = u16(); left > 0; left--) {
            all.add(element.read(this));
        }
        return all;
    }

    /** A protobuf message with its length; see {@link Messages}. */
    <T> T message(Parser<T> parser) throws PgraftException {
        return message(parser, Messages.BYTES_MAX);
    }

    <T> T message(Parser<T> parser, int bytesMax) throws PgraftException {
        final ByteBuffer view = bytes();
        if (view.remaining() > bytesMax) {
            throw PgraftException.malformed(what);
        }
        // Protobuf has a decoder for each kind of buffer. All members must use the same one for a log entry.
        final byte[] copy = new byte[view.remaining()];
        view.get(copy);
        try {
            return parser.parseFrom(copy);
        } catch (InvalidProtocolBufferException e) {
            throw PgraftException.malformed(what);
        }
    }

    /** Checks the version byte. */
    public void version(int expected) throws PgraftException {
        if (u8() != expected) {
            throw PgraftException.malformed(what);
        }
    }

    /** Checks that no bytes remain. */
    public void end() throws PgraftException {
        if (in.hasRemaining()) {
            throw PgraftException.malformed(what);
        }
    }
}
