package org.pgraft.fauxdb.bson;

import com.fasterxml.jackson.core.io.NumberOutput;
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
import java.math.BigDecimal;
import java.time.Instant;
import java.util.Arrays;
import java.util.Collection;
import java.util.Iterator;
import java.util.Map;
import java.util.UUID;
import org.bson.BsonBinary;
import org.bson.BsonJavaScriptWithScope;
import org.bson.BsonSymbol;
import org.bson.BsonUndefined;
import org.bson.BsonValue;

/** The types of values and their order, as in "Comparison/Sort Order" in MongoDB's manual. */
public final class Values {
    /** The value of a field that does not exist. It sorts like null. */
    public static final Object MISSING = Missing.getInstance();

    /**
     * Groups of types whose values are comparable, in ascending order. An empty array has its own rank only as a sort
     * key.
     */
    public enum Rank {
        MIN_KEY,
        EMPTY_ARRAY,
        NULL,
        NUMBER,
        STRING,
        DOCUMENT,
        ARRAY,
        BINARY,
        OBJECT_ID,
        BOOLEAN,
        DATE,
        TIMESTAMP,
        REGEX,
        CODE,
        MAX_KEY
    }

    private Values() {}

    public static boolean isMissing(Object value) {
        return value instanceof Missing;
    }

    public static Rank rank(Object value) {
        if (value instanceof String || value instanceof BsonSymbol) {
            return Rank.STRING;
        } else if (value instanceof Number) {
            return Rank.NUMBER;
        } else if (value instanceof ObjectId) {
            return Rank.OBJECT_ID;
        } else if (value instanceof Document) {
            return Rank.DOCUMENT;
        } else if (value instanceof Collection) {
            return Rank.ARRAY;
        } else if (value == null || value instanceof Missing || value instanceof BsonUndefined) {
            return Rank.NULL;
        } else if (value instanceof Boolean) {
            return Rank.BOOLEAN;
        } else if (value instanceof Instant) {
            return Rank.DATE;
        } else if (value instanceof BinData || value instanceof UUID || value instanceof BsonBinary) {
            return Rank.BINARY;
        } else if (value instanceof BsonTimestamp) {
            return Rank.TIMESTAMP;
        } else if (value instanceof BsonRegularExpression) {
            return Rank.REGEX;
        } else if (value instanceof MinKey) {
            return Rank.MIN_KEY;
        } else if (value instanceof MaxKey) {
            return Rank.MAX_KEY;
        }
        return value instanceof Rank rank ? rank : Rank.CODE;
    }

    /** The name of the type, as {@code $type} spells it. */
    public static String type(Object value) {
        return switch (rank(value)) {
            case NULL -> value == null ? "null" : value instanceof Missing ? "missing" : "undefined";
            case NUMBER ->
                value instanceof Integer
                        ? "int"
                        : value instanceof Long ? "long" : value instanceof Double ? "double" : "decimal";
            case STRING -> value instanceof String ? "string" : "symbol";
            case DOCUMENT -> "object";
            case ARRAY, EMPTY_ARRAY -> "array";
            case BINARY -> "binData";
            case OBJECT_ID -> "objectId";
            case BOOLEAN -> "bool";
            case DATE -> "date";
            case TIMESTAMP -> "timestamp";
            case REGEX -> "regex";
            case CODE ->
                value instanceof BsonJavaScript
                        ? "javascript"
                        : value instanceof BsonJavaScriptWithScope ? "javascriptWithScope" : "dbPointer";
            case MIN_KEY -> "minKey";
            case MAX_KEY -> "maxKey";
        };
    }

    public static boolean equal(Object a, Object b) {
        return compare(a, b) == 0;
    }

    public static int compare(Object a, Object b) {
        Rank rank = rank(a);
        if (rank != rank(b)) {
            return rank.compareTo(rank(b));
        }
        return switch (rank) {
            case MIN_KEY, EMPTY_ARRAY, NULL, MAX_KEY -> 0;
            case NUMBER -> compareNumbers((Number) a, (Number) b);
            case STRING, CODE -> compareStrings(text(a), text(b));
            case DOCUMENT -> compareDocuments((Document) a, (Document) b);
            case ARRAY -> compareArrays((Collection<?>) a, (Collection<?>) b);
            case BINARY -> compareBinaries(Bson.asBinary(a), Bson.asBinary(b));
            case OBJECT_ID -> ((ObjectId) a).compareTo((ObjectId) b);
            case BOOLEAN -> Boolean.compare((Boolean) a, (Boolean) b);
            case DATE -> Long.compare(((Instant) a).toEpochMilli(), ((Instant) b).toEpochMilli());
            case TIMESTAMP -> ((BsonTimestamp) a).compareTo((BsonTimestamp) b);
            case REGEX ->
                compareStrings(
                        ((BsonRegularExpression) a).getPattern() + '\0' + ((BsonRegularExpression) a).getOptions(),
                        ((BsonRegularExpression) b).getPattern() + '\0' + ((BsonRegularExpression) b).getOptions());
        };
    }

    /** The text of a value with the rank STRING or CODE. */
    public static String text(Object value) {
        return switch (value) {
            case String string -> string;
            case BsonSymbol symbol -> symbol.getSymbol();
            case BsonJavaScript script -> script.getCode();
            case BsonJavaScriptWithScope script -> script.getCode();
            default ->
                ((BsonValue) value).asDBPointer().getNamespace() + "."
                        + ((BsonValue) value).asDBPointer().getId();
        };
    }

    /**
     * The decimal value of a number; null for NaN and infinity. A double counts with its shortest digits, so that SQL
     * shows 0.1 as 0.1. Those of {@link Double#toString} are not used, because they differ between versions of Java.
     */
    public static BigDecimal decimal(Number number) {
        if (number instanceof Decimal128 decimal) {
            org.bson.types.Decimal128 value =
                    org.bson.types.Decimal128.fromIEEE754BIDEncoding(decimal.getHigh(), decimal.getLow());
            // bigDecimalValue() rejects a negative zero.
            return value.isFinite() ? new BigDecimal(value.toString()) : null;
        }
        if (!(number instanceof Double value)) {
            return BigDecimal.valueOf(number.longValue());
        }
        if (!Double.isFinite(value)) {
            return null;
        }
        boolean whole = value == Math.rint(value) && Math.abs(value) <= 0x1p63;
        return whole ? new BigDecimal(value) : new BigDecimal(NumberOutput.toString(value, true));
    }

    public static boolean isNaN(Object value) {
        return value instanceof Number number && Double.isNaN(number.doubleValue());
    }

    /** Whether a value counts as true in an option or an expression. */
    public static boolean isTrue(Object value) {
        return rank(value) != Rank.NULL
                && !Boolean.FALSE.equals(value)
                && !(value instanceof Number number && number.doubleValue() == 0 && equal(number, 0));
    }

    private static int compareNumbers(Number a, Number b) {
        if ((a instanceof Integer || a instanceof Long) && (b instanceof Integer || b instanceof Long)) {
            return Long.compare(a.longValue(), b.longValue());
        }
        if (isNaN(a) || isNaN(b)) {
            return Boolean.compare(isNaN(b), isNaN(a));
        }
        double x = a.doubleValue();
        double y = b.doubleValue();
        if (x != y || (a instanceof Double && b instanceof Double)) {
            return x < y ? -1 : x > y ? 1 : 0;
        }
        BigDecimal first = decimal(a);
        BigDecimal second = decimal(b);
        if (first == null || second == null) {
            // A finite decimal can be too large for a double.
            return x < 0
                    ? Boolean.compare(second == null, first == null)
                    : Boolean.compare(first == null, second == null);
        }
        return first.compareTo(second);
    }

    /** Compares by code points, which is the order of the bytes in UTF-8. */
    public static int compareStrings(String a, String b) {
        for (int i = 0; i < Math.min(a.length(), b.length()); i++) {
            if (a.charAt(i) != b.charAt(i)) {
                return Integer.compare(a.codePointAt(i), b.codePointAt(i));
            }
        }
        return Integer.compare(a.length(), b.length());
    }

    private static int compareDocuments(Document a, Document b) {
        Iterator<Map.Entry<String, Object>> others = b.entrySet().iterator();
        for (Map.Entry<String, Object> field : a.entrySet()) {
            if (!others.hasNext()) {
                return 1;
            }
            Map.Entry<String, Object> other = others.next();
            int order = rank(field.getValue()).compareTo(rank(other.getValue()));
            order = order != 0 ? order : compareStrings(field.getKey(), other.getKey());
            order = order != 0 ? order : compare(field.getValue(), other.getValue());
            if (order != 0) {
                return order;
            }
        }
        return others.hasNext() ? -1 : 0;
    }

    private static int compareArrays(Collection<?> a, Collection<?> b) {
        Iterator<?> others = b.iterator();
        for (Object element : a) {
            int order = others.hasNext() ? compare(element, others.next()) : 1;
            if (order != 0) {
                return order;
            }
        }
        return others.hasNext() ? -1 : 0;
    }

    private static int compareBinaries(BsonBinary a, BsonBinary b) {
        int order = Integer.compare(a.getData().length, b.getData().length);
        order = order != 0 ? order : Byte.compareUnsigned(a.getType(), b.getType());
        return order != 0 ? order : Arrays.compareUnsigned(a.getData(), b.getData());
    }

    /** An estimate of the memory that a value takes, in bytes. */
    public static long memory(Object value) {
        long bytes = 24;
        if (value instanceof String string) {
            bytes += 24 + string.length();
        } else if (value instanceof Document document) {
            bytes += 120;
            for (Map.Entry<String, Object> field : document.entrySet()) {
                bytes += 48 + memory(field.getKey()) + memory(field.getValue());
            }
        } else if (value instanceof Collection<?> list) {
            for (Object element : list) {
                bytes += 8 + memory(element);
            }
        } else if (rank(value) == Rank.BINARY) {
            bytes += Bson.asBinary(value).getData().length;
        }
        return bytes;
    }
}
