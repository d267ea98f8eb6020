package org.pgraft.fauxdb.expression;

import de.bwaldvogel.mongo.bson.BsonRegularExpression;
import de.bwaldvogel.mongo.bson.Decimal128;
import de.bwaldvogel.mongo.bson.Document;
import java.math.MathContext;
import java.math.RoundingMode;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Fields;
import org.pgraft.fauxdb.bson.Numbers;
import org.pgraft.fauxdb.bson.Values;

/** The expression operators for strings. */
final class Strings {
    private static final String WHITESPACE =
            "\0 \t\n\u000b\f\r\u00a0\u1680\u2000\u2001\u2002\u2003\u2004\u2005\u2006\u2007\u2008\u2009\u200a";

    private Strings() {}

    /** The older operators accept numbers and dates, and read null as the empty string. */
    private static String lenient(Object value) {
        if (value instanceof Double real) {
            return real.isNaN()
                    ? "nan"
                    : real.isInfinite() ? (real < 0 ? "-inf" : "inf") : Conversions.text(real, new MathContext(6), 6);
        } else if (value instanceof String || value instanceof Number || value instanceof Instant) {
            return (String) Conversions.to("string", value);
        } else if (Operators.isNull(value)) {
            return "";
        }
        throw Code.TypeMismatch.error("can't convert from BSON type " + Values.type(value) + " to String");
    }

    /** As in MongoDB, only ASCII letters change. */
    static String changeCase(Object value, boolean upper) {
        char[] text = lenient(value).toCharArray();
        for (int i = 0; i < text.length; i++) {
            text[i] = text[i] > 127 ? text[i] : upper ? Character.toUpperCase(text[i]) : Character.toLowerCase(text[i]);
        }
        return new String(text);
    }

    /** No string is longer than an int can count. As in MongoDB, a decimal beyond a long counts as negative. */
    private static Object whole(Object number) {
        Long whole = Numbers.round(number, number instanceof Double ? RoundingMode.DOWN : RoundingMode.HALF_EVEN);
        if (whole != null) {
            return (int) whole.doubleValue();
        }
        return number instanceof Decimal128 ? Integer.valueOf(-1) : number;
    }

    static String substring(boolean codePoints, List<Object> values) {
        String text = lenient(values.get(0));
        int start = Operators.integer(codePoints ? values.get(1) : whole(values.get(1)));
        int length = Operators.integer(codePoints ? values.get(2) : whole(values.get(2)));
        if (start < 0 || (codePoints && length < 0)) {
            throw Code.BadValue.error("the start and the length of a substring must not be negative");
        }
        if (codePoints) {
            return text.codePoints()
                    .skip(start)
                    .limit(length)
                    .collect(StringBuilder::new, StringBuilder::appendCodePoint, StringBuilder::append)
                    .toString();
        }
        byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
        int from = Math.min(start, bytes.length);
        int to = length < 0 ? bytes.length : (int) Math.min((long) from + length, bytes.length);
        for (int border : new int[] {from, to}) {
            if (border < bytes.length && (bytes[border] & 0xc0) == 0x80) {
                throw Code.BadValue.error("the substring starts or ends in the middle of a UTF-8 character");
            }
        }
        return new String(bytes, from, to - from, StandardCharsets.UTF_8);
    }

    private static String strict(Object value) {
        if (value instanceof String text) {
            return text;
        }
        throw Code.TypeMismatch.error("expected a string, not " + Values.type(value));
    }

    /** In code points. */
    static int length(Object value) {
        return strict(value).codePointCount(0, strict(value).length());
    }

    /** {@code $indexOfCP}. The match must start before the end, but can reach beyond it. */
    static Integer indexOf(List<Object> values) {
        if (Operators.isNull(values.get(0))) {
            return null;
        }
        String text = strict(values.get(0));
        String wanted = strict(values.get(1));
        int length = length(text);
        int start = values.size() > 2 ? Operators.integer(values.get(2)) : 0;
        int end = values.size() > 3 ? Operators.integer(values.get(3)) : length;
        if (start < 0 || end < 0) {
            throw Code.BadValue.error("the start and the end of a search must not be negative");
        } else if (text.isEmpty() && wanted.isEmpty() && start == 0) {
            return 0;
        }
        int found = start < length ? text.indexOf(wanted, text.offsetByCodePoints(0, start)) : -1;
        int position = found < 0 ? -1 : text.codePointCount(0, found);
        return position < end ? position : -1;
    }

    static String trim(Fields arguments) {
        String text = arguments.string("input", null);
        String removed = arguments.document().containsKey("chars") ? arguments.string("chars", null) : WHITESPACE;
        if (text == null || removed == null) {
            return null;
        }
        int from = 0;
        int to = text.length();
        while (!arguments.context().equals("$rtrim") && from < to && removed.indexOf(text.codePointAt(from)) >= 0) {
            from = text.offsetByCodePoints(from, 1);
        }
        while (!arguments.context().equals("$ltrim") && from < to && removed.indexOf(text.codePointBefore(to)) >= 0) {
            to = text.offsetByCodePoints(to, -1);
        }
        return text.substring(from, to);
    }

    static String replace(Fields arguments) {
        String text = arguments.string("input", null);
        String find = arguments.string("find", null);
        String replacement = arguments.string("replacement", null);
        if (text == null || find == null || replacement == null) {
            return null;
        }
        int first = text.indexOf(find);
        return first < 0 || arguments.context().equals("$replaceAll")
                ? text.replace(find, replacement)
                : text.substring(0, first) + replacement + text.substring(first + find.length());
    }

    private static Regex regex(Fields arguments) {
        String options = arguments.string("options", "");
        return arguments.get("regex") instanceof BsonRegularExpression given
                ? Regex.of(given.getPattern(), given.getOptions() + options)
                : Regex.of(arguments.string("regex", "(?!)"), options);
    }

    static boolean matches(Fields arguments) {
        Regex regex = regex(arguments);
        return arguments.has("input") && regex.accepts(arguments.string("input"));
    }

    static List<Document> find(Fields arguments, int limit) {
        Regex regex = regex(arguments);
        return arguments.has("input") ? regex.find(arguments.string("input"), limit) : new ArrayList<>();
    }
}
