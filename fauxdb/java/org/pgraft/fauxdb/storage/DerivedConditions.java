package org.pgraft.fauxdb.storage;

import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.pgraft.fauxdb.bson.Bson;
import org.pgraft.fauxdb.bson.Values;
import org.pgraft.fauxdb.bson.Values.Rank;
import org.pgraft.fauxdb.query.Filter;
import org.pgraft.fauxdb.query.FilterParser;
import org.pgraft.fauxdb.query.Path;
import org.pgraft.fauxdb.query.Sort;

/** Adds conditions that follow from a filter, and that an index can look up. They do not change what matches. */
record DerivedConditions(Definition collection, Sort sort) {
    /** With more conditions or alternatives, a comparison of them could take too long. */
    private static final int MAX_PARTS = 1000;

    /** For the whole filter of a query. */
    Filter addToQuery(Filter filter) {
        Filter extended = new LongFilters(collection).limitSearches(addTo(filter));
        // PostgreSQL cannot prove that a condition on the elements of an array implies another one.
        List<Filter> partial = collection.parts().values().stream()
                .filter(index -> !index.isComplete())
                .map(Index::partial)
                .distinct()
                .filter(required -> required.conjuncts().stream()
                        .allMatch(part -> extended.conjuncts().stream().anyMatch(given -> implies(given, part))))
                .toList();
        return with(extended, partial);
    }

    /** False if that is not certain. */
    private static boolean implies(Filter given, Filter wanted) {
        if (!(given instanceof Filter.Leaf leaf
                && wanted instanceof Filter.Leaf other
                && leaf.path().equals(other.path()))) {
            return false;
        } else if (given instanceof Filter.In in) {
            return in.values().stream().allMatch(value -> isPlain(value) && other.accepts(value));
        } else if (given instanceof Filter.Range range && isPlain(range.bound())) {
            return wanted instanceof Filter.Exists
                    || (wanted instanceof Filter.Range wider
                            && wider.greater() == range.greater()
                            && wider.accepts(range.bound()));
        }
        return given.equals(wanted);
    }

    private Filter addTo(Filter filter) {
        return switch (filter) {
            case Filter.And and ->
                new Filter.And(and.parts().stream().map(this::addTo).toList());
            case Filter.Or or -> {
                LongFilters rewriter = new LongFilters(collection);
                List<Filter> alternatives =
                        rewriter.merge(or.parts().stream().map(this::addTo).toList());
                yield alternatives.size() == 1
                        ? alternatives.get(0)
                        : with(
                                new Filter.Or(alternatives.stream()
                                        .map(rewriter::limitSearches)
                                        .toList()),
                                common(alternatives));
            }
            case Filter.ElemMatch match ->
                with(
                        match,
                        ofElement(match, match.path()).stream().map(this::addTo).toList());
            case Filter.Matches matches
            when !ranges(matches).isEmpty() -> with(matches, List.of(new Filter.Or(ranges(matches))));
            default -> filter;
        };
    }

    /** The strings with each prefix of a regular expression, and the expression as a value; empty without a prefix. */
    static List<Filter> ranges(Filter.Matches matches) {
        Path path = matches.path();
        List<Filter> ranges = new ArrayList<>();
        for (String start : matches.regex().prefixes()) {
            String end = start.substring(0, start.length() - 1) + (char) (start.charAt(start.length() - 1) + 1);
            ranges.add(new Filter.Between(
                    path, new Filter.Range(path, true, true, start), new Filter.Range(path, false, false, end), false));
        }
        if (!ranges.isEmpty()) {
            ranges.add(FilterParser.in(path, List.of(matches.regex().source())));
        }
        return ranges;
    }

    private static Filter with(Filter filter, List<Filter> derived) {
        return derived.isEmpty()
                ? filter
                : new Filter.And(
                        Stream.concat(Stream.of(filter), derived.stream()).toList());
    }

    /** Each condition on an element is also true for some value at the whole path. */
    private static List<Filter> ofElement(Filter.ElemMatch match, Path array) {
        List<Filter> parts = match.element().conjuncts();
        List<Filter> derived = new ArrayList<>();
        for (Filter part : parts.size() > MAX_PARTS ? List.<Filter>of() : parts) {
            if (!(part instanceof Filter.Leaf leaf)) {
                continue;
            }
            Path path = new Path(Stream.concat(array.steps().stream(), leaf.path().steps().stream())
                    .toList());
            if (path.steps().size() > Bson.MAX_DEPTH
                    || path.steps().stream().anyMatch(step -> step.matches("\\s*[+-]?\\d+"))) {
                continue;
            }
            if (part instanceof Filter.In in && !in.values().contains(null)) {
                derived.add(new Filter.In(path, in.values()));
            } else if (part instanceof Filter.Matches matches) {
                derived.add(new Filter.Matches(path, matches.regex()));
            } else if (part instanceof Filter.ElemMatch inner
                    && !inner.path().steps().isEmpty()) {
                derived.addAll(ofElement(inner, path));
            } else if (part instanceof Filter.Range range && isPlain(range.bound())) {
                Filter.Range other = otherBound(range, parts);
                if (other == null) {
                    derived.add(new Filter.Range(path, range.greater(), range.inclusive(), range.bound()));
                } else if (range.greater()) {
                    derived.add(new Filter.Between(
                            path, range, other, !range.path().steps().isEmpty()));
                }
            }
        }
        return derived;
    }

    /** Null unless a single value must be within both bounds. */
    private static Filter.Range otherBound(Filter.Range range, List<Filter> parts) {
        for (Filter part : parts) {
            if (part instanceof Filter.Range other
                    && other.path().equals(range.path())
                    && other.path().steps().size() <= 1
                    && other.greater() != range.greater()
                    && isPlain(other.bound())
                    && Values.rank(other.bound()) == Values.rank(range.bound())) {
                return other;
            }
        }
        return null;
    }

    private static boolean isPlain(Object value) {
        return FilterSql.isOrdered(value) && Values.rank(value) != Rank.NULL && !Values.isNaN(value);
    }

    /**
     * For each indexed field that all alternatives limit: their values. For a field of the sort, a range that covers
     * them is also useful, as in the filter for the next page.
     */
    private List<Filter> common(List<Filter> alternatives) {
        if (alternatives.size() > MAX_PARTS) {
            return List.of();
        }
        List<Path> paths = Stream.concat(Stream.of(Path.ID), collection.indexedPaths())
                .distinct()
                .toList();
        List<Filter> derived = new ArrayList<>();
        for (Path path : paths) {
            Filter values = allValues(path, conditions(path, alternatives));
            if (values != null) {
                derived.add(values);
            } else if (sort.keys().stream().anyMatch(key -> key.path().equals(path))) {
                derived.addAll(hulls(path, alternatives));
            }
        }
        return List.copyOf(derived);
    }

    /** For each alternative, its conditions on the field. */
    private static List<List<Filter>> conditions(Path path, List<Filter> alternatives) {
        return alternatives.stream()
                .map(alternative -> alternative.conjuncts().stream()
                        .filter(part ->
                                part instanceof Filter.Leaf leaf && leaf.path().equals(path))
                        .toList())
                .toList();
    }

    /** The lower and the upper bound for a field that cover all alternatives, as far as there are any. */
    static List<Filter> hulls(Path path, List<Filter> alternatives) {
        List<List<Filter>> conditions = conditions(path, alternatives);
        return Stream.of(hull(path, conditions, true), hull(path, conditions, false))
                .filter(Objects::nonNull)
                .toList();
    }

    private static Filter allValues(Path path, List<List<Filter>> alternatives) {
        List<Object> values = new ArrayList<>();
        for (List<Filter> conditions : alternatives) {
            if (!(conditions.stream()
                            .filter(Filter.In.class::isInstance)
                            .findFirst()
                            .orElse(null)
                    instanceof Filter.In in)) {
                return null;
            }
            values.addAll(in.values());
        }
        return FilterParser.in(path, values);
    }

    /** The loosest lower or upper bound; null unless each alternative has one, and all are of the same type. */
    private static Filter hull(Path path, List<List<Filter>> alternatives, boolean lower) {
        List<Object> bounds = new ArrayList<>();
        for (List<Filter> conditions : alternatives) {
            int before = bounds.size();
            for (int i = 0; i < conditions.size() && bounds.size() == before; i++) {
                if (conditions.get(i) instanceof Filter.In in) {
                    bounds.addAll(in.values());
                } else if (conditions.get(i) instanceof Filter.Range range && range.greater() == lower) {
                    bounds.add(range.bound());
                }
            }
            if (bounds.size() == before) {
                return null;
            }
        }
        Rank rank = Values.rank(bounds.get(0));
        Comparator<Object> order = Values::compare;
        return bounds.stream().allMatch(bound -> isPlain(bound) && Values.rank(bound) == rank)
                ? new Filter.Range(path, lower, true, Collections.min(bounds, lower ? order : order.reversed()))
                : null;
    }
}
