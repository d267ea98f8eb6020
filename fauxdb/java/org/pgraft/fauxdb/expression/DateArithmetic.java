package org.pgraft.fauxdb.expression;

import de.bwaldvogel.mongo.exception.MongoServerError;
import java.time.DayOfWeek;
import java.time.LocalDate;
import java.time.ZonedDateTime;
import java.time.temporal.ChronoUnit;
import java.time.temporal.TemporalAdjusters;
import java.util.stream.Stream;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Fields;

/**
 * The operators that calculate with units of time. Days and longer units follow the calendar of the time zone. Shorter
 * units have a fixed length.
 */
final class DateArithmetic {
    /** MongoDB counts the bins of {@code $dateTrunc} from this day. */
    private static final LocalDate ORIGIN = LocalDate.of(2000, 1, 1);

    /** A unit is a number of months, days or milliseconds. */
    private record Unit(ChronoUnit base, long length) {}

    private DateArithmetic() {}

    private static Unit unit(Fields arguments) {
        return switch (arguments.string("unit")) {
            case "year" -> new Unit(ChronoUnit.MONTHS, 12);
            case "quarter" -> new Unit(ChronoUnit.MONTHS, 3);
            case "month" -> new Unit(ChronoUnit.MONTHS, 1);
            case "week" -> new Unit(ChronoUnit.DAYS, 7);
            case "day" -> new Unit(ChronoUnit.DAYS, 1);
            case "hour" -> new Unit(ChronoUnit.MILLIS, 3_600_000);
            case "minute" -> new Unit(ChronoUnit.MILLIS, 60_000);
            case "second" -> new Unit(ChronoUnit.MILLIS, 1000);
            case "millisecond" -> new Unit(ChronoUnit.MILLIS, 1);
            default -> throw Code.FailedToParse.error("unknown time unit value: " + arguments.get("unit"));
        };
    }

    private static LocalDate origin(Fields arguments) {
        if (!arguments.string("unit").equals("week")) {
            return ORIGIN;
        }
        String name = arguments.string("startOfWeek", "sunday");
        return Stream.of(DayOfWeek.values())
                .filter(day -> name.equalsIgnoreCase(day.name())
                        || name.equalsIgnoreCase(day.name().substring(0, 3)))
                .map(day -> ORIGIN.with(TemporalAdjusters.nextOrSame(day)))
                .findAny()
                .orElseThrow(() -> Code.BadValue.error("unrecognized startOfWeek: \"" + name + "\""));
    }

    static ZonedDateTime add(Fields arguments, int sign) {
        Unit unit = unit(arguments);
        long amount = Math.multiplyExact(Dates.whole(arguments, "amount", 0), sign * unit.length);
        return Dates.local(arguments, "startDate").plus(amount, unit.base);
    }

    /** The number of boundaries between two dates. So one year lies between December 31 and January 1. */
    static long difference(Fields arguments) {
        Unit unit = unit(arguments);
        LocalDate origin = origin(arguments);
        ZonedDateTime start = Dates.local(arguments, "startDate");
        ZonedDateTime end = Dates.local(arguments, "endDate");
        return Math.subtractExact(
                Math.floorDiv(since(origin, end, unit), unit.length),
                Math.floorDiv(since(origin, start, unit), unit.length));
    }

    static ZonedDateTime truncate(Fields arguments) {
        Unit unit = unit(arguments);
        long bin = Math.multiplyExact(Dates.whole(arguments, "binSize", 1), unit.length);
        if (bin <= 0) {
            throw new MongoServerError(5439018, "'binSize' of $dateTrunc must be greater than 0");
        }
        LocalDate origin = origin(arguments);
        ZonedDateTime time = Dates.local(arguments, "date");
        long start = Math.multiplyExact(Math.floorDiv(since(origin, time, unit), bin), bin);
        return unit.base.isDateBased()
                ? origin.plus(start, unit.base).atStartOfDay(time.getZone())
                : origin.atStartOfDay(time.getZone()).plus(start, unit.base);
    }

    /** The months, days or milliseconds since the origin, rounded down. */
    private static long since(LocalDate origin, ZonedDateTime time, Unit unit) {
        return switch (unit.base) {
            case MONTHS -> unit.base.between(origin, time.toLocalDate().withDayOfMonth(1));
            case DAYS -> unit.base.between(origin, time.toLocalDate());
            default -> unit.base.between(origin.atStartOfDay(time.getZone()), time);
        };
    }
}
