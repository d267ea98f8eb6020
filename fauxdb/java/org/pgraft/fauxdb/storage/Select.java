package org.pgraft.fauxdb.storage;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.pgraft.fauxdb.query.Filter;
import org.pgraft.fauxdb.query.Path;
import org.pgraft.fauxdb.query.Sort;
import org.pgraft.fauxdb.storage.FieldSql.Shape;

/**
 * Builds the SELECT for a query.
 *
 * <p>A B-tree cannot find the elements of an array, so each indexed field has a second index for only the documents
 * with an array in it. A query on such fields is a UNION ALL: one branch for the documents without arrays, which gets
 * its order from the B-tree, and one branch for each field. The branches are disjoint and complete whichever indexes
 * exist. So outdated knowledge about indexes can make a query slow, but not wrong.
 */
final class Select implements QuerySql {
    private static final int MAX_SPLITS = 4;

    private final Definition collection;
    private final Query query;
    private final Set<Path> equal = new HashSet<>();
    private final Set<Path> ranged = new HashSet<>();
    private final OrderedElements elements;
    private final List<Path> splits;
    private final boolean indexed;
    private final boolean choosesIndex;
    private final List<FilterSql.Condition> conditions = new ArrayList<>();

    Select(Definition collection, Query query) {
        this.collection = collection;
        this.query = query;
        elements = OrderedElements.of(collection, query);
        Set<Path> candidates = new LinkedHashSet<>(elements == null ? List.of() : elements.paths());
        for (Filter part : query.filter().conjuncts()) {
            if (part instanceof Filter.In || part instanceof Filter.Range || part instanceof Filter.Matches) {
                candidates.add(((Filter.Leaf) part).path());
                if (part instanceof Filter.In in) {
                    equal.add(in.path());
                } else if (!(part instanceof Filter.Matches matches)
                        || !matches.regex().prefix().isEmpty()) {
                    ranged.add(((Filter.Leaf) part).path());
                }
            } else if (part instanceof Filter.Not not && not.part() instanceof Filter.Exists missing) {
                candidates.add(missing.path());
            } else if (part instanceof Filter.Exists exists && collection.startsIndex(exists.path(), Index::isSparse)) {
                candidates.add(exists.path());
            } else if (part instanceof Filter.Collated collated) {
                candidates.add(collated.path());
            } else if (part instanceof Filter.Beyond beyond) {
                candidates.add(beyond.path());
            }
        }
        ranged.removeIf(path -> !collection.findsRangesInArrays(path));
        boolean byId = equal.contains(Path.ID);
        Set<Path> filtered = new HashSet<>();
        Index.collectPaths(query.filter(), filtered);
        query.sort().keys().forEach(key -> candidates.add(key.path()));
        splits = byId
                ? List.of()
                : candidates.stream()
                        .filter(collection::isIndexed)
                        .limit(MAX_SPLITS)
                        .toList();
        indexed = !splits.isEmpty() || (!byId && filtered.stream().anyMatch(collection::hasIndexBelow));
        choosesIndex = !byId && indexesCompete(filtered);
        for (int branch = 0; branch <= splits.size(); branch++) {
            conditions.add(condition(branch));
        }
    }

    @Override
    public boolean isExact() {
        return conditions.stream().allMatch(FilterSql.Condition::exact);
    }

    /**
     * Whether several indexes fit a part of the query, and none fits all of it. The best one then depends on the
     * values.
     */
    private boolean indexesCompete(Set<Path> filtered) {
        if (filtered.size() + query.sort().keys().size() < 2) {
            return false;
        }
        List<Path> used = Stream.concat(
                        filtered.stream(), query.sort().keys().stream().limit(1).map(Sort.Key::path))
                .filter(path -> path.equals(Path.ID) || collection.isIndexed(path))
                .distinct()
                .toList();
        return used.size() > 1
                && collection.indexes().stream()
                        .noneMatch(index -> index.keys().stream()
                                .limit(used.size())
                                .map(Sort.Key::path)
                                .toList()
                                .containsAll(used));
    }

    /** Branch n has its first array in the field n. The last branch has none. */
    private Map<Path, Shape> shapes(int branch) {
        Map<Path, Shape> shapes = new HashMap<>();
        for (int i = 0; i <= branch && i < splits.size(); i++) {
            shapes.put(splits.get(i), i == branch ? Shape.ARRAY : Shape.PLAIN);
        }
        return shapes;
    }

    private FilterSql.Condition condition(int branch) {
        FilterSql.Condition filter = new FilterSql(shapes(branch), collection, choosesIndex).translate(query.filter());
        List<Sql> parts = new ArrayList<>(List.of(filter.sql()));
        if (branch < splits.size() && !equal.contains(splits.get(branch)) && !ranged.contains(splits.get(branch))) {
            parts.add(Sql.of(new FieldSql(splits.get(branch)).anyKey()));
        }
        for (int i = 0; i <= branch && i < splits.size(); i++) {
            parts.add(Sql.of(
                    i == branch ? new FieldSql(splits.get(i)).isArray() : new FieldSql(splits.get(i)).isPlain()));
        }
        if (!indexed && !equal.contains(Path.ID)) {
            query.filter().conjuncts().forEach(part -> Gaps.of(part, collection).ifPresent(parts::add));
        }
        return new FilterSql.Condition(Sql.join(" AND ", parts), filter.exact());
    }

    /**
     * The order. Unless an index gives one, _id is the last key: rows move when they are updated, and pages must be
     * stable.
     */
    private List<Sort.Key> order() {
        List<Sort.Key> keys = new ArrayList<>(query.sort().keys());
        boolean sortedByIndex = keys.isEmpty() ? indexed : keys.stream().allMatch(key -> splits.contains(key.path()));
        if (!sortedByIndex && keys.stream().noneMatch(key -> key.path().equals(Path.ID))) {
            keys.add(new Sort.Key(Path.ID, false));
        }
        return keys;
    }

    @Override
    public Sql rows(Sql columns, long skip, long limit) {
        List<Sort.Key> order = order();
        String orderBy = order.isEmpty()
                ? ""
                : IntStream.range(0, order.size())
                        .mapToObj(i -> "s" + i + (order.get(i).descending() ? " DESC" : ""))
                        .collect(Collectors.joining(", ", " ORDER BY ", ""));
        List<Sql> branches = new ArrayList<>();
        for (int branch = splits.size(); branch >= 0; branch--) {
            StringBuilder keys = new StringBuilder();
            for (int i = 0; i < order.size(); i++) {
                Sort.Key key = order.get(i);
                keys.append(", ")
                        .append(new FieldSql(key.path())
                                .sortKey(shapes(branch).getOrDefault(key.path(), Shape.ANY), key.descending()))
                        .append(" AS s")
                        .append(i);
            }
            Sql select = Sql.concat(
                    "SELECT key, xmin AS version, doc, bson",
                    keys,
                    " FROM " + collection.namespace().sql() + " WHERE ");
            Sql condition = conditions.get(branch).sql();
            if (elements != null
                    && branch < splits.size()
                    && splits.subList(0, branch + 1).equals(elements.paths())
                    && OrderedElements.isPage(skip, limit)) {
                branches.add(elements.branch(
                        select, condition, orderBy, skip + limit, new FilterSql(shapes(branch), collection)));
            } else {
                branches.add(Sql.concat(
                        "(",
                        select,
                        condition,
                        splits.isEmpty() || orderBy.isEmpty() ? "" : Sql.concat(orderBy, limit(skip, limit)),
                        ")"));
            }
        }
        return Sql.concat(
                "SELECT ",
                columns,
                " FROM (",
                Sql.join(" UNION ALL ", branches),
                ") AS found",
                orderBy,
                limit(0, limit),
                skip == 0 ? "" : Sql.of(" OFFSET ?", skip));
    }

    /**
     * The limit is in the text, because the plan depends on it. A sum with a skip is a parameter, so that pages share a
     * plan.
     */
    private static Sql limit(long skip, long limit) {
        return skip + limit < 0 || limit == Query.NO_LIMIT
                ? Sql.of("")
                : skip == 0 ? Sql.of(" LIMIT " + limit) : Sql.of(" LIMIT ?", skip + limit);
    }

    @Override
    public Sql count() {
        List<Sql> branches = conditions.stream()
                .map(condition ->
                        Sql.concat("SELECT FROM ", collection.namespace().sql(), " WHERE ", condition.sql()))
                .toList();
        return Sql.concat(
                "SELECT count(*) FROM (",
                Sql.join(" UNION ALL ", branches),
                limit(0, query.limit()),
                Sql.of(" OFFSET ?", query.skip()),
                ") AS found");
    }
}
