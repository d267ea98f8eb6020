package org.pgraft.fauxdb.query;

import de.bwaldvogel.mongo.bson.Document;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.function.ToIntFunction;
import java.util.stream.IntStream;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Fields;
import org.pgraft.fauxdb.bson.Numbers;
import org.pgraft.fauxdb.bson.Values;
import org.pgraft.fauxdb.expression.Arithmetic;
import org.pgraft.fauxdb.expression.Regex;

/**
 * The operator {@code $jsonSchema}: draft 4 of JSON Schema with MongoDB's changes. Most keywords accept all values of
 * other types.
 */
final class JsonSchema {
    private static final Map<String, String> JSON_TYPES = Map.of(
            "object", "object", "array", "array", "number", "number", "boolean", "bool", "string", "string", "null",
            "null");

    @SuppressWarnings("UnnecessaryLambda")
    private static final Predicate<Object> ANY = value -> true;

    private final Fields schema;

    private JsonSchema(Object schema) {
        this.schema = Fields.of("$jsonSchema", schema);
    }

    static Predicate<Object> parse(Object source) {
        JsonSchema parser = new JsonSchema(source);
        return all(
                parser.schema.document().keySet().stream().map(parser::keyword).toList());
    }

    private static Predicate<Object> all(List<Predicate<Object>> tests) {
        return value -> tests.stream().allMatch(test -> test.test(value));
    }

    private Predicate<Object> keyword(String name) {
        return switch (name) {
            case "title", "description" -> {
                schema.string(name);
                yield ANY;
            }
            case "bsonType", "type" -> types(name);
            case "enum" -> {
                Set<Object> allowed = distinct(nonEmpty(name));
                yield value -> allowed.contains(sorted(value));
            }
            case "allOf" -> all(schemas(name));
            case "anyOf", "oneOf" -> {
                List<Predicate<Object>> parts = schemas(name);
                yield value -> parts.stream()
                                .filter(part -> part.test(value))
                                .limit(name.equals("anyOf") ? 1 : 2)
                                .count()
                        == 1;
            }
            case "not" -> parse(schema.get(name)).negate();

            case "minimum", "maximum" -> bound(name, schema.strictFlag("exclusiveM" + name.substring(1), false));
            case "exclusiveMinimum", "exclusiveMaximum" -> {
                require(schema.has("m" + name.substring("exclusiveM".length())), name, "needs its bound");
                yield ANY;
            }
            case "multipleOf" -> {
                require(Values.decimal(number(name)) != null, name, "must be finite");
                BigDecimal divisor = Arithmetic.operand(number(name));
                require(divisor.signum() > 0, name, "must have a positive value");
                yield value -> !(value instanceof Number number)
                        || (Values.decimal(number) != null
                                && Arithmetic.operand(number).remainder(divisor).signum() == 0);
            }

            case "minLength", "maxLength" -> size(name, String.class, text -> text.codePointCount(0, text.length()));
            case "pattern" -> {
                Regex regex = Regex.of(schema.string(name), "");
                yield value -> !(value instanceof String) || regex.accepts(value);
            }

            case "minItems", "maxItems" -> size(name, List.class, list -> list.size());
            case "uniqueItems" ->
                schema.strictFlag(name, false)
                        ? value -> !(value instanceof List<?> list)
                                || distinct(list).size() == list.size()
                        : ANY;
            case "items" ->
                schema.get(name) instanceof List<?> list
                        ? tuple(list.stream().map(JsonSchema::parse).toList())
                        : items(0, parse(schema.get(name)));
            case "additionalItems" ->
                items(
                        schema.get("items") instanceof List<?> list ? list.size() : Integer.MAX_VALUE,
                        schemaOrFlag(name));

            case "minProperties", "maxProperties" -> size(name, Document.class, Document::size);
            case "required" -> required(nonEmpty(name));
            case "properties", "patternProperties", "dependencies" ->
                all(schema.document(name).entrySet().stream()
                        .map(entry -> member(name, entry))
                        .toList());
            case "additionalProperties" -> {
                Set<String> named = schema.document("properties").keySet();
                List<Regex> patterns = schema.document("patternProperties").keySet().stream()
                        .map(pattern -> Regex.of(pattern, ""))
                        .toList();
                yield properties(
                        field -> !named.contains(field)
                                && patterns.stream().noneMatch(pattern -> pattern.accepts(field)),
                        schemaOrFlag(name));
            }

            case "encrypt", "encryptMetadata" -> throw Code.unsupported("the $jsonSchema keyword '" + name + "'");
            default -> throw Code.FailedToParse.error("Unknown $jsonSchema keyword: " + name);
        };
    }

    private static void require(boolean condition, String keyword, String message) {
        if (!condition) {
            throw Code.FailedToParse.error("$jsonSchema keyword '" + keyword + "' " + message);
        }
    }

    private List<Object> nonEmpty(String name) {
        require(!schema.list(name).isEmpty(), name, "cannot be an empty array");
        return schema.list(name);
    }

    private Number number(String name) {
        if (schema.get(name) instanceof Number number) {
            return number;
        }
        throw Code.TypeMismatch.error("$jsonSchema keyword '" + name + "' must be a number");
    }

    private List<Predicate<Object>> schemas(String name) {
        return nonEmpty(name).stream().map(JsonSchema::parse).toList();
    }

    private Predicate<Object> schemaOrFlag(String name) {
        return schema.get(name) instanceof Boolean allowed ? value -> allowed : parse(schema.get(name));
    }

    private Predicate<Object> types(String name) {
        require(!schema.has("type") || !schema.has("bsonType"), "type", "cannot be combined with 'bsonType'");
        List<String> names = new ArrayList<>();
        for (Object type : schema.get(name) instanceof List ? nonEmpty(name) : List.of(schema.string(name))) {
            require(
                    type instanceof String && (name.equals("bsonType") || JSON_TYPES.containsKey(type)),
                    name,
                    "does not support the type " + type);
            names.add(name.equals("type") ? JSON_TYPES.get(type) : (String) type);
        }
        return FilterParser.type(new Path(List.of()), names)::matches;
    }

    private Predicate<Object> bound(String name, boolean exclusive) {
        Filter.Range range = new Filter.Range(new Path(List.of()), name.equals("minimum"), !exclusive, number(name));
        return value -> !(value instanceof Number) || range.accepts(value);
    }

    private <T> Predicate<Object> size(String name, Class<T> type, ToIntFunction<T> size) {
        Long bound = Numbers.exact(number(name));
        require(bound != null && bound >= 0, name, "must be a whole number that is not negative");
        int forbidden = name.startsWith("min") ? -1 : 1;
        return value -> !type.isInstance(value) || Long.signum(size.applyAsInt(type.cast(value)) - bound) != forbidden;
    }

    private static Predicate<Object> items(int first, Predicate<Object> test) {
        return value ->
                !(value instanceof List<?> list) || list.stream().skip(first).allMatch(test);
    }

    private static Predicate<Object> tuple(List<Predicate<Object>> tests) {
        return value -> !(value instanceof List<?> list)
                || IntStream.range(0, Math.min(list.size(), tests.size()))
                        .allMatch(i -> tests.get(i).test(list.get(i)));
    }

    private static Predicate<Object> required(List<?> names) {
        require(names.stream().allMatch(String.class::isInstance), "required", "must contain only strings");
        return value ->
                !(value instanceof Document document) || document.keySet().containsAll(names);
    }

    private static Predicate<Object> properties(Predicate<String> selected, Predicate<Object> test) {
        return value -> !(value instanceof Document document)
                || document.entrySet().stream()
                        .allMatch(field -> !selected.test(field.getKey()) || test.test(field.getValue()));
    }

    /** One entry of a keyword whose value is a document. */
    private static Predicate<Object> member(String keyword, Map.Entry<String, Object> entry) {
        String name = entry.getKey();
        boolean dependency = keyword.equals("dependencies");
        Predicate<Object> test =
                dependency && entry.getValue() instanceof List<?> names ? required(names) : parse(entry.getValue());
        if (keyword.equals("patternProperties")) {
            return properties(Regex.of(name, "")::accepts, test);
        }
        return value -> !(value instanceof Document document)
                || !document.containsKey(name)
                || test.test(dependency ? document : document.get(name));
    }

    private static Set<Object> distinct(List<?> values) {
        Set<Object> set = new TreeSet<>(Values::compare);
        values.forEach(value -> set.add(sorted(value)));
        return set;
    }

    /** JSON Schema ignores the order of fields. */
    private static Object sorted(Object value) {
        if (value instanceof Document document) {
            Document result = new Document();
            new TreeMap<>(document).forEach((name, field) -> result.put(name, sorted(field)));
            return result;
        }
        return value instanceof List<?> list
                ? list.stream().map(JsonSchema::sorted).toList()
                : value;
    }
}
