package org.pgraft.fauxdb.expression;

import de.bwaldvogel.mongo.bson.Document;
import de.bwaldvogel.mongo.exception.MongoServerError;
import java.time.DayOfWeek;
import java.time.LocalDate;
import java.time.ZonedDateTime;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.stream.Stream;
import org.pgraft.fauxdb.bson.Fields;

/** The operators {@code $dateToParts} and {@code $dateFromParts}. */
final class DateParts {
    private static final List<String> CALENDAR = List.of("year", "month", "day");
    private static final List<String> ISO = List.of("isoWeekYear", "isoWeek", "isoDayOfWeek");
    private static final List<String> TIME = List.of("hour", "minute", "second", "millisecond");

    private DateParts() {}

    static Document split(Fields arguments) {
        if (!(arguments.document().getOrDefault("iso8601", false) instanceof Boolean iso)) {
            throw new MongoServerError(40521, "iso8601 must evaluate to a bool");
        }
        ZonedDateTime time = Dates.local(arguments, "date");
        Document parts = new Document();
        Stream.concat((iso ? ISO : CALENDAR).stream(), TIME.stream())
                .forEach(name ->
                        parts.put(name, time.get(Dates.PARTS.get(name.equals("day") ? "$dayOfMonth" : "$" + name))));
        return parts;
    }

    /** As in MongoDB, an invalid part before the first null is an error. */
    static Object fromParts(Fields arguments) {
        for (String name : arguments.document().keySet()) {
            if (!arguments.has(name)) {
                return null;
            } else if (name.endsWith("second")) {
                Dates.whole(arguments, name, 0);
            } else if (name.equals("year") || name.equals("isoWeekYear")) {
                year(arguments, name);
            } else if (!name.equals("timezone")) {
                small(arguments, name, 0);
            }
        }
        return Dates.calculate(arguments, DateParts::join);
    }

    private static int year(Fields arguments, String name) {
        long year = Dates.whole(arguments, name, 0);
        if (year < 1 || year > 9999) {
            throw new MongoServerError(40523, "$dateFromParts needs a year or an isoWeekYear from 1 to 9999");
        }
        return (int) year;
    }

    /** A part beyond its range carries over, so month 14 is February of the next year. */
    private static ZonedDateTime join(Fields arguments) {
        boolean iso = arguments.has("isoWeekYear");
        if ((iso ? CALENDAR : ISO).stream().anyMatch(arguments::has)) {
            throw new MongoServerError(40489, "$dateFromParts cannot mix calendar dates and ISO week dates");
        }
        int year = year(arguments, iso ? "isoWeekYear" : "year");
        LocalDate date = iso
                ? weekDate(year, small(arguments, "isoWeek", 1), small(arguments, "isoDayOfWeek", 1))
                : LocalDate.of(year, 1, 1)
                        .plusMonths(small(arguments, "month", 1) - 1)
                        .plusDays(small(arguments, "day", 1) - 1);
        return date.atStartOfDay()
                .plusHours(small(arguments, "hour", 0))
                .plusMinutes(small(arguments, "minute", 0))
                .plusSeconds(Dates.whole(arguments, "second", 0))
                .plus(Math.multiplyExact(Dates.whole(arguments, "millisecond", 0), 1000), ChronoUnit.MICROS)
                .atZone(Dates.zone(arguments))
                .withLaterOffsetAtOverlap();
    }

    /** January 4 is always in the first week. */
    static LocalDate weekDate(int year, long week, long day) {
        return LocalDate.of(year, 1, 4)
                .with(DayOfWeek.MONDAY)
                .plusWeeks(week - 1)
                .plusDays(day - 1);
    }

    private static long small(Fields arguments, String name, long otherwise) {
        long value = Dates.whole(arguments, name, otherwise);
        if (value != (short) value) {
            throw new MongoServerError(31034, "'" + name + "' of $dateFromParts must be from -32768 to 32767");
        }
        return value;
    }
}
