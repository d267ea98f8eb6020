package org.pgraft.fauxdb.storage;

import de.bwaldvogel.mongo.bson.ObjectId;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.pgraft.fauxdb.bson.Json;
import org.pgraft.fauxdb.bson.Values;
import org.pgraft.fauxdb.query.Filter;
import org.pgraft.fauxdb.query.Path;

/**
 * Tests the elements of arrays with jsonpath, which costs a small part of what their keys cost. Each document that
 * matches the filter passes, and so can others.
 */
final class ElementCheck {
    private static final int MAX_PARTS = 8;

    private ElementCheck() {}

    /**
     * Null if no condition on the array has a test.
     *
     * @param plain the fields that are known to be no arrays
     */
    static Sql of(Filter filter, Path array, List<Path> plain) {
        List<Sql> tests = new ArrayList<>();
        boolean testsArray = false;
        for (Filter part : filter.conjuncts()) {
            if (tests.size() < MAX_PARTS && part instanceof Filter.Leaf leaf && !plain.contains(leaf.path())) {
                String predicate = predicate(leaf);
                if (predicate != null) {
                    // The subquery parses the text once.
                    tests.add(Sql.of("jsonb_path_match(doc, (SELECT ?::text::jsonpath), '{}', true)", predicate));
                    testsArray |= leaf.path().equals(array);
                }
            }
        }
        return testsArray ? Sql.join(" AND ", tests) : null;
    }

    /** The jsonpath for a condition; null if there is none. */
    static String predicate(Filter.Leaf leaf) {
        String element = element(leaf);
        // A number can be a position.
        if (element == null || leaf.path().steps().stream().anyMatch(step -> step.matches("\\d+"))) {
            return null;
        }
        String path = leaf.path().steps().stream()
                .map(step -> "." + quote(Json.name(step)))
                .collect(Collectors.joining("", "$", ""));
        // In an inner array, two values can each satisfy one bound.
        boolean inner = leaf instanceof Filter.Between range && range.inField();
        return "exists(" + path + " ? (" + element + "))" + (inner ? " || " + path + ".type() == \"array\"" : "");
    }

    private static String element(Filter.Leaf leaf) {
        return switch (leaf) {
            case Filter.In in -> join(" || ", in.values().stream().map(value -> comparison("==", value)));
            case Filter.Range range ->
                comparison((range.greater() ? ">" : "<") + (range.inclusive() ? "=" : ""), range.bound());
            case Filter.Between range ->
                join(" && ", Stream.of(range.low(), range.high()).map(ElementCheck::element));
            case Filter.Matches matches -> {
                String starts = join(
                        " || ",
                        matches.regex().prefixes().stream().map(start -> "@ starts with " + quote(Json.escape(start))));
                yield starts == null ? null : starts + " || exists(@.\"$regularExpression\")";
            }
            default -> null;
        };
    }

    private static String join(String operator, Stream<String> parts) {
        List<String> first = parts.limit(MAX_PARTS + 1).toList();
        return first.isEmpty() || first.size() > MAX_PARTS || first.stream().anyMatch(Objects::isNull)
                ? null
                : "(" + String.join(")" + operator + "(", first) + ")";
    }

    private static String comparison(String operator, Object value) {
        if (!FilterSql.isOrdered(value)) {
            return null;
        } else if (value instanceof Number number && Values.decimal(number) != null) {
            return "@ " + operator + " " + Values.decimal(number) + " || exists(@.\"$numberDouble\")";
        } else if (value instanceof String text) {
            return "@ " + operator + " " + quote(Json.escape(text));
        } else if (value instanceof ObjectId id) {
            return tagged("$oid", operator, id.getHexData(), "^[0-9a-f]{24}$");
        }
        return value instanceof Instant time && Json.date(time) != null
                ? tagged("$date", operator, Json.date(time), "^.{19}[.]...Z$")
                : null;
    }

    /** SQL can store such a value in another form than FauxDB does. It passes then. */
    private static String tagged(String tag, String operator, String text, String usualForm) {
        String field = "@." + quote(tag);
        return field + " " + operator + " " + quote(text) + " || exists(" + field + ") && !exists(" + field
                + " ? (@ like_regex " + quote(usualForm) + "))";
    }

    private static String quote(String text) {
        return '"' + text.replace("\\", "\\\\").replace("\"", "\\\"") + '"';
    }
}
