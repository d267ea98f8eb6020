package org.pgraft.fauxdb.expression;

import java.time.DateTimeException;
import java.time.DayOfWeek;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalTime;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.time.temporal.TemporalAdjusters;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.pgraft.fauxdb.bson.Code;

/**
 * Reads the usual forms of dates that {@code $toDate} accepts: an optional weekday, a date, an optional time and an
 * optional zone.
 */
final class DateStrings {
    private static final int MAX_LENGTH = 100;
    static final List<String> MONTHS =
            List.of("jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec");
    private static final List<String> WEEKDAYS = List.of("mon", "tue", "wed", "thu", "fri", "sat", "sun");
    private static final Map<String, Integer> ZONES = Map.ofEntries(
            Map.entry("z", 0),
            Map.entry("utc", 0),
            Map.entry("gmt", 0),
            Map.entry("cet", 1),
            Map.entry("cest", 2),
            Map.entry("edt", -4),
            Map.entry("est", -5),
            Map.entry("cdt", -5),
            Map.entry("cst", -6),
            Map.entry("mdt", -6),
            Map.entry("mst", -7),
            Map.entry("pdt", -7),
            Map.entry("pst", -8));

    private static final String WEEKDAY =
            "(?:(?<weekday>mon|tue|wed|thu|fri|sat|sun|(?:mon|tues|wednes|thurs|fri|satur|sun)day),? +)?";
    static final Map<Character, String> PARTS = Map.of(
            'Y',
            "(?<year>\\d{4})",
            'W',
            "(?<year>\\d{4}|\\d\\d)",
            'M',
            "(?<month>\\d\\d?)",
            'D',
            "(?<day>\\d\\d?)",
            'N',
            "(?<month>" + String.join("|", MONTHS)
                    + "|january|february|march|april|june|july|august|sept|september|october|november|december)",
            'T',
            "(?:(?:t| +)(?<hour>\\d\\d?)"
                    + "(?::(?<minute>\\d\\d?)(?::(?<second>\\d\\d?)(?:\\.(?<fraction>\\d+))?)?"
                    + "|(?<=t\\d\\d)|(?= ?[ap]m))(?: ?(?<half>[ap]m)(?= |$))?)?",
            'Z',
            "(?: *(?:(?<zone>" + String.join("|", ZONES.keySet())
                    + ")|(?:gmt)?(?<sign>[-+])(?<hours>\\d\\d??)(?::?(?<minutes>\\d\\d))?))?");

    /** The first form that matches counts. Each capital stands for one of the parts. An empty day is the first. */
    private static final List<Pattern> FORMS = Stream.of(
                    "(?<year>[-+]\\d{4,6}|\\d{4}|\\d\\d(?=-\\d\\d-\\d\\d(?!\\d)))-M-DTZ",
                    "Y/M/DTZ",
                    "M/D/WTZ",
                    "D[-.]M[-.]YTZ",
                    "N +D(?:st|nd|rd|th)?,? +YTZ",
                    "D[- ]?N[- ]?WTZ",
                    "Y-N-(?<day>\\d\\d)TZ",
                    "N +DTZ +Y",
                    "Y-M(?<day>)TZ",
                    "N +Y(?<day>)TZ")
            .map(form -> Pattern.compile(WEEKDAY
                    + Pattern.compile("[A-Z]")
                            .matcher(form)
                            .replaceAll(part -> Matcher.quoteReplacement(
                                    PARTS.get(part.group().charAt(0))))))
            .toList();

    private DateStrings() {}

    /** Throws IllegalArgumentException if MongoDB refuses the text, too. */
    static Instant parse(String given) {
        return parse(given, null);
    }

    /** @param zone if not null, the text must not have its own zone */
    static Instant parse(String given, ZoneId zone) {
        String text = given.trim().toLowerCase(Locale.ROOT);
        if (text.matches("[^0-9]*|\\d{1,6}|\\d{10}|\\d{13}")) {
            throw new IllegalArgumentException();
        } else if (text.matches("@-?\\d{1,15}")) {
            return Instant.ofEpochSecond(Long.parseLong(text.substring(1)));
        }
        // The basic format of ISO 8601 has no separators.
        String extended = text.replaceFirst("^(\\d{8})t?(\\d\\d)(\\d\\d)(\\d\\d)(?![\\d.])", "$1t$2:$3:$4")
                .replaceFirst("^(\\d{4})(\\d\\d)(\\d\\d)(?!\\d)", "$1-$2-$3");
        // MongoDB knows more forms, so onError must not hide this.
        Matcher found = FORMS.stream()
                .map(form -> form.matcher(extended))
                .filter(form -> text.length() <= MAX_LENGTH && form.matches())
                .findFirst()
                .orElseThrow(() -> Code.unsupported("this form of a date: \"" + given + "\""));
        try {
            if (zone != null && (found.group("zone") != null || found.group("sign") != null)) {
                throw new IllegalArgumentException();
            }
            return date(found)
                    .atTime(time(found))
                    .atZone(zone == null ? offset(found) : zone)
                    .withLaterOffsetAtOverlap()
                    .toInstant();
        } catch (DateTimeException e) {
            throw new IllegalArgumentException(e);
        }
    }

    private static int number(Matcher found, String part) {
        return found.group(part) == null ? 0 : Integer.parseInt(found.group(part));
    }

    private static LocalDate date(Matcher found) {
        int year = number(found, "year");
        int century = found.group("year").length() > 2 ? 0 : year < 70 ? 2000 : 1900;
        int month = found.group("month").length() > 2
                ? MONTHS.indexOf(found.group("month").substring(0, 3)) + 1
                : number(found, "month");
        LocalDate date = LocalDate.of(century + year, month, found.group("day").isEmpty() ? 1 : number(found, "day"));
        // A weekday that does not fit moves the date forward.
        String weekday = found.group("weekday");
        return weekday == null
                ? date
                : date.with(TemporalAdjusters.nextOrSame(DayOfWeek.of(WEEKDAYS.indexOf(weekday.substring(0, 3)) + 1)));
    }

    private static LocalTime time(Matcher found) {
        int hour = number(found, "hour");
        if (found.group("half") != null) {
            if (hour < 1 || hour > 12) {
                throw new IllegalArgumentException();
            }
            hour = hour % 12 + (found.group("half").equals("pm") ? 12 : 0);
        }
        int millis = found.group("fraction") == null
                ? 0
                : Integer.parseInt((found.group("fraction") + "00").substring(0, 3));
        return LocalTime.of(hour, number(found, "minute"), number(found, "second"), millis * 1_000_000);
    }

    static ZoneOffset offset(Matcher found) {
        int sign = "-".equals(found.group("sign")) ? -1 : 1;
        return found.group("zone") != null
                ? ZoneOffset.ofHours(ZONES.get(found.group("zone")))
                : ZoneOffset.ofHoursMinutes(sign * number(found, "hours"), sign * number(found, "minutes"));
    }
}
