package org.pgraft.fauxdb.storage;

import java.util.List;

/**
 * The statements that can answer a query, from the cheapest one. PostgreSQL prepares each branch of a statement, also
 * one that it never runs. So the first two have no branches for arrays, and their rows show whether they were enough.
 */
enum Attempt {
    /** For one document without a sort. It is enough if it finds one, because documents with arrays come later. */
    FIRST_ROW,

    /** It returns no row if there may be arrays. Otherwise, it returns the result and one row of nulls. */
    WITHOUT_ARRAYS,

    COMPLETE;

    /** The result in the rows of the statement; null if the next attempt must run. */
    List<Row> result(List<Row> rows) {
        if (this != COMPLETE && rows.isEmpty()) {
            return null;
        }
        return this == WITHOUT_ARRAYS
                ? rows.stream().filter(row -> row.key() != null).toList()
                : rows;
    }
}
