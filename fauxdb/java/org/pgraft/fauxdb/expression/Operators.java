package org.pgraft.fauxdb.expression;

import de.bwaldvogel.mongo.backend.aggregation.ExpressionOperators;
import de.bwaldvogel.mongo.bson.Decimal128;
import de.bwaldvogel.mongo.bson.Document;
import de.bwaldvogel.mongo.exception.MongoServerError;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.function.IntPredicate;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.pgraft.fauxdb.bson.Bson;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Fields;
import org.pgraft.fauxdb.bson.Numbers;
import org.pgraft.fauxdb.bson.Values;

/**
 * The table of the expression operators that work on finished values. mongo-java-server computes those for which
 * ComparisonTest finds the results of MongoDB. To add one, add a line here, in tests/comparison.txt, and in
 * docs/compatibility.md.
 */
public final class Operators {
    /**
     * An operator. An argument may be {@link Values#MISSING}.
     *
     * @param names the names of its arguments, in the order of their evaluation. They then come as one document. Empty
     *     if they have only positions
     * @param required those of the names that a call must have
     */
    public record Operator(
            int fewest, int most, Set<String> names, Set<String> required, Function<List<Object>, Object> function) {}

    private static final int ANY = Integer.MAX_VALUE;
    private static final Map<String, Operator> ALL = new HashMap<>();

    static {
        comparison("$eq", order -> order == 0);
        comparison("$ne", order -> order != 0);
        comparison("$gt", order -> order > 0);
        comparison("$gte", order -> order >= 0);
        comparison("$lt", order -> order < 0);
        comparison("$lte", order -> order <= 0);
        add("$cmp", 2, 2, values -> Integer.signum(compare(values.get(0), values.get(1))));
        add("$not", 1, 1, values -> !Values.isTrue(values.get(0)));
        add("$type", 1, 1, values -> Values.type(values.get(0)));
        add("$isNumber", 1, 1, values -> values.get(0) instanceof Number);
        add("$isArray", 1, 1, values -> values.get(0) instanceof List);

        numeric("$add", 0, ANY, Arithmetic::add);
        nullable("$subtract", 2, 2, values -> Arithmetic.subtract(values.get(0), values.get(1)));
        numeric("$multiply", 0, ANY, values -> values.stream().reduce(1, Arithmetic::multiply));
        nullable("$divide", 2, 2, values -> Arithmetic.divide(values.get(0), values.get(1)));
        nullable("$mod", 2, 2, values -> Arithmetic.mod(values.get(0), values.get(1)));
        nullable("$pow", 2, 2, values -> Arithmetic.pow(values.get(0), values.get(1)));
        nullable("$abs", 1, 1, values -> Arithmetic.abs(values.get(0)));
        Arithmetic.ROUNDINGS.forEach((name, mode) -> numeric(
                name,
                1,
                name.matches("\\$(round|trunc)") ? 2 : 1,
                values -> Arithmetic.round(values.get(0), values.size() > 1 ? integer(values.get(1)) : 0, mode)));
        add("$sum", 0, ANY, values -> Sum.of(operands(values)).total());
        add("$avg", 0, ANY, values -> Sum.of(operands(values)).average());
        add(
                "$min",
                0,
                ANY,
                values -> operands(values)
                        .filter(value -> !isNull(value))
                        .min(Values::compare)
                        .orElse(null));
        add(
                "$max",
                0,
                ANY,
                values -> operands(values)
                        .filter(value -> !isNull(value))
                        .max(Values::compare)
                        .orElse(null));
        Stream.of("$sqrt", "$exp", "$ln", "$log10")
                .forEach(name -> nullable(name, 1, 1, values -> real(name, values.get(0))));
        nullable("$log", 2, 2, values -> Arithmetic.divide(real("$ln", values.get(0)), real("$ln", values.get(1))));
        named("$rand", "", "", fields -> Math.random());

        add(
                "$in",
                2,
                2,
                values -> array("$in", values.get(1)).stream().anyMatch(value -> compare(value, values.get(0)) == 0));
        nullable("$first", 1, 1, values -> library("$arrayElemAt", List.of(values.get(0), 0)));
        nullable("$last", 1, 1, values -> library("$arrayElemAt", List.of(values.get(0), -1)));
        nullable("$arrayElemAt", 2, 2, values -> library("$arrayElemAt", withIntegers(values, 1)));
        add("$indexOfArray", 2, 4, values -> isNull(values.get(0)) ? null : indexOf(values));
        add("$slice", 2, 3, Operators::slice);
        add("$range", 2, 3, Operators::range);
        Stream.of("$arrayToObject", "$objectToArray", "$reverseArray")
                .forEach(name -> nullable(name, 1, 1, values -> library(name, values)));
        Stream.of("$size", "$concatArrays", "$concat", "$strLenBytes")
                .forEach(name -> add(name, 0, ANY, values -> library(name, values)));
        add(
                "$anyElementTrue",
                1,
                1,
                values -> array("$anyElementTrue", values.get(0)).stream().anyMatch(Values::isTrue));
        add(
                "$allElementsTrue",
                1,
                1,
                values -> array("$allElementsTrue", values.get(0)).stream().allMatch(Values::isTrue));
        add("$setEquals", 2, ANY, values -> {
            Set<Object> first = sorted(array("$setEquals", values.get(0)));
            return values.stream().skip(1).allMatch(other -> first.equals(sorted(array("$setEquals", other))));
        });
        add(
                "$setIsSubset",
                2,
                2,
                values ->
                        sorted(array("$setIsSubset", values.get(1))).containsAll(array("$setIsSubset", values.get(0))));
        Stream.of("$setUnion", "$setIntersection").forEach(name -> add(name, 0, ANY, values -> set(name, values)));
        nullable("$setDifference", 2, 2, values -> {
            Set<Object> seen = sorted(array("$setDifference", values.get(1)));
            return array("$setDifference", values.get(0)).stream()
                    .filter(seen::add)
                    .toList();
        });
        add("$mergeObjects", 0, ANY, Operators::merge);

        nullable("$split", 2, 2, values -> {
            if ("".equals(values.get(1))) {
                throw Code.BadValue.error("$split requires a non-empty separator");
            }
            return library("$split", values);
        });
        Stream.of("$substr", "$substrBytes", "$substrCP")
                .forEach(name -> add(name, 3, 3, values -> Strings.substring(name.endsWith("CP"), values)));
        add("$strLenCP", 1, 1, values -> Strings.length(values.get(0)));
        add(
                "$indexOfBytes",
                2,
                4,
                values -> isNull(values.get(0)) ? null : library("$indexOfBytes", withIntegers(values, 2)));
        add("$indexOfCP", 2, 4, Strings::indexOf);
        add("$toLower", 1, 1, values -> Strings.changeCase(values.get(0), false));
        add("$toUpper", 1, 1, values -> Strings.changeCase(values.get(0), true));
        add(
                "$strcasecmp",
                2,
                2,
                values -> Integer.signum(Values.compare(
                        Strings.changeCase(values.get(0), true), Strings.changeCase(values.get(1), true))));
        Stream.of("$trim", "$ltrim", "$rtrim").forEach(name -> named(name, "input", "chars", Strings::trim));
        Stream.of("$replaceOne", "$replaceAll")
                .forEach(name -> named(name, "input find replacement", "", Strings::replace));
        named("$regexMatch", "input regex", "options", Strings::matches);
        named(
                "$regexFind",
                "input regex",
                "options",
                fields -> Strings.find(fields, 1).stream().findAny().orElse(null));
        named("$regexFindAll", "input regex", "options", fields -> Strings.find(fields, ANY));

        named("$getField", "field input", "", DocumentFields::get);
        named("$setField", "field input value", "", DocumentFields::set);
        named("$unsetField", "field input", "", DocumentFields::set);
        nullable(
                "$bsonSize",
                1,
                1,
                values -> Bson.encode(Fields.of("$bsonSize", values.get(0)).document()).length);

        Dates.PARTS.keySet().forEach(name -> add(name, 1, 1, values -> Dates.part(name, values.get(0))));
        named("$dateToString", "date", "format timezone onNull", Dates::format);
        named("$dateFromString", "dateString", "format timezone onError onNull", DateFormats::parse);
        date("$dateAdd", "startDate unit amount", "timezone", fields -> DateArithmetic.add(fields, 1));
        date("$dateSubtract", "startDate unit amount", "timezone", fields -> DateArithmetic.add(fields, -1));
        date("$dateDiff", "startDate endDate unit", "timezone startOfWeek", DateArithmetic::difference);
        date("$dateTrunc", "date unit", "binSize timezone startOfWeek", DateArithmetic::truncate);
        date("$dateToParts", "date", "timezone iso8601", DateParts::split);
        named(
                "$dateFromParts",
                "",
                "hour minute second millisecond timezone year month day isoWeekYear isoWeek isoDayOfWeek",
                DateParts::fromParts);
        named("$convert", "input to", "onError onNull", Conversions::convert);
        Map.of(
                        "$toBool",
                        "bool",
                        "$toInt",
                        "int",
                        "$toLong",
                        "long",
                        "$toDouble",
                        "double",
                        "$toDecimal",
                        "decimal",
                        "$toString",
                        "string",
                        "$toDate",
                        "date",
                        "$toObjectId",
                        "objectId")
                .forEach((name, type) -> nullable(name, 1, 1, values -> Conversions.to(type, values.get(0))));
    }

    private Operators() {}

    /** The operator with this name, or the error for an unsupported one. */
    public static Operator find(String name) {
        Operator operator = ALL.get(name);
        if (operator == null) {
            throw Code.InvalidPipelineOperator.error("FauxDB does not support the expression '" + name + "'");
        }
        return operator;
    }

    public static Set<String> names() {
        return ALL.keySet();
    }

    private static void add(String name, int fewest, int most, Function<List<Object>, Object> function) {
        ALL.put(name, new Operator(fewest, most, Set.of(), Set.of(), function));
    }

    /** An operator whose result is null if an argument is null or missing. */
    private static void nullable(String name, int fewest, int most, Function<List<Object>, Object> function) {
        add(name, fewest, most, values -> values.stream().anyMatch(Operators::isNull) ? null : function.apply(values));
    }

    /** Like {@link #nullable}, but a wrong type before the first null is an error. */
    private static void numeric(String name, int fewest, int most, Function<List<Object>, Object> function) {
        add(
                name,
                fewest,
                most,
                values -> values.stream()
                                .dropWhile(value ->
                                        value instanceof Number || (value instanceof Instant && name.equals("$add")))
                                .limit(1)
                                .anyMatch(Operators::isNull)
                        ? null
                        : function.apply(values));
    }

    private static void named(String name, String required, String optional, Function<Fields, Object> function) {
        ALL.put(
                name,
                new Operator(
                        1,
                        1,
                        new LinkedHashSet<>(
                                List.of((required + " " + optional).strip().split(" "))),
                        required.isEmpty() ? Set.of() : Set.of(required.split(" ")),
                        values -> function.apply(Fields.of(name, values.get(0)))));
    }

    private static void date(String name, String required, String optional, Function<Fields, Object> function) {
        named(name, required, optional, fields -> Dates.calculate(fields, function));
    }

    private static void comparison(String name, IntPredicate test) {
        add(name, 2, 2, values -> test.test(compare(values.get(0), values.get(1))));
    }

    /**
     * The library reads each argument from a field of a scratch document, so that no value is taken for an expression.
     */
    private static Object library(String name, List<?> values) {
        Document scratch = new Document();
        values.forEach(value -> scratch.put("a" + scratch.size(), value));
        Object result = ExpressionOperators.apply(
                name, scratch.keySet().stream().map(field -> "$" + field).toList(), scratch);
        return result instanceof Collection<?> elements ? new ArrayList<>(elements) : result;
    }

    private static Object real(String name, Object value) {
        if (value instanceof Decimal128) {
            throw Code.unsupported(name + " for decimals");
        }
        Object result = library(name, List.of(value));
        if (!name.equals("$exp") && !Values.isNaN(value) && Values.compare(value, 0) < (name.equals("$sqrt") ? 0 : 1)) {
            throw Code.BadValue.error(name + " is not defined for " + value);
        }
        return result;
    }

    static boolean isNull(Object value) {
        return Values.rank(value) == Values.Rank.NULL;
    }

    public static List<?> array(String name, Object value) {
        if (value instanceof List<?> list) {
            return list;
        }
        throw Code.TypeMismatch.error(name + " needs an array, not " + Values.type(value));
    }

    static int integer(Object value) {
        Integer whole = Numbers.exactInt(value);
        if (whole == null) {
            throw Code.BadValue.error(
                    "expected a 32-bit integer, not " + (value instanceof Number ? value : Values.type(value)));
        }
        return whole;
    }

    /** The arguments from a position on must be integers. */
    private static List<Object> withIntegers(List<Object> values, int first) {
        return Stream.concat(
                        values.stream().limit(first),
                        values.stream().skip(first).map(Operators::integer))
                .toList();
    }

    private static int indexOf(List<Object> values) {
        List<?> list = array("$indexOfArray", values.get(0));
        int start = values.size() > 2 ? integer(values.get(2)) : 0;
        int end = values.size() > 3 ? integer(values.get(3)) : list.size();
        if (start < 0 || end < 0) {
            throw Code.BadValue.error("the start and the end of a search must not be negative");
        }
        return IntStream.range(start, Math.min(end, list.size()))
                .filter(i -> compare(list.get(i), values.get(1)) == 0)
                .findFirst()
                .orElse(-1);
    }

    private static Object slice(List<Object> values) {
        if (isNull(values.get(0)) || isNull(values.get(1))) {
            return null;
        }
        List<?> list = array("$slice", values.get(0));
        int position = integer(values.get(1));
        if (values.size() == 2) {
            return slice(list, Math.min(position, 0), Math.abs((long) position));
        } else if (isNull(values.get(2))) {
            return null;
        } else if (integer(values.get(2)) <= 0) {
            throw new MongoServerError(28729, "Third argument to $slice must be positive: " + values.get(2));
        }
        return slice(list, position, integer(values.get(2)));
    }

    /** @param start counts from the end if it is negative */
    public static List<?> slice(List<?> list, long start, long count) {
        return list.stream()
                .skip(start < 0 ? Math.max(0, list.size() + start) : start)
                .limit(count)
                .toList();
    }

    private static Object range(List<Object> values) {
        long start = integer(values.get(0));
        long end = integer(values.get(1));
        long step = values.size() > 2 ? integer(values.get(2)) : 1;
        if (step == 0) {
            throw new MongoServerError(34449, "$range requires a non-zero step value");
        } else if ((end - start) / step > 1_000_000) {
            throw Code.ExceededMemoryLimit.error("$range would have more than 1000000 elements");
        }
        return LongStream.iterate(start, next -> step > 0 ? next < end : next > end, next -> next + step)
                .mapToObj(next -> (int) next)
                .toList();
    }

    /** The elements of a single array, or else the arguments. */
    private static Stream<Object> operands(List<Object> values) {
        return (values.size() == 1 && values.get(0) instanceof List<?> list ? list : values)
                .stream().map(UnaryOperator.<Object>identity());
    }

    /** In expressions, a missing value is less than null. */
    private static int compare(Object a, Object b) {
        int order = Values.compare(a, b);
        return order != 0 ? order : Boolean.compare(Values.isMissing(b), Values.isMissing(a));
    }

    private static Set<Object> sorted(List<?> values) {
        Set<Object> set = new TreeSet<>(Values::compare);
        set.addAll(values);
        return set;
    }

    private static Object set(String name, List<Object> values) {
        Set<Object> result = null;
        for (Object value : values) {
            if (isNull(value)) {
                return null;
            }
            Set<Object> next = sorted(array(name, value));
            if (result == null) {
                result = next;
            } else if (name.equals("$setUnion")) {
                result.addAll(next);
            } else {
                result.retainAll(next);
            }
        }
        return result == null ? List.of() : new ArrayList<>(result);
    }

    private static Object merge(List<Object> values) {
        Document merged = new Document();
        operands(values).filter(value -> !isNull(value)).forEach(value -> {
            if (!(value instanceof Document document)) {
                throw new MongoServerError(
                        40400, "$mergeObjects requires object inputs, but input is of type " + Values.type(value));
            }
            merged.putAll(document);
        });
        return merged;
    }
}
