package org.pgraft.fauxdb.bson;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.StreamReadConstraints;
import de.bwaldvogel.mongo.bson.BsonJavaScript;
import de.bwaldvogel.mongo.bson.BsonRegularExpression;
import de.bwaldvogel.mongo.bson.BsonTimestamp;
import de.bwaldvogel.mongo.bson.Decimal128;
import de.bwaldvogel.mongo.bson.Document;
import de.bwaldvogel.mongo.bson.MaxKey;
import de.bwaldvogel.mongo.bson.MinKey;
import de.bwaldvogel.mongo.bson.ObjectId;
import de.bwaldvogel.mongo.exception.MongoServerException;
import java.io.IOException;
import java.io.StringWriter;
import java.io.UncheckedIOException;
import java.math.BigDecimal;
import java.math.MathContext;
import java.time.DateTimeException;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Collection;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.bson.BsonBinary;

/**
 * The JSON of a document in the column {@code doc}. It follows MongoDB's relaxed Extended JSON, except that all finite
 * numbers are plain numbers and that dates have a fixed width, so that SQL can compare them.
 *
 * <p>Two escapes keep different documents different. A field name that starts with "$" gets a second "$". The
 * characters 0 and 1 become the pairs (1, 1) and (1, 2), because jsonb cannot store the first; this keeps the order of
 * strings.
 */
public final class Json {
    /** Deepest nesting of a stored document. */
    public static final int MAX_DEPTH = 180;

    private static final JsonFactory FACTORY = JsonFactory.builder()
            .disable(JsonFactory.Feature.CANONICALIZE_FIELD_NAMES)
            .streamReadConstraints(StreamReadConstraints.builder()
                    .maxNestingDepth(Bson.MAX_DEPTH)
                    .maxNumberLength(15_000)
                    .maxNameLength(Bson.MAX_SIZE)
                    .maxStringLength(2 * Bson.MAX_SIZE)
                    .build())
            .build();
    private static final DateTimeFormatter DATE =
            DateTimeFormatter.ofPattern("uuuu-MM-dd'T'HH:mm:ss.SSS'Z'").withZone(ZoneOffset.UTC);
    private static final Instant FIRST_DATE = Instant.parse("0001-01-01T00:00:00Z");
    private static final Instant LAST_DATE = Instant.parse("9999-12-31T23:59:59.999Z");
    private static final Set<String> REFERENCE_FIELDS = Set.of("$ref", "$id", "$db");

    private Json() {}

    public static String escape(String text) {
        return text.indexOf(0) < 0 && text.indexOf(1) < 0
                ? text
                : text.replace("\1", "\1\2").replace("\0", "\1\1");
    }

    private static String unescape(String text) {
        return text.indexOf(1) < 0 ? text : text.replace("\1\1", "\0").replace("\1\2", "\1");
    }

    /** The name of a field in JSON. */
    public static String name(String field) {
        return escape(field.startsWith("$") && !REFERENCE_FIELDS.contains(field) ? "$" + field : field);
    }

    /** A date in the years 1 to 9999 as text; otherwise null. */
    public static String date(Instant time) {
        return time.isBefore(FIRST_DATE) || time.isAfter(LAST_DATE) ? null : DATE.format(time);
    }

    public static String write(Document document) {
        StringWriter text = new StringWriter();
        try (JsonGenerator json = FACTORY.createGenerator(text)) {
            write(json, document, 1);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return text.toString();
    }

    private static void write(JsonGenerator json, Object value, int depth) throws IOException {
        if (depth > MAX_DEPTH + 1) {
            throw Code.Overflow.error("document exceeds the maximum nesting depth of " + MAX_DEPTH);
        }
        switch (Values.rank(value)) {
            case STRING -> json.writeString(escape(Values.text(value)));
            case NUMBER -> writeNumber(json, (Number) value);
            case BOOLEAN -> json.writeBoolean((Boolean) value);
            case NULL -> json.writeNull();
            case DOCUMENT -> {
                json.writeStartObject();
                for (Map.Entry<String, Object> field : ((Document) value).entrySet()) {
                    if (!Values.isMissing(field.getValue())) {
                        json.writeFieldName(name(field.getKey()));
                        write(json, field.getValue(), depth + 1);
                    }
                }
                json.writeEndObject();
            }
            case ARRAY -> {
                json.writeStartArray();
                for (Object element : (Collection<?>) value) {
                    write(json, element, depth + 1);
                }
                json.writeEndArray();
            }
            default -> writeTagged(json, value);
        }
    }

    private static void writeNumber(JsonGenerator json, Number number) throws IOException {
        BigDecimal decimal = Values.decimal(number);
        if (decimal == null) {
            tag(json, "$numberDouble", Double.toString(number.doubleValue()));
        } else {
            // With a fraction, a double is still a double after SQL has changed another field.
            json.writeNumber(number instanceof Double && decimal.scale() == 0 ? decimal.setScale(1) : decimal);
        }
    }

    private static void writeTagged(JsonGenerator json, Object value) throws IOException {
        switch (Values.rank(value)) {
            case OBJECT_ID -> tag(json, "$oid", HexFormat.of().formatHex(((ObjectId) value).toByteArray()));
            case DATE -> {
                String date = date((Instant) value);
                tag(
                        json,
                        "$date",
                        date != null
                                ? date
                                : new Document("$numberLong", Long.toString(((Instant) value).toEpochMilli())));
            }
            case BINARY -> {
                BsonBinary binary = Bson.asBinary(value);
                tag(
                        json,
                        "$binary",
                        new Document("base64", Base64.getEncoder().encodeToString(binary.getData()))
                                .append("subType", HexFormat.of().toHexDigits(binary.getType())));
            }
            case TIMESTAMP -> {
                long bits = ((BsonTimestamp) value).getValue();
                tag(json, "$timestamp", new Document("t", bits >>> 32).append("i", bits & 0xffffffffL));
            }
            case REGEX ->
                tag(
                        json,
                        "$regularExpression",
                        new Document("pattern", ((BsonRegularExpression) value).getPattern())
                                .append("options", ((BsonRegularExpression) value).getOptions()));
            case MIN_KEY -> tag(json, "$minKey", 1);
            case MAX_KEY -> tag(json, "$maxKey", 1);
            default -> tag(json, "$code", Values.text(value));
        }
    }

    /** Writes an object with one field. The names of this field and of the fields in it are not escaped. */
    private static void tag(JsonGenerator json, String name, Object content) throws IOException {
        json.writeStartObject();
        json.writeFieldName(name);
        if (content instanceof Document parts) {
            json.writeStartObject();
            for (Map.Entry<String, Object> part : parts.entrySet()) {
                json.writeFieldName(part.getKey());
                write(json, part.getValue(), 1);
            }
            json.writeEndObject();
        } else {
            write(json, content, 1);
        }
        json.writeEndObject();
    }

    /** Reads a JSON object that FauxDB or SQL has written. Fails with InvalidBSON if BSON cannot represent it. */
    public static Document read(String text) {
        try (JsonParser json = FACTORY.createParser(text)) {
            json.nextToken();
            return (Document) read(json);
        } catch (IOException | ArithmeticException | NumberFormatException | ClassCastException e) {
            throw Code.InvalidBSON.error("a row is not a valid document: " + e.getMessage());
        }
    }

    private static Object read(JsonParser json) throws IOException {
        return switch (json.currentToken()) {
            case START_OBJECT -> {
                Document document = new Document();
                String name = "";
                while (json.nextToken() != JsonToken.END_OBJECT) {
                    name = unescape(json.currentName());
                    json.nextToken();
                    document.put(name.startsWith("$$") ? name.substring(1) : name, read(json));
                }
                yield document.size() == 1 && name.startsWith("$") ? untag(name, document) : document;
            }
            case START_ARRAY -> {
                List<Object> list = new ArrayList<>();
                while (json.nextToken() != JsonToken.END_ARRAY) {
                    list.add(read(json));
                }
                yield list;
            }
            case VALUE_STRING -> unescape(json.getText());
            case VALUE_NUMBER_INT ->
                json.getNumberType() == JsonParser.NumberType.BIG_INTEGER
                        ? fraction(json.getDecimalValue())
                        : json.getNumberValue();
            case VALUE_NUMBER_FLOAT -> fraction(json.getDecimalValue());
            case VALUE_NULL -> null;
            default -> json.getBooleanValue();
        };
    }

    /** A double, unless that would lose digits. */
    private static Number fraction(BigDecimal value) {
        BigDecimal rounded = Values.decimal(value.doubleValue());
        if (rounded != null && rounded.compareTo(value) == 0) {
            return value.doubleValue();
        }
        org.bson.types.Decimal128 decimal = new org.bson.types.Decimal128(value.round(MathContext.DECIMAL128));
        return new Decimal128(decimal.getLow(), decimal.getHigh());
    }

    /**
     * The value that an object with one field stands for. An object that SQL has written in another form stays a
     * document.
     */
    private static Object untag(String name, Document object) {
        Fields tagged = new Fields(name, object);
        try {
            return switch (name) {
                case "$oid" -> new ObjectId(HexFormat.of().parseHex(tagged.string(name)));
                case "$date" ->
                    tagged.get(name) instanceof String date
                            ? OffsetDateTime.parse(date).toInstant()
                            : Instant.ofEpochMilli(Long.parseLong(
                                    Fields.of(name, tagged.get(name)).string("$numberLong")));
                case "$numberDouble" -> Double.valueOf(tagged.string(name));
                case "$code" -> new BsonJavaScript(tagged.string(name));
                case "$minKey" -> MinKey.getInstance();
                case "$maxKey" -> MaxKey.getInstance();
                case "$binary" -> {
                    Fields parts = Fields.of(name, tagged.get(name));
                    yield Bson.binary(new BsonBinary(
                            (byte) HexFormat.fromHexDigits(parts.string("subType")),
                            Base64.getMimeDecoder().decode(parts.string("base64"))));
                }
                case "$timestamp" -> {
                    Fields parts = Fields.of(name, tagged.get(name));
                    yield new BsonTimestamp(parts.count("t", 0) << 32 | parts.count("i", 0));
                }
                case "$regularExpression" -> {
                    Fields parts = Fields.of(name, tagged.get(name));
                    yield new BsonRegularExpression(parts.string("pattern"), parts.string("options"));
                }
                default -> object;
            };
        } catch (IllegalArgumentException | DateTimeException | MongoServerException e) {
            return object;
        }
    }
}
