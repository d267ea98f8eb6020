package org.pgraft.fauxdb.storage;

import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.pgraft.fauxdb.query.Filter;
import org.pgraft.fauxdb.query.FilterParser;
import org.pgraft.fauxdb.query.Path;
import org.pgraft.fauxdb.query.Sort;
import org.pgraft.fauxdb.storage.FieldSql.Shape;

/**
 * Divides the documents of a query among the indexes that can find them.
 *
 * <p>A B-tree cannot find the elements of an array, so each indexed field has a second index for only the documents
 * with an array in it. There is one branch for the documents without arrays, which gets its order from the B-tree, and
 * one branch for each field. The branches are disjoint and complete whichever indexes exist. So outdated knowledge
 * about indexes can make a query slow, but not wrong.
 */
final class Branches {
    private static final int MAX_SPLITS = 4;
    private static final int MAX_SCANS = 32;
    private static final int MAX_SCANS_TEXT = 100_000;
    private static final int MAX_PAGE = 1000;

    /** Each alternative repeats the conditions of the earlier ones. */
    private static final int MAX_ALTERNATIVES = 4;

    private final Definition collection;
    private final Query query;
    private final Restrictions filter;

    /** For an alternative of an $or, the conditions that leave out the earlier alternatives; otherwise null. */
    private final Sql notEarlier;

    /** Null if no index has a useful order. */
    private final IndexOrder order;

    /** Branch n has its first array in the field n. The last branch has none. */
    private final List<Path> splits;

    private final boolean indexed;
    private final boolean choosesIndex;
    private final List<FilterSql.Condition> conditions = new ArrayList<>();

    Branches(Definition collection, Query query) {
        this(collection, query, null);
    }

    private Branches(Definition collection, Query query, Sql notEarlier) {
        this.collection = collection;
        this.query = query;
        this.notEarlier = notEarlier;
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
        indexed = !splits.isEmpty()
                || (!byId && query.filter().conjuncts().stream().anyMatch(this::hasOwnIndexes));
        choosesIndex = !byId && indexesCompete();
        for (int branch = 0; branch <= splits.size(); branch++) {
            conditions.add(condition(branch, query.filter()));
        }
    }

    /** Whether indexes find the documents of an $or, or of a condition that may be that of a partial index. */
    private boolean hasOwnIndexes(Filter part) {
        return part instanceof Filter.Or
                ? Restrictions.hasIndex(collection, part)
                : Restrictions.mayFitPartialIndex(collection, part);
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

    /**
     * No index has an order for a whole $or. So without a sort, its alternatives come one after the other, each in the
     * order of its own index. For other queries, the result is only this instance.
     */
    List<Branches> byAlternatives() {
        List<Filter> conjuncts = query.filter().conjuncts();
        if (isSorted() || !indexed || !splits.isEmpty() || !conditions.get(0).isShort()) {
            return List.of(this);
        }
        for (int i = 0; i < conjuncts.size(); i++) {
            if (conjuncts.get(i) instanceof Filter.Or or
                    && !or.parts().isEmpty()
                    && or.parts().size() <= MAX_ALTERNATIVES
                    && hasOwnIndexes(or)
                    && or.parts().stream()
                            .allMatch(part ->
                                    areFew(conjuncts.size() + part.conjuncts().size()))) {
                List<Branches> parts = new ArrayList<>();
                Sql excluded = Sql.of("");
                for (Filter alternative : or.parts()) {
                    List<Filter> chosen = new ArrayList<>(conjuncts);
                    chosen.set(i, alternative);
                    Branches part = new Branches(
                            collection,
                            new Query(new Filter.And(chosen), query.sort(), query.skip(), query.limit()),
                            excluded);
                    if (!part.conditions.stream().allMatch(FilterSql.Condition::isShort)) {
                        // Its scans could find fewer documents than the later alternatives would leave out.
                        return List.of(this);
                    }
                    parts.add(part);
                    // These are the very conditions of its branches, so it does not matter whether they are exact.
                    List<Sql> found = part.conditions.stream()
                            .map(FilterSql.Condition::sql)
                            .toList();
                    excluded = Sql.concat(excluded, " AND (", Sql.join(" OR ", found), ") IS NOT TRUE");
                }
                return List.copyOf(parts);
            }
        }
        return List.of(this);
    }

    /** Of more conditions, {@link FilterSql} leaves some out. Which ones depends on the others. */
    private static boolean areFew(int conditions) {
        return conditions <= FilterSql.MAX_CONDITIONS;
    }

    boolean isExact() {
        return conditions.stream().allMatch(FilterSql.Condition::exact);
    }

    private boolean isSorted() {
        return !query.sort().keys().isEmpty();
    }

    private boolean isPage() {
        return query.skip() <= MAX_PAGE && query.limit() <= MAX_PAGE;
    }

    private Map<Path, Shape> shapes(int branch) {
        Map<Path, Shape> shapes = new HashMap<>();
        for (int i = 0; i <= branch && i < splits.size(); i++) {
            shapes.put(splits.get(i), i == branch ? Shape.ARRAY : Shape.PLAIN);
        }
        return shapes;
    }

    /** The cheap tests of the shapes come first, because PostgreSQL keeps the order inside an OR. */
    private FilterSql.Condition condition(int branch, Filter wanted) {
        List<Sql> parts = new ArrayList<>();
        for (int i = 0; i <= branch && i < splits.size(); i++) {
            parts.add(Sql.of(
                    i == branch ? new FieldSql(splits.get(i)).isArray() : new FieldSql(splits.get(i)).isPlain()));
        }
        FilterSql.Condition translated = new FilterSql(shapes(branch), collection, choosesIndex).translate(wanted);
        parts.add(translated.sql());
        if (branch < splits.size() && !filter.searchedInArrays().contains(splits.get(branch))) {
            parts.add(Sql.of(new FieldSql(splits.get(branch)).anyKey()));
        }
        if (!indexed && !filter.values().containsKey(Path.ID)) {
            wanted.conjuncts().forEach(part -> Gaps.of(part, collection).ifPresent(parts::add));
        }
        return new FilterSql.Condition(Sql.join(" AND ", parts), translated.exact(), translated.truncated());
    }

    private Sql where(FilterSql.Condition condition) {
        return notEarlier == null ? condition.sql() : Sql.concat(condition.sql(), notEarlier);
    }

    /** The sort, and the fields that decide its ties. */
    private Ordering ordering(int branch) {
        List<Ordering.Column> columns = new ArrayList<>();
        for (Sort.Key key : query.sort().keys()) {
            columns.add(column(key, true, branch));
        }
        if (columns.stream().noneMatch(column -> column.key().path().equals(Path.ID))) {
            for (Sort.Key key : order == null ? List.of(Ordering.ID) : order.ties()) {
                columns.add(column(key, false, branch));
            }
        }
        return new Ordering(columns);
    }

    private Ordering.Column column(Sort.Key key, boolean sorts, int branch) {
        FieldSql field = new FieldSql(key.path());
        if (field.isId()) {
            boolean primaryKey =
                    order == null ? sorts || !indexed : order.index().hasId();
            return new Ordering.Column(key, primaryKey ? field.key() : FieldSql.LAST_COLUMN);
        }
        Shape shape = sorts ? shapes(branch).getOrDefault(key.path(), Shape.ANY) : Shape.PLAIN;
        return new Ordering.Column(key, field.sortKey(shape, key.descending()));
    }

    /** The order of the branch without arrays. */
    Ordering plainOrder() {
        return ordering(splits.size());
    }

    /**
     * Splits the branch without arrays, so that each part is one range of the B-tree, and has its order. Without a
     * sort, the parts are not merged, so they must not depend on the limit.
     */
    private List<Sql> plainScans() {
        FilterSql.Condition whole = conditions.get(splits.size());
        FilterSql translator = new FilterSql(shapes(splits.size()), collection, choosesIndex);
        List<Filter> common = new ArrayList<>();
        List<Sql> scans = List.of(Sql.of(""));
        int most = Math.min(MAX_SCANS, MAX_SCANS_TEXT / whole.sql().text().length());
        List<Filter> conjuncts = query.filter().conjuncts();
        for (Filter part : conjuncts) {
            List<Filter> choices = areFew(conjuncts.size()) ? choices(part) : List.of();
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
        Sql rest = where(scans.size() == 1 ? whole : condition(splits.size(), new Filter.And(common)));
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

    /**
     * The first rows of each branch, as subqueries with the columns of an {@link Ordering}.
     *
     * @param skips whether the count includes skipped rows
     */
    Stream<Sql> rows(long count, boolean skips, boolean withArrays) {
        Sql limit = limit(count, skips);
        Ordering ordering = plainOrder();
        List<Sql> branches = new ArrayList<>();
        for (Sql scan : plainScans()) {
            Sql all = Sql.concat("(", ordering.select(collection), scan, ordering.byNames(), limit, ")");
            branches.add(
                    order == null && indexed && !isSorted() && mayProbe(splits.size(), count)
                            ? Probe.inPrimaryKey(collection, count).before(all, scan)
                            : all);
        }
        for (int branch = splits.size() - 1; withArrays && branch >= 0; branch--) {
            branches.add(withArray(branch, count, limit));
        }
        return branches.stream();
    }

    private boolean mayProbe(int branch, long count) {
        return isPage() && count != Query.NO_LIMIT && conditions.get(branch).isShort();
    }

    private Sql withArray(int branch, long count, Sql limit) {
        OrderedElements elements =
                new OrderedElements(collection, query, filter, order, splits.get(branch), splits.subList(0, branch));
        Ordering ordering = elements.ordering(ordering(branch));
        Sql condition = where(conditions.get(branch));
        ElementRanges ranges = ElementRanges.of(collection, query.filter(), splits.get(branch));
        Sql all = ranges == null
                ? Sql.concat("(", ordering.select(collection), condition, ordering.byNames(), limit, ")")
                : ranges.rows(where(condition(branch, ranges.candidates())), ordering, limit);
        // A probe can leave out rows that pass the condition but do not match. Later alternatives rely on them.
        Probe probe = mayProbe(branch, count) && (notEarlier == null || isExact())
                ? elements.probe(ordering, condition, count)
                : null;
        return probe == null ? all : probe.before(all, condition);
    }

    /**
     * The limit is in the text, because the plan depends on it. A sum with a skip is a parameter, so that pages share a
     * plan.
     */
    static Sql limit(long count, boolean skips) {
        return count == Query.NO_LIMIT ? Sql.of("") : skips ? Sql.of(" LIMIT ?", count) : Sql.of(" LIMIT " + count);
    }

    /**
     * The statement for the first row without arrays. Null unless a B-tree decides the whole filter: if it finds
     * nothing, the next attempt searches again.
     */
    Sql firstRow(Sql columns) {
        if (order == null
                || splits.isEmpty()
                || !order.index().isComplete()
                || !query.filter().conjuncts().stream().allMatch(this::limitsScan)) {
            return null;
        }
        Ordering ordering = plainOrder();
        return Sql.concat(
                "SELECT ",
                columns,
                " FROM (" + ordering.select(collection),
                plainScans().get(0),
                ") AS found" + ordering.byNames() + " LIMIT 1");
    }

    private boolean limitsScan(Filter part) {
        return (part instanceof Filter.In || part instanceof Filter.Range)
                && (order.leading().contains(((Filter.Leaf) part).path())
                        || order.ties().get(0).path().equals(((Filter.Leaf) part).path()));
    }

    /** Conditions that together prove that the branches for arrays are empty. Some can be null. */
    Stream<Sql> noArrayTests() {
        return splits.stream().map(field -> NoArrays.test(collection, filter, splits, field));
    }

    /** A row without columns for each document. */
    List<Sql> unordered() {
        return IntStream.rangeClosed(0, splits.size())
                .mapToObj(branch -> Sql.concat(
                        "SELECT FROM ", collection.namespace().sql(), " WHERE ", where(conditions.get(branch))))
                .toList();
    }
}
