package org.pgraft.fauxdb.command;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.command.Statements.Guard;
import org.pgraft.fauxdb.command.Statements.Parsed;
import org.pgraft.fauxdb.command.Statements.Written;
import org.pgraft.fauxdb.query.Selection;
import org.pgraft.fauxdb.storage.Batch;
import org.pgraft.fauxdb.storage.Collection;
import org.pgraft.fauxdb.storage.DuplicateKey;
import org.pgraft.fauxdb.storage.Query;
import org.pgraft.fauxdb.storage.Row;
import org.pgraft.fauxdb.storage.RowQueue;

/**
 * One updateMany or deleteMany. It first collects the keys of all matches from one snapshot, so no document changes
 * twice. Then each step writes a {@link Batch}. The steps can run in different transactions. Not thread-safe.
 */
final class ManyWrite implements AutoCloseable {
    private record Step(int rows, Written written) {}

    private final Function<Call, Parsed> parser;

    /** Parsed with the search, so that all documents get the same current time. */
    private Parsed statement;

    /** The rows that are left; null before the search. */
    private RowQueue rows;

    /** The OID of the table. It is read only if rows are left for a later step; until then it is 0. */
    private long table;

    /** The number of rows that the current step tries to write. */
    private int trying;

    /** So many rows are written one by one, because they have failed together. */
    private int singles;

    private boolean matched;
    private boolean searchedAgain;

    ManyWrite(Function<Call, Parsed> parser) {
        this.parser = parser;
    }

    boolean isDone() {
        return rows != null && rows.size() == 0;
    }

    Written step(Call call, Guard guard) {
        trying = 0;
        Step step;
        try {
            step = guard.run(() -> run(call));
        } catch (RuntimeException e) {
            // Another session has inserted the document of an upsert first.
            boolean searchAgain = e instanceof DuplicateKey
                    && statement.upsert()
                    && !matched
                    && !searchedAgain
                    && !call.request().inTransaction();
            searchedAgain |= searchAgain;
            if (table == 0 || searchAgain) {
                close();
            }
            singles = Math.max(singles, trying);
            if (searchAgain || (trying > 1 && WriteErrors.isStatementError(e))) {
                return Written.NOTHING;
            }
            throw e;
        }
        // The guard can still undo a step that has returned, so the progress is recorded only here.
        rows.remove(step.rows);
        singles = Math.max(0, singles - step.rows);
        matched |= step.written.matched() > 0;
        return step.written;
    }

    private Step run(Call call) {
        if (rows == null) {
            statement = parser.apply(call);
        }
        Collection collection = call.target(rows == null && statement.upsert());
        if (rows != null && (collection == null || collection.oid() != table)) {
            throw Code.QueryPlanKilled.error(
                    "collection " + call.request().namespace() + " was dropped or renamed during the write");
        }
        List<Row> next = rows == null ? search(collection) : rows.peek(Batch.MAX_ROWS);
        Batch.Result result = write(call, collection, singles > 0 && !next.isEmpty() ? next.subList(0, 1) : next);
        boolean last = result.rows() == rows.size();
        if (!last && table == 0) {
            table = collection.oid();
        }
        boolean inserts = last && statement.upsert() && !matched && result.matched() == 0;
        return new Step(
                result.rows(),
                new Written(
                        result.matched(),
                        result.modified(),
                        inserts ? Writes.upsert(collection, statement.update()) : null));
    }

    /**
     * Fills the queue. If the rows fit into one batch, it returns them with their documents. Otherwise it returns none,
     * so that no failure of a write makes it necessary to search again.
     */
    private List<Row> search(Collection collection) {
        rows = new RowQueue();
        if (collection == null) {
            return List.of();
        }
        List<Row> first = new ArrayList<>();
        long[] bytes = {0};
        try (Stream<Row> found = collection.find(
                Query.of(statement.query().filter()), statement.update() == null ? Selection.NONE : Selection.ALL)) {
            found.forEachOrdered(row -> {
                rows.add(row);
                if (rows.size() <= Batch.MAX_ROWS) {
                    first.add(bytes[0] < Batch.MAX_BYTES ? row : row.withoutDocument());
                    bytes[0] += row.bson().length;
                }
            });
        }
        return rows.size() == first.size() ? first : List.of();
    }

    private Batch.Result write(Call call, Collection collection, List<Row> next) {
        trying = next.size();
        Supplier<Batch.Result> batch = () ->
                Batch.write(call.work(), collection, next, statement.query().filter(), statement.update());
        // The guard undoes nothing in a client's transaction, but the document that fails must still be found.
        return next.isEmpty()
                ? new Batch.Result(0, 0, 0)
                : trying > 1 && call.request().inTransaction() ? call.work().undoOnError(batch) : batch.get();
    }

    /** Forgets the result of the search. */
    @Override
    public void close() {
        if (rows != null) {
            rows.close();
        }
        rows = null;
        table = 0;
    }
}
