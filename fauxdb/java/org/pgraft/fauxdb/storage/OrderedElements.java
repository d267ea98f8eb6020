package org.pgraft.fauxdb.storage;

import de.bwaldvogel.mongo.bson.ObjectId;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.pgraft.fauxdb.bson.Json;
import org.pgraft.fauxdb.query.Filter;
import org.pgraft.fauxdb.query.Path;
import org.pgraft.fauxdb.query.Sort;

/**
 * The first page of the documents that have an element in an array, such as the newest ones with a tag.
 *
 * <p>GIN returns them in no order, which is slow for a frequent element. But a compound B-tree has all documents with
 * an array under one key, in the order of its next fields. So a query first looks at some of these, and uses GIN only
 * if they do not fill the page.
 *
 * @param paths the fields of the sort, then those that the filter fixes. The last one may be the array
 * @param bounds the conditions on the other fields of the index
 * @param test a cheap condition that is true if the array has the element
 */
record OrderedElements(List<Path> paths, Filter bounds, Sql test) {
    private static final int MAX_PAGE = 1000;
    private static final int ROWS_PER_RESULT = 20;

    /** Null unless an index fits. */
    static OrderedElements of(Definition collection, Query query) {
        List<Sort.Key> sort = query.sort().keys();
        if (sort.isEmpty() || sort.stream().anyMatch(key -> key.path().equals(Path.ID))) {
            return null;
        }
        Map<Path, Object> fixed = new HashMap<>();
        for (Filter part : query.filter().conjuncts()) {
            if (part instanceof Filter.In in && in.values().size() == 1) {
                fixed.put(in.path(), in.values().iterator().next());
            }
        }
        for (Index index : collection.indexes()) {
            List<Path> leading = index.keys().stream()
                    .map(Sort.Key::path)
                    .takeWhile(fixed::containsKey)
                    .toList();
            if (!leading.isEmpty()
                    && index.isComplete()
                    && hasOrder(
                            index.keys().subList(leading.size(), index.keys().size()), sort)) {
                Path array = leading.get(leading.size() - 1);
                List<Path> paths = Stream.concat(sort.stream().map(Sort.Key::path), leading.stream())
                        .toList();
                Filter bounds = new Filter.And(query.filter().conjuncts().stream()
                        .filter(part -> part instanceof Filter.Leaf leaf
                                && !leaf.path().equals(array)
                                && paths.contains(leaf.path()))
                        .toList());
                Sql test = test(new FieldSql(array).value(), fixed.get(array));
                return test == null || array.steps().size() > 1 ? null : new OrderedElements(paths, bounds, test);
            }
        }
        return null;
    }

    private static boolean hasOrder(List<Sort.Key> index, List<Sort.Key> sort) {
        List<Sort.Key> start = index.subList(0, Math.min(index.size(), sort.size()));
        return start.equals(sort)
                || start.equals(sort.stream()
                        .map(key -> new Sort.Key(key.path(), !key.descending()))
                        .toList());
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

    static boolean isPage(long skip, long limit) {
        return skip <= MAX_PAGE && limit <= MAX_PAGE;
    }

    /**
     * The branch of a query in which the last field is an array.
     *
     * @param select the start of a statement, up to WHERE
     * @param translator knows that the other fields are no arrays
     */
    Sql branch(Sql select, Sql condition, String orderBy, long count, FilterSql translator) {
        Sql arrays = Sql.concat(
                translator.translate(bounds).sql(),
                " AND " + new FieldSql(paths.get(paths.size() - 1)).key() + " = 'G'");
        Sql first = Sql.concat(select, arrays, orderBy + " LIMIT " + count * ROWS_PER_RESULT);
        String full = "(SELECT count(*) = " + count + " FROM page)";
        return Sql.concat(
                Sql.concat(
                        "(WITH page AS (SELECT * FROM (",
                        first,
                        ") head WHERE ",
                        test,
                        " AND ",
                        condition,
                        " LIMIT " + count + ")"),
                " SELECT * FROM page WHERE " + full,
                Sql.concat(" UNION ALL (", select, condition, " AND NOT " + full + orderBy + " LIMIT " + count + "))"));
    }
}
