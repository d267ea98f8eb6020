package org.pgraft.fauxdb.query;

import de.bwaldvogel.mongo.bson.Document;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;
import org.pgraft.fauxdb.bson.Bson;
import org.pgraft.fauxdb.bson.Values;

/** The fields in which two versions of a document differ: the {@code updateDescription} of a change event. */
public final class Difference {
  private final Document updated = new Document();
  private final List<String> removed = new ArrayList<>();

  private Difference() {}

  /** Null if paths cannot describe the change, because fields were reordered or have a dot in their name. */
  public static Document between(Document before, Document after) {
    if (!isComparable(before, after)) {
      return null;
    }
    Difference difference = new Difference();
    difference.compareFields("", before, after);
    return new Document("updatedFields", difference.updated).append("removedFields", difference.removed).append("truncatedArrays", List.of());
  }

  /** Whether setting and removing fields by their paths can turn one document into the other. */
  private static boolean isComparable(Document before, Document after) {
    List<String> kept = before.keySet().stream().filter(after::containsKey).toList();
    return kept.equals(after.keySet().stream().limit(kept.size()).toList()) && Stream.concat(before.keySet().stream(), after.keySet().stream())
        .allMatch(name -> !name.isEmpty() && !name.contains(".") || isIdentical(before.getOrMissing(name), after.getOrMissing(name)));
  }

  /** Unlike in a filter, 1 and 1.0 differ. */
  private static boolean isIdentical(Object a, Object b) {
    return a == b || Arrays.equals(Bson.encode(new Document("", a)), Bson.encode(new Document("", b)));
  }

  private void compareFields(String prefix, Document before, Document after) {
    before.keySet().stream().filter(name -> !after.containsKey(name)).forEach(name -> removed.add(prefix + name));
    after.forEach((name, value) -> compare(prefix + name, before.getOrMissing(name), value));
  }

  private void compare(String path, Object before, Object after) {
    if (before instanceof Document old && after instanceof Document current && isComparable(old, current)) {
      compareFields(path + ".", old, current);
    } else if (before instanceof List<?> old && after instanceof List<?> current && !old.isEmpty() && current.size() >= old.size()) {
      for (int i = 0; i < current.size(); i++) {
        compare(path + "." + i, i < old.size() ? old.get(i) : Values.MISSING, current.get(i));
      }
    } else if (!isIdentical(before, after)) {
      updated.put(path, after);
    }
  }
}
