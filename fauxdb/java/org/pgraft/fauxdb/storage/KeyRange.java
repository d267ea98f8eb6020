package org.pgraft.fauxdb.storage;

import org.pgraft.fauxdb.bson.Values;
import org.pgraft.fauxdb.bson.Values.Rank;
import org.pgraft.fauxdb.query.Filter;

/** The keys that are at least {@code low}, and less than {@code high}. */
record KeyRange(String low, String high) {
    /** The bound must pass {@link FilterSql#isOrdered}. */
    static KeyRange of(Filter.Range range) {
        Rank rank = Values.rank(range.bound());
        String key = Keys.of(range.bound());
        // NaN is comparable only with itself.
        String first = Values.isNaN(range.bound())
                ? key
                : rank == Rank.NUMBER ? Keys.of(Double.NEGATIVE_INFINITY) : Keys.first(rank.ordinal());
        String end = Values.isNaN(range.bound()) ? key + Keys.NEXT : Keys.first(rank.ordinal() + 1);
        String border = range.greater() == range.inclusive() ? key : key + Keys.NEXT;
        return range.greater() ? new KeyRange(border, end) : new KeyRange(first, border);
    }
}
