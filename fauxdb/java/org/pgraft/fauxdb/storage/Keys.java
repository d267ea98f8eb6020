package org.pgraft.fauxdb.storage;

import de.bwaldvogel.mongo.bson.BsonRegularExpression;
import de.bwaldvogel.mongo.bson.BsonTimestamp;
import de.bwaldvogel.mongo.bson.Document;
import de.bwaldvogel.mongo.bson.ObjectId;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Instant;
import java.util.Collection;
import java.util.Comparator;
import java.util.HexFormat;
import org.bson.BsonBinary;
import org.pgraft.fauxdb.bson.Bson;
import org.pgraft.fauxdb.bson.Json;
import org.pgraft.fauxdb.bson.Values;
import org.pgraft.fauxdb.bson.Values.Rank;

/**
 * Computes the same keys as {@code fauxdb.key(value, true)} in SQL: a letter for the rank, then text that sorts like
 * the value.
 */
public final class Keys {
    /** A longer key is cut here and ends in a hash. It is then good for equality, but not for order. */
    static final int MAX_LENGTH = 257;

    /** Sorts before everything else that can follow a key. */
    static final String NEXT = "\1";

    private static final HexFormat HEX = HexFormat.of();
    private static final Comparator<String> JSONB_ORDER = Comparator.<String>comparingInt(
                    name -> name.getBytes(StandardCharsets.UTF_8).length)
            .thenComparing(Values::compareStrings);

    private Keys() {}

    /** The first key of a rank. It is also the end of the rank before. */
    static String first(int rank) {
        return String.valueOf((char) ('A' + rank));
    }

    public static String of(Object value) {
        Rank rank = Values.rank(value);
        String letter = first(rank.ordinal());
        return switch (rank) {
            case MIN_KEY, EMPTY_ARRAY, NULL, MAX_KEY -> letter;
            case NUMBER -> number((Number) value);
            case STRING, CODE -> shorten(letter + Json.escape(Values.text(value)));
            case OBJECT_ID -> letter + HEX.formatHex(((ObjectId) value).toByteArray());
            case BOOLEAN -> letter + value;
            case DATE -> {
                String date = Json.date((Instant) value);
                long millis = ((Instant) value).toEpochMilli();
                yield letter + (date != null ? "1" + date : (millis < 0 ? "0" : "2") + number(millis));
            }
            case TIMESTAMP -> {
                long bits = ((BsonTimestamp) value).getValue();
                yield letter + pad(bits >>> 32, 10) + pad(bits & 0xffffffffL, 10);
            }
            case BINARY -> {
                BsonBinary binary = Bson.asBinary(value);
                yield shorten(letter
                        + pad(binary.getData().length, 8)
                        + HEX.toHexDigits(binary.getType())
                        + HEX.formatHex(binary.getData()));
            }
            case REGEX ->
                shorten(letter
                        + Json.escape(((BsonRegularExpression) value).getPattern())
                        + NEXT
                        + ((BsonRegularExpression) value).getOptions());
            case ARRAY -> {
                StringBuilder key = new StringBuilder(letter);
                ((Collection<?>) value)
                        .forEach(element -> key.append(of(element)).append(NEXT).append('~'));
                yield shorten(key + "!");
            }
            case DOCUMENT -> {
                StringBuilder key = new StringBuilder(letter);
                ((Document) value)
                        .keySet().stream()
                                .sorted(Comparator.comparing(Json::name, JSONB_ORDER))
                                .forEach(name -> {
                                    String field = of(((Document) value).get(name));
                                    key.append(field.charAt(0))
                                            .append(Json.name(name))
                                            .append(NEXT)
                                            .append(field)
                                            .append(NEXT)
                                            .append('~');
                                });
                yield shorten(key + "!");
            }
        };
    }

    private static String number(Number number) {
        BigDecimal value = Values.decimal(number);
        if (value == null) {
            return Values.isNaN(number) ? "D0" : number.doubleValue() < 0 ? "D1" : "D4";
        }
        BigDecimal plain = value.abs().stripTrailingZeros();
        String digits = (plain.precision() - plain.scale() + 50_000)
                + plain.unscaledValue().toString();
        if (value.signum() >= 0) {
            return value.signum() == 0 ? "D3" : "D3" + digits;
        }
        StringBuilder key = new StringBuilder("D2");
        digits.chars().forEach(c -> key.append((char) ('9' - c + '0')));
        return key + "~";
    }

    private static String pad(long number, int width) {
        String digits = Long.toString(number);
        return "0".repeat(width - digits.length()) + digits;
    }

    private static String shorten(String key) {
        return isLong(key) ? key.substring(0, key.offsetByCodePoints(0, MAX_LENGTH)) + hash(key) : key;
    }

    static boolean isLong(String key) {
        return key.length() > MAX_LENGTH && key.codePointCount(0, key.length()) > MAX_LENGTH;
    }

    static String hash(String text) {
        return HEX.formatHex(sha256(text.getBytes(StandardCharsets.UTF_8)));
    }

    public static byte[] sha256(byte[] bytes) {
        try {
            return MessageDigest.getInstance("SHA-256").digest(bytes);
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException(e);
        }
    }
}
