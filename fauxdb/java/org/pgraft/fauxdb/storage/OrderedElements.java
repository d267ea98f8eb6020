package org.pgraft.fauxdb.storage;

import de.bwaldvogel.mongo.bson.ObjectId;
import java.util.List;
import java.util.stream.Stream;
import org.pgraft.fauxdb.bson.Json;
import org.pgraft.fauxdb.query.Filter;
import org.pgraft.fauxdb.query.Path;
import org.pgraft.fauxdb.query.Sort;

/**
 * The first page of the documents that have an element in an array, such as the newest ones with a tag.
 *
 * <p>GIN returns them in no order, which is slow for a frequent element. But a B-tree has them in order, among other
 * documents. So a query first looks at some of its rows, and uses GIN only if these do not fill the page. If the array
 * is a field of the B-tree, all documents with an array have one key there, and the others need not be read.
 *
 * @param array the field with the array
 * @param inTree whether it is a field of the B-tree
 * @param bounds the conditions on the other fields of the B-tree
 * @param test a cheap condition that is true if the array has the element
 */
record OrderedElements(Path array, boolean inTree, Filter bounds, Sql test) {
    private static final int ROWS_PER_RESULT = 10;
    private static final int MIN_ROWS = 80;

    /**
     * Null unless the query names one element, and a B-tree has its order.
     *
     * @param order null if the primary key has the order
     * @param plain the fields that are known to be no arrays
     */
    static OrderedElements of(IndexOrder order, Restrictions filter, Query query, Path array, List<Path> plain) {
        List<Path> leading = order == null ? List.of() : order.leading();
        List<Path> others = Stream.concat(query.sort().keys().stream().map(Sort.Key::path), leading.stream())
                .filter(path -> !path.equals(array))
                .toList();
        boolean ordered = order == null
                ? others.equals(List.of(Path.ID))
                : order.complete()
                        && order.index().isComplete()
                        && leading.stream().allMatch(filter::isFixed);
        if (!ordered
                || !filter.isFixed(array)
                || array.steps().size() > 1
                || query.sort().keys().stream().anyMatch(key -> key.path().equals(array))
                || !others.stream().allMatch(path -> path.equals(Path.ID) || plain.contains(path))) {
            return null;
        }
        Filter bounds = new Filter.And(query.filter().conjuncts().stream()
                .filter(part -> part instanceof Filter.Leaf leaf && others.contains(leaf.path()))
                .toList());
        Sql test = test(
                new FieldSql(array).value(),
                filter.values().get(array).values().iterator().next());
        return test == null ? null : new OrderedElements(array, leading.contains(array), bounds, test);
    }

    private static Sql test(String array, Object element) {
        if (element instanceof String text) {
            return Sql.of(array + " @> to_jsonb(?::text)", Json.escape(text));
        } else if (element instanceof Integer || element instanceof Long) {
            return Sql.of(array + " @> ?::text::jsonb", element.toString());
        }
        return element instanceof ObjectId id
                ? Sql.of("strpos(lower((" + array + ")::text COLLATE \"C\"), ?) > 0", id.getHexData())
                : null;
    }

    /**
     * The branch of a query in which the field is an array.
     *
     * @param select the start of a statement, up to WHERE
     * @param translator knows that the other fields are no arrays
     */
    Sql branch(Sql select, Sql condition, String orderBy, long count, FilterSql translator) {
        // Without the key, the rows are only worth reading if GIN would return more than a page.
        Sql arrays = Sql.concat(
                translator.translate(bounds).sql(),
                inTree
                        ? " AND " + new FieldSql(array).key() + " = 'G'"
                        : Sql.concat(" AND EXISTS (", select, condition, " OFFSET " + count + ")"));
        Sql first = Sql.concat(select, arrays, orderBy + " LIMIT " + Math.max(MIN_ROWS, count * ROWS_PER_RESULT));
        String full = "(SELECT count(*) = " + count + " FROM page)";
        return Sql.concat(
                Sql.concat(
                        "(WITH page AS (SELECT * FROM (",
                        first,
                        ") head WHERE ",
                        test,
                        " AND ",
                        condition,
                        orderBy + " LIMIT " + count + ")"),
                " SELECT * FROM page WHERE " + full,
                Sql.concat(" UNION ALL (", select, condition, " AND NOT " + full + orderBy + " LIMIT " + count + "))"));
    }
}
