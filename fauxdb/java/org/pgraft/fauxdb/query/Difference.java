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
    /** Each path repeats the names of its parents, so all of them could be far longer than the document. */
    private static final int MAX_PATH_CHARACTERS = 256 << 10;

    /** A path. Its text is built only if its value has changed. */
    private record Step(Step parent, String name) {
        long length() {
            return name.length() + (parent == null ? 0 : parent.length() + 1);
        }

        String text() {
            return parent == null ? name : parent.text() + "." + name;
        }
    }

    /** @param value {@link Values#MISSING} if the field was removed */
    private record Entry(Step path, Object value) {}

    private final List<Entry> entries = new ArrayList<>();

    private Difference() {}

    /**
     * Null if paths cannot describe the change: fields were reordered or have a dot in their name, or the paths are too
     * long.
     */
    public static Document between(Document before, Document after) {
        if (!isComparable(before, after)) {
            return null;
        }
        Difference difference = new Difference();
        difference.compareFields(null, before, after);
        return difference.entries.stream()
                                .mapToLong(entry -> entry.path.length())
                                .sum()
                        > MAX_PATH_CHARACTERS
                ? null
                : difference.describe();
    }

    private Document describe() {
        Document updated = new Document();
        List<String> removed = new ArrayList<>();
        for (Entry entry : entries) {
            if (Values.isMissing(entry.value)) {
                removed.add(entry.path.text());
            } else {
                updated.put(entry.path.text(), entry.value);
            }
        }
        return new Document("updatedFields", updated)
                .append("removedFields", removed)
                .append("truncatedArrays", List.of());
    }

    /** Whether setting and removing fields by their paths can turn one document into the other. */
    private static boolean isComparable(Document before, Document after) {
        List<String> kept = before.keySet().stream().filter(after::containsKey).toList();
        return kept.equals(after.keySet().stream().limit(kept.size()).toList())
                && Stream.concat(before.keySet().stream(), after.keySet().stream())
                        .allMatch(name -> (!name.isEmpty() && !name.contains("."))
                                || isIdentical(before.getOrMissing(name), after.getOrMissing(name)));
    }

    /** Unlike in a filter, 1 and 1.0 differ. */
    @SuppressWarnings("ReferenceEquality") // the same object needs no encoding
    private static boolean isIdentical(Object a, Object b) {
        return a == b || Arrays.equals(Bson.encode(new Document("", a)), Bson.encode(new Document("", b)));
    }

    private void compareFields(Step parent, Document before, Document after) {
        before.keySet().stream()
                .filter(name -> !after.containsKey(name))
                .forEach(name -> entries.add(new Entry(new Step(parent, name), Values.MISSING)));
        after.forEach((name, value) -> compare(new Step(parent, name), before.getOrMissing(name), value));
    }

    private void compare(Step path, Object before, Object after) {
        if (before instanceof Document old && after instanceof Document current && isComparable(old, current)) {
            compareFields(path, old, current);
        } else if (before instanceof List<?> old && after instanceof List<?> current && current.size() >= old.size()) {
            compareElements(path, old, current);
        } else if (!isIdentical(before, after)) {
            entries.add(new Entry(path, after));
        }
    }

    /** An array appears as a whole if most of its elements differ. */
    private void compareElements(Step path, List<?> before, List<?> after) {
        int first = entries.size();
        int changed = 0;
        for (int i = 0; i < after.size(); i++) {
            int size = entries.size();
            compare(
                    new Step(path, Integer.toString(i)),
                    i < before.size() ? before.get(i) : Values.MISSING,
                    after.get(i));
            changed += entries.size() > size ? 1 : 0;
        }
        if (changed > after.size() / 2) {
            entries.subList(first, entries.size()).clear();
            entries.add(new Entry(path, after));
        }
    }
}
