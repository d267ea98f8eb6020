package org.pgraft.fauxdb.query;

import de.bwaldvogel.mongo.bson.Document;
import de.bwaldvogel.mongo.exception.MongoServerException;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import org.pgraft.fauxdb.bson.Values;

/**
 * Derives a filter that an index can look up from an {@code $expr}. Each document for which the expression is true
 * matches it.
 */
record ImpliedFilter(Variables variables) {
    /** @param source a valid expression */
    Filter of(Object source) {
        try {
            return derive(source);
        } catch (MongoServerException e) {
            // A constant is invalid. The expression reports that itself if it reaches the constant.
            return Filter.all();
        }
    }

    private Filter derive(Object source) {
        if (isConstant(source)) {
            return Values.isTrue(constant(source)) ? Filter.all() : new Filter.Not(Filter.all());
        }
        if (!(source instanceof Document call)
                || call.size() != 1
                || !(call.values().iterator().next() instanceof List<?> operands)
                || operands.isEmpty()) {
            return Filter.all();
        }
        String operator = call.keySet().iterator().next();
        return switch (operator) {
            case "$and" -> new Filter.And(operands.stream().map(this::of).toList());
            case "$or" -> new Filter.Or(operands.stream().map(this::of).toList());
            case "$in" ->
                operands.size() == 2
                                && isConstant(operands.get(1))
                                && constant(operands.get(1)) instanceof List<?> values
                        ? in(Expression.field(operands.get(0)), values)
                        : Filter.all();
            case "$eq", "$gt", "$gte", "$lt", "$lte" ->
                operands.size() == 2 ? comparison(operator, operands) : Filter.all();
            default -> Filter.all();
        };
    }

    private Filter comparison(String operator, List<?> sides) {
        int side = Expression.field(sides.get(0)) != null ? 0 : 1;
        Path path = Expression.field(sides.get(side));
        if (path == null || !isConstant(sides.get(1 - side))) {
            return Filter.all();
        }
        Object value = constant(sides.get(1 - side));
        return operator.equals("$eq")
                ? in(path, Collections.singletonList(value))
                : new Filter.Beyond(path, operator.startsWith("$g") == (side == 0), value);
    }

    /** In an expression, a path through an array yields a new array, which a filter does not see. */
    private static Filter in(Path path, List<?> values) {
        return path == null || (path.steps().size() > 1 && values.stream().anyMatch(List.class::isInstance))
                ? Filter.all()
                : FilterParser.in(path, values);
    }

    private Object constant(Object source) {
        return Expression.parse(source, variables).evaluate(new Document());
    }

    private static boolean isConstant(Object source) {
        return Set.of().equals(Expression.fields(source));
    }
}
