package org.pgraft.fauxdb.storage;

import java.util.List;
import java.util.Objects;

/**
 * Builds the SELECT for a query, as a UNION ALL of {@link Branches}. Each branch has an order without ties; see
 * {@link IndexOrder}. With a sort, the branches are merged. Otherwise one follows the other, and the later ones may not
 * need to run.
 */
final class Select implements QuerySql {
    private final Namespace namespace;
    private final Query query;
    private final Branches whole;

    /** The same documents, in the order of the result. */
    private final List<Branches> parts;

    Select(Definition collection, Query query) {
        namespace = collection.namespace();
        this.query = query;
        whole = new Branches(collection, query);
        parts = whole.byAlternatives();
    }

    @Override
    public boolean isExact() {
        return whole.isExact() && parts.stream().allMatch(Branches::isExact);
    }

    @Override
    public Sql rows(Sql columns, long skip, long limit) {
        return union(columns, skip, limit, true);
    }

    private Sql union(Sql columns, long skip, long limit, boolean withArrays) {
        boolean sorted = !query.sort().keys().isEmpty();
        List<Sql> branches = parts.stream()
                .flatMap(part -> part.rows(skip + limit < 0 ? Query.NO_LIMIT : skip + limit, skip > 0, withArrays))
                .map(branch ->
                        sorted ? branch : Sql.concat("(SELECT key, version, doc, bson FROM ", branch, " AS branch)"))
                .toList();
        return Sql.concat(
                "SELECT ",
                columns,
                " FROM (",
                Sql.join(" UNION ALL ", branches),
                ") AS found",
                sorted ? whole.plainOrder().byNames() : "",
                Branches.limit(limit, false),
                skip == 0 ? "" : Sql.of(" OFFSET ?", skip));
    }

    @Override
    public Sql rows(Attempt attempt, Sql columns, long skip, long limit) {
        return switch (attempt) {
            case FIRST_ROW ->
                skip == 0 && limit == 1 && query.sort().keys().isEmpty()
                        ? parts.get(0).firstRow(columns)
                        : null;
            case WITHOUT_ARRAYS -> withoutArrays(columns, skip, limit);
            case COMPLETE -> rows(columns, skip, limit);
        };
    }

    /** The tests are in the same statement, so they have the snapshot of the rows. PostgreSQL runs them first. */
    private Sql withoutArrays(Sql columns, long skip, long limit) {
        List<Sql> tests = parts.stream().flatMap(Branches::noArrayTests).toList();
        return tests.isEmpty() || tests.stream().anyMatch(Objects::isNull)
                ? null
                : Sql.concat(
                        "SELECT * FROM ((",
                        union(columns, skip, limit, false),
                        ") UNION ALL SELECT NULL, NULL, NULL, NULL) AS result WHERE ",
                        NoArrays.all(namespace, tests));
    }

    @Override
    public Sql count() {
        return Sql.concat(
                "SELECT count(*) FROM (",
                Sql.join(" UNION ALL ", whole.unordered()),
                Branches.limit(query.limit(), false),
                Sql.of(" OFFSET ?", query.skip()),
                ") AS found");
    }
}
