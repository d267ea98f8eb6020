package org.pgraft.fauxdb.query;

import java.util.Collection;
import java.util.List;
import java.util.Set;

/** A condition that a field has one of some values, with or without a collation. */
public record Equality(Field field, Set<Object> values) {
    /** What is compared, and how. */
    public record Field(Path path, Collation collation) {
        /** The condition that this field has one of the values. */
        public Filter in(Collection<?> values) {
            return collation.apply(FilterParser.in(path, values));
        }

        /** Values are equal for this field if {@code Values.compare} finds their keys equal. */
        Object key(Object value) {
            return collation.isSimple() ? value : collation.key(value);
        }
    }

    /** Null if the filter is of another kind. */
    public static Equality of(Filter filter) {
        if (filter instanceof Filter.Collated collated && collated.original() instanceof Filter.In in) {
            return new Equality(new Field(in.path(), collated.collation()), in.values());
        }
        return filter instanceof Filter.In in
                ? new Equality(new Field(in.path(), Collation.SIMPLE), in.values())
                : null;
    }

    /** The equalities among the conjuncts of a filter. */
    public static List<Equality> requiredBy(Filter filter) {
        return filter.conjuncts().stream()
                .map(Equality::of)
                .filter(equality -> equality != null)
                .toList();
    }
}
