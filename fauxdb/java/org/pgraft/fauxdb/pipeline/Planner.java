package org.pgraft.fauxdb.pipeline;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import org.pgraft.fauxdb.query.Filter;
import org.pgraft.fauxdb.query.Origins;
import org.pgraft.fauxdb.query.Sort;
import org.pgraft.fauxdb.storage.Query;

/**
 * Moves filters, sorts and limits to the start of a pipeline, where PostgreSQL runs them. It receives the stages in
 * their order. The rules are:
 *
 * <ul>
 *   <li>A condition moves if each earlier stage copies its fields, and none drops documents by their position. If only
 *       a weaker condition moves, it also stays; see {@link Origins}.
 *   <li>A skip or a limit moves if each earlier stage returns one document for each that it gets, in the same order.
 *   <li>A sort moves if both hold, and its fields keep their names.
 * </ul>
 *
 * <p>Not thread-safe.
 */
final class Planner {
    private Query query = Query.of(Filter.all());

    /** The positions of the stages that still run in memory. */
    private final List<Integer> remaining = new ArrayList<>();

    /** For each of these stages, the last one first. */
    private final Deque<Origins> origins = new ArrayDeque<>();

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
            Origins.Moved first = filterable ? atStart(part) : null;
            boolean exact = first != null && first.exact();
            if (first != null && !((guarded || !exact) && first.filter().contains(Filter.Expr.class))) {
                moved.add(first.filter());
            } else {
                exact = false;
            }
            all &= exact;
            guarded |= !exact;
        }
        query = new Query(new Filter.And(moved), query.sort(), query.skip(), query.limit());
        if (!all) {
            keep(position, Origins.UNCHANGED, false);
        }
    }

    /** What a filter after the stages in memory means for the stored documents; null if nothing. */
    private Origins.Moved atStart(Filter filter) {
        Origins.Moved moved = new Origins.Moved(filter, true);
        for (Origins stage : origins) {
            Origins.Moved earlier = stage.before(moved.filter());
            if (earlier == null) {
                return null;
            }
            moved = new Origins.Moved(earlier.filter(), earlier.exact() && moved.exact());
        }
        return moved;
    }

    void sort(int position, Sort sort) {
        boolean stored = sort.keys().stream()
                .map(key -> key.path().steps().get(0))
                .allMatch(field -> origins.stream().allMatch(stage -> stage.keeps(field)));
        if (oneForOne && filterable && stored && query.sort().keys().isEmpty()) {
            query = new Query(query.filter(), sort, 0, Query.NO_LIMIT);
        } else {
            keep(position, Origins.UNCHANGED, false);
        }
    }

    void page(int position, long skip, long limit) {
        filterable = false;
        if (oneForOne && skip < query.limit() && query.skip() + skip >= 0) {
            long left = query.limit() == Query.NO_LIMIT ? Query.NO_LIMIT : query.limit() - skip;
            query = new Query(query.filter(), query.sort(), query.skip() + skip, Math.min(limit, left));
        } else {
            keep(position, Origins.UNCHANGED, false);
        }
    }

    /** A stage that runs in memory, and that a filter can pass. */
    void keep(int position, Origins stage, boolean returnsOneForOne) {
        remaining.add(position);
        origins.addFirst(stage);
        oneForOne &= returnsOneForOne;
    }

    /** A stage that nothing can pass. */
    void block(int position) {
        keep(position, Origins.keeping(field -> false), false);
        filterable = false;
    }
}
