package org.pgraft.fauxdb.bson;

import de.bwaldvogel.mongo.backend.Missing;
import de.bwaldvogel.mongo.bson.BinData;
import de.bwaldvogel.mongo.bson.BsonJavaScript;
import de.bwaldvogel.mongo.bson.BsonRegularExpression;
import de.bwaldvogel.mongo.bson.BsonTimestamp;
import de.bwaldvogel.mongo.bson.Decimal128;
import de.bwaldvogel.mongo.bson.Document;
import de.bwaldvogel.mongo.bson.MaxKey;
import de.bwaldvogel.mongo.bson.MinKey;
import de.bwaldvogel.mongo.bson.ObjectId;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.UUID;
import org.bson.BSONException;
import org.bson.BsonBinary;
import org.bson.BsonBinaryReader;
import org.bson.BsonBinaryWriter;
import org.bson.BsonInvalidOperationException;
import org.bson.BsonJavaScriptWithScope;
import org.bson.BsonType;
import org.bson.BsonValue;
import org.bson.codecs.BsonValueCodec;
import org.bson.codecs.DecoderContext;
import org.bson.codecs.EncoderContext;
import org.bson.io.BasicOutputBuffer;

/**
 * Converts between BSON and the values of mongo-java-server. The codec of that library trusts lengths and loses binary
 * subtypes, so the bytes are read and written by MongoDB's own library. Types that mongo-java-server lacks stay a
 * {@link BsonValue}.
 */
public final class Bson {
    /** Largest document, in bytes. */
    public static final int MAX_SIZE = 16 * 1024 * 1024;

    /** Deepest nesting of a command. All recursion over documents relies on this limit. */
    public static final int MAX_DEPTH = 200;

    private static final BsonValueCodec OTHER_TYPES = new BsonValueCodec();

    /** A document that is already encoded. It may be a value in a reply. */
    public record Raw(byte[] bytes) {}

    private Bson() {}

    /** Decodes a document, or fails with InvalidBSON or Overflow. */
    public static Document decode(byte[] bytes) {
        return decode(ByteBuffer.wrap(bytes));
    }

    /** Decodes the document that fills the buffer. */
    public static Document decode(ByteBuffer buffer) {
        try (BsonBinaryReader reader = new BsonBinaryReader(buffer)) {
            return document(reader, buffer.remaining(), 1);
        } catch (BSONException
                | BufferUnderflowException
                | IllegalArgumentException
                | IndexOutOfBoundsException
                | NegativeArraySizeException
                | StackOverflowError e) {
            throw Code.InvalidBSON.error("invalid BSON: " + e.getMessage());
        }
    }

    private static Document document(BsonBinaryReader reader, int size, int depth) {
        checkDepth(depth);
        Document document = new Document();
        reader.readStartDocument();
        while (reader.readBsonType() != BsonType.END_OF_DOCUMENT) {
            String name = reader.readName();
            int fields = document.size();
            document.put(name, value(reader, size, depth));
            if (document.size() == fields) {
                throw Code.unsupported("two fields with the same name in a document: " + name);
            }
        }
        reader.readEndDocument();
        return document;
    }

    private static Object value(BsonBinaryReader reader, int size, int depth) {
        return switch (reader.getCurrentBsonType()) {
            case STRING -> reader.readString();
            case INT32 -> reader.readInt32();
            case INT64 -> reader.readInt64();
            case DOUBLE -> reader.readDouble();
            case BOOLEAN -> reader.readBoolean();
            case OBJECT_ID -> new ObjectId(reader.readObjectId().toByteArray());
            case DATE_TIME -> Instant.ofEpochMilli(reader.readDateTime());
            case TIMESTAMP -> new BsonTimestamp(reader.readTimestamp().getValue());
            case JAVASCRIPT -> new BsonJavaScript(reader.readJavaScript());
            case JAVASCRIPT_WITH_SCOPE ->
                new BsonJavaScriptWithScope(
                        reader.readJavaScriptWithScope(),
                        new org.bson.RawBsonDocument(encode(document(reader, size, depth + 1))));
            case DOCUMENT -> document(reader, size, depth + 1);
            case ARRAY -> {
                checkDepth(depth + 1);
                List<Object> list = new ArrayList<>();
                reader.readStartArray();
                while (reader.readBsonType() != BsonType.END_OF_DOCUMENT) {
                    list.add(value(reader, size, depth + 1));
                }
                reader.readEndArray();
                yield list;
            }
            case BINARY -> {
                if (reader.peekBinarySize() > size) {
                    throw new BsonInvalidOperationException("binary value is longer than its document");
                }
                yield binary(reader.readBinaryData());
            }
            case DECIMAL128 -> {
                org.bson.types.Decimal128 decimal = reader.readDecimal128();
                yield new Decimal128(decimal.getLow(), decimal.getHigh());
            }
            case REGULAR_EXPRESSION -> {
                org.bson.BsonRegularExpression regex = reader.readRegularExpression();
                yield new BsonRegularExpression(regex.getPattern(), regex.getOptions());
            }
            case NULL -> {
                reader.readNull();
                yield null;
            }
            case MIN_KEY -> {
                reader.readMinKey();
                yield MinKey.getInstance();
            }
            case MAX_KEY -> {
                reader.readMaxKey();
                yield MaxKey.getInstance();
            }
            default -> OTHER_TYPES.decode(reader, DecoderContext.builder().build());
        };
    }

    static Object binary(BsonBinary binary) {
        if (binary.getType() == 0) {
            return new BinData(binary.getData());
        }
        return binary.getType() == 4 && binary.getData().length == 16 ? binary.asUuid() : binary;
    }

    /** The subtype and the bytes of a binary value; null for other values. */
    public static BsonBinary asBinary(Object value) {
        if (value instanceof BinData data) {
            return new BsonBinary(data.getData());
        }
        if (value instanceof UUID uuid) {
            return new BsonBinary(uuid);
        }
        return value instanceof BsonBinary binary ? binary : null;
    }

    private static void checkDepth(int depth) {
        if (depth > MAX_DEPTH) {
            throw Code.Overflow.error("document exceeds the maximum nesting depth of " + MAX_DEPTH);
        }
    }

    /** Encodes a document. Fields that are {@link Missing} are omitted. */
    public static byte[] encode(Document document) {
        BasicOutputBuffer buffer = new BasicOutputBuffer(256);
        write(new BsonBinaryWriter(buffer), document, 1);
        return buffer.toByteArray();
    }

    private static void write(BsonBinaryWriter writer, Object value, int depth) {
        // A pipeline can build a value that refers to the same large value millions of times.
        if (writer.getBsonOutput().getSize() > 3 * MAX_SIZE) {
            throw Code.BSONObjectTooLarge.error("document is larger than " + MAX_SIZE + " bytes");
        }
        switch (value) {
            case null -> writer.writeNull();
            case String string -> writer.writeString(string);
            case Integer number -> writer.writeInt32(number);
            case Long number -> writer.writeInt64(number);
            case Double number -> writer.writeDouble(number);
            case Raw raw -> writer.pipe(new BsonBinaryReader(ByteBuffer.wrap(raw.bytes())));
            case Document document -> {
                checkDepth(depth);
                writer.writeStartDocument();
                document.forEach((name, field) -> {
                    if (name.indexOf(0) >= 0) {
                        throw Code.BadValue.error("field names must not contain the character NUL");
                    }
                    if (!(field instanceof Missing)) {
                        writer.writeName(name);
                        write(writer, field, depth + 1);
                    }
                });
                writer.writeEndDocument();
            }
            case Collection<?> list -> {
                checkDepth(depth);
                writer.writeStartArray();
                list.forEach(element -> write(writer, element, depth + 1));
                writer.writeEndArray();
            }
            default -> writeOther(writer, value);
        }
    }

    private static void writeOther(BsonBinaryWriter writer, Object value) {
        switch (value) {
            case Missing _ -> writer.writeNull();
            case Boolean flag -> writer.writeBoolean(flag);
            case ObjectId id -> writer.writeObjectId(new org.bson.types.ObjectId(id.toByteArray()));
            case Instant time -> writer.writeDateTime(time.toEpochMilli());
            case BsonTimestamp timestamp -> writer.writeTimestamp(new org.bson.BsonTimestamp(timestamp.getValue()));
            case Decimal128 decimal ->
                writer.writeDecimal128(
                        org.bson.types.Decimal128.fromIEEE754BIDEncoding(decimal.getHigh(), decimal.getLow()));
            case BsonRegularExpression regex ->
                writer.writeRegularExpression(
                        new org.bson.BsonRegularExpression(regex.getPattern(), regex.getOptions()));
            case BsonJavaScript script -> writer.writeJavaScript(script.getCode());
            case MinKey _ -> writer.writeMinKey();
            case MaxKey _ -> writer.writeMaxKey();
            default ->
                OTHER_TYPES.encode(
                        writer,
                        value instanceof BsonValue other ? other : asBinary(value),
                        EncoderContext.builder().build());
        }
    }

    /** A new ObjectId that starts with the time, as those of drivers do. */
    public static ObjectId newId() {
        return new ObjectId(new org.bson.types.ObjectId().toByteArray());
    }
}
