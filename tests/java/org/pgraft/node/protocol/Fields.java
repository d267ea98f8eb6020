package org.pgraft.node.protocol;

import java.nio.ByteBuffer;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.UnknownFieldSet;

/** Writes a protobuf message by field numbers, without its definition, as another version would. */
public final class Fields {
    private final UnknownFieldSet.Builder all = UnknownFieldSet.newBuilder();

    public Fields number(int field, long value) {
        all.mergeField(
                field, UnknownFieldSet.Field.newBuilder().addVarint(value).build());
        return this;
    }

    Fields signed(int field, long value) {
        return number(field, (value << 1) ^ (value >> 63));
    }

    Fields fixed(int field, long value) {
        all.mergeField(
                field, UnknownFieldSet.Field.newBuilder().addFixed64(value).build());
        return this;
    }

    public Fields text(int field, String value) {
        all.mergeLengthDelimitedField(field, ByteString.copyFromUtf8(value));
        return this;
    }

    public Fields message(int field, Fields value) {
        all.mergeLengthDelimitedField(field, value.all.build().toByteString());
        return this;
    }

    /** Adds a field of each type that no message has. */
    public Fields unknown() {
        return number(1000, 1).fixed(1001, 2).text(1002, "later").message(1003, new Fields().number(1, 3));
    }

    /** The message with its length. */
    public ByteBuffer encode() {
        return Messages.encode(all);
    }

    /** Returns an encoded message with these fields at its end. */
    public ByteBuffer after(ByteBuffer encoded) throws PgraftException {
        final ByteString known = ByteString.copyFrom(new WireReader(encoded.duplicate(), "message").bytes());
        return new WireWriter()
                .bytes(known.concat(all.build().toByteString()).asReadOnlyByteBuffer())
                .done();
    }
}
