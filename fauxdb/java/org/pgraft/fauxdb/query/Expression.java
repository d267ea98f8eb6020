package org.pgraft.fauxdb.query;

import de.bwaldvogel.mongo.bson.Document;
import de.bwaldvogel.mongo.exception.MongoServerError;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Fields;
import org.pgraft.fauxdb.bson.Values;
import org.pgraft.fauxdb.cancel.Cancellation;
import org.pgraft.fauxdb.expression.Operators;

/**
 * An aggregation expression. This class evaluates paths, variables and the operators that control evaluation. All other
 * operators are in {@link Operators} and receive finished values. So a stored value is never read as an expression.
 * Immutable.
 */
public final class Expression {
    private interface Node {
        Object evaluate(Document root, Variables variables);
    }

    /** MongoDB does not evaluate the arguments of these operators that follow a null, so their errors do not count. */
    private static final Set<String> STOP_AT_NULL = Set.of(
            "$add",
            "$multiply",
            "$concat",
            "$concatArrays",
            "$setUnion",
            "$setIntersection",
            "$dateDiff",
            "$indexOfBytes",
            "$indexOfCP",
            "$slice",
            "$trim",
            "$ltrim",
            "$rtrim");

    private final Object source;
    private final Node node;
    private final Variables variables;

    private Expression(Object source, Variables variables) {
        this.source = source;
        node = node(source, variables);
        this.variables = variables;
    }

    /** Parses an expression. Unknown operators and variables fail here. */
    public static Expression parse(Object source, Variables variables) {
        variables.collation().checkExpression(source);
        return new Expression(source, variables);
    }

    /** The value for a document; may be {@link Values#MISSING}. It can share parts with the document. */
    public Object evaluate(Document document) {
        Cancellation.check();
        return node.evaluate(document, variables);
    }

    /** The path of an expression such as {@code '$a.b'}; null for other expressions. */
    public static Path field(Object source) {
        return source instanceof String name && name.matches("\\$[^$]+") ? Path.of(name.substring(1)) : null;
    }

    /** See {@link Origins#in}. */
    Origins.Origin origin(List<String> steps) {
        return Origins.in(source, steps);
    }

    /** The top-level fields that an expression reads; null if it can read all, or is random. Empty for a constant. */
    static Set<String> fields(Object source) {
        Set<String> fields = new HashSet<>();
        return collectFields(source, fields) ? fields : null;
    }

    private static boolean collectFields(Object source, Set<String> fields) {
        if (source instanceof String text && text.startsWith("$")) {
            String first = text.substring(1).split("\\.", 2)[0];
            if (!first.startsWith("$")) {
                fields.add(first);
            }
            return !first.equals("$ROOT") && !first.equals("$CURRENT");
        } else if (source instanceof Document call && !call.containsKey("$literal")) {
            return Collections.disjoint(call.keySet(), Set.of("$rand", "$meta", "$getField"))
                    && call.values().stream().allMatch(operand -> collectFields(operand, fields));
        }
        return !(source instanceof List<?> list) || list.stream().allMatch(element -> collectFields(element, fields));
    }

    /** @param scope the variables that exist here; their values are not used */
    private static Node node(Object source, Variables scope) {
        if (source instanceof String text && text.startsWith("$")) {
            return reference(text, scope);
        }
        if (source instanceof List<?> list) {
            List<Node> elements = nodes(list, scope);
            return (root, variables) -> map(elements, element -> orNull(element.evaluate(root, variables)));
        }
        if (FilterParser.isOperators(source)) {
            Document call = (Document) source;
            if (call.size() > 1) {
                throw new MongoServerError(
                        15983, "An object representing an expression must have exactly one field: " + call.keySet());
            }
            String name = call.keySet().iterator().next();
            return operator(name, call.get(name), scope);
        }
        if (source instanceof Document document) {
            Map<String, Node> fields = new LinkedHashMap<>();
            document.forEach((name, value) -> fields.put(name, node(value, scope)));
            return (root, variables) -> {
                Document result = new Document();
                fields.forEach((name, field) -> result.put(name, field.evaluate(root, variables)));
                result.values().removeIf(Values::isMissing);
                return result;
            };
        }
        return (root, variables) -> source;
    }

    private static List<Node> nodes(Object operand, Variables scope) {
        return map(
                operand instanceof List<?> list ? list : Collections.singletonList(operand),
                source -> node(source, scope));
    }

    private static <T, R> List<R> map(List<? extends T> list, Function<T, R> function) {
        return list.stream().map(function).collect(Collectors.toCollection(ArrayList::new));
    }

    private static Object orNull(Object value) {
        return Values.isMissing(value) ? null : value;
    }

    /** The variable of a reference such as {@code $a.b} or {@code $$v.b}, and then the names of its fields. */
    static List<String> steps(String reference) {
        return Path.strict(reference.startsWith("$$") ? reference.substring(2) : "ROOT." + reference.substring(1))
                .steps();
    }

    static boolean isRoot(String variable) {
        return variable.equals("ROOT") || variable.equals("CURRENT");
    }

    private static Node reference(String text, Variables scope) {
        List<String> steps = steps(text);
        String name = steps.get(0);
        if (isRoot(name)) {
            return (root, variables) -> steps.size() == 1 ? Metadata.strip(root) : follow(root, steps, 1);
        }
        scope.get(name);
        return (root, variables) -> follow(variables.get(name), steps, 1);
    }

    private static Object follow(Object value, List<String> steps, int step) {
        if (step == steps.size()) {
            return value;
        }
        if (value instanceof List<?> list) {
            List<Object> values =
                    map(list, element -> element instanceof Document ? follow(element, steps, step) : Values.MISSING);
            values.removeIf(Values::isMissing);
            return values;
        }
        return value instanceof Document document
                ? follow(document.getOrMissing(steps.get(step)), steps, step + 1)
                : Values.MISSING;
    }

    private static Node operator(String name, Object operand, Variables scope) {
        return switch (name) {
            case "$literal" -> (root, variables) -> operand;
            case "$and", "$or" -> {
                List<Node> parts = nodes(operand, scope);
                boolean decisive = name.equals("$or");
                yield (root, variables) ->
                        parts.stream().anyMatch(part -> Values.isTrue(part.evaluate(root, variables)) == decisive)
                                == decisive;
            }
            case "$meta" -> {
                Metadata metadata = Metadata.parse(operand);
                yield (root, variables) -> metadata.of(root);
            }
            case "$ifNull" -> ifNull(nodes(operand, scope));
            case "$cond" -> cond(operand, scope);
            case "$switch" -> branches(Fields.of(name, operand).allow(Set.of("branches", "default")), scope);
            case "$let" -> let(Fields.of(name, operand).allow(Set.of("vars", "in")), scope);
            case "$map", "$filter", "$reduce" -> loop(Fields.of(name, operand), scope);
            case "$getField" -> {
                boolean shortForm = !(operand instanceof Document) || FilterParser.isOperators(operand);
                yield call(name, shortForm ? new Document("field", operand).append("input", "$$ROOT") : operand, scope);
            }
            case "$sortArray" -> sortArray(Fields.of(name, operand).allow(Set.of("input", "sortBy")), scope);
            default -> call(name, operand, scope);
        };
    }

    private static Node ifNull(List<Node> choices) {
        if (choices.size() < 2) {
            throw new MongoServerError(1257300, "$ifNull needs at least two arguments");
        }
        return (root, variables) -> {
            Object value = null;
            for (int i = 0; i < choices.size() && Values.rank(value) == Values.Rank.NULL; i++) {
                value = choices.get(i).evaluate(root, variables);
            }
            return value;
        };
    }

    private static Node cond(Object operand, Variables scope) {
        Fields named =
                operand instanceof Document ? Fields.of("$cond", operand).allow(Set.of("if", "then", "else")) : null;
        List<Node> parts = nodes(
                named == null
                        ? operand
                        : Arrays.asList(named.required("if"), named.required("then"), named.required("else")),
                scope);
        checkCount("$cond", parts.size(), 3, 3);
        return (root, variables) -> parts.get(Values.isTrue(parts.get(0).evaluate(root, variables)) ? 1 : 2)
                .evaluate(root, variables);
    }

    private static Node branches(Fields fields, Variables scope) {
        List<Node> cases = map(
                fields.documents("branches"), branch -> node(new Fields("$switch", branch).required("case"), scope));
        List<Node> results = map(
                fields.documents("branches"), branch -> node(new Fields("$switch", branch).required("then"), scope));
        Node otherwise = fields.document().containsKey("default")
                ? node(fields.get("default"), scope)
                : (root, variables) -> {
                    throw new MongoServerError(
                            40066,
                            "$switch could not find a matching branch for an input, and no default was specified.");
                };
        return (root, variables) -> {
            for (int i = 0; i < cases.size(); i++) {
                if (Values.isTrue(cases.get(i).evaluate(root, variables))) {
                    return results.get(i).evaluate(root, variables);
                }
            }
            return otherwise.evaluate(root, variables);
        };
    }

    private static Node let(Fields fields, Variables scope) {
        List<String> names = List.copyOf(fields.document("vars").keySet());
        List<Node> values = map(names, name -> node(fields.document("vars").get(name), scope));
        Variables inner = scope;
        for (String name : names) {
            inner = inner.with(name, null);
        }
        Node body = node(fields.required("in"), inner);
        return (root, variables) -> {
            Variables all = variables;
            for (int i = 0; i < names.size(); i++) {
                all = all.with(names.get(i), values.get(i).evaluate(root, variables));
            }
            return body.evaluate(root, all);
        };
    }

    private static Node loop(Fields fields, Variables scope) {
        boolean reduce = fields.context().equals("$reduce");
        boolean filter = fields.context().equals("$filter");
        fields.allow(Set.of("input", reduce ? "initialValue" : "as", filter ? "cond" : "in"));
        String name = fields.string("as", "this");
        Node input = node(fields.required("input"), scope);
        Node initial = node(reduce ? fields.required("initialValue") : null, scope);
        Node body = node(
                fields.required(filter ? "cond" : "in"), (reduce ? scope.with("value", null) : scope).with(name, null));
        return (root, variables) -> {
            Object array = input.evaluate(root, variables);
            if (Values.rank(array) == Values.Rank.NULL) {
                return null;
            }
            Object value = initial.evaluate(root, variables);
            List<Object> results = new ArrayList<>();
            for (Object element : Operators.array(fields.context(), array)) {
                Cancellation.check();
                value = body.evaluate(root, (reduce ? variables.with("value", value) : variables).with(name, element));
                if (!reduce && (!filter || Values.isTrue(value))) {
                    results.add(filter ? element : orNull(value));
                }
            }
            return reduce ? value : results;
        };
    }

    private static Node call(String name, Object operand, Variables scope) {
        Operators.Operator operator = Operators.find(name);
        if (!operator.names().isEmpty()) {
            return callWithNames(operator, Fields.of(name, operand).allow(operator.names()), scope);
        }
        List<Node> arguments = nodes(operand, scope);
        checkCount(name, arguments.size(), operator.fewest(), operator.most());
        boolean lazy = STOP_AT_NULL.contains(name);
        int fewest = name.equals("$slice") ? 2 : 1;
        return (root, variables) -> {
            List<Object> values = new ArrayList<>();
            for (Node argument : arguments) {
                values.add(argument.evaluate(root, variables));
                if (lazy
                        && values.size() >= fewest
                        && values.subList(values.size() - fewest, values.size()).stream()
                                .anyMatch(value -> Values.rank(value) == Values.Rank.NULL)) {
                    break;
                }
            }
            return operator.function().apply(values);
        };
    }

    private static Node callWithNames(Operators.Operator operator, Fields given, Variables scope) {
        for (String name : operator.required()) {
            if (!given.document().containsKey(name)) {
                throw Code.FailedToParse.error("Missing '" + name + "' parameter to " + given.context());
            }
        }
        Map<String, Node> arguments = new LinkedHashMap<>();
        operator.names().stream().filter(given.document()::containsKey).forEach(name -> {
            Node value = node(given.get(name), scope);
            // A missing value counts as null, unless it can become the result.
            boolean exact = Set.of("onError", "onNull", "value").contains(name)
                    || given.context().equals("$getField");
            arguments.put(name, exact ? value : (root, variables) -> orNull(value.evaluate(root, variables)));
        });
        boolean lazy = STOP_AT_NULL.contains(given.context());
        return (root, variables) -> {
            Document values = new Document();
            for (Map.Entry<String, Node> argument : arguments.entrySet()) {
                values.put(argument.getKey(), argument.getValue().evaluate(root, variables));
                boolean isNull = values.get(argument.getKey()) == null;
                if (isNull && lazy && operator.required().contains(argument.getKey())) {
                    return null;
                } else if (isNull && given.context().equals("$dateFromParts")) {
                    break;
                }
            }
            return operator.function().apply(List.of(values));
        };
    }

    private static Node sortArray(Fields fields, Variables scope) {
        Node input = node(fields.required("input"), scope);
        Comparator<Object> order = Push.order(fields.required("sortBy"));
        return (root, variables) -> {
            Object array = input.evaluate(root, variables);
            if (Values.rank(array) == Values.Rank.NULL) {
                return null;
            }
            List<Object> sorted = new ArrayList<>(Operators.array("$sortArray", array));
            sorted.sort(order);
            return sorted;
        };
    }

    private static void checkCount(String name, int count, int fewest, int most) {
        if (count < fewest || count > most) {
            throw new MongoServerError(
                    16020,
                    "Expression " + name + " takes " + (fewest == most ? "exactly " + most : fewest + " to " + most)
                            + " arguments. " + count + " were passed in.");
        }
    }
}
