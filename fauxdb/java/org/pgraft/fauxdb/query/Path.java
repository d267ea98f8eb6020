package org.pgraft.fauxdb.query;

import de.bwaldvogel.mongo.bson.Document;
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
        throw new de.bwaldvogel.mongo.exception.MongoServerError(15998, "FieldPath field names may not be empty strings.");
      }
      if (step.startsWith("$") && !isReferenceField(step)) {
        throw new de.bwaldvogel.mongo.exception.MongoServerError(16410, "FieldPath field names may not start with '$', given '" + dotted + "'");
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
    boolean number = !step.isEmpty() && step.length() < 10 && (step.length() == 1 || step.charAt(0) != '0')
        && step.chars().allMatch(c -> c >= '0' && c <= '9');
    return number ? Integer.parseInt(step) : -1;
  }

  /** Whether a value at this path passes the test. The path leads into each document of an array. A missing field is tested, too. */
  public boolean anyValue(Object root, Predicate<Object> test) {
    return anyValue(root, 0, test);
  }

  private boolean anyValue(Object value, int step, Predicate<Object> test) {
    if (step == steps.size()) {
      return test.test(value);
    }
    if (value instanceof List<?> list) {
      int position = position(steps.get(step));
      for (int i = 0; i < list.size(); i++) {
        if (list.get(i) instanceof Document && anyValue(list.get(i), step, test) || i == position && anyValue(list.get(i), step + 1, test)) {
          return true;
        }
      }
      return false;
    }
    return anyValue(value instanceof Document document ? document.getOrMissing(steps.get(step)) : Values.MISSING, step + 1, test);
  }

  /** All values at this path that exist. An array counts with its elements. */
  public List<Object> values(Document document) {
    List<Object> values = new ArrayList<>();
    anyValue(document, value -> {
      values.addAll(value instanceof List<?> list ? list : value == Values.MISSING ? List.of() : Collections.singletonList(value));
      return false;
    });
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
