package org.pgraft.fauxdb.storage;

import de.bwaldvogel.mongo.bson.Document;
import java.util.ArrayList;
import java.util.List;
import org.pgraft.fauxdb.bson.Bson;

/**
 * Rows without their documents, in the order in which they were added. Beyond one {@link Batch}, they are in a
 * temporary file. Not thread-safe.
 */
public final class RowQueue implements AutoCloseable {
    private final List<Row> first = new ArrayList<>();
    private SpillFile rest;
    private long size;

    /** All rows must be added before the first is read. */
    public void add(Row row) {
        size++;
        if (first.size() < Batch.MAX_ROWS) {
            first.add(row.withoutDocument());
            return;
        }
        if (rest == null) {
            rest = new SpillFile();
        }
        rest.add(Bson.encode(new Document(row.metadata()).append("k", row.key()).append("v", row.version())));
    }

    public long size() {
        return size;
    }

    /** Up to so many rows from the start, which stay in the queue. */
    public List<Row> peek(int count) {
        while (first.size() < Math.min(count, size)) {
            Document fields = Bson.decode(rest.next());
            first.add(new Row((String) fields.remove("k"), (String) fields.remove("v"), null, fields));
        }
        return List.copyOf(first.subList(0, Math.min(count, first.size())));
    }

    /** Removes rows that {@link #peek} has returned. */
    public void remove(int count) {
        first.subList(0, count).clear();
        size -= count;
    }

    @Override
    public void close() {
        if (rest != null) {
            rest.close();
        }
    }
}
