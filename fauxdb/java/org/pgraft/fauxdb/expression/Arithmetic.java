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
import java.util.function.LongBinaryOperator;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Numbers;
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

    /** @param sign decides whether a zero is negative */
    static Decimal128 decimal128(BigDecimal value, double sign) {
        try {
            org.bson.types.Decimal128 decimal = new org.bson.types.Decimal128(value.round(MathContext.DECIMAL128));
            boolean negativeZero = value.signum() == 0 && Math.copySign(1, sign) < 0;
            return new Decimal128(decimal.getLow(), decimal.getHigh() | (negativeZero ? Long.MIN_VALUE : 0));
        } catch (NumberFormatException e) {
            throw Code.Overflow.error("number is out of range for a decimal");
        }
    }

    /** Like {@link Math#signum}, which keeps the sign of a zero. */
    static double sign(Number number) {
        return number instanceof Decimal128 decimal
                ? Math.copySign(Values.isTrue(decimal) ? 1.0 : 0.0, (double) decimal.getHigh())
                : Math.signum(number.doubleValue());
    }

    /** A finite number as an operand of decimal arithmetic. A double counts with 15 digits. */
    public static BigDecimal operand(Number number) {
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
            return decimal128(exact.apply(operand(a), operand(b)), inexact.applyAsDouble(sign(a), sign(b)));
        }
        if (a instanceof Double || b instanceof Double) {
            return inexact.applyAsDouble(a.doubleValue(), b.doubleValue());
        }
        return integer(exact.apply(Values.decimal(a), Values.decimal(b)), a instanceof Integer && b instanceof Integer);
    }

    public static Object sum(Object a, Object b) {
        return compute(a, b, Double::sum, BigDecimal::add);
    }

    public static Object multiply(Object a, Object b) {
        return compute(a, b, (x, y) -> x * y, BigDecimal::multiply);
    }

    static Object abs(Object value) {
        if (value instanceof Long whole && whole == Long.MIN_VALUE) {
            throw Code.Overflow.error("can't take $abs of the smallest long");
        }
        return multiply(value, Math.copySign(1, sign(number(value))) < 0 ? -1 : 1);
    }

    /** From a date on, each operand is rounded to milliseconds. */
    static Object add(List<Object> values) {
        Object sum = 0;
        for (Object value : values) {
            sum = sum instanceof Instant date
                    ? move(date, value, Math::addExact)
                    : value instanceof Instant date ? move(date, sum, Math::addExact) : sum(sum, value);
        }
        return sum;
    }

    private static Instant move(Instant date, Object amount, LongBinaryOperator operator) {
        Long millis = Numbers.round(
                number(amount), amount instanceof Decimal128 ? RoundingMode.HALF_EVEN : RoundingMode.HALF_UP);
        if (millis == null) {
            throw Code.Overflow.error("date overflow");
        }
        try {
            return Instant.ofEpochMilli(operator.applyAsLong(date.toEpochMilli(), millis));
        } catch (ArithmeticException e) {
            throw Code.Overflow.error("date overflow");
        }
    }

    static Object subtract(Object a, Object b) {
        if (a instanceof Instant date) {
            return b instanceof Instant other
                    ? (Object) (date.toEpochMilli() - other.toEpochMilli())
                    : move(date, b, Math::subtractExact);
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
                ? compute(a, b, (x, y) -> x / y, (x, y) -> x.divide(y, MathContext.DECIMAL128))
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
        double x = number(base).doubleValue();
        double y = number(exponent).doubleValue();
        if (x == 0 && y < 0) {
            throw Code.BadValue.error("$pow cannot take a base of 0 and a negative exponent");
        }
        // Java differs from C for infinity and NaN. A large odd exponent is even as a double.
        boolean odd = exponent instanceof Long whole && whole % 2 != 0 && !(base instanceof Double);
        double power = x == 1 || (x == -1 && Double.isInfinite(y)) ? 1 : x == -1 && odd ? -1 : Math.pow(x, y);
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
        if (value instanceof Decimal128
                && (mode == RoundingMode.FLOOR || mode == RoundingMode.CEILING)
                && (exact == null || exact.setScale(0, mode).precision() > MathContext.DECIMAL128.getPrecision())) {
            // As in MongoDB, the result must fit without an exponent.
            return Decimal128.NaN;
        } else if (exact == null) {
            return value;
        }
        if (value instanceof Double real) {
            return Math.copySign(
                    new BigDecimal(real, MathContext.DECIMAL128)
                            .setScale(places, mode)
                            .doubleValue(),
                    real);
        }
        if (value instanceof Decimal128 decimal) {
            return decimal128(exact.setScale(places, mode), sign(decimal));
        }
        Number rounded = integer(exact.setScale(places, mode), value instanceof Integer);
        if (rounded instanceof Double) {
            throw Code.Overflow.error("the rounded number is too large for a long");
        }
        return rounded;
    }
}
