package org.pgraft.fauxdb.query;

import de.bwaldvogel.mongo.bson.Document;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Numbers;
import org.pgraft.fauxdb.bson.Values;

/** The update operator {@code $push}. */
final class Push {
    private static final Set<String> CLAUSES = Set.of("$each", "$position", "$sort", "$slice");

    private Push() {}

    /** Adds to the list, and returns the new array. */
    static List<Object> apply(List<Object> list, Object operand) {
        if (!(operand instanceof Document clauses && clauses.containsKey("$each"))) {
            list.add(operand);
            return list;
        }
        for (String name : clauses.keySet()) {
            if (!CLAUSES.contains(name)) {
                throw Code.BadValue.error("Unrecognized clause in $push: " + name);
            }
        }
        if (!(clauses.get("$each") instanceof List<?> added)) {
            throw Code.BadValue.error("The argument to $each in $push must be an array but it was of type: "
                    + Values.type(clauses.get("$each")));
        }
        int position = bounded(clauses, "$position", list.size());
        list.addAll(position < 0 ? list.size() + position : position, added);
        if (clauses.containsKey("$sort")) {
            list.sort(order(clauses.get("$sort")));
        }
        int slice = bounded(clauses, "$slice", list.size());
        (slice < 0 ? list.subList(0, list.size() + slice) : list.subList(slice, list.size())).clear();
        return list;
    }

    /** The number in a clause, limited to the range from -size to size. The default is size. */
    private static int bounded(Document clauses, String name, int size) {
        Long number = Numbers.exact(clauses.getOrDefault(name, size));
        if (number == null) {
            throw Code.BadValue.error("The value for " + name + " must be an integer value but was given type: "
                    + Values.type(clauses.get(name)));
        }
        return Math.clamp(number, -size, size);
    }

    /** Unlike the sort of a query, this compares arrays as a whole. */
    static Comparator<Object> order(Object sort) {
        if (!(sort instanceof Document fields) || fields.isEmpty()) {
            return direction(sort);
        }
        Comparator<Object> order = (_, _) -> 0;
        for (Map.Entry<String, Object> field : fields.entrySet()) {
            Path path = Path.of(field.getKey());
            if (path.steps().contains("")) {
                throw Code.BadValue.error("The $sort field is a dotted field but has an empty part: " + path);
            }
            order = order.thenComparing(
                    element -> element instanceof Document ? path.get(element) : null, direction(field.getValue()));
        }
        return order;
    }

    private static Comparator<Object> direction(Object value) {
        if (!(value instanceof Number number) || Math.abs(number.doubleValue()) != 1) {
            throw Code.BadValue.error(
                    "The $sort is invalid: use 1/-1 to sort the whole element, or {field:1/-1} to sort embedded"
                            + " fields");
        }
        return number.doubleValue() > 0 ? Values::compare : (a, b) -> Values.compare(b, a);
    }
}
