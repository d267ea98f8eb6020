package org.pgraft.fauxdb.expression;

import de.bwaldvogel.mongo.bson.BsonTimestamp;
import de.bwaldvogel.mongo.bson.Document;
import de.bwaldvogel.mongo.bson.ObjectId;
import java.nio.ByteBuffer;
import java.time.DateTimeException;
import java.time.DayOfWeek;
import java.time.Instant;
import java.time.ZoneId;
import java.time.ZonedDateTime;
import java.time.format.DateTimeFormatter;
import java.time.temporal.ChronoField;
import java.time.temporal.IsoFields;
import java.time.temporal.TemporalField;
import java.time.temporal.WeekFields;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Fields;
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
        if (value instanceof Instant instant) {
            return instant;
        } else if (value instanceof ObjectId id) {
            return Instant.ofEpochSecond(
                    Integer.toUnsignedLong(ByteBuffer.wrap(id.toByteArray()).getInt()));
        } else if (value instanceof BsonTimestamp timestamp) {
            return Instant.ofEpochSecond(timestamp.getValue() >>> 32);
        }
        throw Code.TypeMismatch.error("can't convert from BSON type " + Values.type(value) + " to Date");
    }

    /** The argument "date" in the zone "timezone"; null if one of them is null. */
    private static ZonedDateTime local(Fields arguments) {
        String zone = arguments.document().containsKey("timezone") ? arguments.string("timezone", null) : "Z";
        try {
            return zone == null || !arguments.has("date")
                    ? null
                    : instant(arguments.get("date")).atZone(ZoneId.of(zone));
        } catch (DateTimeException e) {
            throw Code.BadValue.error("unrecognized time zone identifier: \"" + zone + "\"");
        }
    }

    static Object part(String name, Object value) {
        ZonedDateTime time = local(new Fields(
                        name,
                        value instanceof Document named
                                ? named
                                : new Document("date", Operators.isNull(value) ? null : value))
                .allow(Set.of("date", "timezone")));
        return time == null
                ? null
                : name.equals("$isoWeekYear")
                        ? (Object) time.getLong(PARTS.get(name))
                        : (Object) time.get(PARTS.get(name));
    }

    static Object format(Fields arguments) {
        ZonedDateTime time = local(arguments);
        if (time == null) {
            return arguments.has("date") ? null : arguments.get("onNull");
        }
        return SPECIFIER
                .matcher(arguments.string("format", "%Y-%m-%dT%H:%M:%S.%LZ"))
                .replaceAll(specifier -> switch (specifier.group(1)) {
                    case "%" -> "%";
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
