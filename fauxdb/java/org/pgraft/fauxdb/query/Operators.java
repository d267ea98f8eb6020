package org.pgraft.fauxdb.query;

import de.bwaldvogel.mongo.bson.Document;
import de.bwaldvogel.mongo.exception.MongoServerError;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.function.IntPredicate;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Values;

/** The expression operators that mongo-java-server lacks, or for which its result differs from that of MongoDB. */
final class Operators {
  /** An operator with the range for the number of its arguments. An argument may be {@link Values#MISSING}. */
  record Operator(int fewest, int most, Function<List<Object>, Object> function) {}

  private static final Map<String, Operator> ALL = new HashMap<>();

  static {
    comparison("$eq", order -> order == 0);
    comparison("$ne", order -> order != 0);
    comparison("$gt", order -> order > 0);
    comparison("$gte", order -> order >= 0);
    comparison("$lt", order -> order < 0);
    comparison("$lte", order -> order <= 0);
    ALL.put("$cmp", new Operator(2, 2, values -> Integer.signum(compare(values.get(0), values.get(1)))));
    ALL.put("$in", new Operator(2, 2, values -> array("$in", values.get(1)).stream().anyMatch(value -> compare(value, values.get(0)) == 0)));
    unary("$type", Values::type);
    unary("$isNumber", value -> value instanceof Number);
    unary("$first", value -> end("$first", value));
    unary("$last", value -> end("$last", value));
    ALL.put("$mergeObjects", new Operator(0, Integer.MAX_VALUE, Operators::merge));
  }

  private Operators() {}

  /** The operator with this name; null if there is none. */
  static Operator find(String name) {
    return ALL.get(name);
  }

  static void checkCount(String name, int count, int fewest, int most) {
    if (count < fewest || count > most) {
      throw new MongoServerError(16020, "Expression " + name + " takes " + (fewest == most ? "exactly " + most : fewest + " to " + most)
          + " arguments. " + count + " were passed in.");
    }
  }

  static List<?> array(String name, Object value) {
    if (value instanceof List<?> list) {
      return list;
    }
    throw Code.TypeMismatch.error(name + " needs an array, not " + Values.type(value));
  }

  private static void unary(String name, Function<Object, Object> function) {
    ALL.put(name, new Operator(1, 1, values -> function.apply(values.get(0))));
  }

  private static void comparison(String name, IntPredicate test) {
    ALL.put(name, new Operator(2, 2, values -> test.test(compare(values.get(0), values.get(1)))));
  }

  /** In expressions, a missing value is less than null. */
  private static int compare(Object a, Object b) {
    int order = Values.compare(a, b);
    return order != 0 ? order : Boolean.compare(b == Values.MISSING, a == Values.MISSING);
  }

  private static Object end(String name, Object value) {
    if (Values.rank(value) == Values.Rank.NULL) {
      return null;
    }
    List<?> list = array(name, value);
    return list.isEmpty() ? Values.MISSING : list.get(name.equals("$first") ? 0 : list.size() - 1);
  }

  private static Object merge(List<Object> values) {
    Document merged = new Document();
    for (Object value : values.size() == 1 && values.get(0) instanceof List<?> list ? list : values) {
      if (value instanceof Document document) {
        merged.putAll(document);
      } else if (Values.rank(value) != Values.Rank.NULL) {
        throw new MongoServerError(40400, "$mergeObjects requires object inputs, but input is of type " + Values.type(value));
      }
    }
    return merged;
  }
}
