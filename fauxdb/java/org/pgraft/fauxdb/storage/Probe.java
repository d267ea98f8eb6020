package org.pgraft.fauxdb.storage;

/**
 * A look at the first rows of a B-tree. If the index of a filter has no order, even one result needs a sort of all
 * matches. But if there are many, the first rows of a B-tree with that order have enough. Both ways give the same page.
 *
 * @param head the query for these rows
 * @param test a cheap condition that each match passes
 * @param count the rows of the page
 */
record Probe(Sql head, Ordering ordering, Sql test, long count) {
    static final Ordering PRIMARY_KEY = Ordering.byId("key");

    /** Without a cheap test, it reads only a few rows. */
    static Probe inPrimaryKey(Definition collection, long count) {
        String head = PRIMARY_KEY.select(collection) + "true" + PRIMARY_KEY.byNames() + " LIMIT " + (2 * count + 10);
        return new Probe(Sql.of(head), PRIMARY_KEY, Sql.TRUE, count);
    }

    /**
     * A subquery that runs the given one only if the probe has not filled the page.
     *
     * @param all finds the page among all rows that pass the condition
     */
    Sql before(Sql all, Sql condition) {
        String full = "(SELECT count(*) = " + count + " FROM page)";
        return Sql.concat(
                "(WITH page AS (SELECT * FROM (",
                head,
                ") AS head WHERE ",
                test,
                " AND ",
                condition,
                ordering.byNames() + " LIMIT " + count + ") SELECT * FROM page WHERE " + full,
                " UNION ALL SELECT * FROM ",
                all,
                " AS sorted WHERE NOT " + full + ")");
    }
}
