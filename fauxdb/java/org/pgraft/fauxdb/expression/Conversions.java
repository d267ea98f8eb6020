package org.pgraft.fauxdb.expression;

import com.fasterxml.jackson.core.io.NumberOutput;
import de.bwaldvogel.mongo.bson.Decimal128;
import de.bwaldvogel.mongo.bson.Document;
import de.bwaldvogel.mongo.bson.ObjectId;
import de.bwaldvogel.mongo.exception.MongoServerError;
import java.math.BigDecimal;
import java.math.MathContext;
import java.math.RoundingMode;
import java.time.Instant;
import java.util.HexFormat;
import java.util.Locale;
import java.util.Map;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Fields;
import org.pgraft.fauxdb.bson.Values;

/** The expression operator {@code $convert} and its short forms. */
final class Conversions {
    private static final Map<Long, String> TYPES = Map.of(
            1L,
            "double",
            2L,
            "string",
            7L,
            "objectId",
            8L,
            "bool",
            9L,
            "date",
            16L,
            "int",
            18L,
            "long",
            19L,
            "decimal");

    private Conversions() {}

    static Object convert(Fields arguments) {
        if (!arguments.has("to")) {
            return arguments.has("input") ? null : arguments.get("onNull");
        }
        String type = arguments.get("to") instanceof Number
                ? TYPES.getOrDefault(arguments.whole("to", 0), "")
                : arguments.string("to");
        if (!TYPES.containsValue(type)) {
            throw Code.unsupported("$convert to the type " + arguments.get("to"));
        }
        try {
            return arguments.has("input") ? to(type, arguments.get("input")) : arguments.get("onNull");
        } catch (MongoServerError e) {
            if (!Code.ConversionFailure.is(e) || !arguments.document().containsKey("onError")) {
                throw e;
            }
            return arguments.get("onError");
        }
    }

    /** Converts a value that is not null. */
    static Object to(String type, Object value) {
        try {
            return Values.type(value).equals(type)
                    ? value
                    : switch (type) {
                        case "bool" -> Values.isTrue(value);
                        case "string" -> string(value);
                        case "objectId" -> new ObjectId(HexFormat.of().parseHex((String) value));
                        case "date" -> date(value);
                        case "int" ->
                            value instanceof Instant ? fail() : whole(value).intValueExact();
                        case "long" -> whole(value).longValueExact();
                        case "double" -> real(value);
                        default -> decimal(value);
                    };
        } catch (IllegalArgumentException | ArithmeticException | ClassCastException e) {
            throw Code.ConversionFailure.error(
                    "could not convert a value of the type " + Values.type(value) + " to " + type);
        }
    }

    @SuppressWarnings("TypeParameterUnusedInFormals") // it never returns
    private static <T> T fail() {
        throw new IllegalArgumentException();
    }

    private static BigDecimal number(Object value) {
        BigDecimal number = value instanceof String text && text.length() < 7000
                ? new BigDecimal(text)
                : value instanceof Boolean flag
                        ? BigDecimal.valueOf(flag ? 1 : 0)
                        : Values.decimal(value instanceof Instant time ? (Number) time.toEpochMilli() : (Number) value);
        return number == null || Math.abs(number.scale()) > 7000 ? fail() : number;
    }

    private static double real(Object value) {
        if (!(value instanceof Decimal128 decimal)) {
            return number(value).doubleValue();
        }
        double real = Math.copySign(decimal.doubleValue(), Arithmetic.sign(decimal));
        boolean outOfRange = (real == 0 || Double.isInfinite(real)) && !Values.equal(real, decimal);
        return outOfRange ? fail() : real;
    }

    private static Decimal128 decimal(Object value) {
        if (!(value instanceof Double real)) {
            return Arithmetic.decimal128(number(value), 1);
        } else if (real.isInfinite()) {
            return real < 0 ? Decimal128.NEGATIVE_INFINITY : Decimal128.POSITIVE_INFINITY;
        }
        return real.isNaN() ? Decimal128.NaN : Arithmetic.decimal128(Arithmetic.operand(real), real);
    }

    private static BigDecimal whole(Object value) {
        return value instanceof String text
                ? BigDecimal.valueOf(Long.parseLong(text))
                : number(value).setScale(0, RoundingMode.DOWN);
    }

    private static Object string(Object value) {
        return switch (value) {
            case Instant _ -> Dates.format(new Fields("$toString", new Document("date", value)));
            case ObjectId id -> id.getHexData();
            case Decimal128 decimal ->
                org.bson.types.Decimal128.fromIEEE754BIDEncoding(decimal.getHigh(), decimal.getLow())
                        .toString();
            case Double real when Double.isFinite(real) -> text(real, MathContext.UNLIMITED, 16);
            case Number _, Boolean _ -> value.toString();
            case null, default -> fail();
        };
    }

    /** A finite double as C prints it with %g. From so many digits before the point, it has an exponent. */
    static String text(double real, MathContext precision, int digits) {
        BigDecimal value = new BigDecimal(NumberOutput.toString(Math.abs(real), true))
                .round(precision)
                .stripTrailingZeros();
        int exponent = value.precision() - value.scale() - 1;
        String sign = Math.copySign(1, real) < 0 ? "-" : "";
        return exponent >= -4 && exponent < digits
                ? sign + value.toPlainString()
                : sign
                        + value.movePointLeft(exponent).stripTrailingZeros().toPlainString()
                        + String.format(Locale.ROOT, "e%+03d", exponent);
    }

    private static Instant date(Object value) {
        if (value instanceof String text) {
            return DateStrings.parse(text);
        }
        if (value instanceof Number && !(value instanceof Integer)) {
            return Instant.ofEpochMilli(whole(value).longValueExact());
        }
        return value instanceof ObjectId || Values.rank(value) == Values.Rank.TIMESTAMP ? Dates.instant(value) : fail();
    }
}
