package org.pgraft.fauxdb.pipeline;

import de.bwaldvogel.mongo.backend.aggregation.stage.UnwindStage;
import de.bwaldvogel.mongo.bson.Document;
import de.bwaldvogel.mongo.exception.MongoServerError;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Deque;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.Stream;
import org.pgraft.fauxdb.bson.Fields;
import org.pgraft.fauxdb.bson.Values;
import org.pgraft.fauxdb.pipeline.Pipeline.Stage;
import org.pgraft.fauxdb.query.Expression;
import org.pgraft.fauxdb.query.Sort;

/** The stages {@code $sort}, {@code $unwind}, {@code $sample}, {@code $facet} and {@code $redact}. */
final class Stages {
    private Stages() {}

    /** Reads all documents within a memory limit, and closes the stream. */
    static List<Document> collect(Stream<Document> documents, Memory memory) {
        try (documents) {
            return documents.map(memory::keep).toList();
        }
    }

    /** @param needed how many of the first documents are used; only twice as many are kept */
    static Stage sort(Sort sort, long needed, Context context) {
        return documents -> {
            Memory memory = context.spillingMemory("Sort");
            List<Document> kept = new ArrayList<>();
            try (documents;
                    SortedRuns runs = new SortedRuns(sort)) {
                documents.forEachOrdered(document -> {
                    kept.add(memory.keep(document));
                    if (kept.size() / 2 > needed) {
                        kept.sort(sort);
                        List<Document> rest = kept.subList((int) needed, kept.size());
                        rest.forEach(memory::release);
                        rest.clear();
                    }
                    if (memory.isFull()) {
                        runs.add(kept.stream().sorted(sort).limit(needed));
                        kept.clear();
                        memory.clear();
                    }
                });
                kept.sort(sort);
                if (runs.isEmpty()) {
                    return kept.stream();
                }
                runs.add(kept.stream());
                return runs.merge();
            }
        };
    }

    /** One document at a time. Otherwise, an iterator would keep all combinations of several such stages in memory. */
    static Stage unwind(Object operand) {
        if (operand instanceof Document options) {
            // The library would accept any type.
            new Fields("$unwind", options).strictFlag("preserveNullAndEmptyArrays", false);
        }
        UnwindStage stage = new UnwindStage(operand);
        return documents -> {
            Iterator<Document> input = documents.iterator();
            Deque<Document> ready = new ArrayDeque<>();
            return Stream.generate(() -> {
                        while (ready.isEmpty() && input.hasNext()) {
                            stage.apply(Stream.of(input.next())).forEachOrdered(ready::add);
                        }
                        return ready.poll();
                    })
                    .takeWhile(Objects::nonNull)
                    .onClose(documents::close);
        };
    }

    /** Reservoir sampling. */
    static Stage sample(Fields fields, Context context) {
        fields.allow(Set.of("size")).required("size");
        long size = fields.count("size", 0);
        return documents -> {
            Memory memory = context.memory("$sample");
            List<Document> kept = new ArrayList<>();
            long[] seen = {0};
            try (documents) {
                documents.forEachOrdered(document -> {
                    long place = ThreadLocalRandom.current().nextLong(++seen[0]);
                    if (kept.size() < size) {
                        kept.add(memory.keep(document));
                    } else if (place < size) {
                        memory.release(kept.set((int) place, memory.keep(document)));
                    }
                });
            }
            Collections.shuffle(kept);
            return kept.stream();
        };
    }

    static Stage facet(Fields fields, Context context) {
        Map<String, Pipeline> facets = new LinkedHashMap<>();
        fields.document().keySet().forEach(name -> facets.put(name, new Pipeline(fields.list(name), context)));
        facets.values().forEach(facet -> facet.query().filter().refuseSearch("$facet"));
        return documents -> {
            List<Document> input = collect(documents, context.memory("$facet"));
            Memory memory = context.memory("$facet");
            Document result = new Document();
            facets.forEach((name, pipeline) -> result.put(name, collect(pipeline.run(input.stream()), memory)));
            return Stream.of(result);
        };
    }

    static Stage redact(Object operand, Context context) {
        Expression decision = Expression.parse(operand, context.variables());
        return documents -> documents
                .map(document -> redact(document, decision))
                .filter(Document.class::isInstance)
                .map(Document.class::cast);
    }

    private static Object redact(Object value, Expression decision) {
        if (value instanceof List<?> list) {
            return list.stream()
                    .map(element -> redact(element, decision))
                    .filter(element -> !Values.isMissing(element))
                    .toList();
        }
        if (!(value instanceof Document document)) {
            return value;
        }
        return switch (String.valueOf(decision.evaluate(document))) {
            case "$$KEEP" -> document;
            case "$$PRUNE" -> Values.MISSING;
            case "$$DESCEND" -> {
                Document result = new Document();
                document.forEach((name, field) -> result.put(name, redact(field, decision)));
                result.values().removeIf(Values::isMissing);
                yield result;
            }
            default ->
                throw new MongoServerError(17053, "$redact's expression must return $$KEEP, $$DESCEND or $$PRUNE");
        };
    }
}
