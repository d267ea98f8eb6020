package org.pgraft.node.protocol;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Collection;
import java.util.function.BiConsumer;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;

/** Writes pgraft's wire format into a growing array. Not thread-safe. */
public final class WireWriter {
    private byte[] bytes = new byte[64];
    private int length;

    private void room(int more) {
        if (bytes.length - length < more) {
            bytes = Arrays.copyOf(bytes, Math.max(bytes.length * 2, length + more));
        }
    }

    /** Number of bytes written. */
    public int length() {
        return length;
    }

    /** One byte. */
    public WireWriter u8(int value) {
        room(1);
        bytes[length++] = (byte) value;
        return this;
    }

    /** One byte: 1 for true, 0 for false. */
    public WireWriter flag(boolean value) {
        return u8(value ? 1 : 0);
    }

    /** Two bytes. */
    public WireWriter u16(int value) {
        return u8(value >>> 8).u8(value);
    }

    /** Four bytes. */
    public WireWriter i32(int value) {
        return u16(value >>> 16).u16(value);
    }

    /** Eight bytes. */
    public WireWriter i64(long value) {
        return i32((int) (value >>> 32)).i32((int) value);
    }

    /** A byte string with its length. Does not change the buffer's position. */
    public WireWriter bytes(ByteBuffer value) {
        i32(value.remaining());
        return raw(value);
    }

    /** Bytes without a length. Does not change the buffer's position. */
    public WireWriter raw(ByteBuffer value) {
        final int more = value.remaining();
        room(more);
        value.get(value.position(), bytes, length, more);
        length += more;
        return this;
    }

    /** A string in UTF-8 with its length. */
    public WireWriter text(String value) {
        return bytes(ByteBuffer.wrap(value.getBytes(StandardCharsets.UTF_8)));
    }

    /** A list: the number of its elements in two bytes, then the elements. */
    public <T> WireWriter list(Collection<T> all, BiConsumer<WireWriter, T> element) {
        u16(all.size());
        all.forEach(each -> element.accept(this, each));
        return this;
    }

    /** A protobuf message with its length; see {@link Messages}. */
    WireWriter message(MessageLite.Builder message) {
        return bytes(ByteBuffer.wrap(message.build().toByteArray()));
    }

    /** Overwrites one byte written before. */
    public void u8At(int position, int value) {
        bytes[position] = (byte) value;
    }

    /** Overwrites two bytes written before. */
    public void u16At(int position, int value) {
        bytes[position] = (byte) (value >>> 8);
        bytes[position + 1] = (byte) value;
    }

    /** Overwrites four bytes written before. */
    public void i32At(int position, int value) {
        u16At(position, value >>> 16);
        u16At(position + 2, value);
    }

    /** Overwrites eight bytes written before. */
    public void i64At(int position, long value) {
        i32At(position, (int) (value >>> 32));
        i32At(position + 4, (int) value);
    }

    /** The written bytes, not copied. The writer must not be used afterwards. */
    public ByteBuffer done() {
        return ByteBuffer.wrap(bytes, 0, length).slice();
    }
}
