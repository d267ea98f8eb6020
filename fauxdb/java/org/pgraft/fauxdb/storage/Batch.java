package org.pgraft.fauxdb.storage;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.pgraft.fauxdb.query.Filter;
import org.pgraft.fauxdb.query.Selection;
import org.pgraft.fauxdb.query.Update;
import org.pgraft.fauxdb.storage.Collection.Change;
import org.pgraft.fauxdb.storage.Collection.Rewrite;

/**
 * Changes or deletes rows that a search has found earlier, with few messages to PostgreSQL. A row that has changed
 * since must still match the filter. An error names its document only if there is a single row.
 */
public final class Batch {
    public static final int MAX_ROWS = 100;

    /** No further document is added to a batch of this size. */
    public static final int MAX_BYTES = 1 << 20;

    /** @param rows how many rows from the start are done, whether they matched or not */
    public record Result(int rows, int matched, int modified) {}

    private final Work work;
    private final Collection collection;
    private final Namespace namespace;
    private final Filter filter;
    private int matched;
    private int modified;

    private Batch(Work work, Collection collection, Filter filter) {
        this.work = work;
        this.collection = collection;
        this.filter = filter;
        namespace = collection.definition().namespace();
    }

    /**
     * @param rows at least one; their documents are read if they are missing
     * @param update null to delete
     */
    public static Result write(Work work, Collection collection, List<Row> rows, Filter filter, Update update) {
        Batch batch = new Batch(work, collection, filter);
        int done = update == null ? batch.delete(rows) : batch.update(rows, update);
        return new Result(done, batch.matched, batch.modified);
    }

    private void count(Change change) {
        matched += change == null ? 0 : 1;
        modified += change != null && change.isModified() ? 1 : 0;
    }

    private int update(List<Row> found, Update update) {
        if (found.size() == 1) {
            Row row = withDocument(found.get(0), Map.of());
            count(row == null ? null : collection.modify(row, filter, update));
            return 1;
        }
        Map<String, Row> small =
                read(found.stream().filter(row -> row.bson() == null).toList());
        List<Rewrite> rewrites = new ArrayList<>();
        int done = 0;
        for (long bytes = 0; done < found.size() && bytes < MAX_BYTES; done++) {
            Row row = withDocument(found.get(done), small);
            Rewrite rewrite = row == null ? null : collection.rewrite(row, update);
            if (rewrite != null && rewrite.change().isModified()) {
                rewrites.add(rewrite);
                bytes += row.bson().length + rewrite.document().bson().length;
            } else if (rewrite != null) {
                bytes += row.bson().length;
                count(rewrite.change());
            }
        }
        int[] changed = rewrites.isEmpty()
                ? new int[0]
                : work.executeAll(rewrites.stream().map(Rewrite::statement).toList());
        for (int i = 0; i < changed.length; i++) {
            Rewrite rewrite = rewrites.get(i);
            count(changed[i] > 0 ? rewrite.change() : collection.modifyLocked(rewrite.row(), filter, update));
        }
        return done;
    }

    /** The current versions of those rows whose documents are small, by their keys. */
    private Map<String, Row> read(List<Row> rows) {
        Map<String, Row> small = new HashMap<>();
        if (!rows.isEmpty()) {
            Sql where = Sql.of("key = ANY (?::text[])", (Object) keys(rows));
            collection.current(Columns.of(Selection.ALL, false), rows.get(0), filter, where).stream()
                    .filter(row -> row.bson() != null)
                    .forEach(row -> small.put(row.key(), row));
        }
        return small;
    }

    /** Null if the row was deleted or no longer matches. */
    private Row withDocument(Row found, Map<String, Row> small) {
        Row current = found.bson() != null ? found : small.get(found.key());
        return current == null
                ? collection.reread(found, filter, "")
                : current.stillMatches(found, filter) ? current : null;
    }

    private static String[] keys(List<Row> rows) {
        return rows.stream().map(Row::key).toArray(String[]::new);
    }

    private Sql deleteWhere(List<Row> rows, Sql condition) {
        // IS TRUE hides the condition from other indexes, which would read all its matches for each batch.
        return collection.guard(Sql.concat(
                Sql.of("DELETE FROM " + namespace.sql() + " WHERE key = ANY (?::text[]) AND (", (Object) keys(rows)),
                condition,
                ") IS TRUE RETURNING key"));
    }

    private int delete(List<Row> found) {
        String[] versions =
                found.stream().map(row -> row.version() + " " + row.key()).toArray(String[]::new);
        Set<String> deleted = Set.copyOf(work.query(
                deleteWhere(found, Sql.of("xmin::text || ' ' || key = ANY (?::text[])", (Object) versions)),
                row -> row.getString(1)));
        matched = deleted.size();
        List<Row> changed =
                found.stream().filter(row -> !deleted.contains(row.key())).toList();
        if (!changed.isEmpty()) {
            matched += deleteChanged(changed);
        }
        return found.size();
    }

    private int deleteChanged(List<Row> rows) {
        FilterSql.Condition condition = new FilterSql(Map.of(), collection.definition()).translate(filter);
        // To lock a row, a role needs the privilege UPDATE. This is not necessary if PostgreSQL can test the row.
        return condition.exact()
                ? work.query(deleteWhere(rows, condition.sql()), row -> true).size()
                : (int) rows.stream()
                        .map(row -> collection.modifyLocked(row, filter, document -> null))
                        .filter(Objects::nonNull)
                        .count();
    }
}
