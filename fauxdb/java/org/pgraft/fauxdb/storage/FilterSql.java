package org.pgraft.fauxdb.storage;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Predicate;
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
 * @param onlyTests whether the condition is in a place where it cannot use an index, such as below a negation
 */
record FilterSql(Map<Path, Shape> shapes, Definition collection, boolean showsValues, boolean onlyTests) {
    /** @param truncated whether it leaves out operands of an AND or an OR, because their text was too long */
    record Condition(Sql sql, boolean exact, boolean truncated) {
        Condition(Sql sql, boolean exact) {
            this(sql, exact, false);
        }

        /** Whether a statement can repeat it. The parts of its filter are then not truncated in any arrangement. */
        boolean isShort() {
            return !truncated && sql.text().length() <= MAX_REPEATED_TEXT;
        }
    }

    /** PostgreSQL computes a key for each condition and row. For more conditions, a test in memory is cheaper. */
    static final int MAX_CONDITIONS = 16;

    private static final Condition UNKNOWN = new Condition(Sql.TRUE, false);
    private static final int MAX_TEXT = 200_000;
    private static final int MAX_REPEATED_TEXT = 10_000;
    private static final int MAX_SHORT_LIST = 50;
    private static final int KEYS_PER_SEARCH = 500;
    private static final int MAX_SEARCHES = 64;
    private static final int MAX_UNINDEXED = 4;

    /** A search that excludes the keys of all types except null. */
    private static final String ONLY_NULLS = Stream.of(Rank.values())
            .filter(rank -> rank != Rank.NULL)
            .map(rank -> "!" + Keys.first(rank.ordinal()) + ":*")
            .collect(Collectors.joining(" & "));

    FilterSql(Map<Path, Shape> shapes, Definition collection) {
        this(shapes, collection, false);
    }

    FilterSql(Map<Path, Shape> shapes, Definition collection, boolean showsValues) {
        this(shapes, collection, showsValues, false);
    }

    Condition translate(Filter filter) {
        return switch (filter) {
            case Filter.And and -> and(and.parts());
            case Filter.Or or -> or(or);
            case Filter.Not not
            when not.part() instanceof Filter.Exists exists ->
                new Condition(missing(new FieldSql(exists.path())), true);
            case Filter.Not not -> {
                Condition part = withoutIndexes().translate(not.part());
                yield part.exact ? new Condition(Sql.concat("(", part.sql, ") IS NOT TRUE"), true) : UNKNOWN;
            }
            case Filter.In in -> in(new FieldSql(in.path()), in.values());
            case Filter.Range range -> range(range);
            case Filter.Exists exists -> {
                FieldSql field = new FieldSql(exists.path());
                yield new Condition(
                        byShape(
                                field,
                                () -> Sql.of(field.value() + " IS NOT NULL"),
                                () -> Sql.of(field.countInArrays() + " > 0")),
                        true);
            }
            case Filter.Between between -> new Condition(between(between), false);
            case Filter.Collated collated when collection != null -> collated(collated);
            case Filter.Beyond beyond when isOrdered(beyond.bound()) -> beyond(beyond);
            default -> UNKNOWN;
        };
    }

    /** The two bounds of a range must be next to each other, or an index would use only one of them. */
    private Condition and(List<Filter> parts) {
        if (parts.size() == 2
                && parts.get(0) instanceof Filter.Range low
                && parts.get(1) instanceof Filter.Range high
                && low.path().equals(high.path())
                && !needsLiterals(new FieldSql(low.path()))) {
            Function<Shape, Sql> both = shape -> {
                FilterSql shaped = new FilterSql(Map.of(low.path(), shape), collection, showsValues, onlyTests);
                return Sql.concat("(", shaped.range(low).sql, " AND ", shaped.range(high).sql, ")");
            };
            return new Condition(
                    byShape(new FieldSql(low.path()), () -> both.apply(Shape.PLAIN), () -> both.apply(Shape.ARRAY)),
                    isOrdered(low.bound()) && isOrdered(high.bound()));
        }
        return all(parts);
    }

    private FilterSql withoutIndexes() {
        return new FilterSql(shapes, collection, showsValues, true);
    }

    private Condition or(Filter.Or or) {
        if (collection == null || usesIndex(or)) {
            return combine(or.parts(), " OR ", this::alternative);
        }
        return isLong(or.parts()) ? UNKNOWN : combine(or.parts(), " OR ", withoutIndexes()::translate);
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

    /** The condition of a partial index must be exact at any length. */
    private boolean isLong(List<Filter> parts) {
        return collection != null && parts.size() > MAX_CONDITIONS;
    }

    private boolean usesIndex(Filter filter) {
        return !onlyTests && Restrictions.hasIndex(collection, filter);
    }

    /**
     * Of many conditions, those for indexes and the first other ones narrow the search. Their nesting does not count,
     * so any selection from the conjuncts of an exact filter is exact, too.
     */
    private Condition all(List<Filter> filters) {
        List<Filter> conjuncts = new Filter.And(filters).conjuncts();
        if (!isLong(conjuncts)) {
            return combine(filters, " AND ", this::translate);
        }
        // A negation rarely excludes much, and must not take the place of a condition that does.
        Predicate<Filter> selective = part -> !(part instanceof Filter.Not)
                && (usesIndex(part) || (part instanceof Filter.Leaf leaf && collection.isInPartialFilter(leaf.path())));
        List<Filter> chosen = Stream.concat(
                        conjuncts.stream().filter(selective).limit(MAX_CONDITIONS),
                        conjuncts.stream().filter(selective.negate()).limit(MAX_UNINDEXED))
                .toList();
        return new Condition(combine(chosen, " AND ", this::translate).sql, false);
    }

    private static Condition combine(List<Filter> filters, String operator, Function<Filter, Condition> translation) {
        List<Sql> parts = new ArrayList<>();
        boolean exact = true;
        boolean truncated = false;
        int length = 0;
        for (Filter filter : filters) {
            Condition part = translation.apply(filter);
            parts.add(part.sql);
            exact &= part.exact;
            truncated |= part.truncated;
            length += part.sql.text().length();
            if (length > MAX_TEXT) {
                // This also keeps the number of parameters below the limit of the protocol.
                return new Condition(Sql.TRUE, false, true);
            }
        }
        return new Condition(
                parts.isEmpty() ? Sql.TRUE : Sql.concat("(", Sql.join(operator, parts), ")"), exact, truncated);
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
        // No key stands for a whole array, and jsonb does not keep the order of fields.
        boolean wholeArray = values.stream().anyMatch(value -> Values.rank(value) == Rank.ARRAY);
        boolean exact = !wholeArray && values.stream().noneMatch(value -> Values.rank(value) == Rank.DOCUMENT);
        return new Condition(
                byShape(
                        field,
                        () -> plainIn(field, keys),
                        () -> arrayIn(field, wholeArray ? withFirstElements(values) : keys)),
                exact);
    }

    /** A B-tree needs ANY. If PostgreSQL takes another index, it tests the set first, because that is cheaper. */
    private Sql plainIn(FieldSql field, List<String> keys) {
        if (keys.size() == 1) {
            return Sql.concat(field.key(), " = ", key(field, keys.get(0)));
        }
        Sql search = Sql.concat(field.key(), " = ANY (", list(field, keys), ")");
        if (isShort(field, keys)) {
            return search;
        }
        Sql test = Sql.concat("jsonb_exists(", set(keys), ", ", field.key(), ")");
        return isSearched(field) ? Sql.concat("(", test, " AND ", search, ")") : test;
    }

    /** For each row that it finds, GIN looks at all keys of its search. So a long list becomes several searches. */
    private Sql arrayIn(FieldSql field, List<String> keys) {
        if (isShort(field, keys)) {
            return Sql.concat(field.keys(), " && ", list(field, keys));
        } else if (!isSearched(field)) {
            return Sql.concat("jsonb_exists_any(", set(keys), ", ", field.keys(), ")");
        }
        int step = Math.max(KEYS_PER_SEARCH, keys.size() / MAX_SEARCHES + 1);
        List<Sql> searches = new ArrayList<>();
        for (int first = 0; first < keys.size(); first += step) {
            searches.add(Sql.concat(
                    field.keys(), " && ", array(keys.subList(first, Math.min(first + step, keys.size())))));
        }
        return Sql.concat("(", Sql.join(" OR ", searches), ")");
    }

    private boolean isShort(FieldSql field, List<String> keys) {
        return keys.size() <= MAX_SHORT_LIST || needsLiterals(field);
    }

    private boolean isSearched(FieldSql field) {
        return !onlyTests && (field.isId() || collection.isIndexed(field.path()));
    }

    private Sql list(FieldSql field, List<String> keys) {
        return (showsValues && isShort(field, keys)) || needsLiterals(field)
                ? Sql.of(keys.stream().map(Sql::literal).collect(Collectors.joining(", ", "ARRAY[", "]::text[]")))
                : array(keys);
    }

    private static Sql array(List<String> keys) {
        return Sql.of("?::text[]", (Object) keys.toArray(String[]::new));
    }

    /** PostgreSQL compares a row with each element of an array. In the names of an object, it does a binary search. */
    private static Sql set(List<String> keys) {
        return Sql.concat("(SELECT jsonb_object_agg(k, 0) FROM unnest(", array(keys), ") k)");
    }

    /** An equal array has the same first element. */
    private static List<String> withFirstElements(Set<Object> values) {
        List<String> keys = new ArrayList<>();
        for (Object value : values) {
            keys.add(Keys.of(value));
            if (value instanceof List<?> list) {
                keys.add(list.isEmpty() ? "" : Keys.of(list.get(0)));
            }
        }
        return keys;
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

    /**
     * If the field of an element is an array, two of its values can each satisfy one bound. It has the key + then. The
     * caller tests each document anyway, which is cheaper than a test of its elements here.
     */
    private Sql between(Filter.Between range) {
        FieldSql field = new FieldSql(range.path());
        String low = KeyRange.of(range.low()).low();
        String high = KeyRange.of(range.high()).high();
        return byShape(
                field,
                () -> range.inField() ? Sql.of("false") : plainBetween(field, low, high),
                () -> withLexemes(
                        field, Sql.TRUE, () -> KeyPrefixes.between(low, high) + (range.inField() ? "|'+'" : "")));
    }

    private Sql between(FieldSql field, String low, String high) {
        return byShape(
                field,
                () -> plainBetween(field, low, high),
                () -> withLexemes(field, anyBetween(field, low, high), () -> KeyPrefixes.between(low, high)));
    }

    Sql anyBetween(FieldSql field, String low, String high) {
        return Sql.concat("fauxdb.any_between(", field.keys(), ", ", key(field, low), ", ", key(field, high), ")");
    }

    private Sql plainBetween(FieldSql field, String low, String high) {
        return Sql.concat(
                "(", field.key(), " >= ", key(field, low), " AND ", field.key(), " < ", key(field, high), ")");
    }
}
