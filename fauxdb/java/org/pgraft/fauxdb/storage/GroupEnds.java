package org.pgraft.fauxdb.storage;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.pgraft.fauxdb.query.Filter;
import org.pgraft.fauxdb.query.Path;
import org.pgraft.fauxdb.query.Sort;
import org.pgraft.fauxdb.storage.FieldSql.Shape;

/**
 * Builds the SELECT for a query of which only the ends of each group are needed. It jumps through a B-tree from one
 * group to the next.
 *
 * <p>A B-tree has no order for arrays, and one key for embedded documents that differ in the order of their fields. So
 * all rows with such values are returned.
 *
 * @param leading the first fields of the index, each of which the filter limits to one value
 * @param order the key of the groups and the sort within them, in the order of a scan of the index
 * @param values those to which the filter limits the key; null if there are none
 */
record GroupEnds(
        Definition collection, Query query, Index index, List<Path> leading, List<Sort.Key> order, Filter.In values)
        implements QuerySql {
    /** Null if no index fits. */
    static GroupEnds of(Definition collection, Query query) {
        Restrictions filter = Restrictions.of(collection, query.filter());
        FilterSql.Condition condition = new FilterSql(Map.of(), collection).translate(query.filter());
        if (Search.isNeeded(collection, query) || !condition.exact() || !condition.isShort()) {
            return null;
        }
        return collection.indexes().stream()
                .filter(index -> !index.isSearch() && index.isComplete())
                .map(index -> of(collection, query, filter, index))
                .filter(Objects::nonNull)
                .findFirst()
                .orElse(null);
    }

    private static GroupEnds of(Definition collection, Query query, Restrictions filter, Index index) {
        Path key = query.groups().key();
        List<Path> leading = before(index, key);
        if (leading.size() == index.keys().size()
                || !leading.stream().allMatch(filter::isFixed)
                // Another index could find the few matches faster, and PostgreSQL could search it for each jump.
                || collection.indexes().stream()
                        .flatMap(other -> before(other, key).stream())
                        .anyMatch(path -> filter.mentioned().contains(path) && !leading.contains(path))) {
            return null;
        }
        List<Sort.Key> wanted = query.sort().keys().stream()
                .filter(sort -> !sort.path().equals(key) && !leading.contains(sort.path()))
                .toList();
        List<Sort.Key> columns = Stream.concat(index.keys().stream(), Stream.of(new Sort.Key(Path.ID, false)))
                .skip(leading.size())
                .limit(1 + wanted.size())
                .toList();
        return Stream.of(columns, reversed(columns))
                .filter(order -> order.subList(1, order.size()).equals(wanted))
                .map(order -> new GroupEnds(
                        collection,
                        query,
                        index,
                        leading,
                        order,
                        filter.values().get(key)))
                .findFirst()
                .orElse(null);
    }

    private static List<Path> before(Index index, Path key) {
        return index.keys().stream()
                .map(Sort.Key::path)
                .takeWhile(path -> !path.equals(key))
                .toList();
    }

    private static List<Sort.Key> reversed(List<Sort.Key> keys) {
        return keys.stream()
                .map(key -> new Sort.Key(key.path(), !key.descending()))
                .toList();
    }

    @Override
    public boolean isExact() {
        return true;
    }

    private String table() {
        return collection.namespace().sql();
    }

    private String key() {
        return new FieldSql(query.groups().key()).key();
    }

    /** A query for the places of all rows. It can return a place twice. */
    private Sql places() {
        List<FieldSql> fields = Stream.concat(leading.stream(), order.stream().map(Sort.Key::path))
                .map(FieldSql::new)
                .filter(field -> !field.isId())
                .toList();
        Map<Path, Shape> shapes = new HashMap<>();
        StringBuilder noArrays = new StringBuilder();
        List<Sql> parts = new ArrayList<>();
        for (FieldSql field : fields) {
            shapes.put(field.path(), Shape.ARRAY);
            parts.add(Sql.concat(
                    "SELECT ctid FROM " + table() + " WHERE ",
                    new FilterSql(shapes, collection).translate(query.filter()).sql(),
                    noArrays + " AND " + field.isArray() + " AND " + field.anyKey()));
            shapes.put(field.path(), Shape.PLAIN);
            noArrays.append(" AND ").append(field.isPlain());
        }
        Filter rest = new Filter.And(query.filter().conjuncts().stream()
                .filter(part -> !part.equals(values))
                .toList());
        Sql plain = Sql.concat(
                " FROM " + table() + " AS documents WHERE ",
                new FilterSql(shapes, collection).translate(rest).sql(),
                noArrays + " AND " + key());
        parts.add(firstOfEach(plain, order));
        if (query.groups().last()) {
            parts.add(firstOfEach(plain, reversed(order)));
        }
        if (values == null) {
            parts.add(Sql.concat("SELECT ctid", plain, " >= 'F' AND " + key() + " < 'G'"));
        }
        return Sql.concat("(", Sql.join(") UNION ALL (", parts), ")");
    }

    /** @param plain selects the rows without arrays; it ends with the key, which needs a comparison */
    private Sql firstOfEach(Sql plain, List<Sort.Key> scan) {
        boolean descending = scan.get(0).descending();
        Sql next = Sql.concat(
                "LATERAL (SELECT " + key() + ", ctid",
                plain,
                (values != null ? " = " : descending ? " < " : " > ") + "previous.value ORDER BY ",
                scan.stream()
                        .map(sort -> column(sort.path()) + (sort.descending() ? " DESC" : ""))
                        .collect(Collectors.joining(", ")),
                " LIMIT 1) next(value, place)");
        if (values != null) {
            Object keys = values.values().stream().map(Keys::of).toArray(String[]::new);
            return Sql.concat(Sql.of("SELECT place FROM unnest(?::text[]) previous(value), ", keys), next);
        }
        return Sql.concat(
                "WITH RECURSIVE previous(value, place) AS (SELECT '" + (descending ? "~" : "")
                        + "' COLLATE \"C\", NULL::tid UNION ALL SELECT next.* FROM previous, ",
                next,
                ") SELECT place FROM previous");
    }

    private String column(Path path) {
        return path.equals(Path.ID) && !index.hasId() ? FieldSql.LAST_COLUMN : new FieldSql(path).key();
    }

    /** OFFSET 0 hides the order from the planner. It could scan the primary key for it. */
    private Sql source() {
        return Sql.concat(
                " FROM (SELECT key, xmin AS version, doc, bson FROM " + table() + " WHERE ctid = ANY (ARRAY(",
                places(),
                ")) OFFSET 0) AS found");
    }

    @Override
    public Sql rows(Sql columns, long skip, long limit) {
        return Sql.concat(
                "SELECT ",
                columns,
                source(),
                query.sort().keys().stream()
                        .map(sort -> new FieldSql(sort.path()).sortKey(Shape.ANY, sort.descending())
                                + (sort.descending() ? " DESC, " : ", "))
                        .collect(Collectors.joining("", " ORDER BY ", "key")),
                Search.page(skip, limit));
    }

    @Override
    public Sql count() {
        return Sql.concat("SELECT count(*)", source());
    }
}
