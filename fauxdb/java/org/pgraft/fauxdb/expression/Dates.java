package org.pgraft.fauxdb.expression;

import de.bwaldvogel.mongo.bson.BsonTimestamp;
import de.bwaldvogel.mongo.bson.Document;
import de.bwaldvogel.mongo.bson.ObjectId;
import de.bwaldvogel.mongo.exception.MongoServerError;
import java.nio.ByteBuffer;
import java.time.DateTimeException;
import java.time.DayOfWeek;
import java.time.Instant;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.time.ZonedDateTime;
import java.time.format.DateTimeFormatter;
import java.time.format.TextStyle;
import java.time.temporal.ChronoField;
import java.time.temporal.IsoFields;
import java.time.temporal.TemporalField;
import java.time.temporal.WeekFields;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.regex.Pattern;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Fields;
import org.pgraft.fauxdb.bson.Numbers;
import org.pgraft.fauxdb.bson.Values;

/** The expression operators for dates. The default time zone is UTC. */
final class Dates {
    private static final WeekFields SUNDAY = WeekFields.of(DayOfWeek.SUNDAY, 7);

    static final Map<String, TemporalField> PARTS = Map.ofEntries(
            Map.entry("$year", ChronoField.YEAR),
            Map.entry("$month", ChronoField.MONTH_OF_YEAR),
            Map.entry("$dayOfMonth", ChronoField.DAY_OF_MONTH),
            Map.entry("$dayOfYear", ChronoField.DAY_OF_YEAR),
            Map.entry("$dayOfWeek", SUNDAY.dayOfWeek()),
            Map.entry("$week", SUNDAY.weekOfYear()),
            Map.entry("$hour", ChronoField.HOUR_OF_DAY),
            Map.entry("$minute", ChronoField.MINUTE_OF_HOUR),
            Map.entry("$second", ChronoField.SECOND_OF_MINUTE),
            Map.entry("$millisecond", ChronoField.MILLI_OF_SECOND),
            Map.entry("$isoDayOfWeek", ChronoField.DAY_OF_WEEK),
            Map.entry("$isoWeek", IsoFields.WEEK_OF_WEEK_BASED_YEAR),
            Map.entry("$isoWeekYear", IsoFields.WEEK_BASED_YEAR));

    /** For each letter of a format, the number of digits and the part. */
    private static final Map<String, String> FORMATS = Map.ofEntries(
            Map.entry("Y", "4$year"),
            Map.entry("m", "2$month"),
            Map.entry("d", "2$dayOfMonth"),
            Map.entry("j", "3$dayOfYear"),
            Map.entry("w", "1$dayOfWeek"),
            Map.entry("U", "2$week"),
            Map.entry("H", "2$hour"),
            Map.entry("M", "2$minute"),
            Map.entry("S", "2$second"),
            Map.entry("L", "3$millisecond"),
            Map.entry("u", "1$isoDayOfWeek"),
            Map.entry("V", "2$isoWeek"),
            Map.entry("G", "4$isoWeekYear"));

    private static final Pattern SPECIFIER = Pattern.compile("%(.?)");

    private Dates() {}

    static Instant instant(Object value) {
        return switch (value) {
            case Instant instant -> instant;
            case ObjectId id ->
                Instant.ofEpochSecond(
                        Integer.toUnsignedLong(ByteBuffer.wrap(id.toByteArray()).getInt()));
            case BsonTimestamp timestamp -> Instant.ofEpochSecond(timestamp.getValue() >>> 32);
            case null, default ->
                throw Code.TypeMismatch.error("can't convert from BSON type " + Values.type(value) + " to Date");
        };
    }

    /** The argument "timezone"; null if it is null. */
    static ZoneId zone(Fields arguments) {
        String zone = arguments.document().containsKey("timezone") ? arguments.string("timezone", null) : "Z";
        try {
            return zone == null ? null : ZoneId.of(zone);
        } catch (DateTimeException e) {
            throw new MongoServerError(40485, "unrecognized time zone identifier: \"" + zone + "\"");
        }
    }

    /** An argument in the zone "timezone"; null if one of them is null. */
    static ZonedDateTime local(Fields arguments, String name) {
        ZoneId zone = arguments.has(name) ? zone(arguments) : null;
        return zone == null ? null : instant(arguments.get(name)).atZone(zone);
    }

    /** An argument that must be a whole number. */
    static long whole(Fields arguments, String name, long otherwise) {
        Long whole = Numbers.exact(arguments.document().getOrDefault(name, otherwise));
        if (whole == null) {
            throw Code.BadValue.error("'" + name + "' of " + arguments.context() + " must be an integer");
        }
        return whole;
    }

    /** Runs an operator whose result is null if an argument is null. A resulting date must fit into BSON. */
    static Object calculate(Fields arguments, Function<Fields, Object> operator) {
        boolean weeks = "week".equals(arguments.get("unit"));
        if (arguments.document().keySet().stream()
                .anyMatch(name -> Operators.isNull(arguments.get(name)) && (weeks || !name.equals("startOfWeek")))) {
            return null;
        }
        try {
            Object result = operator.apply(arguments);
            return result instanceof ZonedDateTime time
                    ? Instant.ofEpochMilli(time.toInstant().toEpochMilli())
                    : result;
        } catch (DateTimeException | ArithmeticException e) {
            throw Code.Overflow.error("the result of " + arguments.context() + " is out of range");
        }
    }

    static Object part(String name, Object value) {
        ZonedDateTime time = local(
                new Fields(
                                name,
                                value instanceof Document named
                                        ? named
                                        : new Document("date", Operators.isNull(value) ? null : value))
                        .allow(Set.of("date", "timezone")),
                "date");
        return time == null
                ? null
                : name.equals("$isoWeekYear")
                        ? (Object) time.getLong(PARTS.get(name))
                        : (Object) time.get(PARTS.get(name));
    }

    static Object format(Fields arguments) {
        ZonedDateTime time = local(arguments, "date");
        if (time == null) {
            return arguments.has("date") ? null : arguments.get("onNull");
        }
        if (arguments.document().containsKey("format") && !arguments.has("format")) {
            return null;
        }
        String suffix = time.getZone().normalized().equals(ZoneOffset.UTC) ? "Z" : "";
        return SPECIFIER
                .matcher(arguments.string("format", "%Y-%m-%dT%H:%M:%S.%L" + suffix))
                .replaceAll(specifier -> switch (specifier.group(1)) {
                    case "%" -> "%";
                    case "b" -> time.getMonth().getDisplayName(TextStyle.SHORT, Locale.US);
                    case "B" -> time.getMonth().getDisplayName(TextStyle.FULL, Locale.US);
                    case "z" -> DateTimeFormatter.ofPattern("xx").format(time);
                    case "Z" -> Integer.toString(time.getOffset().getTotalSeconds() / 60);
                    default -> {
                        String part = FORMATS.get(specifier.group(1));
                        if (part == null) {
                            throw Code.unsupported("'" + specifier.group() + "' in the format of a date");
                        }
                        yield String.format(
                                Locale.ROOT, "%0" + part.charAt(0) + "d", time.get(PARTS.get(part.substring(1))));
                    }
                });
    }
}
