package org.pgraft.fauxdb.query;

import de.bwaldvogel.mongo.bson.Document;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Values;
import org.pgraft.fauxdb.bson.Values.Rank;
import org.pgraft.fauxdb.expression.Regex;
import org.pgraft.fauxdb.geo.Proximity;
import org.pgraft.fauxdb.geo.Region;

/** A parsed query filter. It can test a document in memory, and {@code FilterSql} translates it to SQL. Immutable. */
public sealed interface Filter {
    /** Matches every document. As a constant, it could cause a deadlock while two threads initialize the classes. */
    static Filter all() {
        return new And(List.of());
    }

    /** @param root a document, or an element of an array for a filter with an empty path */
    boolean matches(Object root);

    /** The filters that must all match. */
    default List<Filter> conjuncts() {
        return this instanceof And and
                ? and.parts.stream().flatMap(part -> part.conjuncts().stream()).toList()
                : List.of(this);
    }

    /** Whether this filter or one of its logical operands, at any depth, is of the type. */
    default boolean contains(Class<? extends Filter> type) {
        List<Filter> operands = this instanceof And and ? and.parts : this instanceof Or or ? or.parts : List.of();
        for (Filter operand : operands) {
            if (operand.contains(type)) {
                return true;
            }
        }
        return type.isInstance(this) || (this instanceof Not not && not.part.contains(type));
    }

    /** Fails if the filter needs a search in an index, which is not possible in this place. */
    default Filter refuseSearch(String place) {
        if (contains(Ranked.class)) {
            throw Code.BadValue.error("$text, $near and $nearSphere are not allowed in " + place);
        }
        return this;
    }

    record And(List<Filter> parts) implements Filter {
        /** The parts that the client wrote. Those after an {@link Expr} are derived from it, and only for indexes. */
        List<Filter> written() {
            return !parts.isEmpty() && parts.get(0) instanceof Expr ? parts.subList(0, 1) : parts;
        }

        @Override
        public boolean matches(Object root) {
            for (Filter part : parts) {
                if (!part.matches(root)) {
                    return false;
                }
            }
            return true;
        }
    }

    record Or(Alternatives parts) implements Filter {
        public Or(List<Filter> parts) {
            this(new Alternatives(parts));
        }

        @Override
        public boolean matches(Object root) {
            return parts.anyMatches(root);
        }
    }

    record Not(Filter part) implements Filter {
        @Override
        public boolean matches(Object root) {
            return !part.matches(root);
        }
    }

    /** {@code $expr}, with the variables of its command. */
    record Expr(Object source, Expression expression) implements Filter {
        @Override
        public boolean matches(Object root) {
            return Values.isTrue(expression.evaluate((Document) root));
        }
    }

    /**
     * A field is at least, or at most, the bound in the order of all types. This only narrows the search in SQL; an
     * {@link Expr} next to it decides.
     */
    record Beyond(Path path, boolean greater, Object bound) implements Filter {
        @Override
        public boolean matches(Object root) {
            return true;
        }
    }

    /** {@code $jsonSchema}, or another test of a whole document that has no translation to SQL. */
    record Conforms(Predicate<Object> schema) implements Filter {
        @Override
        public boolean matches(Object root) {
            return schema.test(root instanceof Document document ? Metadata.strip(document) : root);
        }
    }

    /** A search that only PostgreSQL can evaluate. In memory, it tests the {@link Metadata} of a document. */
    sealed interface Ranked extends Filter {}

    /** {@code $text}. */
    record Text(TextSearch search) implements Ranked {
        @Override
        public boolean matches(Object root) {
            return Metadata.TEXT_SCORE.of(root).doubleValue() > 0;
        }
    }

    /** {@code $near} and {@code $nearSphere}. */
    record Near(Path path, Proximity proximity) implements Ranked {
        @Override
        public boolean matches(Object root) {
            double distance = Metadata.DISTANCE.of(root).doubleValue();
            return distance >= proximity.min() && distance <= proximity.max();
        }
    }

    /** {@code $geoWithin} and {@code $geoIntersects}. */
    record Within(Path path, Region region) implements Leaf {
        @Override
        public Leaf at(Path other) {
            return new Within(other, region);
        }

        @Override
        public boolean accepts(Object value) {
            return region.contains(value);
        }
    }

    /** A condition on one field. */
    sealed interface Leaf extends Filter {
        Path path();

        boolean accepts(Object value);

        /** The same condition on another field. */
        Leaf at(Path other);

        /** Whether it is enough that an element of an array is accepted. */
        default boolean appliesToElements() {
            return true;
        }

        @Override
        default boolean matches(Object root) {
            return path().anyValue(
                            root,
                            appliesToElements() ? Path.Yield.VALUES_AND_ELEMENTS : Path.Yield.VALUES,
                            this::accepts);
        }
    }

    /** {@code $eq} and {@code $in}. The set is ordered by {@link Values#compare}. */
    record In(Path path, Set<Object> values) implements Leaf {
        @Override
        public Leaf at(Path other) {
            return new In(other, values);
        }

        @Override
        public boolean accepts(Object value) {
            return values.contains(value);
        }
    }

    /** {@code $gt}, {@code $gte}, {@code $lt} and {@code $lte}. They compare only values of the same rank. */
    record Range(Path path, boolean greater, boolean inclusive, Object bound) implements Leaf {
        @Override
        public Leaf at(Path other) {
            return new Range(other, greater, inclusive, bound);
        }

        @Override
        public boolean accepts(Object value) {
            Rank rank = Values.rank(bound);
            if ((Values.rank(value) != rank && rank != Rank.MIN_KEY && rank != Rank.MAX_KEY)
                    || (Values.isNaN(value) != Values.isNaN(bound) && rank == Rank.NUMBER)) {
                return false;
            }
            int order = Values.compare(value, bound);
            return order == 0 ? inclusive : order > 0 == greater;
        }
    }

    /**
     * One value is within both bounds. This only narrows the search in SQL; a condition next to it decides.
     *
     * @param inField whether the bounds apply to a field of the element, which can be an array again
     */
    record Between(Path path, Range low, Range high, boolean inField) implements Leaf {
        @Override
        public Leaf at(Path other) {
            return new Between(other, low, high, inField);
        }

        @Override
        public boolean accepts(Object value) {
            return true;
        }
    }

    record Exists(Path path) implements Leaf {
        @Override
        public Leaf at(Path other) {
            return new Exists(other);
        }

        @Override
        public boolean accepts(Object value) {
            return !Values.isMissing(value);
        }
    }

    record Matches(Path path, Regex regex) implements Leaf {
        @Override
        public Leaf at(Path other) {
            return new Matches(other, regex);
        }

        @Override
        public boolean accepts(Object value) {
            return regex.accepts(value);
        }
    }

    /** {@code $elemMatch}. The filter for an element has paths relative to it. */
    record ElemMatch(Path path, Filter element, boolean onlyDocuments) implements Leaf {
        @Override
        public Leaf at(Path other) {
            return new ElemMatch(other, element, onlyDocuments);
        }

        @Override
        public boolean accepts(Object value) {
            return value instanceof List<?> list && list.stream().anyMatch(this::acceptsElement);
        }

        boolean acceptsElement(Object value) {
            if (onlyDocuments && value instanceof List<?> list) {
                Document numbered = new Document();
                list.forEach(item -> numbered.put(Integer.toString(numbered.size()), item));
                return element.matches(numbered);
            }
            return (!onlyDocuments || value instanceof Document) && element.matches(value);
        }

        @Override
        public boolean appliesToElements() {
            return false;
        }
    }

    /** A comparison with strings by the rules of a {@link Collation}. */
    record Collated(Leaf original, Collation collation, Predicate<Object> test) implements Leaf {
        @Override
        public Leaf at(Path other) {
            return new Collated(original.at(other), collation, test);
        }

        @Override
        public Path path() {
            return original.path();
        }

        @Override
        public boolean accepts(Object value) {
            return test.test(value);
        }
    }

    /** An operator that has no translation to SQL. */
    record Other(Path path, boolean appliesToElements, Predicate<Object> test) implements Leaf {
        @Override
        public Leaf at(Path other) {
            return new Other(other, appliesToElements, test);
        }

        @Override
        public boolean accepts(Object value) {
            return test.test(value);
        }
    }
}
