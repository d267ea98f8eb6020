package org.pgraft.fauxdb.storage;

import org.pgraft.fauxdb.query.Filter;

/** The statements for a query. */
interface QuerySql {
    static QuerySql of(Definition collection, Query given) {
        GroupEnds ends = given.groups() == null ? null : GroupEnds.of(collection, given);
        if (ends != null) {
            return ends;
        }
        Filter filter = new DerivedConditions(collection, given.sort()).addToQuery(given.filter());
        Query query = new Query(filter, given.sort(), given.skip(), given.limit());
        return Search.isNeeded(collection, query) ? new Search(collection, query) : new Select(collection, query);
    }

    /** Whether PostgreSQL decides alone which documents match. */
    boolean isExact();

    /** Reads the rows. The columns are expressions over key, version, doc and bson. */
    Sql rows(Sql columns, long skip, long limit);

    /** The same from the statement of an attempt; null if the query has none. */
    default Sql rows(Attempt attempt, Sql columns, long skip, long limit) {
        return attempt == Attempt.COMPLETE ? rows(columns, skip, limit) : null;
    }

    /** Counts the rows, after the skip and the limit of the query. */
    Sql count();
}
