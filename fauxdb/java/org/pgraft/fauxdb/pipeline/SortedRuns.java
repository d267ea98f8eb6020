package org.pgraft.fauxdb.pipeline;

import de.bwaldvogel.mongo.bson.Document;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.PriorityQueue;
import java.util.function.IntConsumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.pgraft.fauxdb.bson.Bson;
import org.pgraft.fauxdb.cancel.Cancellation;
import org.pgraft.fauxdb.storage.SpillFile;

/** The temporary files of an external merge sort. Equal documents keep their order. Not thread-safe. */
final class SortedRuns implements AutoCloseable {
    /** Limits the open files, and the documents that a merge has in memory. */
    private static final int MAX_RUNS = 16;

    private record Head(Document document, int run) {}

    private final Comparator<Document> order;
    private final List<SpillFile> runs = new ArrayList<>();

    SortedRuns(Comparator<Document> order) {
        this.order = order;
    }

    boolean isEmpty() {
        return runs.isEmpty();
    }

    /** Writes documents that are already sorted. */
    void add(Stream<Document> sorted) {
        if (runs.size() == MAX_RUNS) {
            try (Stream<Document> all = merge()) {
                add(all);
            }
        }
        SpillFile file = new SpillFile();
        runs.add(file);
        sorted.forEachOrdered(document -> file.add(Bson.encode(document)));
    }

    /** All documents in order. The files then belong to the stream, which the caller closes. */
    Stream<Document> merge() {
        List<SpillFile> files = List.copyOf(runs);
        PriorityQueue<Head> heads =
                new PriorityQueue<>(Comparator.comparing(Head::document, order).thenComparingInt(Head::run));
        IntConsumer advance = run -> {
            Cancellation.check();
            if (files.get(run).nextLength() > 0) {
                heads.add(new Head(Bson.decode(files.get(run).next()), run));
            }
        };
        IntStream.range(0, files.size()).forEach(advance);
        runs.clear();
        return Stream.generate(heads::poll)
                .takeWhile(Objects::nonNull)
                .map(head -> {
                    advance.accept(head.run);
                    return head.document;
                })
                .onClose(() -> files.forEach(SpillFile::close));
    }

    @Override
    public void close() {
        runs.forEach(SpillFile::close);
    }
}
