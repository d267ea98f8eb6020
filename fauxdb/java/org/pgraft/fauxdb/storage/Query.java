package org.pgraft.fauxdb.storage;

import org.pgraft.fauxdb.query.Filter;
import org.pgraft.fauxdb.query.Path;
import org.pgraft.fauxdb.query.Sort;

/**
 * Which documents to read. The filter applies first, then the sort, the skip and the limit.
 *
 * @param groups null if all results are needed
 */
public record Query(Filter filter, Sort sort, long skip, long limit, Groups groups) {
    public static final long NO_LIMIT = Long.MAX_VALUE;

    /** Of the results with the same value in a field, only the first one is needed, and perhaps the last one. */
    public record Groups(Path key, boolean last) {}

    public Query(Filter filter, Sort sort, long skip, long limit) {
        this(filter, sort, skip, limit, null);
    }

    public static Query of(Filter filter) {
        return new Query(filter, Sort.NONE, 0, NO_LIMIT);
    }

    /** The sum of the skip and the limit, or {@link #NO_LIMIT}. */
    public long end() {
        return skip + limit < 0 ? NO_LIMIT : skip + limit;
    }
}
