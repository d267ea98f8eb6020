package org.pgraft.fauxdb.storage;

import de.bwaldvogel.mongo.bson.ObjectId;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.bson.BsonBinary;
import org.pgraft.fauxdb.bson.Json;
import org.pgraft.fauxdb.bson.Values;
import org.pgraft.fauxdb.query.Collation;
import org.pgraft.fauxdb.query.Filter;
import org.pgraft.fauxdb.query.FilterParser;
import org.pgraft.fauxdb.query.Path;
import org.pgraft.fauxdb.query.Selection;
import org.pgraft.fauxdb.query.Sort;

/**
 * What queries have in common that differ only in their values. The filter has examples of the same types in their
 * places. Only small conjunctions of comparisons with ordinary values have a shape.
 */
record QueryShape(Filter filter, List<Sort.Key> sort, long skip, long limit, Selection selection) {
    /** For the number of operators and values, and the length of the names, together. */
    private static final int MAX_SIZE = 500;

    private static final int MAX_VALUES = 32;

    /** Null if the query has no shape. */
    static QueryShape of(Query query, Selection selection) {
        Examples examples = new Examples(false);
        query.sort().keys().forEach(key -> examples.count(key.path()));
        selection.names().forEach(name -> examples.size += name.length() + 1);
        Filter filter = examples.replace(query.filter());
        return filter == null || examples.size > MAX_SIZE || query.groups() != null
                ? null
                : new QueryShape(filter, query.sort().keys(), query.skip(), query.limit(), selection);
    }

    /** One of two queries of this shape. They share no value, and their conditions have values in opposite orders. */
    Query example(boolean second) {
        return new Query(
                second ? new Examples(true).replace(filter) : filter, new Sort(sort, Collation.SIMPLE), skip, limit);
    }

    /** The conditions with values, in the same order for all filters of a shape. */
    static List<Filter.Leaf> comparisons(Filter filter) {
        List<Filter.Leaf> found = new ArrayList<>();
        collect(filter, found);
        return found;
    }

    private static void collect(Filter filter, List<Filter.Leaf> found) {
        if (filter instanceof Filter.And and) {
            and.parts().forEach(part -> collect(part, found));
        } else if (filter instanceof Filter.Not not) {
            collect(not.part(), found);
        } else if (filter instanceof Filter.In || filter instanceof Filter.Range) {
            found.add((Filter.Leaf) filter);
        }
    }

    /** Replaces the values of one filter. */
    private static final class Examples {
        private final boolean second;
        private int size;
        private int conditions;

        Examples(boolean second) {
            this.second = second;
        }

        void count(Path path) {
            for (String step : path.steps()) {
                size += step.length() + 1;
            }
        }

        /** Null if the filter has no shape. */
        Filter replace(Filter filter) {
            if (++size > MAX_SIZE) {
                return null;
            } else if (filter instanceof Filter.And and) {
                List<Filter> parts = new ArrayList<>();
                for (Filter part : and.parts()) {
                    Filter replaced = replace(part);
                    if (replaced == null) {
                        return null;
                    }
                    parts.add(replaced);
                }
                return new Filter.And(parts);
            } else if (filter instanceof Filter.Not not) {
                Filter part = replace(not.part());
                return part == null ? null : new Filter.Not(part);
            }
            return filter instanceof Filter.Leaf leaf ? replaceValues(leaf) : null;
        }

        private Filter replaceValues(Filter.Leaf leaf) {
            count(leaf.path());
            conditions++;
            // All numbers have six digits, so that a list of strings keeps its order, too.
            int number = second ? 900_000 - conditions * MAX_VALUES : 100_000 + conditions * MAX_VALUES;
            if (leaf instanceof Filter.In in && in.values().size() <= MAX_VALUES) {
                List<Object> values = new ArrayList<>();
                for (Object value : in.values()) {
                    if (!isOrdinary(value)) {
                        return null;
                    }
                    values.add(example(value, number++));
                }
                size += values.size();
                return FilterParser.in(in.path(), values);
            } else if (leaf instanceof Filter.Range range && isOrdinary(range.bound())) {
                return new Filter.Range(
                        range.path(), range.greater(), range.inclusive(), example(range.bound(), number));
            }
            return leaf instanceof Filter.Exists ? leaf : null;
        }

        /** Whether the translation to SQL treats the value like the examples of its type. */
        private static boolean isOrdinary(Object value) {
            return switch (Values.rank(value)) {
                case NULL -> value == null;
                case BOOLEAN, OBJECT_ID -> true;
                case NUMBER -> Values.decimal((Number) value) != null;
                case STRING -> value instanceof String && FilterSql.isOrdered(value);
                case DATE -> Json.date((Instant) value) != null;
                case BINARY -> FilterSql.isOrdered(value);
                default -> false;
            };
        }

        /** Null and the booleans stay a part of the shape. */
        private static Object example(Object value, int number) {
            return switch (Values.rank(value)) {
                case NUMBER -> number;
                case STRING -> Integer.toString(number);
                case DATE -> Instant.ofEpochSecond(number);
                case OBJECT_ID -> new ObjectId(bytes(number));
                case BINARY -> new BsonBinary(bytes(number));
                default -> value;
            };
        }

        private static byte[] bytes(int number) {
            return ByteBuffer.allocate(12).putInt(number).array();
        }
    }
}
