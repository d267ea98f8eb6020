package org.pgraft.fauxdb.storage;

import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.pgraft.fauxdb.bson.Values;
import org.pgraft.fauxdb.query.Filter;

/**
 * Lets a negation use an index, through the ranges between the keys that it excludes. These are in the text, because
 * the index helps only if it excludes most documents.
 */
final class Gaps {
    private static final int MAX_VALUES = 8;

    private Gaps() {}

    /** A condition that the filter implies; empty for other filters, and without an index. */
    static Optional<Sql> of(Filter filter, Definition collection) {
        if (!(filter instanceof Filter.Not not && not.part() instanceof Filter.Leaf leaf)
                || collection == null
                || !collection.startsIndex(leaf.path(), Index::isComplete)
                || excluded(leaf).isEmpty()
                || !new FilterSql(Map.of(), collection).translate(leaf).exact()) {
            return Optional.empty();
        }
        FieldSql field = new FieldSql(leaf.path());
        StringBuilder gaps = new StringBuilder("(" + field.isArray() + " AND " + field.anyKey() + " OR true");
        for (KeyRange range : excluded(leaf)) {
            gaps.append(" AND " + field.key() + " < " + Sql.literal(range.low()))
                    .append(" OR " + field.key() + " >= " + Sql.literal(range.high()));
        }
        return Optional.of(Sql.of(gaps + ")"));
    }

    /** In ascending order. */
    private static List<KeyRange> excluded(Filter.Leaf leaf) {
        if (leaf instanceof Filter.In in && in.values().size() <= MAX_VALUES) {
            return in.values().stream()
                    .map(Keys::of)
                    .sorted(Values::compareStrings)
                    .map(key -> new KeyRange(key, key + Keys.NEXT))
                    .toList();
        }
        return leaf instanceof Filter.Range range && FilterSql.isOrdered(range.bound())
                ? List.of(KeyRange.of(range))
                : List.of();
    }
}
