package org.pgraft.fauxdb.storage;

import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.pgraft.fauxdb.query.Filter;
import org.pgraft.fauxdb.query.Path;
import org.pgraft.fauxdb.query.Sort;

/**
 * The order of the documents that have an array in a field, and the {@link Probe} for their first page, such as the
 * newest ones with a tag.
 *
 * <p>GIN returns them in no order. But a B-tree has them in order, among other documents. If the array is a field of
 * the B-tree, all documents with an array have one key there, and the others need not be read. Without a sort, the
 * primary key can serve, too.
 *
 * @param order null if no index other than the primary key has a useful order
 * @param plain the fields that are known to be no arrays
 */
record OrderedElements(
        Definition collection, Query query, Restrictions filter, IndexOrder order, Path array, List<Path> plain) {
    private static final int ROWS_PER_RESULT = 10;
    private static final int MIN_ROWS = 80;

    /** A search for a range in GIN costs more than one for a value, so more rows are worth trying. */
    private static final int MIN_ROWS_FOR_RANGE = 200;

    private static final int SAMPLE = 10;

    private List<Path> sortedBy() {
        return query.sort().keys().stream().map(Sort.Key::path).toList();
    }

    /** Whether the array is among the first fields of the index. */
    private boolean isInTree() {
        return order != null
                && (order.leading().contains(array)
                        || (sortedBy().isEmpty() && order.ties().get(0).path().equals(array)));
    }

    /** Whether one range of a B-tree has the documents in the order of the query. */
    private boolean treeHasOrder() {
        List<Path> sort = sortedBy();
        if (order == null) {
            return sort.equals(List.of(Path.ID));
        }
        boolean fieldsFit = Stream.concat(
                        sort.stream(), order.leading().stream().filter(path -> !path.equals(array)))
                .allMatch(path -> path.equals(Path.ID) || plain.contains(path));
        // These B-trees would leave large groups of ties: a unique one does not end with _id.
        boolean hasTies = (isInTree() && order.index().isUnique())
                || order.index().keys().stream()
                        .anyMatch(key ->
                                filter.isFixed(key.path()) && !order.leading().contains(key.path()));
        return fieldsFit
                && order.complete()
                && order.index().isComplete()
                && order.leading().stream().allMatch(filter::isFixed)
                // Below an array, a field has the key of a missing one.
                && !(isInTree() && array.steps().size() > 1)
                && !(sort.isEmpty() && hasTies);
    }

    /** @param usual the order that the other branches have. Only a merge for a sort needs the same */
    Ordering ordering(Ordering usual) {
        if (!sortedBy().isEmpty()) {
            return usual;
        }
        return treeHasOrder()
                ? new Ordering(usual.columns().stream()
                        .filter(column -> !(isInTree() && column.key().path().equals(array)))
                        .toList())
                : Ordering.byId(FieldSql.LAST_COLUMN);
    }

    /** Null unless a B-tree has the order, and the condition on the array has an {@link ElementCheck}. */
    Probe probe(Ordering ordering, Sql condition, long count) {
        boolean inOrder = treeHasOrder();
        Sql test = ElementCheck.of(query.filter(), array, plain);
        if (test == null || (!inOrder && !sortedBy().isEmpty())) {
            return null;
        }
        Ordering scanned = inOrder ? ordering : Probe.PRIMARY_KEY;
        int least = filter.values().containsKey(array) ? MIN_ROWS : MIN_ROWS_FOR_RANGE;
        Sql head = Sql.concat(
                scanned.select(collection),
                inOrder ? bounds() : Sql.TRUE,
                " AND ",
                inOrder && isInTree() ? new FieldSql(array).key() + " = 'G'" : isWorthReading(condition, count),
                scanned.byNames() + " LIMIT " + Math.max(least, count * ROWS_PER_RESULT));
        return new Probe(head, scanned, test, count);
    }

    /** The conditions on the other fields at the start of the B-tree. */
    private Sql bounds() {
        Stream<Path> first = order == null
                ? Stream.empty()
                : Stream.concat(
                        order.leading().stream(),
                        order.ties().stream()
                                .limit(sortedBy().isEmpty() ? 1 : 0)
                                .map(Sort.Key::path));
        Map<Path, FieldSql.Shape> fields = Stream.concat(sortedBy().stream(), first)
                .filter(path -> path.equals(Path.ID) || plain.contains(path))
                .distinct()
                .collect(Collectors.toMap(path -> path, path -> FieldSql.Shape.PLAIN));
        List<Filter> bounds = query.filter().conjuncts().stream()
                .filter(part -> part instanceof Filter.Leaf leaf && fields.containsKey(leaf.path()))
                .toList();
        return new FilterSql(fields, collection)
                .translate(new Filter.And(bounds))
                .sql();
    }

    /**
     * Whether GIN would return more than a page. For a wide range, this question would cost most of what the probe can
     * save. There, it is enough that the field usually has arrays.
     */
    private Sql isWorthReading(Sql condition, long count) {
        String table = collection.namespace().sql();
        return filter.values().containsKey(array)
                ? Sql.concat("EXISTS (SELECT FROM " + table + " WHERE ", condition, " OFFSET " + count + ")")
                : Sql.of("EXISTS (SELECT FROM (SELECT doc FROM " + table + " ORDER BY key LIMIT " + SAMPLE
                        + ") AS sample WHERE " + new FieldSql(array).isArray() + ")");
    }
}
