package org.pgraft.fauxdb.storage;

import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import org.pgraft.fauxdb.query.Filter;
import org.pgraft.fauxdb.query.Path;

/**
 * What a filter requires of the fields of each result.
 *
 * @param values the fields that must have one of some values
 * @param limited those for which a B-tree has the results in few ranges
 * @param searchedInArrays those for which the index for arrays finds the results
 * @param required all fields with a condition that an index may help with, in the order of the filter
 * @param mentioned also those in alternatives
 */
record Restrictions(
        Map<Path, Filter.In> values,
        Set<Path> limited,
        Set<Path> searchedInArrays,
        Set<Path> required,
        Set<Path> mentioned) {
    static Restrictions of(Definition collection, Filter filter) {
        Restrictions all = new Restrictions(
                new HashMap<>(), new HashSet<>(), new HashSet<>(), new LinkedHashSet<>(), new HashSet<>());
        filter.conjuncts().forEach(part -> all.add(collection, part));
        Index.collectPaths(filter, all.mentioned);
        return all;
    }

    /** Whether indexes can find the documents of a filter. */
    static boolean hasIndex(Definition collection, Filter filter) {
        if (filter instanceof Filter.And and) {
            return and.parts().stream().anyMatch(part -> hasIndex(collection, part));
        } else if (filter instanceof Filter.Or or) {
            return or.parts().stream().allMatch(part -> hasIndex(collection, part));
        }
        return of(collection, filter).required.stream()
                        .anyMatch(path -> path.equals(Path.ID) || collection.isIndexed(path))
                || mayFitPartialIndex(collection, filter)
                || Gaps.of(filter, collection).isPresent();
    }

    /** Whether a condition may be that of a partial index on its field. */
    static boolean mayFitPartialIndex(Definition collection, Filter part) {
        return part instanceof Filter.Leaf leaf
                && collection.isInPartialFilter(leaf.path())
                && collection.hasIndexBelow(leaf.path());
    }

    private void add(Definition collection, Filter part) {
        if (part instanceof Filter.In in) {
            values.merge(
                    in.path(), in, (a, b) -> a.values().size() <= b.values().size() ? a : b);
            limit(in.path(), true);
        } else if (part instanceof Filter.Range
                || part instanceof Filter.Between
                || (part instanceof Filter.Matches matches
                        && !matches.regex().prefixes().isEmpty())) {
            Path path = ((Filter.Leaf) part).path();
            limit(path, collection.findsRangesInArrays(path));
        } else if (part instanceof Filter.Beyond beyond) {
            limit(beyond.path(), false);
        } else if (part instanceof Filter.Not not && not.part() instanceof Filter.Exists missing) {
            limit(missing.path(), false);
        } else if (part instanceof Filter.Collated
                || (part instanceof Filter.Exists exists && collection.startsIndex(exists.path(), Index::isSparse))) {
            required.add(((Filter.Leaf) part).path());
        }
    }

    private void limit(Path path, boolean inArrays) {
        required.add(path);
        limited.add(path);
        if (inArrays) {
            searchedInArrays.add(path);
        }
    }

    /** Whether the field must have one certain value. */
    boolean isFixed(Path path) {
        return values.containsKey(path) && values.get(path).values().size() == 1;
    }
}
