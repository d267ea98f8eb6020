package org.pgraft.fauxdb.expression;

import de.bwaldvogel.mongo.bson.Decimal128;
import java.math.BigDecimal;
import java.math.MathContext;
import java.math.RoundingMode;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.function.BinaryOperator;
import java.util.function.DoubleBinaryOperator;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Values;

/**
 * Arithmetic with MongoDB's types: the result has the widest type of the operands, in the order int, long, double,
 * decimal.
 */
public final class Arithmetic {
    static final Map<String, RoundingMode> ROUNDINGS = Map.of(
            "$round",
            RoundingMode.HALF_EVEN,
            "$trunc",
            RoundingMode.DOWN,
            "$floor",
            RoundingMode.FLOOR,
            "$ceil",
            RoundingMode.CEILING);

    private Arithmetic() {}

    private static Number number(Object value) {
        if (value instanceof Number number) {
            return number;
        }
        throw Code.TypeMismatch.error("arithmetic only supports numeric types, not " + Values.type(value));
    }

    static Decimal128 decimal128(BigDecimal value) {
        try {
            org.bson.types.Decimal128 decimal = new org.bson.types.Decimal128(value.round(MathContext.DECIMAL128));
            return new Decimal128(decimal.getLow(), decimal.getHigh());
        } catch (NumberFormatException e) {
            throw Code.Overflow.error("number is out of range for a decimal");
        }
    }

    /** A finite number as an operand of decimal arithmetic. A double counts with 15 digits. */
    static BigDecimal operand(Number number) {
        if (!(number instanceof Double) || number.doubleValue() == 0) {
            return Values.decimal(number);
        }
        BigDecimal rounded = new BigDecimal(number.doubleValue(), new MathContext(15));
        return rounded.setScale(rounded.scale() + 15 - rounded.precision());
    }

    /** An integer that is too large for its type becomes the next wider one. */
    private static Number integer(BigDecimal value, boolean small) {
        int bits = value.toBigInteger().bitLength();
        return small && bits < 32
                ? (Number) value.intValue()
                : bits < 64 ? (Number) value.longValue() : (Number) value.doubleValue();
    }

    private static Number compute(
            Object first, Object second, DoubleBinaryOperator inexact, BinaryOperator<BigDecimal> exact) {
        Number a = number(first);
        Number b = number(second);
        if (a instanceof Decimal128 || b instanceof Decimal128) {
            if (Values.decimal(a) == null || Values.decimal(b) == null) {
                throw Code.unsupported("decimal arithmetic with NaN or infinity");
            }
            return decimal128(exact.apply(operand(a), operand(b)));
        }
        if (a instanceof Double || b instanceof Double) {
            return inexact.applyAsDouble(a.doubleValue(), b.doubleValue());
        }
        return integer(exact.apply(Values.decimal(a), Values.decimal(b)), a instanceof Integer && b instanceof Integer);
    }

    public static Object sum(Object a, Object b) {
        return compute(a, b, Double::sum, BigDecimal::add);
    }

    /** Null if there are no values. */
    public static Object average(Object sum, long count) {
        return count == 0 ? null : divide(sum, count);
    }

    public static Object multiply(Object a, Object b) {
        return compute(a, b, (x, y) -> x * y, BigDecimal::multiply);
    }

    static Object add(List<Object> values) {
        List<Object> dates = values.stream().filter(Instant.class::isInstance).toList();
        if (dates.size() > 1) {
            throw Code.TypeMismatch.error("only one date allowed in an $add expression");
        }
        Object sum =
                values.stream().filter(value -> !(value instanceof Instant)).reduce(0, Arithmetic::sum);
        return dates.isEmpty() ? sum : ((Instant) dates.get(0)).plusMillis(millis(sum));
    }

    private static long millis(Object value) {
        BigDecimal millis = Values.decimal(number(value));
        if (millis == null || millis.abs().compareTo(BigDecimal.valueOf(Long.MAX_VALUE / 4)) > 0) {
            throw Code.Overflow.error("date overflow");
        }
        return millis.setScale(0, value instanceof Decimal128 ? RoundingMode.HALF_EVEN : RoundingMode.HALF_UP)
                .longValue();
    }

    static Object subtract(Object a, Object b) {
        if (a instanceof Instant date) {
            return b instanceof Instant other
                    ? (Object) (date.toEpochMilli() - other.toEpochMilli())
                    : date.minusMillis(millis(b));
        }
        return compute(a, b, (x, y) -> x - y, BigDecimal::subtract);
    }

    private static void checkDivisor(Object divisor) {
        if (Values.equal(divisor, 0)) {
            throw Code.BadValue.error("can't divide by zero");
        }
    }

    static Object divide(Object a, Object b) {
        checkDivisor(b);
        return a instanceof Decimal128 || b instanceof Decimal128
                ? compute(a, b, null, (x, y) -> x.divide(y, MathContext.DECIMAL128))
                : number(a).doubleValue() / number(b).doubleValue();
    }

    static Object mod(Object a, Object b) {
        checkDivisor(b);
        return compute(a, b, (x, y) -> x % y, (x, y) -> x.remainder(y).setScale(Math.max(x.scale(), y.scale())));
    }

    static Object pow(Object base, Object exponent) {
        if (number(base) instanceof Decimal128 || number(exponent) instanceof Decimal128) {
            throw Code.unsupported("$pow for decimals");
        }
        if (Values.equal(base, 0) && Values.compare(exponent, 0) < 0) {
            throw Code.BadValue.error("$pow cannot take a base of 0 and a negative exponent");
        }
        double power = Math.pow(number(base).doubleValue(), number(exponent).doubleValue());
        if (base instanceof Double
                || exponent instanceof Double
                || Math.abs(power) > 0x1p64
                || (number(exponent).longValue() < 0 && Math.abs(power) < 1)) {
            return power;
        }
        BigDecimal exact = Math.abs(power) <= 1
                ? BigDecimal.valueOf((long) power)
                : Values.decimal(number(base)).pow(number(exponent).intValue());
        return integer(exact, base instanceof Integer && exponent instanceof Integer);
    }

    static Object round(Object value, int places, RoundingMode mode) {
        if (places < -20 || places > 100) {
            throw Code.BadValue.error("the number of places must be from -20 to 100");
        }
        BigDecimal exact = Values.decimal(number(value));
        if (exact == null) {
            return value;
        }
        if (value instanceof Double real) {
            return Math.copySign(
                    new BigDecimal(real, MathContext.DECIMAL128)
                            .setScale(places, mode)
                            .doubleValue(),
                    real);
        }
        return value instanceof Decimal128
                ? decimal128(exact.setScale(places, mode))
                : integer(exact.setScale(places, mode), value instanceof Integer);
    }
}
