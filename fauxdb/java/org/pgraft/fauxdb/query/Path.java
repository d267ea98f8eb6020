package org.pgraft.fauxdb.query;

import de.bwaldvogel.mongo.bson.Document;
import de.bwaldvogel.mongo.exception.MongoServerError;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.function.Predicate;
import org.pgraft.fauxdb.bson.Bson;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Values;

/** A field in dot notation. {@code fauxdb.resolve()} in SQL follows the same rules as {@link #anyValue}. */
public record Path(List<String> steps) {
    public static final Path ID = new Path(List.of("_id"));

    public static Path of(String dotted) {
        List<String> steps = List.of(dotted.split("\\.", Bson.MAX_DEPTH + 1));
        if (steps.size() > Bson.MAX_DEPTH) {
            throw Code.Overflow.error("field path has more than " + Bson.MAX_DEPTH + " parts");
        }
        return new Path(steps);
    }

    /** A path in a sort, a projection or an index, where empty parts and operators are errors. */
    public static Path strict(String dotted) {
        Path path = of(dotted);
        for (String step : path.steps) {
            if (step.isEmpty()) {
                throw new MongoServerError(15998, "FieldPath field names may not be empty strings.");
            }
            if (step.startsWith("$") && !isReferenceField(step)) {
                throw new MongoServerError(
                        16410, "FieldPath field names may not start with '$', given '" + dotted + "'");
            }
        }
        return path;
    }

    /** Whether the name is a field of a DBRef, and so not an operator. */
    public static boolean isReferenceField(String name) {
        return name.equals("$ref") || name.equals("$id") || name.equals("$db");
    }

    /** The position in an array that a step names; -1 if it is not a number. */
    static int position(String step) {
        boolean number = !step.isEmpty()
                && step.length() < 10
                && (step.length() == 1 || step.charAt(0) != '0')
                && step.chars().allMatch(c -> c >= '0' && c <= '9');
        return number ? Integer.parseInt(step) : -1;
    }

    /**
     * Which values a path yields. In all cases, it leads into each document of an array, and a missing field yields
     * MISSING.
     */
    enum Yield {
        /** The values at its end. */
        VALUES,
        /** Also the elements of an array at its end, unless the last step is a position. */
        VALUES_AND_ELEMENTS,
        /** The values at its end, and MISSING for each element on the way that is not a document. */
        SORT_VALUES
    }

    /** Whether a value that this path yields passes the test. */
    boolean anyValue(Object root, Yield what, Predicate<Object> test) {
        return steps.isEmpty() ? test.test(root) : anyValue(root, 0, what, test);
    }

    private boolean anyValue(Object value, int step, Yield what, Predicate<Object> test) {
        if (step == steps.size()) {
            return test.test(value)
                    || (what == Yield.VALUES_AND_ELEMENTS
                            && value instanceof List<?> list
                            && list.stream().anyMatch(test));
        }
        if (!(value instanceof List<?> list)) {
            return anyValue(
                    value instanceof Document document ? document.getOrMissing(steps.get(step)) : Values.MISSING,
                    step + 1,
                    what,
                    test);
        }
        int position = position(steps.get(step));
        for (int i = 0; i < list.size(); i++) {
            Object element = list.get(i);
            boolean byName = element instanceof Document
                    ? what != Yield.SORT_VALUES || position < 0
                    : what == Yield.SORT_VALUES && position < 0;
            if (byName && anyValue(element instanceof Document ? element : null, step, what, test)) {
                return true;
            }
            if (i == position
                    && (step + 1 == steps.size()
                            ? test.test(element)
                            : (element instanceof Document || element instanceof List)
                                    && anyValue(element, step + 1, what, test))) {
                return true;
            }
        }
        return false;
    }

    /** All values at this path that exist. An array counts with its elements. */
    public List<Object> values(Document document) {
        List<Object> values = new ArrayList<>();
        anyValue(document, Yield.VALUES, value -> {
            values.addAll(
                    value instanceof List<?> list
                            ? list
                            : Values.isMissing(value) ? List.of() : Collections.singletonList(value));
            return false;
        });
        return values;
    }

    /** The same, but an array also counts as a whole. */
    public List<Object> valuesAndArrays(Document document) {
        List<Object> values = new ArrayList<>();
        anyValue(document, Yield.VALUES_AND_ELEMENTS, value -> {
            values.add(value);
            return false;
        });
        values.removeIf(Values::isMissing);
        return values;
    }

    /** The single value at this path, where only a number leads into an array; otherwise {@link Values#MISSING}. */
    public Object get(Object root) {
        Object value = root;
        for (String step : steps) {
            int position = value instanceof List ? position(step) : -1;
            if (value instanceof List<?> list && position >= 0 && position < list.size()) {
                value = list.get(position);
            } else {
                value = value instanceof Document document ? document.getOrMissing(step) : Values.MISSING;
            }
        }
        return value;
    }

    public Path prefix(int length) {
        return new Path(steps.subList(0, length));
    }

    public boolean startsWith(Path other) {
        return steps.size() >= other.steps.size() && prefix(other.steps.size()).equals(other);
    }

    @Override
    public String toString() {
        return String.join(".", steps);
    }
}
