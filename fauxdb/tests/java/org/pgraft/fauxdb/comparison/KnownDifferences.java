package org.pgraft.fauxdb.comparison;

import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import org.bson.BsonArray;
import org.bson.BsonDocument;
import org.bson.BsonValue;
import org.pgraft.fauxdb.comparison.Player.Outcome;

/** The differences that docs/compatibility.md names. */
final class KnownDifferences {
    private static final Pattern LONG = Pattern.compile("NumberLong\\(\"?(-?\\d+)");

    record Case(String command, Outcome theirs, Outcome ours) {
        boolean bothSucceed() {
            return theirs.result() != null && ours.result() != null;
        }

        /** Whether the results differ only in longs, each by 1,000 milliseconds. */
        boolean isOneSecondApart() {
            if (!equalWith(LONG.pattern(), "")) {
                return false;
            }
            List<Long> expected = longs(theirs);
            List<Long> actual = longs(ours);
            return expected.size() == actual.size()
                    && IntStream.range(0, actual.size())
                            .mapToLong(i -> Math.abs(expected.get(i) - actual.get(i)))
                            .allMatch(distance -> distance == 0 || distance == 1000);
        }

        private static List<Long> longs(Outcome outcome) {
            return LONG.matcher(outcome.result())
                    .results()
                    .map(found -> Long.valueOf(found.group(1)))
                    .toList();
        }

        /** Whether the results are equal after a replacement in both. */
        boolean equalWith(String pattern, String replacement) {
            return bothSucceed()
                    && theirs.result()
                            .replaceAll(pattern, replacement)
                            .equals(ours.result().replaceAll(pattern, replacement));
        }
    }

    /** @param words they are on the page */
    record Difference(String words, Predicate<Case> explains) {}

    static final List<Difference> ALL = List.of(
            new Difference(
                    "A missing feature causes an error",
                    found -> found.ours.message().contains("FauxDB does not support")),
            new Difference(
                    "An update that changes nothing",
                    found -> found.command.matches(".*\"\\$(inc|mul|push|rename|unset)\".*")
                            && found.equalWith("\"nModified\": .", "")),
            new Difference(
                    "An invalid constant",
                    found -> found.theirs.message().contains("Failed to optimize")
                            || (found.theirs.code() == 28724 && found.command.matches(".*\"\\$slice\": \\[[^\"]*].*"))),
            new Difference(
                    "Equal numbers in `$min` and `$max`",
                    found -> found.command.matches(".*\"\\$(min|max)\".*")
                            && found.command.startsWith("{\"aggregate")
                            && found.equalWith("Number\\w+\\(\"?|(\\.0+)?\"?\\)|\\.0\\b", "")),
            new Difference(
                    "Two arrays of one document",
                    found -> found.theirs.message().contains("parallel arrays")),
            new Difference(
                    "An array filter that is always false",
                    found -> found.theirs.message().contains("without a top-level field name")),
            new Difference(
                    "A sum of doubles and decimals",
                    found -> found.command.matches(".*\"\\$(sum|avg)\".*")
                            && found.equalWith("(NumberDecimal\\(.[^.\"]*)[^)]*", "$1")),
            new Difference("A negated `$expr` on an indexed array", found -> found.theirs.code() == 3994302),
            new Difference(
                    "`$replaceAll` of an empty string",
                    found -> found.theirs.toString().contains("\ufffd")),
            new Difference(
                    "`$dateAdd` before 1970",
                    // Only a computed start can be that early, and have milliseconds.
                    found -> found.command.matches(
                                    ".*\"\\$date(Add|Subtract)\": \\{\"startDate\": \\{\"\\$(?!date\").*")
                            && (found.equalWith(":\\d\\d\\.\\d{3}|new Date\\(-\\d+", "") || found.isOneSecondApart())),
            new Difference(
                    "`$round` of an int near its limit",
                    found -> found.command.contains("$round")
                            && found.ours.toString().contains("NumberLong(\"-21")),
            new Difference("NaN as a limit", found -> found.ours.message().contains("actual value 'NaN'")),
            new Difference(
                    "`$toString` of binary data", found -> found.ours.message().contains("binData to string")),
            new Difference(
                    "`$match` after `$set` in an array",
                    found -> found.bothSucceed()
                            && found.command.matches(".*\"\\$set\": \\{\"m\\.[xy]\".*\"(m\\.1|\\$m)\\.[xy]\".*")),
            new Difference(
                    "`$graphLookup` of null in an array",
                    found -> found.bothSucceed()
                            && found.command.matches(".*\"connectToField\": \"m\\..*")
                            && found.theirs.result().contains("null")
                            && found.theirs.result().length()
                                    < found.ours.result().length()),
            new Difference(
                    "The order of fields in a pipeline",
                    found -> found.command.matches(".*\"\\$(set|addFields|lookup|graphLookup|setField)\".*")
                            && found.command.startsWith("{\"aggregate")
                            && found.bothSucceed()
                            && unordered(found.theirs).equals(unordered(found.ours))));

    private KnownDifferences() {}

    static Optional<String> find(BsonDocument example, Outcome theirs, Outcome ours) {
        Case found = new Case(example.getDocument("command").toJson(), theirs, ours);
        return ALL.stream()
                .filter(difference -> difference.explains.test(found))
                .map(Difference::words)
                .findFirst();
    }

    private static List<String> unordered(Outcome outcome) {
        return BsonDocument.parse(outcome.result()).getArray("found").stream()
                .map(document -> withSortedFields(document).toString())
                .sorted()
                .toList();
    }

    private static BsonValue withSortedFields(BsonValue value) {
        if (value instanceof BsonArray array) {
            return new BsonArray(
                    array.stream().map(KnownDifferences::withSortedFields).toList());
        } else if (value instanceof BsonDocument document) {
            BsonDocument sorted = new BsonDocument();
            new TreeMap<>(document).forEach((name, field) -> sorted.put(name, withSortedFields(field)));
            return sorted;
        }
        return value;
    }
}
