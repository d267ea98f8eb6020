package org.pgraft.fauxdb.bson;

import de.bwaldvogel.mongo.bson.Decimal128;
import java.math.BigDecimal;
import java.math.RoundingMode;

/**
 * Reads a number of any type as an integer. Operators differ in what they do with a fraction. {@link Number#longValue}
 * is not enough: for a decimal, it wraps around, or fails with an internal error.
 */
public final class Numbers {
    private Numbers() {}

    /** The long that equals a value; null if there is none. */
    public static Long exact(Object value) {
        Long whole = truncated(value);
        return whole != null && Values.equal(whole, value) ? whole : null;
    }

    /** The int that equals a value; null if there is none. */
    public static Integer exactInt(Object value) {
        Long whole = exact(value);
        return whole != null && whole == whole.intValue() ? Integer.valueOf(whole.intValue()) : null;
    }

    /** A number without its fraction; null for other values, and if a long cannot hold it. */
    public static Long truncated(Object value) {
        return round(value, RoundingMode.DOWN);
    }

    /** The same with another rounding. */
    public static Long round(Object value, RoundingMode mode) {
        if (value instanceof Integer || value instanceof Long) {
            return ((Number) value).longValue();
        }
        BigDecimal finite = value instanceof Number number ? Values.decimal(number) : null;
        BigDecimal whole = finite == null ? null : finite.setScale(0, mode);
        return whole != null && whole.toBigInteger().bitLength() < 64 ? Long.valueOf(whole.longValue()) : null;
    }

    /** As MongoDB reads most options: it truncates a double, rounds a decimal, and limits the range. NaN is 0. */
    public static long lenient(Number number) {
        Long rounded = number instanceof Decimal128 ? round(number, RoundingMode.HALF_EVEN) : truncated(number);
        return rounded != null ? rounded : (long) number.doubleValue();
    }
}
