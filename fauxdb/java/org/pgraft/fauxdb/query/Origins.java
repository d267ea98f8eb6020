package org.pgraft.fauxdb.query;

import de.bwaldvogel.mongo.bson.Document;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.pgraft.fauxdb.bson.Bson;
import org.pgraft.fauxdb.bson.Values;
import org.pgraft.fauxdb.bson.Values.Rank;

/** Which fields of its input a stage copies to its output. A filter on the output can then test the input. */
public final class Origins {
    /** For a stage that changes no field. */
    public static final Origins UNCHANGED = keeping(field -> true);

    private static final Set<Rank> NOT_SINGLE = Set.of(Rank.NULL, Rank.ARRAY, Rank.MIN_KEY, Rank.MAX_KEY);

    /**
     * The place of a value in the input.
     *
     * @param exact false if an array can be on the way. The output then has some of the values at this path, but it can
     *     have other arrays and other missing fields
     */
    record Origin(Path path, boolean exact) {}

    /**
     * A filter for the input. It matches each document that contributes to a matching output.
     *
     * @param exact whether it matches no other ones
     */
    public record Moved(Filter filter, boolean exact) {}

    /** Returns null for a computed value. */
    private final Function<Path, Origin> origins;

    /** That by which the stage combines documents with equal values; null if it handles each document alone. */
    private final Collation grouping;

    Origins(Function<Path, Origin> origins, Collation grouping) {
        this.origins = origins;
        this.grouping = grouping;
    }

    /** For a stage that leaves some top-level fields as they are. */
    public static Origins keeping(Predicate<String> fields) {
        return new Origins(path -> fields.test(path.steps().get(0)) ? new Origin(path, true) : null, null);
    }

    /** For a {@code $group} with this expression as its _id. */
    public static Origins ofGroup(Object id, Collation collation) {
        return new Origins(path -> in(new Document("_id", id), path.steps()), collation);
    }

    /** The origin of what the steps reach in the value of an expression; null if it is computed. */
    static Origin in(Object expression, List<String> steps) {
        if (expression instanceof Document fields && !steps.isEmpty() && !FilterParser.isOperators(fields)) {
            return in(fields.get(steps.get(0)), steps.subList(1, steps.size()));
        } else if (!(expression instanceof String reference) || !reference.startsWith("$")) {
            return null;
        }
        List<String> named = Expression.steps((String) expression);
        List<String> all = Stream.concat(named.stream().skip(1), steps.stream()).toList();
        return Expression.isRoot(named.get(0)) && !all.isEmpty() && all.size() <= Bson.MAX_DEPTH
                ? new Origin(new Path(all), named.size() <= 2)
                : null;
    }

    /** Whether a top-level field stays as it is. */
    public boolean keeps(String field) {
        Path path = new Path(List.of(field));
        return grouping == null && new Origin(path, true).equals(origins.apply(path));
    }

    /** Null if nothing follows from the filter. */
    public Moved before(Filter filter) {
        return switch (filter) {
            case Filter.And and -> all(and.parts());
            case Filter.Or or -> {
                Moved parts = all(or.parts());
                List<Filter> moved = parts == null ? List.of() : ((Filter.And) parts.filter).parts();
                yield moved.size() < or.parts().size() ? null : new Moved(new Filter.Or(moved), parts.exact);
            }
            case Filter.Not not -> {
                Moved part = before(not.part());
                yield part != null && part.exact ? new Moved(new Filter.Not(part.filter), true) : null;
            }
            case Filter.Expr expr -> {
                Set<String> fields = Expression.fields(expr.source());
                yield fields != null && fields.stream().allMatch(this::keeps) ? new Moved(filter, true) : null;
            }
            case Filter.Beyond beyond -> {
                Origin origin = origins.apply(beyond.path());
                yield origin != null && origin.exact
                        ? new Moved(new Filter.Beyond(origin.path, beyond.greater(), beyond.bound()), true)
                        : null;
            }
            case Filter.Leaf leaf -> leaf(leaf);
            default -> null;
        };
    }

    /** The conjunction of those filters from which something follows. */
    private Moved all(List<Filter> filters) {
        List<Filter> moved = new ArrayList<>();
        boolean exact = true;
        for (Filter filter : filters) {
            Moved part = before(filter);
            exact &= part != null && part.exact;
            if (part != null) {
                moved.add(part.filter);
            }
        }
        return exact || !moved.isEmpty() ? new Moved(new Filter.And(moved), exact) : null;
    }

    private Moved leaf(Filter.Leaf leaf) {
        Origin origin = origins.apply(leaf.path());
        boolean moves = origin != null
                && (grouping == null || treatsEqualValuesAlike(leaf))
                && (origin.exact || (needsSingleValue(leaf) && !hasPosition(leaf.path()) && !hasPosition(origin.path)));
        return moves ? new Moved(leaf.at(origin.path), origin.exact) : null;
    }

    /** A group can have 1 and 1.0, null and a missing field, or strings that its collation finds equal. */
    private boolean treatsEqualValuesAlike(Filter.Leaf leaf) {
        return leaf instanceof Filter.In
                || leaf instanceof Filter.Range
                || leaf instanceof Filter.Collated
                || (leaf instanceof Filter.Matches && grouping.isSimple());
    }

    /** Whether neither a missing field nor an array as a whole can satisfy the condition. */
    private static boolean needsSingleValue(Filter.Leaf leaf) {
        if (leaf instanceof Filter.Collated collated) {
            return needsSingleValue(collated.original());
        } else if (leaf instanceof Filter.In in) {
            return in.values().stream().map(Values::rank).noneMatch(NOT_SINGLE::contains);
        }
        return leaf instanceof Filter.Matches
                || (leaf instanceof Filter.Range range && !NOT_SINGLE.contains(Values.rank(range.bound())));
    }

    private static boolean hasPosition(Path path) {
        return path.steps().stream().anyMatch(step -> Path.position(step) >= 0);
    }
}
