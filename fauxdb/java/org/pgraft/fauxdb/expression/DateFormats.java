package org.pgraft.fauxdb.expression;

import de.bwaldvogel.mongo.exception.MongoServerError;
import java.time.DateTimeException;
import java.time.Instant;
import java.time.LocalDate;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.HashMap;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Fields;

/** The operator {@code $dateFromString}. Its specifiers have other ranges and widths than those of Java. */
final class DateFormats {
    private static final Pattern VALID = Pattern.compile("(?:[^%]|%[YGmdHVMSLjubBzZ%])*+");
    private static final Map<Character, Pattern> SPECIFIERS = new HashMap<>();

    static {
        define("YG", "\\d{1,4}");
        define("mdHV", "\\d\\d?");
        define("MS", "\\d\\d");
        define("Lj", "\\d{1,3}");
        define("u", "[1-7]");
        define("bB", DateStrings.PARTS.get('N') + "(?![a-z])");
        define("z", "(?=[-+a-z])" + DateStrings.PARTS.get('Z') + "(?![:\\d])");
        define("Z", "[-+]\\d{1,4}");
        define("%", "%");
    }

    private DateFormats() {}

    private static void define(String letters, String regex) {
        letters.chars().forEach(letter -> SPECIFIERS.put((char) letter, Pattern.compile(regex)));
    }

    static Object parse(Fields arguments) {
        String format = arguments.string("format", null);
        if (format != null && !VALID.matcher(format).matches()) {
            throw new MongoServerError(18536, "invalid specifier in the format \"" + format + "\"");
        }
        ZoneId zone = arguments.has("timezone") ? Dates.zone(arguments) : null;
        if (Operators.isNull(arguments.get("dateString"))) {
            return arguments.get("onNull");
        }
        try {
            require(arguments.get("dateString") instanceof String);
            if (Stream.of("format", "timezone")
                    .anyMatch(name -> arguments.document().containsKey(name) && !arguments.has(name))) {
                return null;
            }
            String text = arguments.string("dateString");
            return format == null ? DateStrings.parse(text, zone) : instant(read(text, format), zone);
        } catch (IllegalArgumentException | DateTimeException e) {
            if (arguments.document().containsKey("onError")) {
                return arguments.get("onError");
            }
            throw Code.ConversionFailure.error("Error parsing date string '" + arguments.get("dateString") + "'");
        }
    }

    private static void require(boolean condition) {
        if (!condition) {
            throw new IllegalArgumentException();
        }
    }

    /** The number for each specifier. The name of a month counts as %m, and a zone as %Z. */
    private static Map<Character, Integer> read(String text, String format) {
        String lower = Strings.changeCase(text, false);
        Map<Character, Integer> parts = new HashMap<>();
        int position = 0;
        for (int i = 0; i < format.length(); i++) {
            if (format.charAt(i) != '%') {
                require(text.regionMatches(position++, format, i, 1));
                continue;
            }
            char letter = format.charAt(++i);
            Matcher found = SPECIFIERS.get(letter).matcher(lower).region(position, text.length());
            require(found.lookingAt());
            position = found.end();
            if (found.group().isEmpty()) {
                // MongoDB knows more zones, so onError must not hide this.
                throw Code.unsupported("the time zone in \"" + text + "\"");
            }
            switch (letter) {
                case '%' -> {}
                case 'b', 'B' ->
                    parts.put('m', DateStrings.MONTHS.indexOf(found.group().substring(0, 3)) + 1);
                case 'z' -> parts.put('Z', DateStrings.offset(found).getTotalSeconds() / 60);
                case 'L' -> parts.put('L', Integer.valueOf((found.group() + "00").substring(0, 3)));
                default -> parts.put(letter, Integer.valueOf(found.group()));
            }
        }
        require(position == text.length());
        return parts;
    }

    private static Instant instant(Map<Character, Integer> parts, ZoneId zone) {
        require(zone == null || !parts.containsKey('Z'));
        return date(parts)
                .atTime(parts.getOrDefault('H', 0), parts.getOrDefault('M', 0), parts.getOrDefault('S', 0))
                .atZone(zone != null ? zone : ZoneOffset.ofTotalSeconds(60 * parts.getOrDefault('Z', 0)))
                .withLaterOffsetAtOverlap()
                .toInstant()
                .plusMillis(parts.getOrDefault('L', 0));
    }

    private static LocalDate date(Map<Character, Integer> parts) {
        if (parts.containsKey('G')) {
            int week = parts.getOrDefault('V', 1);
            require(week >= 1 && week <= 53 && Stream.of('Y', 'm', 'd', 'j').noneMatch(parts::containsKey));
            return DateParts.weekDate(parts.get('G'), week, parts.getOrDefault('u', 1));
        }
        require(parts.containsKey('Y') && !parts.containsKey('V') && !parts.containsKey('u'));
        // MongoDB counts %j from 0 here, but from 1 in $dateToString.
        return parts.containsKey('j')
                ? LocalDate.ofYearDay(parts.get('Y'), parts.get('j') + 1)
                : LocalDate.of(parts.get('Y'), parts.getOrDefault('m', 0), parts.getOrDefault('d', 0));
    }
}
