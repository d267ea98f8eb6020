package org.pgraft.fauxdb.query;

import de.bwaldvogel.mongo.bson.Document;
import de.bwaldvogel.mongo.exception.MongoServerError;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiFunction;
import java.util.function.UnaryOperator;
import org.pgraft.fauxdb.bson.Numbers;
import org.pgraft.fauxdb.bson.Values;
import org.pgraft.fauxdb.expression.Operators;

/**
 * Keeps, removes or computes fields: the projection of {@code find}, and the stages {@code $project}, {@code $set} and
 * {@code $unset}. The input is not changed, but the result shares parts with it. Immutable after parsing.
 */
public final class Projection implements UnaryOperator<Document> {
    /** What happens to a field. Exactly one of the members is in use; a rule with none keeps or removes the field. */
    private static final class Rule {
        final Map<String, Rule> children = new LinkedHashMap<>();
        /** Computes a value from the root document and the old value. */
        BiFunction<Document, Object, Object> change;

        Expression expression;

        boolean computes() {
            return expression != null || children.values().stream().anyMatch(Rule::computes);
        }
    }

    private final Rule root = new Rule();
    private final Variables variables;
    private final Filter filter;
    /** Whether fields without a rule are removed; null until a rule decides it. */
    private Boolean inclusion;

    private boolean withoutId;
    private boolean matchesElements;

    /** The path before {@code .$}; null without one. */
    private Path positional;

    private Projection(Variables variables, Filter filter) {
        this.variables = variables;
        this.filter = filter;
    }

    /** @param filter the filter of {@code find}, for the positional operator; null in a pipeline */
    public static Projection parse(Document specification, Filter filter, Variables variables) {
        Projection projection = new Projection(variables, filter);
        specification.forEach(projection::add);
        boolean onlyId = specification.containsKey("_id") && !projection.withoutId;
        projection.inclusion =
                projection.inclusion != null ? projection.inclusion : onlyId || projection.matchesElements;
        if (projection.inclusion != projection.withoutId) {
            projection.root.children.putIfAbsent("_id", new Rule());
        }
        return projection;
    }

    /** The stage {@code $addFields}. */
    public static Projection adding(Document specification, Variables variables) {
        Projection projection = new Projection(variables, null);
        projection.inclusion = false;
        specification.forEach(projection::addComputed);
        return projection;
    }

    private void addComputed(String name, Object value) {
        if (value instanceof Document nested && !nested.isEmpty() && !FilterParser.isOperators(nested)) {
            nested.forEach((child, content) -> addComputed(name + "." + child, content));
        } else {
            rule(name).expression = Expression.parse(value, variables);
        }
    }

    private void add(String name, Object value) {
        if (filter != null && name.endsWith(".$")) {
            if (positional != null) {
                throw new MongoServerError(31276, "Cannot specify more than one positional projection per query.");
            }
            positional = Path.strict(name.substring(0, name.length() - 2));
            decide(name, true);
            rule(positional.toString());
        } else if (value instanceof Number || value instanceof Boolean) {
            if (name.equals("_id")) {
                withoutId = !Values.isTrue(value);
            } else {
                decide(name, Values.isTrue(value));
                rule(name);
            }
        } else if (value instanceof Document nested && !FilterParser.isOperators(nested)) {
            if (nested.isEmpty()) {
                throw new MongoServerError(
                        51270, "An empty sub-projection is not a valid value. Found empty object at path " + name);
            }
            nested.forEach((child, content) -> add(name + "." + child, content));
        } else if (filter != null && value instanceof Document operator && operator.containsKey("$elemMatch")) {
            Filter.ElemMatch match = FilterParser.elements(operator.get("$elemMatch"), variables);
            matchesElements = true;
            rule(name).change = (document, old) -> {
                List<?> first = old instanceof List<?> list
                        ? list.stream().filter(match::acceptsElement).limit(1).toList()
                        : List.of();
                return first.isEmpty() ? Values.MISSING : first;
            };
        } else if (filter != null && value instanceof Document operator && isSlice(operator.get("$slice"))) {
            rule(name).change =
                    (document, old) -> old instanceof List<?> list ? slice(list, operator.get("$slice")) : old;
        } else if (filter != null && value instanceof Document operator && operator.containsKey("$meta")) {
            // In a find, this adds a field and removes none.
            rule(name).expression = Expression.parse(value, variables);
        } else {
            decide(name, true);
            rule(name).expression = Expression.parse(value, variables);
        }
    }

    private Object matched(Document document, Path array, List<?> elements) {
        int position = Positions.matched(filter, document, array);
        if (position < 0 || position >= elements.size()) {
            throw new MongoServerError(51246, "positional operator '.$' couldn't find a matching element in the array");
        }
        return elements.get(position);
    }

    /** As in MongoDB, other operands belong to the expression with this name. */
    private static boolean isSlice(Object operand) {
        return operand instanceof Number
                || (operand instanceof List<?> pair
                        && pair.size() == 2
                        && pair.stream().allMatch(Number.class::isInstance)
                        && Numbers.lenient((Number) pair.get(1)) > 0);
    }

    private static List<?> slice(List<?> list, Object operand) {
        if (!(operand instanceof List<?> pair)) {
            long count = Math.max(Integer.MIN_VALUE, Numbers.lenient((Number) operand));
            return Operators.slice(list, Math.min(count, 0), Math.abs(count));
        }
        return Operators.slice(list, Numbers.lenient((Number) pair.get(0)), Numbers.lenient((Number) pair.get(1)));
    }

    private void decide(String name, boolean included) {
        if (inclusion != null && inclusion != included) {
            throw new MongoServerError(
                    included ? 31253 : 31254,
                    "Cannot do " + (included ? "inclusion" : "exclusion") + " on field " + name + " in "
                            + (included ? "exclusion" : "inclusion") + " projection");
        }
        inclusion = included;
    }

    private Rule rule(String name) {
        List<String> steps = Path.strict(name).steps();
        Rule rule = root;
        for (int i = 0; i < steps.size(); i++) {
            Rule existing = rule.children.get(steps.get(i));
            if (existing != null && (i == steps.size() - 1 || existing.children.isEmpty())) {
                throw new MongoServerError(i == steps.size() - 1 ? 31250 : 31249, "Path collision at " + name);
            }
            rule = rule.children.computeIfAbsent(steps.get(i), step -> new Rule());
        }
        return rule;
    }

    public Selection selection() {
        if (positional != null || root.computes()) {
            return Selection.ALL;
        }
        Set<String> names = new HashSet<>(root.children.keySet());
        if (inclusion) {
            names.add("_id");
        } else {
            names.removeIf(name -> name.equals("_id")
                    || root.children.get(name).change != null
                    || !root.children.get(name).children.isEmpty());
        }
        return new Selection(names, inclusion);
    }

    @Override
    public Document apply(Document document) {
        Document result = apply(root, document, document);
        return positional == null ? result : (Document) keepMatched(result, 0, document);
    }

    /** Reduces the first array on the positional path to the element that the filter has matched. */
    private Object keepMatched(Object value, int step, Document whole) {
        if (value instanceof List<?> list) {
            return Collections.singletonList(matched(whole, positional, list));
        } else if (step < positional.steps().size() && value instanceof Document document) {
            Document copy = new Document(document);
            String name = positional.steps().get(step);
            if (copy.containsKey(name)) {
                copy.put(name, keepMatched(copy.get(name), step + 1, whole));
            }
            return copy;
        }
        return value;
    }

    /** Null if the value is computed or removed. A rule below the top level applies to each element of an array. */
    Origins.Origin origin(Path path) {
        List<String> steps = path.steps();
        Rule rule = root;
        for (int i = 0; i < steps.size(); i++) {
            rule = rule.children.get(steps.get(i));
            if (rule != null && rule.expression != null) {
                Origins.Origin origin = rule.expression.origin(steps.subList(i + 1, steps.size()));
                return origin == null || i == 0 ? origin : new Origins.Origin(origin.path(), false);
            } else if (rule == null || rule.children.isEmpty()) {
                boolean kept = inclusion ? rule != null && rule.change == null : rule == null;
                return kept ? new Origins.Origin(path, i == 0) : null;
            }
        }
        return null;
    }

    private Document apply(Rule rules, Document source, Document whole) {
        Document result = new Document();
        source.forEach((name, old) -> {
            Rule rule = rules.children.get(name);
            if (rule == null) {
                result.put(name, inclusion ? Values.MISSING : old);
            } else if (rule.change != null) {
                result.put(name, rule.change.apply(whole, old));
            } else if (!rule.children.isEmpty()) {
                result.put(name, descend(rule, old, whole));
            } else if (rule.expression == null ? inclusion : !inclusion || name.equals("_id")) {
                // A computed field keeps this place.
                result.put(name, old);
            }
        });
        rules.children.forEach((name, rule) -> {
            if (rule.expression != null) {
                result.put(name, rule.expression.evaluate(whole));
            } else if (!source.containsKey(name) && rule.computes()) {
                result.put(name, apply(rule, new Document(), whole));
            }
        });
        result.values().removeIf(Values::isMissing);
        return result;
    }

    private Object descend(Rule rule, Object value, Document whole) {
        if (value instanceof List<?> list) {
            List<Object> elements = new ArrayList<>();
            list.forEach(element -> elements.add(descend(rule, element, whole)));
            elements.removeIf(Values::isMissing);
            return elements;
        }
        if (value instanceof Document || rule.computes()) {
            return apply(rule, value instanceof Document document ? document : new Document(), whole);
        }
        return inclusion ? Values.MISSING : value;
    }
}
