package org.pgraft.fauxdb.storage;

import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.IdentityHashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.pgraft.fauxdb.query.Equality;
import org.pgraft.fauxdb.query.Filter;
import org.pgraft.fauxdb.query.Path;
import org.pgraft.fauxdb.query.Sort;

/** Rewrites filters with many alternatives or values, whose cost in PostgreSQL would grow too fast. */
record LongFilters(Definition collection) {
    /** Up to so many alternatives, each can have its own range in an index. */
    private static final int MAX_RANGES = 256;

    /** A B-tree may be searched this often, or {@link #SEARCHES_PER_VALUE} times for each value of the longest list. */
    private static final long MAX_SEARCHES = 100_000;

    private static final long SEARCHES_PER_VALUE = 50;

    /** Replaces the alternatives that have equalities for the same fields with one that lists all their values. */
    List<Filter> merge(List<Filter> alternatives) {
        if (alternatives.size() <= FilterSql.MAX_CONDITIONS) {
            return alternatives;
        }
        Map<Set<Equality.Field>, List<Filter>> groups = alternatives.stream()
                .collect(Collectors.groupingBy(LongFilters::fields, LinkedHashMap::new, Collectors.toList()));
        List<Filter> merged = new ArrayList<>();
        groups.forEach((fields, group) -> {
            boolean ownRanges = alternatives.size() <= MAX_RANGES
                    && group.stream()
                            .flatMap(alternative -> alternative.conjuncts().stream())
                            .anyMatch(part -> Equality.of(part) == null && Restrictions.hasIndex(collection, part));
            merged.addAll(fields.isEmpty() || group.size() == 1 || ownRanges ? group : List.of(union(group)));
        });
        return merged;
    }

    /** Empty if the alternative must stay as it is, because {@link Search} looks for a part of it. */
    private static Set<Equality.Field> fields(Filter alternative) {
        return alternative.contains(Filter.Ranked.class) || alternative.contains(Filter.Within.class)
                ? Set.of()
                : Equality.requiredBy(alternative).stream().map(Equality::field).collect(Collectors.toSet());
    }

    private static Filter union(List<Filter> group) {
        Map<Equality.Field, List<Object>> values = new LinkedHashMap<>();
        group.stream()
                .flatMap(part -> Equality.requiredBy(part).stream())
                .forEach(equality -> values.computeIfAbsent(equality.field(), field -> new ArrayList<>())
                        .addAll(equality.values()));
        List<Filter> parts = new ArrayList<>();
        values.forEach((field, all) -> parts.add(field.in(all)));
        if (group.stream().anyMatch(alternative -> alternative.conjuncts().size() > 1)) {
            group.get(0).conjuncts().stream()
                    .filter(Filter.Range.class::isInstance)
                    .map(range -> ((Filter.Range) range).path())
                    .distinct()
                    .limit(FilterSql.MAX_CONDITIONS)
                    .forEach(path -> parts.addAll(DerivedConditions.hulls(path, group)));
            // The lists also admit other combinations.
            parts.add(new Filter.Conforms(new Filter.Or(group)::matches));
        }
        return new Filter.And(parts);
    }

    /**
     * PostgreSQL searches a B-tree once for each combination of the lists for its fields. This negates the lists that
     * would make them too many twice, so that they only test the rows.
     */
    Filter limitSearches(Filter filter) {
        List<Filter.In> lists = filter.conjuncts().stream()
                .filter(part -> part instanceof Filter.In in && in.values().size() > 1)
                .map(Filter.In.class::cast)
                .toList();
        if (lists.size() < 2) {
            return filter;
        }
        Set<Filter> hidden = Collections.newSetFromMap(new IdentityHashMap<>());
        for (Index index : collection.indexes()) {
            List<Path> paths = index.keys().stream().map(Sort.Key::path).toList();
            List<Filter.In> ranked = lists.stream()
                    .filter(in -> paths.contains(in.path()) && !hidden.contains(in))
                    .sorted(Comparator.<Filter.In>comparingInt(
                                    in -> startsIndex(in.path()) ? 0 : paths.indexOf(in.path()))
                            .thenComparingInt(in -> -in.values().size()))
                    .toList();
            long searches = 1;
            long limit = MAX_SEARCHES;
            for (Filter.In in : ranked) {
                limit = Math.max(limit, SEARCHES_PER_VALUE * in.values().size());
                if (searches * in.values().size() > limit) {
                    hidden.add(in);
                } else {
                    searches *= in.values().size();
                }
            }
        }
        return hide(filter, hidden);
    }

    private boolean startsIndex(Path path) {
        return path.equals(Path.ID) || collection.startsIndex(path, Index::isComplete);
    }

    private static Filter hide(Filter filter, Set<Filter> hidden) {
        return filter instanceof Filter.And and
                ? new Filter.And(
                        and.parts().stream().map(part -> hide(part, hidden)).toList())
                : hidden.contains(filter) ? new Filter.Not(new Filter.Not(filter)) : filter;
    }
}
