package org.pgraft.fauxdb.query;

import de.bwaldvogel.mongo.bson.BsonRegularExpression;
import de.bwaldvogel.mongo.bson.Document;
import de.bwaldvogel.mongo.bson.ObjectId;
import java.math.BigInteger;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import org.bson.BsonBinary;
import org.pgraft.fauxdb.bson.Bson;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Numbers;
import org.pgraft.fauxdb.bson.Values;
import org.pgraft.fauxdb.expression.Regex;
import org.pgraft.fauxdb.geo.Proximity;
import org.pgraft.fauxdb.geo.Region;

/** Parses the query operators of MongoDB. An invalid filter fails here, also if there is no document to test. */
public final class FilterParser {
    /** The smallest value of some types. With it, a range can find all values of the type. */
    public static final Map<String, Object> SMALLEST = Map.of(
            "string",
            "",
            "number",
            Double.NEGATIVE_INFINITY,
            "bool",
            false,
            "objectId",
            new ObjectId(new byte[12]),
            "date",
            Instant.ofEpochMilli(Long.MIN_VALUE));

    private static final Path ELEMENT = new Path(List.of());
    private static final Set<String> LOGICAL = Set.of("$and", "$or", "$nor", "$expr", "$comment", "$where");

    /** The names of the types, by their numbers in BSON. */
    private static final List<String> TYPES = List.of(
            "",
            "double",
            "string",
            "object",
            "array",
            "binData",
            "undefined",
            "objectId",
            "bool",
            "date",
            "null",
            "regex",
            "dbPointer",
            "javascript",
            "symbol",
            "javascriptWithScope",
            "int",
            "timestamp",
            "long",
            "decimal");

    private final Variables variables;

    private FilterParser(Variables variables) {
        this.variables = variables;
    }

    public static Filter parse(Document query, Variables variables) {
        return variables.collation().apply(new FilterParser(variables).document(query));
    }

    /** The condition of {@code $pull} or {@code $elemMatch} for the elements of an array. */
    static Filter.ElemMatch elements(Object condition, Variables variables) {
        FilterParser parser = new FilterParser(variables);
        return (Filter.ElemMatch) variables
                .collation()
                .apply(
                        condition instanceof Document
                                ? parser.elemMatch(ELEMENT, condition)
                                : new Filter.ElemMatch(ELEMENT, parser.field(ELEMENT, condition), false));
    }

    /** Whether a value in a filter is a list of operators, not a document to compare with. */
    public static boolean isOperators(Object value) {
        String first = value instanceof Document document && !document.isEmpty()
                ? document.keySet().iterator().next()
                : "";
        return first.startsWith("$") && !Path.isReferenceField(first);
    }

    private Filter document(Document query) {
        List<Filter> parts = new ArrayList<>();
        for (Map.Entry<String, Object> entry : query.entrySet()) {
            String name = entry.getKey();
            Object value = entry.getValue();
            parts.add(
                    !name.startsWith("$") || Path.isReferenceField(name)
                            ? field(Path.of(name), value)
                            : switch (name) {
                                case "$and" -> allOf(documents(name, value));
                                case "$or" -> new Filter.Or(documents(name, value));
                                case "$nor" -> new Filter.Not(new Filter.Or(documents(name, value)));
                                case "$expr" -> expr(value);
                                case "$comment" -> Filter.all();
                                case "$alwaysTrue", "$alwaysFalse" -> always(name, value);
                                case "$jsonSchema" -> new Filter.Conforms(JsonSchema.parse(value));
                                case "$text" -> new Filter.Text(TextSearch.parse(value));
                                case "$where", "$sampleRate" -> throw Code.unsupported("the query operator " + name);
                                default -> throw Code.BadValue.error("unknown top level operator: " + name);
                            });
        }
        return parts.size() == 1 ? parts.get(0) : new Filter.And(parts);
    }

    /** All {@code $ne} and {@code $nin} of one field become one list, whose cost hardly depends on its length. */
    private static Filter allOf(List<Filter> conditions) {
        List<Filter> parts = new ArrayList<>();
        Map<Path, List<Object>> excluded = new LinkedHashMap<>();
        for (Filter condition : conditions) {
            if (condition instanceof Filter.Not not && not.part() instanceof Filter.In in) {
                excluded.computeIfAbsent(in.path(), path -> new ArrayList<>()).addAll(in.values());
            } else {
                parts.add(condition);
            }
        }
        // They come first, because they can keep a document from an $expr that would fail.
        excluded.forEach((path, values) -> parts.add(0, new Filter.Not(in(path, values))));
        return new Filter.And(parts);
    }

    private static Filter always(String operator, Object value) {
        if (!Values.equal(value, 1)) {
            throw Code.FailedToParse.error(operator + " must be an integer value of 1");
        }
        return operator.equals("$alwaysTrue") ? Filter.all() : new Filter.Not(Filter.all());
    }

    private List<Filter> documents(String operator, Object value) {
        if (!(value instanceof List<?> list) || list.isEmpty() || !list.stream().allMatch(Document.class::isInstance)) {
            throw Code.BadValue.error(operator + " must be a nonempty array of objects");
        }
        return list.stream().map(part -> document((Document) part)).toList();
    }

    private Filter expr(Object source) {
        return new Filter.And(List.of(
                new Filter.Expr(source, Expression.parse(source, variables)), new ImpliedFilter(variables).of(source)));
    }

    private Filter field(Path path, Object condition) {
        if (!isOperators(condition)) {
            return anyOf(path, Collections.singletonList(condition));
        }
        Document operators = (Document) condition;
        List<Filter> parts = new ArrayList<>();
        operators.forEach((name, operand) -> parts.add(operator(path, name, operand, operators)));
        return parts.size() == 1 ? parts.get(0) : new Filter.And(parts);
    }

    private Filter operator(Path path, String name, Object operand, Document siblings) {
        return switch (name) {
            case "$eq" -> in(path, Collections.singletonList(operand));
            case "$ne" -> new Filter.Not(in(path, Collections.singletonList(notRegex(name, operand))));
            case "$gt", "$gte", "$lt", "$lte" ->
                new Filter.Range(path, name.startsWith("$g"), name.endsWith("e"), notRegex(name, operand));
            case "$in" -> anyOf(path, array(name, operand));
            case "$nin" -> new Filter.Not(anyOf(path, array(name, operand)));
            case "$exists" ->
                Values.isTrue(operand) ? new Filter.Exists(path) : new Filter.Not(new Filter.Exists(path));
            case "$elemMatch" -> elemMatch(path, operand);
            case "$regex" -> regex(path, operand, siblings.get("$options"));
            case "$options" -> siblings.containsKey("$regex") ? Filter.all() : fail("$options needs a $regex");
            case "$not" ->
                isOperators(operand) || operand instanceof BsonRegularExpression
                        ? new Filter.Not(field(path, operand))
                        : fail("$not needs a regex or a document");
            case "$all" ->
                array(name, operand).isEmpty()
                        ? in(path, List.of())
                        : new Filter.And(array(name, operand).stream()
                                .map(value -> allPart(path, value))
                                .toList());
            case "$size" -> {
                long size = wholeNumber(name, operand, Integer.MAX_VALUE);
                yield new Filter.Other(path, false, value -> value instanceof List<?> list && list.size() == size);
            }
            case "$type" ->
                operand instanceof String type && !type.equals("number") && SMALLEST.containsKey(type)
                        ? new Filter.And(
                                List.of(type(path, type), new Filter.Range(path, true, true, SMALLEST.get(type))))
                        : type(path, operand);
            case "$mod" -> mod(path, array(name, operand));
            case "$bitsAllSet", "$bitsAllClear", "$bitsAnySet", "$bitsAnyClear" -> bits(path, name, operand);
            case "$geoWithin", "$geoIntersects", "$within" -> new Filter.Within(path, Region.parse(operand));
            case "$near", "$nearSphere" -> new Filter.Near(path, Proximity.parse(name, siblings));
            case "$maxDistance", "$minDistance" ->
                siblings.containsKey("$near") || siblings.containsKey("$nearSphere")
                        ? Filter.all()
                        : fail(name + " needs $near or $nearSphere");
            default -> fail("unknown operator: " + name);
        };
    }

    private static Filter fail(String message) {
        throw Code.BadValue.error(message);
    }

    private static Object notRegex(String name, Object operand) {
        return operand instanceof BsonRegularExpression
                ? fail("Can't have a regular expression as argument to " + name)
                : operand;
    }

    private static List<?> array(String name, Object operand) {
        if (operand instanceof List<?> list) {
            return list;
        }
        throw Code.BadValue.error(name + " needs an array");
    }

    private static long wholeNumber(String name, Object operand, long largest) {
        Long whole = Numbers.exact(operand);
        if (whole == null || whole < 0 || whole > largest) {
            throw Code.BadValue.error(name + " needs a whole number from 0 to " + largest);
        }
        return whole;
    }

    /** A filter for fields that equal one of the values. Regular expressions are compared, not evaluated. */
    public static Filter in(Path path, Collection<?> values) {
        Set<Object> set = new TreeSet<>(Values::compare);
        set.addAll(values);
        return new Filter.In(path, set);
    }

    private Filter anyOf(Path path, List<?> values) {
        List<Filter> parts = new ArrayList<>();
        List<Object> plain = new ArrayList<>();
        for (Object value : values) {
            if (value instanceof BsonRegularExpression) {
                parts.add(regex(path, value, null));
            } else {
                plain.add(isOperators(value) ? fail("cannot nest $ under $in") : value);
            }
        }
        if (parts.isEmpty() || !plain.isEmpty()) {
            parts.add(in(path, plain));
        }
        return parts.size() == 1 ? parts.get(0) : new Filter.Or(parts);
    }

    private Filter allPart(Path path, Object value) {
        return isOperators(value) && !((Document) value).containsKey("$elemMatch")
                ? fail("no $ expressions in $all")
                : field(path, value);
    }

    private Filter.ElemMatch elemMatch(Path path, Object operand) {
        if (!(operand instanceof Document condition)) {
            throw Code.BadValue.error("$elemMatch needs an Object");
        }
        boolean operators = isOperators(condition)
                && !LOGICAL.contains(condition.keySet().iterator().next());
        return new Filter.ElemMatch(path, operators ? field(ELEMENT, condition) : document(condition), !operators);
    }

    private static Filter regex(Path path, Object pattern, Object options) {
        if (options != null && !(options instanceof String)) {
            return fail("$options has to be a string");
        }
        String flags = options == null ? "" : (String) options;
        if (pattern instanceof BsonRegularExpression regex) {
            return new Filter.Matches(path, Regex.of(regex.getPattern(), regex.getOptions() + flags));
        }
        return pattern instanceof String text
                ? new Filter.Matches(path, Regex.of(text, flags))
                : fail("$regex has to be a string");
    }

    static Filter type(Path path, Object operand) {
        Set<String> names = new HashSet<>();
        for (Object type : operand instanceof List<?> list ? list : Collections.singletonList(operand)) {
            int number = Objects.requireNonNullElse(Numbers.exactInt(type), 0);
            Object name = number == -1
                    ? "minKey"
                    : number == 127 ? "maxKey" : number > 0 && number < TYPES.size() ? TYPES.get(number) : type;
            if ("number".equals(name)) {
                names.addAll(List.of("int", "long", "double", "decimal"));
            } else if (name instanceof String alias
                    && !alias.isEmpty()
                    && (TYPES.contains(alias) || alias.matches("m(in|ax)Key"))) {
                names.add(alias);
            } else {
                return fail("Unknown type name alias: " + type);
            }
        }
        if (names.isEmpty()) {
            throw Code.FailedToParse.error(path + " must match at least one type");
        }
        return new Filter.Other(path, true, value -> names.contains(Values.type(value)));
    }

    private static Filter mod(Path path, List<?> operands) {
        List<Long> numbers = operands.stream().map(Numbers::truncated).toList();
        if (numbers.size() != 2 || numbers.contains(null)) {
            return fail("malformed mod, needs two numbers in the range of a long");
        }
        if (numbers.get(0) == 0) {
            return fail("divisor cannot be 0");
        }
        return new Filter.Other(path, true, value -> {
            Long dividend = Numbers.truncated(value);
            return dividend != null && dividend % numbers.get(0) == numbers.get(1);
        });
    }

    private static Filter bits(Path path, String name, Object operand) {
        BigInteger mask = BigInteger.ZERO;
        if (operand instanceof List<?> positions) {
            for (Object position : positions) {
                mask = mask.setBit((int) Math.min(wholeNumber(name, position, Integer.MAX_VALUE), 1 << 16));
            }
        } else {
            mask = Bson.asBinary(operand) != null
                    ? bitsOf(operand)
                    : BigInteger.valueOf(wholeNumber(name, operand, Long.MAX_VALUE));
        }
        BigInteger tested = mask;
        return new Filter.Other(path, true, value -> {
            BigInteger bits = bitsOf(value);
            if (bits == null) {
                return false;
            }
            BigInteger found = (name.endsWith("Set") ? bits : bits.not()).and(tested);
            return name.startsWith("$bitsAll") ? found.equals(tested) : found.signum() != 0;
        });
    }

    private static BigInteger bitsOf(Object value) {
        BsonBinary binary = Bson.asBinary(value);
        if (binary != null) {
            byte[] bigEndian = new byte[binary.getData().length];
            for (int i = 0; i < bigEndian.length; i++) {
                bigEndian[i] = binary.getData()[bigEndian.length - 1 - i];
            }
            return new BigInteger(1, bigEndian);
        }
        Long whole = Numbers.exact(value);
        return whole == null ? null : BigInteger.valueOf(whole);
    }
}
