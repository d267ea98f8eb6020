package org.pgraft.fauxdb.storage;

import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.StringJoiner;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.geo.Proximity;
import org.pgraft.fauxdb.query.Filter;
import org.pgraft.fauxdb.query.Metadata;
import org.pgraft.fauxdb.query.Path;
import org.pgraft.fauxdb.query.Sort;

/**
 * Builds the SELECT for a query on a text index, on a geospatial index, or in the order of a capped collection. Its
 * rows can have one more column, which is named after its {@link Metadata}.
 */
final class Search implements QuerySql {
    private final Definition collection;
    private final Query query;
    private final FilterSql.Condition condition;
    /** The only {@code $text} or {@code $near} of the filter; null without one. */
    private Filter.Ranked ranked;

    Search(Definition collection, Query query) {
        this.collection = collection;
        this.query = query;
        condition = translate(query.filter(), true);
    }

    static boolean isNeeded(Definition collection, Query query) {
        if (searches(collection, query.filter()) || sortsByMetadata(query)) {
            return true;
        }
        if (!Capped.isCapped(collection.options()) || !query.sort().keys().isEmpty()) {
            return false;
        }
        // As in MongoDB, a query that can use an index does not have the natural order.
        Set<Path> filtered = new HashSet<>();
        Index.collectPaths(query.filter(), filtered);
        return filtered.stream().noneMatch(collection::hasIndexBelow);
    }

    private static boolean searches(Definition collection, Filter filter) {
        return filter.contains(Filter.Ranked.class)
                || (filter.contains(Filter.Within.class)
                        && GeoIndex.all(collection).findAny().isPresent());
    }

    private static boolean sortsByMetadata(Query query) {
        for (Sort.Key key : query.sort().keys()) {
            if (Metadata.at(key.path()) != null) {
                return true;
            }
        }
        return false;
    }

    /** The additional column for a row that is read again by its key, with a leading comma. */
    static Sql metadataColumn(Definition collection, Filter filter, Row row) {
        return row.metadata().isEmpty() ? Sql.of("") : new Search(collection, Query.of(filter)).metadataColumn();
    }

    private Sql metadataColumn() {
        Sql value = ranked instanceof Filter.Text text
                ? TextIndex.of(collection).score(text.search())
                : ranked instanceof Filter.Near near
                        ? GeoIndex.of(collection, near).distance(near.proximity())
                        : Sql.of(Capped.POSITION);
        return Sql.concat(", ", value, " AS ", column(metadata()));
    }

    /** What this query can compute; null for nothing. */
    private Metadata metadata() {
        if (ranked != null) {
            return ranked instanceof Filter.Text ? Metadata.TEXT_SCORE : Metadata.DISTANCE;
        }
        return Capped.isCapped(collection.options()) ? Metadata.POSITION : null;
    }

    private static String column(Metadata metadata) {
        return Sql.identifier(metadata.name());
    }

    /** Translates a part of the filter. It is required if each result must match it. */
    private FilterSql.Condition translate(Filter filter, boolean required) {
        return switch (filter) {
            case Filter.Ranked search -> new FilterSql.Condition(rank(search, required), true);
            case Filter.Within within -> {
                Sql box = Sql.of("?::text", within.region().bounds().text());
                yield new FilterSql.Condition(
                        GeoIndex.all(collection)
                                .filter(geo -> geo.path().equals(within.path()) && !geo.isPartial())
                                .map(geo -> geo.overlaps(box))
                                .findFirst()
                                .orElse(Sql.TRUE),
                        false);
            }
            case Filter.Range after
            when Metadata.at(after.path()) == Metadata.POSITION ->
                new FilterSql.Condition(Sql.of(Capped.POSITION + " > ?", after.bound()), true);
            case Filter.And and when !and.parts().isEmpty() -> combine(and.parts(), " AND ", required);
            case Filter.Or or
            when searches(collection, or) ->
                combine(or.parts(), " OR ", required && or.parts().size() == 1);
            default -> new FilterSql(Map.of(), collection).translate(filter.refuseSearch("$nor or $not"));
        };
    }

    private Sql rank(Filter.Ranked search, boolean required) {
        if (ranked != null) {
            throw Code.BadValue.error("a query can have only one $text, $near or $nearSphere");
        }
        ranked = search;
        if (search instanceof Filter.Text text) {
            return TextIndex.of(collection).condition(text.search());
        } else if (!required) {
            throw Code.BadValue.error("geo $near must be top-level expr");
        }
        return GeoIndex.of(collection, (Filter.Near) search).overlaps(Sql.of("ring.bounds"));
    }

    private FilterSql.Condition combine(List<Filter> filters, String operator, boolean required) {
        List<FilterSql.Condition> parts =
                filters.stream().map(part -> translate(part, required)).toList();
        return new FilterSql.Condition(
                Sql.concat(
                        "(",
                        Sql.join(
                                operator,
                                parts.stream().map(FilterSql.Condition::sql).toList()),
                        ")"),
                parts.stream().allMatch(FilterSql.Condition::exact));
    }

    @Override
    public boolean isExact() {
        return condition.exact();
    }

    @Override
    public Sql rows(Sql columns, long skip, long limit) {
        boolean near = ranked instanceof Filter.Near;
        boolean inRings = near && query.sort().keys().isEmpty() && (limit != Query.NO_LIMIT || !isExact());
        String order = order();
        boolean annotated = ranked != null || sortsByMetadata(query);
        return Sql.concat(
                "SELECT ",
                columns,
                near ? ", " + column(Metadata.DISTANCE) : annotated ? metadataColumn() : "",
                " FROM ",
                source(inRings),
                inRings ? "" : " ORDER BY " + order,
                page(skip, limit));
    }

    @Override
    public Sql count() {
        return Sql.concat(
                "SELECT count(*) FROM (SELECT FROM ", source(false), page(query.skip(), query.limit()), ") AS page");
    }

    static Sql page(long skip, long limit) {
        return Sql.concat(limit == Query.NO_LIMIT ? "" : " LIMIT " + limit, skip == 0 ? "" : Sql.of(" OFFSET ?", skip));
    }

    private String order() {
        StringJoiner order = new StringJoiner(", ");
        for (Sort.Key key : query.sort().keys()) {
            Metadata wanted = Metadata.at(key.path());
            if (wanted != null && wanted != metadata()) {
                throw wanted.unavailable();
            }
            String value = wanted != null
                    ? column(wanted)
                    : new FieldSql(key.path()).sortKey(FieldSql.Shape.ANY, key.descending());
            order.add(value + (key.descending() ? " DESC" : ""));
        }
        if (ranked instanceof Filter.Near) {
            order.add(column(Metadata.DISTANCE));
        }
        return order.add(metadata() == Metadata.POSITION ? Capped.POSITION : "key")
                .toString();
    }

    /** The rows that pass the condition. */
    private Sql source(boolean inRings) {
        // OFFSET 0 hides the order from the planner. It could scan a B-tree for it, and test each document.
        Sql candidates = Sql.concat(
                "(SELECT key, xmin AS version, doc, bson",
                metadata() == Metadata.POSITION ? ", " + Capped.POSITION : "",
                metadata() == Metadata.DISTANCE ? metadataColumn() : "",
                " FROM " + collection.namespace().sql() + " AS documents WHERE ",
                condition.sql(),
                searches(collection, query.filter()) ? " OFFSET 0" : "",
                ") AS found");
        if (!(ranked instanceof Filter.Near near)) {
            return candidates;
        }
        // GiST can sort by distance only in the plane. A lateral join is a nested loop: it reads one ring after the
        // other, and stops at the limit. An ORDER BY around it could read all rings.
        List<Proximity.Ring> rings =
                inRings ? near.proximity().rings() : List.of(near.proximity().whole());
        String distance = column(Metadata.DISTANCE);
        return Sql.concat(
                Sql.of(
                        "unnest(?::float8[], ?::float8[], ?::text[]) AS ring(low, high, bounds)",
                        rings.stream().mapToDouble(Proximity.Ring::low).toArray(),
                        rings.stream().mapToDouble(Proximity.Ring::high).toArray(),
                        rings.stream().map(ring -> ring.bounds().text()).toArray(String[]::new)),
                ", LATERAL (SELECT * FROM ",
                candidates,
                " WHERE " + distance + " >= ring.low AND " + distance + " < ring.high",
                inRings ? " ORDER BY " + order() : "",
                ") AS nearest");
    }
}
