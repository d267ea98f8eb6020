package org.pgraft.fauxdb.query;

import de.bwaldvogel.mongo.backend.UpdateOperators;
import de.bwaldvogel.mongo.backend.Utils;
import de.bwaldvogel.mongo.bson.BsonRegularExpression;
import de.bwaldvogel.mongo.bson.Document;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Fields;
import org.pgraft.fauxdb.bson.Values;
import org.pgraft.fauxdb.expression.Arithmetic;

/**
 * One update operator for one field. Operators that compare or calculate are applied here, because mongo-java-server
 * compares large numbers as doubles and lets them overflow. The library applies the others.
 */
record Modifier(String operator, Path path, Object operand, Variables variables) {
    private static final Set<String> OPERATORS = Set.of(
            "$set",
            "$setOnInsert",
            "$unset",
            "$inc",
            "$mul",
            "$min",
            "$max",
            "$rename",
            "$currentDate",
            "$push",
            "$addToSet",
            "$pop",
            "$pull",
            "$pullAll",
            "$bit");
    private static final Set<String> REMOVING = Set.of("$unset", "$pop", "$pull", "$pullAll", "$rename");
    private static final int MAX_PADDING = 1_500_000;

    static List<Modifier> parse(String operator, Object fields, Variables variables) {
        if (!OPERATORS.contains(operator)) {
            throw Code.FailedToParse.error("Unknown modifier: " + operator
                    + ". Expected a valid update modifier or pipeline-style update specified as an array");
        }
        if (!(fields instanceof Document document)) {
            throw Code.FailedToParse.error("Modifiers operate on fields but we found type " + Values.type(fields)
                    + " instead, for " + operator);
        }
        List<Modifier> modifiers = new ArrayList<>();
        document.forEach((name, operand) -> {
            if ((operator.equals("$inc") || operator.equals("$mul")) && !(operand instanceof Number)) {
                throw Code.TypeMismatch.error("Cannot " + (operator.equals("$inc") ? "increment" : "multiply")
                        + " with non-numeric argument: " + new Document(name, operand).toString(true));
            }
            if (operator.equals("$rename")
                    && (!(operand instanceof String to) || (name + "." + to).matches("(?s).*\\.\\$(\\[.*|\\..*)?"))) {
                throw Code.BadValue.error("$rename needs two field names without positional operators: " + name);
            }
            if (operator.equals("$push") && operand instanceof Document options && options.containsKey("$sort")) {
                variables.collation().refuse("$sort in $push");
            }
            Modifier modifier = new Modifier(operator, path(name), operand, variables);
            modifier.checkOperand();
            modifiers.add(modifier);
        });
        return modifiers;
    }

    /** An invalid operand fails also if no document matches. */
    private void checkOperand() {
        switch (operator) {
            case "$push" -> Push.apply(new ArrayList<>(), operand);
            case "$addToSet" -> addedElements(operand);
            case "$pull" -> without(new ArrayList<>(), pulled());
            case "$pullAll" -> without(new ArrayList<>(), pulledAll());
            case "$currentDate" -> UpdateOperators.apply(new Document(), operator, "field", operand);
            case "$pop" -> {
                if (!Values.equal(operand, 1) && !Values.equal(operand, -1)) {
                    Object found = operand instanceof String text ? '"' + text + '"' : operand;
                    throw Code.FailedToParse.error(
                            operand instanceof Number
                                    ? "$pop expects 1 or -1, found: " + found
                                    : "Expected a number in: " + path + ": " + found);
                }
            }
            case "$bit" -> {
                Document steps = Fields.of(operator, operand)
                        .allow(Set.of("and", "or", "xor"))
                        .document();
                if (steps.isEmpty() || !steps.values().stream().allMatch(Modifier::isInteger)) {
                    throw Code.BadValue.error("$bit needs and, or or xor with an int or a long for the field " + path);
                }
            }
            default -> {}
        }
    }

    static Path path(String name) {
        Path path = Path.of(name);
        if (path.steps().contains("")) {
            throw Code.EmptyFieldName.error(
                    "The update path '" + name + "' contains an empty field name, which is not allowed.");
        }
        return path;
    }

    /** The field that gets a value. */
    Path destination() {
        return operator.equals("$rename") ? path((String) operand) : path;
    }

    /** Changes the document at a path without positional operators. */
    void apply(Document document, Path target) {
        Object old = target.get(document);
        if (Values.isMissing(old)) {
            if (!operator.equals("$unset")) {
                checkViable(document, target);
            }
            if (REMOVING.contains(operator)) {
                return;
            }
        }
        // Later changes must not reach the operand.
        Object value = new Document("", operand).cloneDeeply().get("");
        switch (operator) {
            case "$set", "$setOnInsert" -> set(document, target, value);
            case "$min", "$max" -> {
                if (Values.isMissing(old)
                        || Integer.signum(variables.collation().compare(value, old))
                                == (operator.equals("$min") ? -1 : 1)) {
                    set(document, target, value);
                }
            }
            case "$addToSet" -> set(document, target, addToSet(array(old, target), value));
            case "$pull" -> set(document, target, without(array(old, target), pulled()));
            case "$pullAll" -> set(document, target, without(array(old, target), pulledAll()));
            case "$bit" -> set(document, target, bit(old));
            case "$rename" -> {
                Path destination = destination();
                for (Path end : List.of(target, destination)) {
                    for (int length = 1; length < end.steps().size(); length++) {
                        if (end.prefix(length).get(document) instanceof List) {
                            throw Code.BadValue.error("$rename cannot move an array element: '" + end + "'");
                        }
                    }
                }
                checkViable(document, destination);
                Utils.removeSubdocumentValue(document, target.toString());
                set(document, destination, old);
            }
            case "$inc", "$mul" ->
                set(
                        document,
                        target,
                        Values.isMissing(old) && operator.equals("$inc")
                                ? value
                                : calculate(Values.isMissing(old) ? 0 : old, target));
            case "$push" -> set(document, target, Push.apply(array(old, target), value));
            case "$pop" -> {
                // The library has another error for a field that is not an array.
                array(old, target);
                UpdateOperators.apply(document, operator, target.toString(), value);
            }
            default -> UpdateOperators.apply(document, operator, target.toString(), value);
        }
    }

    private Object calculate(Object old, Path target) {
        if (!(old instanceof Number)) {
            throw Code.TypeMismatch.error("Cannot apply " + operator + " to a value of non-numeric type. The field '"
                    + target + "' has the type " + Values.type(old));
        }
        Object result = operator.equals("$inc") ? Arithmetic.sum(old, operand) : Arithmetic.multiply(old, operand);
        if (isInteger(old) && isInteger(operand) && !isInteger(result)) {
            throw Code.BadValue.error("Failed to apply " + operator + " to the field '" + target
                    + "': the result is too large for a long");
        }
        // As in MongoDB, an equal value of the same type is no change: 0.0 does not become -0.0.
        return result.getClass() == old.getClass() && Values.equal(result, old) ? old : result;
    }

    private static boolean isInteger(Object value) {
        return value instanceof Integer || value instanceof Long;
    }

    static void set(Document document, Path path, Object value) {
        Utils.changeSubdocumentValue(document, path.toString(), value);
    }

    static void checkViable(Document document, Path path) {
        for (int length = 1; length < path.steps().size(); length++) {
            Object parent = path.prefix(length).get(document);
            int position = Path.position(path.steps().get(length));
            if (parent instanceof List ? position < 0 : !Values.isMissing(parent) && !(parent instanceof Document)) {
                throw Code.PathNotViable.error(
                        "Cannot create field '" + path.steps().get(length) + "' in element "
                                + new Document(path.steps().get(length - 1), parent).toString(true));
            }
            if (parent instanceof List<?> list && position > list.size() + MAX_PADDING) {
                throw Code.BadValue.error("can't backfill more than " + MAX_PADDING + " elements");
            }
        }
    }

    private List<Object> array(Object old, Path target) {
        if (!Values.isMissing(old) && !(old instanceof List)) {
            throw (operator.equals("$pop") ? Code.TypeMismatch : Code.BadValue)
                    .error("Cannot apply " + operator + " to non-array field. The field '" + target
                            + "' must be an array but is of type " + Values.type(old));
        }
        return old instanceof List<?> list ? new ArrayList<>(list) : new ArrayList<>();
    }

    private List<Object> addToSet(List<Object> list, Object value) {
        Set<Object> present = new TreeSet<>(variables.collation());
        present.addAll(list);
        for (Object element : addedElements(value)) {
            if (present.add(element)) {
                list.add(element);
            }
        }
        return list;
    }

    private List<Object> addedElements(Object value) {
        return value instanceof Document document && document.containsKey("$each")
                ? Fields.of(operator, value).allow(Set.of("$each")).list("$each")
                : Collections.singletonList(value);
    }

    private Predicate<Object> pulledAll() {
        List<Object> values = new Fields(operator, new Document("values", operand)).list("values");
        return ((Filter.Leaf) variables.collation().apply(FilterParser.in(path, values)))::accepts;
    }

    private Predicate<Object> pulled() {
        Filter.ElemMatch match = FilterParser.elements(operand, variables);
        if (match.onlyDocuments() || !(operand instanceof Document || operand instanceof BsonRegularExpression)) {
            return element -> !(match.onlyDocuments() && element instanceof List) && match.acceptsElement(element);
        }
        // Unlike in $elemMatch, operators look into an element that is an array.
        Filter filter = FilterParser.parse(new Document("element", operand), variables);
        return element -> filter.matches(new Document("element", element));
    }

    private static List<Object> without(List<Object> list, Predicate<Object> removed) {
        list.removeIf(removed);
        return list;
    }

    private Object bit(Object old) {
        Object result = Values.isMissing(old) ? Integer.valueOf(0) : old;
        for (Map.Entry<String, Object> step : ((Document) operand).entrySet()) {
            if (!isInteger(result)) {
                throw Code.BadValue.error("$bit needs integers");
            }
            long a = ((Number) result).longValue();
            long b = ((Number) step.getValue()).longValue();
            long bits = step.getKey().equals("and") ? a & b : step.getKey().equals("or") ? a | b : a ^ b;
            result = result instanceof Integer && step.getValue() instanceof Integer
                    ? (Object) (int) bits
                    : (Object) bits;
        }
        return result;
    }
}
