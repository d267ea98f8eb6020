package org.pgraft.fauxdb.pipeline;

import de.bwaldvogel.mongo.bson.Document;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;
import java.util.stream.Stream;
import org.pgraft.fauxdb.bson.Values;
import org.pgraft.fauxdb.query.Filter;
import org.pgraft.fauxdb.query.FilterParser;
import org.pgraft.fauxdb.query.Path;
import org.pgraft.fauxdb.storage.Query;

/**
 * Reads ahead in the input of a {@code $lookup}, and finds the matches of many documents with one query. Not
 * thread-safe.
 */
final class LookupBatches {
    private static final int MAX_DOCUMENTS = 100;
    private static final int MAX_BYTES = 2 << 20;

    private final Iterator<Document> input;
    private final String from;
    private final Path local;
    private final Path foreign;
    private final Context context;
    private final Deque<Document> batch = new ArrayDeque<>();

    /** It grows, because a later stage may need only the first documents. */
    private int size = 1;

    /** The matches of the whole batch. Null as soon as one had too many; each document then has its own query. */
    private List<Document> found = List.of();

    LookupBatches(Iterator<Document> input, String from, Path local, Path foreign, Context context) {
        this.input = input;
        this.from = from;
        this.local = local;
        this.foreign = foreign;
        this.context = context;
    }

    /** The next document of the input; null at its end. */
    Document next() {
        if (batch.isEmpty()) {
            for (long bytes = 0;
                    batch.size() < size && bytes < MAX_BYTES && input.hasNext();
                    bytes += Values.memory(batch.peekLast())) {
                batch.add(input.next());
            }
            size = Math.min(2 * size, MAX_DOCUMENTS);
            if (found != null && !batch.isEmpty()) {
                found = read();
            }
        }
        return batch.poll();
    }

    private List<Document> read() {
        long[] bytes = {0};
        try (Stream<Document> matches = context.find(from, Query.of(filter(batch)))) {
            List<Document> all = matches.peek(match -> bytes[0] += Values.memory(match))
                    .takeWhile(match -> bytes[0] <= MAX_BYTES)
                    .toList();
            return bytes[0] <= MAX_BYTES ? all : null;
        }
    }

    /** For the last result of {@link #next}. The caller closes the stream. */
    Stream<Document> matches(Document document) {
        Filter same = filter(List.of(document));
        return found == null
                ? context.find(from, Query.of(same))
                : found.stream().filter(same::matches);
    }

    private Filter filter(Iterable<Document> documents) {
        List<Object> all = new ArrayList<>();
        for (Document document : documents) {
            List<Object> values = local.values(document);
            all.addAll(values.isEmpty() ? Collections.singletonList(null) : values);
        }
        return context.variables().collation().apply(FilterParser.in(foreign, all));
    }
}
