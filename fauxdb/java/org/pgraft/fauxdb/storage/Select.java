package org.pgraft.fauxdb.storage;

import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.pgraft.fauxdb.query.Filter;
import org.pgraft.fauxdb.query.FilterParser;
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
 *
 * <p>Each branch has an order without ties; see {@link IndexOrder}. With a sort, the branches are merged. Otherwise one
 * follows the other, and the later ones may not need to run.
 */
final class Select implements QuerySql {
    private static final int MAX_SPLITS = 4;
    private static final int MAX_SCANS = 32;
    private static final int MAX_SCANS_TEXT = 100_000;
    private static final int MAX_PAGE = 1000;

    private final Definition collection;
    private final Query query;
    private final Restrictions filter;

    /** Null if no index has a useful order. */
    private final IndexOrder order;

    private final List<Path> splits;
    private final boolean indexed;
    private final boolean choosesIndex;
    private final List<FilterSql.Condition> conditions = new ArrayList<>();

    Select(Definition collection, Query query) {
        this.collection = collection;
        this.query = query;
        filter = Restrictions.of(collection, query.filter());
        boolean byId = filter.values().containsKey(Path.ID);
        order = byId ? null : IndexOrder.of(collection, filter, query.sort()).orElse(null);
        splits = byId
                ? List.of()
                : Stream.of(
                                query.sort().keys().stream().map(Sort.Key::path),
                                order == null ? Stream.<Path>empty() : order.leading().stream(),
                                filter.required().stream())
                        .flatMap(Function.identity())
                        .distinct()
                        .filter(collection::isIndexed)
                        .limit(MAX_SPLITS)
                        .toList();
        indexed = !splits.isEmpty() || (!byId && filter.mentioned().stream().anyMatch(collection::hasIndexBelow));
        choosesIndex = !byId && indexesCompete();
        for (int branch = 0; branch <= splits.size(); branch++) {
            conditions.add(condition(branch, query.filter()));
        }
    }

    private boolean isPage() {
        return query.skip() <= MAX_PAGE && query.limit() <= MAX_PAGE;
    }

    @Override
    public boolean isExact() {
        return conditions.stream().allMatch(FilterSql.Condition::exact);
    }

    /**
     * Whether several indexes fit a part of the query, and none fits all of it. The best one then depends on the
     * values.
     */
    private boolean indexesCompete() {
        if (filter.mentioned().size() + query.sort().keys().size() < 2) {
            return false;
        }
        List<Path> used = Stream.concat(
                        filter.mentioned().stream(),
                        query.sort().keys().stream().limit(1).map(Sort.Key::path))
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

    private FilterSql.Condition condition(int branch, Filter wanted) {
        FilterSql.Condition translated = new FilterSql(shapes(branch), collection, choosesIndex).translate(wanted);
        List<Sql> parts = new ArrayList<>(List.of(translated.sql()));
        if (branch < splits.size() && !filter.searchedInArrays().contains(splits.get(branch))) {
            parts.add(Sql.of(new FieldSql(splits.get(branch)).anyKey()));
        }
        for (int i = 0; i <= branch && i < splits.size(); i++) {
            parts.add(Sql.of(
                    i == branch ? new FieldSql(splits.get(i)).isArray() : new FieldSql(splits.get(i)).isPlain()));
        }
        if (!indexed && !filter.values().containsKey(Path.ID)) {
            wanted.conjuncts().forEach(part -> Gaps.of(part, collection).ifPresent(parts::add));
        }
        return new FilterSql.Condition(Sql.join(" AND ", parts), translated.exact());
    }

    /** The sort, and the fields that decide its ties. */
    private List<Sort.Key> keys() {
        List<Sort.Key> keys = new ArrayList<>(query.sort().keys());
        if (keys.stream().noneMatch(key -> key.path().equals(Path.ID))) {
            keys.addAll(order == null ? List.of(new Sort.Key(Path.ID, false)) : order.ties());
        }
        return keys;
    }

    private String column(int position, Sort.Key key, int branch) {
        FieldSql field = new FieldSql(key.path());
        boolean sorts = position < query.sort().keys().size();
        if (field.isId()) {
            boolean primaryKey =
                    order == null ? sorts || !indexed : order.index().hasId();
            return primaryKey ? field.key() : FieldSql.LAST_COLUMN;
        }
        return sorts
                ? field.sortKey(shapes(branch).getOrDefault(key.path(), Shape.ANY), key.descending())
                : field.key();
    }

    /** The ORDER BY of the branch without arrays, for a table with the same columns. */
    String plainOrder() {
        List<Sort.Key> keys = keys();
        return orderBy(keys, i -> column(i, keys.get(i), splits.size()));
    }

    private static String orderBy(List<Sort.Key> keys, Function<Integer, String> column) {
        return IntStream.range(0, keys.size())
                .mapToObj(i -> column.apply(i) + (keys.get(i).descending() ? " DESC" : ""))
                .collect(Collectors.joining(", ", " ORDER BY ", ""));
    }

    /**
     * Splits the branch without arrays, so that each part is one range of the B-tree, and has its order. Without a
     * sort, the parts are not merged, so they must not depend on the limit.
     */
    private List<Sql> plainScans() {
        Sql whole = conditions.get(splits.size()).sql();
        FilterSql translator = new FilterSql(shapes(splits.size()), collection, choosesIndex);
        List<Filter> common = new ArrayList<>();
        List<Sql> scans = List.of(Sql.of(""));
        int most = Math.min(MAX_SCANS, MAX_SCANS_TEXT / whole.text().length());
        for (Filter part : query.filter().conjuncts()) {
            List<Filter> choices = choices(part);
            if (choices.size() < 2 || scans.size() * choices.size() > most) {
                common.add(part);
            } else {
                scans = scans.stream()
                        .flatMap(earlier -> choices.stream()
                                .map(choice -> Sql.concat(
                                        earlier, translator.translate(choice).sql(), " AND ")))
                        .toList();
            }
        }
        Sql rest = scans.size() == 1
                ? whole
                : condition(splits.size(), new Filter.And(common)).sql();
        return scans.stream().map(scan -> Sql.concat(scan, rest)).toList();
    }

    /** Conditions that exclude each other, and together cover this one; empty if they would not help. */
    private List<Filter> choices(Filter part) {
        if (order == null || !(part instanceof Filter.Leaf leaf) || !splits.contains(leaf.path())) {
            return List.of();
        } else if (part instanceof Filter.Matches matches) {
            return DerivedConditions.ranges(matches);
        }
        return part instanceof Filter.In in
                        && order.sorted() > 0
                        && order.leading().contains(in.path())
                        && isPage()
                        && in.values().size() <= MAX_SCANS
                        && in.values().stream().allMatch(FilterSql::isOrdered)
                ? in.values().stream()
                        .map(value -> FilterParser.in(in.path(), Collections.singletonList(value)))
                        .toList()
                : List.of();
    }

    @Override
    public Sql rows(Sql columns, long skip, long limit) {
        List<Sort.Key> keys = keys();
        String orderBy = orderBy(keys, i -> "s" + i);
        List<Sql> branches = new ArrayList<>();
        for (int branch = splits.size(); branch >= 0; branch--) {
            StringBuilder text = new StringBuilder("SELECT key, xmin AS version, doc, bson");
            for (int i = 0; i < keys.size(); i++) {
                text.append(", ")
                        .append(column(i, keys.get(i), branch))
                        .append(" AS s")
                        .append(i);
            }
            Sql select = Sql.of(text + " FROM " + collection.namespace().sql() + " WHERE ");
            Sql condition = conditions.get(branch).sql();
            OrderedElements elements = isPage() && limit != Query.NO_LIMIT && branch < splits.size()
                    ? OrderedElements.of(order, filter, query, splits.get(branch), splits.subList(0, branch))
                    : null;
            if (elements != null) {
                branches.add(elements.branch(
                        select, condition, orderBy, skip + limit, new FilterSql(shapes(branch), collection)));
            } else {
                for (Sql scan : branch == splits.size() ? plainScans() : List.of(condition)) {
                    branches.add(Sql.concat("(", select, scan, orderBy, limit(skip, limit), ")"));
                }
            }
        }
        return Sql.concat(
                "SELECT ",
                columns,
                " FROM (",
                Sql.join(" UNION ALL ", branches),
                ") AS found",
                query.sort().keys().isEmpty() ? "" : orderBy,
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
