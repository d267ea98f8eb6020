package org.pgraft.fauxdb.storage;

import java.util.List;
import org.pgraft.fauxdb.query.Selection;

/** The first rows of a query, read without a cursor. Most results have no more. One thread uses an instance. */
final class FirstRows {
    /** A result of up to this many rows needs no cursor in PostgreSQL. */
    static final int SMALL_RESULT = 101;

    private final Definition collection;
    private final Query query;
    private final Selection selection;

    /** Null until it is needed. */
    private QuerySql select;

    FirstRows(Definition collection, Query query, Selection selection) {
        this.collection = collection;
        this.query = query;
        this.selection = selection;
    }

    QuerySql select() {
        if (select == null) {
            select = QuerySql.of(collection, query);
        }
        return select;
    }

    /** How many rows to try for a query that is not exact. Usually, most of them match. */
    static long candidates(Query query) {
        long wanted = Math.min(query.skip(), SMALL_RESULT) + Math.min(query.limit(), SMALL_RESULT);
        return Math.min(2 * wanted + 10, SMALL_RESULT + 1);
    }

    /** With the check of trust; null if the query has no such attempt. */
    Sql statement(Attempt attempt) {
        Sql rows = select().isExact()
                ? select.rows(
                        attempt,
                        Columns.of(selection, query.limit() == 1),
                        query.skip(),
                        Math.min(query.limit(), SMALL_RESULT + 1))
                : select.rows(attempt, Columns.of(Selection.ALL, false), 0, candidates(query));
        return rows == null ? null : collection.namespace().guard(rows);
    }

    /** Whether {@link #read} has returned the start of the result. Otherwise, it has returned {@link #candidates}. */
    boolean wereExact() {
        // Only exact queries have templates.
        return select == null || select.isExact();
    }

    List<Row> read(Work work, RecentQueries recent, Work.Reader<Row> reader) {
        QueryShape shape = QueryShape.of(query, selection);
        RecentQueries.Entry entry = recent.entry(collection, query, shape);
        Template template = entry.template(collection, shape);
        for (Attempt attempt = entry.firstAttempt; ; attempt = Attempt.values()[attempt.ordinal() + 1]) {
            Sql statement = template == null ? statement(attempt) : template.statement(attempt, query.filter());
            List<Row> result = statement == null ? null : attempt.result(work.query(statement, reader));
            if (result != null) {
                entry.startWith(attempt);
                return result;
            }
        }
    }
}
