package org.pgraft.fauxdb.migration;

import de.bwaldvogel.mongo.bson.Document;
import java.io.IOException;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.bson.BsonValue;
import org.bson.RawBsonDocument;
import org.pgraft.fauxdb.bson.Values;
import org.pgraft.fauxdb.command.DryRun;

/**
 * Compares a source with its copy. Documents must have the same bytes. They are looked up by _id in batches, because a
 * dump has no order.
 */
final class Comparison {
    /** FauxDB answers a query for this many documents without a cursor. */
    private static final int BATCH_DOCUMENTS = 100;

    private static final int BATCH_BYTES = 4 << 20;

    private final LiveServer target;
    private final Report report;
    /** For each collection, the number of documents that both sides have. */
    private final Map<Name, Long> shared = new TreeMap<>();

    private final Map<BsonValue, byte[]> batch = new LinkedHashMap<>();
    private Name batchName;
    private long batchBytes;
    private long documents;

    Comparison(LiveServer target, Report report) {
        this.target = target;
        this.report = report;
    }

    /** Returns a summary of what it has compared. */
    String run(Source source, Map<Name, Description> originals) throws IOException {
        Map<Name, Description> copies = target.collections(
                originals.keySet().stream().map(Name::database).distinct().toList());
        for (Name name : inBoth("", originals, copies)) {
            compareDefinitions(name, originals.get(name), copies.get(name));
            if (originals.get(name).hasDocuments()) {
                shared.put(name, 0L);
            }
        }
        source.read(new TreeSet<>(shared.keySet()), this::add);
        compareBatch();
        shared.forEach((name, count) -> {
            long extra = target.count(name) - count;
            if (extra != 0) {
                report.add(
                        name,
                        extra > 0 ? "only in the target (documents: " + extra + ")" : "changed while it was read");
            }
        });
        return "documents: " + documents;
    }

    /** Returns the names that both sides have, and reports the others. */
    private <T> List<T> inBoth(String prefix, Map<T, ?> originals, Map<T, ?> copies) {
        originals.keySet().stream()
                .filter(name -> !copies.containsKey(name))
                .forEach(name -> report.add(prefix + name, "missing in the target"));
        copies.keySet().stream()
                .filter(name -> !originals.containsKey(name))
                .forEach(name -> report.add(prefix + name, "only in the target"));
        return originals.keySet().stream().filter(copies::containsKey).toList();
    }

    private void compareDefinitions(Name name, Description original, Description copy) {
        compareOptions(
                name, original.options(), copy.options(), options -> DryRun.collection(name.namespace(), options));
        Map<Object, Document> originals = indexes(original);
        Map<Object, Document> copies = indexes(copy);
        String prefix = name + ", index ";
        for (Object index : inBoth(prefix, originals, copies)) {
            compareOptions(
                    prefix + index,
                    originals.get(index),
                    copies.get(index),
                    given -> DryRun.index(given).specification());
        }
    }

    private static Map<Object, Document> indexes(Description description) {
        return description.indexes().stream().collect(Collectors.toMap(index -> index.get("name"), index -> index));
    }

    /** @param normalize removes differences without an effect, such as {@code unique: false} */
    private void compareOptions(Object subject, Document original, Document copy, UnaryOperator<Document> normalize) {
        report.check(subject, null, () -> {
            Document expected = normalize.apply(original);
            Document actual = normalize.apply(copy);
            Stream.concat(expected.keySet().stream(), actual.keySet().stream())
                    .filter(option -> !option.equals("background"))
                    .filter(option -> !Values.equal(expected.get(option), actual.get(option)))
                    .forEach(option -> report.add(subject, "\"" + option + "\" is different in the target"));
        });
    }

    private void add(Name name, byte[] bson) {
        if (!name.equals(batchName) || batch.size() == BATCH_DOCUMENTS || batchBytes + bson.length > BATCH_BYTES) {
            compareBatch();
        }
        documents++;
        batchName = name;
        batchBytes += bson.length;
        BsonValue id = new RawBsonDocument(bson).get("_id");
        if (id == null || batch.put(id, bson) != null) {
            report.add(name, "no unique _id in the source", id);
        }
    }

    private void compareBatch() {
        if (!batch.isEmpty()) {
            target.find(batchName, List.copyOf(batch.keySet())).forEach(copy -> {
                byte[] original = batch.remove(copy.get("_id"));
                if (original != null) {
                    shared.merge(batchName, 1L, Long::sum);
                    if (!Arrays.equals(original, Source.bytes(copy))) {
                        report.add(batchName, "different in the target", copy.get("_id"));
                    }
                }
            });
        }
        batch.keySet().forEach(id -> report.add(batchName, "missing in the target", id));
        batch.clear();
        batchBytes = 0;
    }
}
