package org.pgraft.fauxdb.storage;

import java.util.Map;
import java.util.Optional;
import org.pgraft.fauxdb.bson.Values;
import org.pgraft.fauxdb.query.Filter;

/**
 * Lets {@code $ne} and {@code $nin} use an index, through the ranges between their keys. These are in the text, because
 * the index helps only if most documents have one of the values.
 */
final class Gaps {
    private static final int MAX_VALUES = 8;

    private Gaps() {}

    /** A condition that the filter implies; empty for other filters, and without an index. */
    static Optional<Sql> of(Filter filter, Definition collection) {
        if (filter instanceof Filter.Not not
                && not.part() instanceof Filter.In in
                && in.values().size() <= MAX_VALUES
                && collection != null
                && collection.startsIndex(in.path(), Index::isComplete)
                && new FilterSql(Map.of(), collection).translate(in).exact()) {
            FieldSql field = new FieldSql(in.path());
            StringBuilder gaps = new StringBuilder("(" + field.isArray() + " AND " + field.anyKey() + " OR true");
            in.values().stream()
                    .map(Keys::of)
                    .sorted(Values::compareStrings)
                    .map(Sql::literal)
                    .forEach(key ->
                            gaps.append(" AND " + field.key() + " < " + key + " OR " + field.key() + " > " + key));
            return Optional.of(Sql.of(gaps + ")"));
        }
        return Optional.empty();
    }
}
