package org.pgraft.fauxdb.storage;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.pgraft.fauxdb.query.Path;
import org.pgraft.fauxdb.query.Sort;

/**
 * How a B-tree orders the result of a query. Pages need an order without ties, and this is the one that costs nothing:
 * after the sort come the other fields of the index, and then _id. It depends only on the filter, the sort and the
 * indexes, never on the plan.
 *
 * @param leading the first fields of the index, for which the filter names the values
 * @param sorted how many fields of the sort follow
 * @param ties the fields of the index after those. The last one is _id
 * @param complete whether the B-tree has the whole order
 */
record IndexOrder(Index index, List<Path> leading, int sorted, List<Sort.Key> ties, boolean complete) {
    /** The order of the best index; empty if none helps. */
    static Optional<IndexOrder> of(Definition collection, Restrictions filter, Sort sort) {
        List<Sort.Key> wanted =
                sort.keys().stream().filter(key -> !filter.isFixed(key.path())).toList();
        return collection.indexes().stream()
                .filter(index -> !index.isId() && !index.isSearch())
                .filter(index -> filter.mentioned().containsAll(index.partialPaths()))
                .map(index -> of(index, filter, wanted))
                .filter(order -> wanted.isEmpty() ? order.width(filter) > 0 : order.sorted > 0)
                .max(Comparator.comparingInt(IndexOrder::sorted)
                        .thenComparingInt(order -> order.width(filter))
                        .thenComparingInt(order -> -order.ties.size())
                        .thenComparing(order -> order.index.name()));
    }

    private static IndexOrder of(Index index, Restrictions filter, List<Sort.Key> sort) {
        Set<Path> sortedBy = Set.copyOf(sort.stream().map(Sort.Key::path).toList());
        // With a sort, each of several values gets its own scan.
        List<Path> leading = index.keys().stream()
                .map(Sort.Key::path)
                .takeWhile(path -> filter.isFixed(path)
                        || (!sort.isEmpty() && filter.values().containsKey(path) && !sortedBy.contains(path)))
                .toList();
        List<Sort.Key> rest = new ArrayList<>(index.keys().stream()
                .skip(leading.size())
                .filter(key -> !filter.isFixed(key.path()))
                .toList());
        // For a sort by _id alone, the primary key is better: it can also begin after the previous page.
        boolean usable = !rest.isEmpty() || sort.isEmpty();
        if (!index.hasId()) {
            rest.add(new Sort.Key(Path.ID, false));
        }
        boolean backward = !sort.isEmpty()
                && !rest.isEmpty()
                && rest.get(0).descending() != sort.get(0).descending();
        rest.replaceAll(key -> new Sort.Key(key.path(), key.descending() != backward));
        int sorted = 0;
        while (usable
                && sorted < Math.min(sort.size(), rest.size())
                && sort.get(sorted).equals(rest.get(sorted))) {
            sorted++;
        }
        boolean complete = sorted == sort.size();
        List<Sort.Key> ties = complete ? rest.subList(sorted, rest.size()) : List.of();
        Stream<Sort.Key> beforeId = ties.stream().takeWhile(key -> !key.path().equals(Path.ID));
        Sort.Key id = ties.stream()
                .filter(key -> key.path().equals(Path.ID))
                .findAny()
                .orElse(new Sort.Key(Path.ID, false));
        return new IndexOrder(
                index, leading, sorted, Stream.concat(beforeId, Stream.of(id)).toList(), complete);
    }

    /** How much of the filter a scan of the index uses. A value counts more than a range. */
    private int width(Restrictions filter) {
        boolean range = leading.size() < index.keys().size()
                && filter.limited().contains(index.keys().get(leading.size()).path());
        return 2 * leading.size() + (range ? 1 : 0);
    }
}
