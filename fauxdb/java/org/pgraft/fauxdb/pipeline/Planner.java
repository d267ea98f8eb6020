package org.pgraft.fauxdb.pipeline;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import org.pgraft.fauxdb.query.Filter;
import org.pgraft.fauxdb.query.Sort;
import org.pgraft.fauxdb.storage.Query;

/**
 * Moves filters, sorts and limits to the start of a pipeline, where PostgreSQL runs them. It receives the stages in
 * their order. The rules are:
 *
 * <ul>
 *   <li>A condition moves if no earlier stage changes its fields, or drops documents by their position.
 *   <li>A skip or a limit moves if each earlier stage returns one document for each that it gets, in the same order.
 *   <li>A sort moves if both hold.
 * </ul>
 *
 * <p>Not thread-safe.
 */
final class Planner {
    private Query query = Query.of(Filter.all());

    /** The positions of the stages that still run in memory. */
    private final List<Integer> remaining = new ArrayList<>();

    /** The top-level fields that still have their stored values. */
    private Predicate<String> unchanged = field -> true;

    private boolean oneForOne = true;

    /** Whether the result would be the same if a filter ran first. */
    private boolean filterable = true;

    /** Whether a filter in memory may protect a later expression from values for which it fails. */
    private boolean guarded;

    Query query() {
        return query;
    }

    List<Integer> remaining() {
        return remaining;
    }

    /** Whether there were only filters and a sort so far. */
    boolean isAtStart() {
        return filterable && remaining.isEmpty();
    }

    void match(int position, Filter filter) {
        List<Filter> moved = new ArrayList<>(List.of(query.filter()));
        boolean all = true;
        for (Filter part : filter.conjuncts()) {
            Set<String> fields = part.fields();
            boolean moves = isAtStart()
                    || (filterable
                            && fields != null
                            && fields.stream().allMatch(unchanged)
                            && !(guarded && part.contains(Filter.Expr.class)));
            if (moves) {
                moved.add(part);
            }
            all &= moves;
            guarded |= !moves;
        }
        query = new Query(new Filter.And(moved), query.sort(), query.skip(), query.limit());
        if (!all) {
            keep(position, field -> true, false);
        }
    }

    void sort(int position, Sort sort) {
        boolean stored = sort.keys().stream()
                .allMatch(key -> unchanged.test(key.path().steps().get(0)));
        if (oneForOne && filterable && stored && query.sort().keys().isEmpty()) {
            query = new Query(query.filter(), sort, 0, Query.NO_LIMIT);
        } else {
            keep(position, field -> true, false);
        }
    }

    void page(int position, long skip, long limit) {
        filterable = false;
        if (oneForOne && skip < query.limit() && query.skip() + skip >= 0) {
            long left = query.limit() == Query.NO_LIMIT ? Query.NO_LIMIT : query.limit() - skip;
            query = new Query(query.filter(), query.sort(), query.skip() + skip, Math.min(limit, left));
        } else {
            keep(position, field -> true, false);
        }
    }

    /**
     * A stage that handles each document alone.
     *
     * @param keeps the top-level fields that it does not change
     */
    void keep(int position, Predicate<String> keeps, boolean returnsOneForOne) {
        remaining.add(position);
        unchanged = unchanged.and(keeps);
        oneForOne &= returnsOneForOne;
    }

    /** A stage that nothing can pass. */
    void block(int position) {
        keep(position, field -> false, false);
        filterable = false;
    }
}
