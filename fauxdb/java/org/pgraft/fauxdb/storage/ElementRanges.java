package org.pgraft.fauxdb.storage;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.pgraft.fauxdb.query.Filter;
import org.pgraft.fauxdb.query.Path;

/**
 * The ranges that a filter requires of the elements of an array. GIN finds candidates for them, and the exact test
 * costs much more than the sort of a row. So the keys of the candidates are sorted first, and only those are tested
 * that the client reads.
 *
 * @param candidates the filter with only the searches in GIN
 * @param tests what this filter leaves out
 */
record ElementRanges(Definition collection, Filter candidates, List<Sql> tests) {
    /** Further ones stay in the filter, which limits the length of the text. */
    private static final int MAX_RANGES = 8;

    /** Null without such a range, and if a partial index needs the whole condition. */
    static ElementRanges of(Definition collection, Filter filter, Path array) {
        if (!collection.findsRangesInArrays(array) || collection.isInPartialFilter(array)) {
            return null;
        }
        List<Filter.Range> ranges = new ArrayList<>();
        Filter candidates = withoutTests(filter, array, ranges);
        FilterSql translator = new FilterSql(Map.of(), collection);
        List<Sql> tests = ranges.stream()
                .map(KeyRange::of)
                .map(keys -> translator.anyBetween(new FieldSql(array), keys.low(), keys.high()))
                .toList();
        return tests.isEmpty() ? null : new ElementRanges(collection, candidates, tests);
    }

    private static Filter withoutTests(Filter filter, Path array, List<Filter.Range> removed) {
        if (filter instanceof Filter.And and) {
            return new Filter.And(and.parts().stream()
                    .map(part -> withoutTests(part, array, removed))
                    .toList());
        } else if (filter instanceof Filter.Range range
                && range.path().equals(array)
                && FilterSql.isOrdered(range.bound())
                && removed.size() < MAX_RANGES) {
            removed.add(range);
            return new Filter.Between(array, range, range, false);
        }
        return filter;
    }

    /** @param condition the translation of the candidates */
    Sql rows(Sql condition, Ordering ordering, Sql limit) {
        String table = collection.namespace().sql();
        // A lateral join is a nested loop, which keeps the order and stops at the limit.
        return Sql.concat(
                "(SELECT found.*, " + ordering.names() + " FROM (SELECT key AS id, " + ordering.namedColumns()
                        + " FROM " + table + " WHERE ",
                condition,
                ordering.byNames() + ") AS candidates, LATERAL (SELECT key, xmin AS version, doc, bson FROM " + table
                        + " AS documents WHERE key = candidates.id AND ",
                Sql.join(" AND ", tests),
                " OFFSET 0) AS found" + ordering.byNames(),
                limit,
                ")");
    }
}
