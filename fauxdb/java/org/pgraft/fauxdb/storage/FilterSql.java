package org.pgraft.fauxdb.storage;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.pgraft.fauxdb.bson.Json;
import org.pgraft.fauxdb.bson.Values;
import org.pgraft.fauxdb.bson.Values.Rank;
import org.pgraft.fauxdb.query.Filter;
import org.pgraft.fauxdb.query.Path;
import org.pgraft.fauxdb.storage.FieldSql.Shape;

/**
 * Translates a filter to SQL. The condition is true for every document that matches. If it is not exact, it is true for
 * other documents, too, and the caller must test each of them in memory. A condition may be null instead of false.
 *
 * @param shapes what is known about fields; the default is ANY
 * @param collection null for the condition of a partial index
 * @param showsValues whether the planner shall see the values. Each query is then planned again
 */
record FilterSql(Map<Path, Shape> shapes, Definition collection, boolean showsValues) {
    record Condition(Sql sql, boolean exact) {}

    private static final Condition UNKNOWN = new Condition(Sql.TRUE, false);
    private static final int MAX_TEXT = 200_000;
    private static final int MAX_SHOWN = 50;

    /** A search that excludes the keys of all types except null. */
    private static final String ONLY_NULLS = Stream.of(Rank.values())
            .filter(rank -> rank != Rank.NULL)
            .map(rank -> "!" + Keys.first(rank.ordinal()) + ":*")
            .collect(Collectors.joining(" & "));

    FilterSql(Map<Path, Shape> shapes, Definition collection) {
        this(shapes, collection, false);
    }

    Condition translate(Filter filter) {
        if (filter instanceof Filter.And and) {
            return and(and.parts());
        } else if (filter instanceof Filter.Or or) {
            return combine(or.parts(), " OR ", this::alternative);
        } else if (filter instanceof Filter.Not not && not.part() instanceof Filter.Exists exists) {
            return new Condition(missing(new FieldSql(exists.path())), true);
        } else if (filter instanceof Filter.Not not) {
            Condition part = translate(not.part());
            return part.exact ? new Condition(Sql.concat("(", part.sql, ") IS NOT TRUE"), true) : UNKNOWN;
        } else if (filter instanceof Filter.In in) {
            return in(new FieldSql(in.path()), in.values());
        } else if (filter instanceof Filter.Range range) {
            return range(range);
        } else if (filter instanceof Filter.Exists exists) {
            FieldSql field = new FieldSql(exists.path());
            return new Condition(
                    byShape(
                            field,
                            () -> Sql.of(field.value() + " IS NOT NULL"),
                            () -> Sql.of(field.countInArrays() + " > 0")),
                    true);
        } else if (filter instanceof Filter.Between between) {
            return new Condition(between(between), false);
        } else if (filter instanceof Filter.Collated collated && collection != null) {
            return collated(collated);
        } else if (filter instanceof Filter.Beyond beyond && isOrdered(beyond.bound())) {
            return beyond(beyond);
        }
        return UNKNOWN;
    }

    /** The two bounds of a range must be next to each other, or an index would use only one of them. */
    private Condition and(List<Filter> parts) {
        if (parts.size() == 2
                && parts.get(0) instanceof Filter.Range low
                && parts.get(1) instanceof Filter.Range high
                && low.path().equals(high.path())
                && !needsLiterals(new FieldSql(low.path()))) {
            Function<Shape, Sql> both =
                    shape -> new FilterSql(Map.of(low.path(), shape), collection, showsValues).all(parts).sql;
            return new Condition(
                    byShape(new FieldSql(low.path()), () -> both.apply(Shape.PLAIN), () -> both.apply(Shape.ARRAY)),
                    isOrdered(low.bound()) && isOrdered(high.bound()));
        }
        return all(parts);
    }

    /** An OR uses indexes only if each of its parts does. */
    private Condition alternative(Filter filter) {
        Condition part = translate(filter);
        return Gaps.of(filter, collection)
                .map(gaps -> new Condition(Sql.concat("(", part.sql, " AND ", gaps, ")"), part.exact))
                .orElse(part);
    }

    /** An index has missing fields under the key of null. With IS NULL, the planner would expect too few documents. */
    private Sql missing(FieldSql field) {
        return byShape(
                field,
                () -> Sql.of("(" + field.key() + " = " + Sql.literal(Keys.of(null)) + " AND num_nulls(" + field.value()
                        + ") <> 0)"),
                () -> field.path().steps().size() == 1
                        ? Sql.of("false")
                        : withLexemes(field, Sql.of(field.countInArrays() + " = 0"), () -> ONLY_NULLS));
    }

    /** Adds a search in the index for arrays, if there is one. The subquery parses its text once. */
    private Sql withLexemes(FieldSql field, Sql exact, Supplier<String> search) {
        return collection == null || !collection.findsRangesInArrays(field.path())
                ? exact
                : Sql.concat(
                        "(", exact, Sql.of(" AND " + field.lexemes() + " @@ (SELECT ?::text::tsquery))", search.get()));
    }

    private Condition all(List<Filter> filters) {
        return combine(filters, " AND ", this::translate);
    }

    private static Condition combine(List<Filter> filters, String operator, Function<Filter, Condition> translation) {
        List<Sql> parts = new ArrayList<>();
        boolean exact = true;
        int length = 0;
        for (Filter filter : filters) {
            Condition part = translation.apply(filter);
            parts.add(part.sql);
            exact &= part.exact;
            length += part.sql.text().length();
            if (length > MAX_TEXT) {
                // This also keeps the number of parameters below the limit of the protocol.
                return UNKNOWN;
            }
        }
        return new Condition(parts.isEmpty() ? Sql.TRUE : Sql.concat("(", Sql.join(operator, parts), ")"), exact);
    }

    private Sql byShape(FieldSql field, Supplier<Sql> plain, Supplier<Sql> array) {
        return switch (field.isId() ? Shape.PLAIN : shapes.getOrDefault(field.path(), Shape.ANY)) {
            case PLAIN -> plain.get();
            case ARRAY -> array.get();
            case ANY ->
                Sql.concat(
                        "(", field.isPlain(), " AND ", plain.get(), " OR ", field.isArray(), " AND ", array.get(), ")");
        };
    }

    /** PostgreSQL can use a partial index only if the values are in the text. */
    private boolean needsLiterals(FieldSql field) {
        return collection == null || collection.isInPartialFilter(field.path());
    }

    private Sql key(FieldSql field, String key) {
        return showsValues || needsLiterals(field) ? Sql.of(Sql.literal(key)) : Sql.of("?::text", key);
    }

    private Condition in(FieldSql field, Set<Object> values) {
        List<String> keys = values.stream().map(Keys::of).toList();
        Sql list = (showsValues && keys.size() <= MAX_SHOWN) || needsLiterals(field)
                ? Sql.of(keys.stream().map(Sql::literal).collect(Collectors.joining(", ", "ARRAY[", "]::text[]")))
                : Sql.of("?::text[]", (Object) keys.toArray(String[]::new));
        Supplier<Sql> plain = () -> keys.size() == 1
                ? Sql.concat(field.key(), " = ", key(field, keys.get(0)))
                : Sql.concat(field.key(), " = ANY (", list, ")");
        // No key stands for a whole array, and jsonb does not keep the order of fields.
        boolean wholeArray = values.stream().anyMatch(value -> Values.rank(value) == Rank.ARRAY);
        boolean exact = !wholeArray && values.stream().noneMatch(value -> Values.rank(value) == Rank.DOCUMENT);
        return new Condition(
                byShape(
                        field,
                        plain,
                        () -> wholeArray ? withArrays(field, values) : Sql.concat(field.keys(), " && ", list)),
                exact);
    }

    /** An equal array has the same first element. */
    private static Sql withArrays(FieldSql field, Set<Object> values) {
        List<String> keys = new ArrayList<>();
        for (Object value : values) {
            keys.add(Keys.of(value));
            if (value instanceof List<?> list) {
                keys.add(list.isEmpty() ? "" : Keys.of(list.get(0)));
            }
        }
        return Sql.of(field.keys() + " && ?::text[]", (Object) keys.toArray(String[]::new));
    }

    /** The index has long strings as the empty one. */
    private Condition collated(Filter.Collated filter) {
        String collation = collection.indexedCollation(filter.path(), filter.collation());
        List<Object> values = filter.original() instanceof Filter.In in
                ? new ArrayList<>(in.values())
                : List.of(((Filter.Range) filter.original()).bound());
        if (collation == null || !values.stream().allMatch(String.class::isInstance)) {
            return UNKNOWN;
        }
        FieldSql field = new FieldSql(filter.path());
        String text = field.collated(collation);
        String[] strings = Stream.concat(values.stream(), Stream.of(""))
                .map(value -> Json.escape((String) value))
                .toArray(String[]::new);
        Sql plain = filter.original() instanceof Filter.Range range
                ? Sql.of("(" + text + (range.greater() ? " >= ?" : " <= ?") + " OR " + text + " = '')", strings[0])
                : Sql.of(text + " = ANY (?::text[])", (Object) strings);
        return new Condition(byShape(field, () -> plain, () -> Sql.of(field.anyKey())), false);
    }

    private Condition beyond(Filter.Beyond filter) {
        FieldSql field = new FieldSql(filter.path());
        String key = Keys.of(filter.bound());
        String low = filter.greater() ? key : "";
        String high = filter.greater() ? Keys.first(Rank.values().length) : key + Keys.NEXT;
        return new Condition(byShape(field, () -> plainBetween(field, low, high), () -> Sql.of(field.anyKey())), false);
    }

    /** Whether other keys compare with the key of this value as their values do. */
    static boolean isOrdered(Object value) {
        return !List.of(Rank.MIN_KEY, Rank.DOCUMENT, Rank.ARRAY, Rank.REGEX, Rank.MAX_KEY)
                        .contains(Values.rank(value))
                && !Keys.isLong(Keys.of(value));
    }

    private Condition range(Filter.Range range) {
        if (!isOrdered(range.bound())) {
            return UNKNOWN;
        }
        KeyRange keys = KeyRange.of(range);
        return new Condition(between(new FieldSql(range.path()), keys.low(), keys.high()), true);
    }

    /** If the field of an element is an array, two of its values can each satisfy one bound. It has the key + then. */
    private Sql between(Filter.Between range) {
        FieldSql field = new FieldSql(range.path());
        String low = KeyRange.of(range.low()).low();
        String high = KeyRange.of(range.high()).high();
        if (!range.inField()) {
            return between(field, low, high);
        }
        return byShape(
                field,
                () -> Sql.of("false"),
                () -> withLexemes(
                        field,
                        Sql.concat("(", anyBetween(field, low, high), " OR '+' = ANY (", field.keys(), "))"),
                        () -> KeyPrefixes.between(low, high) + "|'+'"));
    }

    private Sql between(FieldSql field, String low, String high) {
        return byShape(
                field,
                () -> plainBetween(field, low, high),
                () -> withLexemes(field, anyBetween(field, low, high), () -> KeyPrefixes.between(low, high)));
    }

    private Sql anyBetween(FieldSql field, String low, String high) {
        return Sql.concat("fauxdb.any_between(", field.keys(), ", ", key(field, low), ", ", key(field, high), ")");
    }

    private Sql plainBetween(FieldSql field, String low, String high) {
        return Sql.concat(
                "(", field.key(), " >= ", key(field, low), " AND ", field.key(), " < ", key(field, high), ")");
    }
}
