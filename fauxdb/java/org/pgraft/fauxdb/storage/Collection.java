package org.pgraft.fauxdb.storage;

import de.bwaldvogel.mongo.bson.Document;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.time.Instant;
import java.util.Arrays;
import java.util.Base64;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.pgraft.fauxdb.bson.Bson;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Fields;
import org.pgraft.fauxdb.bson.Json;
import org.pgraft.fauxdb.bson.Values;
import org.pgraft.fauxdb.query.Collation;
import org.pgraft.fauxdb.query.Difference;
import org.pgraft.fauxdb.query.Filter;
import org.pgraft.fauxdb.query.FilterParser;
import org.pgraft.fauxdb.query.Metadata;
import org.pgraft.fauxdb.query.Path;
import org.pgraft.fauxdb.query.Selection;
import org.pgraft.fauxdb.query.Update;
import org.pgraft.fauxdb.query.Variables;

/**
 * Reads and writes the documents of a collection on one connection.
 *
 * <p>A row has the document twice: as jsonb for SQL and indexes, and as the BSON of the client. When SQL changes the
 * first, a trigger discards the second.
 */
public final class Collection {
    /**
     * A document before and after a write. The latter is null if it was deleted, and the same object if nothing
     * changed.
     */
    public record Change(Document before, Document after) {
        @SuppressWarnings("ReferenceEquality")
        public boolean isModified() {
            return after != before;
        }
    }

    /** The write for a change of a row. It finds no row if that has changed since it was read. */
    record Rewrite(Row row, Change change, Prepared document, Sql statement) {}

    private final Work work;
    private final Definition definition;
    private final RecentQueries recent;
    private final TriggerChecks triggers;
    private final String table;
    private Filter validator;

    Collection(Work work, Definition definition, RecentQueries recent, TriggerChecks triggers) {
        this.work = work;
        this.definition = definition;
        this.recent = recent;
        this.triggers = triggers;
        table = definition.namespace().sql();
    }

    public Definition definition() {
        return definition;
    }

    /** Distinguishes the table from a later one with its name. It keeps the name until the transaction ends. */
    public long oid() {
        return query(Sql.of("SELECT ?::text::regclass::oid", table), row -> row.getLong(1))
                .get(0);
    }

    Sql guard(Sql statement) {
        if (statement.isWrite()) {
            triggers.beforeWrite(work, definition.namespace());
        }
        return definition.namespace().guard(statement);
    }

    private <T> List<T> query(Sql sql, Work.Reader<T> reader) {
        return work.query(guard(sql), reader);
    }

    private static Row row(ResultSet row) throws SQLException {
        Map<String, Object> metadata = row.getMetaData().getColumnCount() < 5
                ? Map.of()
                : Map.of(Metadata.valueOf(row.getMetaData().getColumnLabel(5)).field(), row.getObject(5));
        return Row.read(row, metadata);
    }

    /** The documents of a query, read on demand. The caller closes the stream. */
    public Stream<Row> find(Query query) {
        return find(query, Selection.ALL);
    }

    /** The same, but fields that are not selected may be missing. */
    public Stream<Row> find(Query query, Selection selection) {
        List<Row> known = work.readAhead().result(definition.namespace(), query);
        if (known != null) {
            return known.stream();
        }
        FirstRows first = new FirstRows(definition, query, selection);
        List<Row> rows = first.read(work, recent, Collection::row);
        if (!first.wereExact()) {
            List<Row> page = firstPage(rows, query);
            return page != null
                    ? page.stream()
                    : matching(
                            stream(
                                    first.select().rows(Columns.of(Selection.ALL, false), 0, Query.NO_LIMIT),
                                    query.filter()),
                            query);
        }
        // Otherwise start again, so that all rows are from one snapshot.
        return rows.size() <= FirstRows.SMALL_RESULT && areComplete(rows)
                ? rows.stream()
                : stream(
                        first.select().rows(Columns.of(selection, false), query.skip(), query.limit()), query.filter());
    }

    private static boolean areComplete(List<Row> rows) {
        return rows.stream().allMatch(row -> row.bson() != null);
    }

    private static Stream<Row> matching(Stream<Row> rows, Query query) {
        return rows.filter(row -> query.filter().matches(row.annotated()))
                .skip(query.skip())
                .limit(query.limit());
    }

    /** The result of a query that is not exact, if its first rows are enough; otherwise null. */
    private static List<Row> firstPage(List<Row> first, Query query) {
        boolean all = first.size() < FirstRows.candidates(query);
        if (!areComplete(first) || (!all && query.limit() > first.size())) {
            return null;
        }
        List<Row> page = matching(first.stream(), query).toList();
        return all || page.size() == query.limit() ? page : null;
    }

    /**
     * Reads a document for each value of a field, so that later queries on this connection need no statement. They do
     * not see later changes.
     *
     * @return false if that would be slow
     */
    public boolean readAhead(Path field, List<Object> values) {
        boolean possible = ReadAhead.isPossible(definition, field);
        if (possible && !values.isEmpty()) {
            work.keep(ReadAhead.read(work, definition, field, values));
        }
        return possible;
    }

    /** Documents that together have all values of a field. The caller closes the stream. */
    public Stream<Row> withAllValues(Path path) {
        return subset(new Subset(work, definition).withAllValues(path));
    }

    /** Whether a query can have {@link Query#groups} with this key. */
    public boolean canJump(Path key) {
        return new Subset(work, definition).canJump(key);
    }

    /** So many random documents, or else all. The caller closes the stream. */
    public Stream<Row> sample(long size) {
        return subset(new Subset(work, definition).sample(size));
    }

    private Stream<Row> subset(Sql condition) {
        if (condition == null) {
            return find(Query.of(Filter.all()));
        }
        Sql rows = Sql.concat("SELECT key, xmin AS version, doc, bson FROM " + table + " WHERE ", condition);
        return stream(
                Sql.concat("SELECT ", Columns.of(Selection.ALL, false), " FROM (", rows, ") AS found"), Filter.all());
    }

    private Stream<Row> stream(Sql sql, Filter filter) {
        return work.stream(guard(sql), Collection::row)
                .map(row -> row.bson() != null ? row : reread(row, filter, ""))
                .filter(Objects::nonNull);
    }

    /** The current version of a row; null if it was deleted or no longer matches. */
    Row reread(Row row, Filter filter, String locking) {
        return current(Columns.WHOLE, row, filter, Sql.of("key = ?" + locking, row.key())).stream()
                .filter(current -> current.stillMatches(row, filter))
                .findAny()
                .orElse(null);
    }

    /** Reads rows again, with the same kind of metadata as one that the filter has found. */
    List<Row> current(Sql columns, Row found, Filter filter, Sql where) {
        return query(
                Sql.concat(
                        "SELECT " + columns.text().replace("version", "xmin"),
                        Search.metadataColumn(definition, filter, found),
                        " FROM " + table + " WHERE ",
                        where),
                Collection::row);
    }

    public long count(Query query) {
        QuerySql select = QuerySql.of(definition, query);
        if (select.isExact()) {
            return query(select.count(), row -> row.getLong(1)).get(0);
        }
        try (Stream<Row> rows = find(query)) {
            return rows.count();
        }
    }

    /** The number of documents, and their bytes. A document that SQL has changed counts with the length of its JSON. */
    public long[] measure() {
        return query(
                        Sql.of("SELECT count(*), sum(coalesce(octet_length(bson), octet_length(doc::text))) FROM "
                                + table),
                        row -> new long[] {row.getLong(1), row.getLong(2)})
                .get(0);
    }

    /** The SQL of a query, PostgreSQL's plan for it, and whether FauxDB must test the rows again. */
    public Document explain(Query query, Selection selection, boolean analyze) {
        FirstRows first = new FirstRows(definition, query, selection);
        QuerySql select = first.select();
        Sql sql = select.isExact()
                ? select.rows(Columns.of(selection, true), query.skip(), query.limit())
                : select.rows(
                        Columns.WHOLE,
                        0,
                        analyze && firstPage(first.read(work, recent, Collection::row), query) != null
                                ? FirstRows.candidates(query)
                                : Query.NO_LIMIT);
        Plan plan = Plan.of(work, guard(sql), analyze);
        Document result = new Document("stage", "COLLSCAN");
        result.putIfNotNull("docsExamined", analyze ? plan.examined() : null);
        for (String line : plan.lines()) {
            String found = definition.parts().keySet().stream()
                    .filter(name -> line.contains(name.replace("\"", "\"\"")))
                    .findAny()
                    .orElse(null);
            if (found != null || line.contains("Index Cond: (key ") || line.contains("Index Cond: ((key ")) {
                result.append("stage", "IXSCAN")
                        .append(
                                "indexName",
                                (found == null ? Index.ID : definition.parts().get(found)).name());
                break;
            }
        }
        return result.append("sql", sql.text())
                .append("plan", plan.lines())
                .append("filteredInMemory", !select.isExact());
    }

    /** Rejects documents that do not match the validator of the collection, from now on. */
    public Collection validating(boolean enabled) {
        Fields options = new Fields("the options of a collection", definition.options());
        if (enabled
                && options.has("validator")
                && !"off".equals(options.get("validationLevel"))
                && !"warn".equals(options.get("validationAction"))) {
            validator = FilterParser.parse(
                    options.document("validator"),
                    Variables.at(Instant.now()).with(Collation.parse(definition.collation())));
        }
        return this;
    }

    /** A document that is ready to be written. */
    public record Prepared(byte[] bson, String json) {}

    /**
     * Checks a new document, and puts its _id first.
     *
     * @param bson the encoded document, or null
     */
    public Prepared prepare(Document document, byte[] bson) {
        Object id = document.containsKey("_id") ? document.get("_id") : Bson.newId();
        if (List.of("array", "regex", "undefined").contains(Values.type(id))) {
            throw Code.InvalidIdField.error("The '_id' value cannot be of type " + Values.type(id));
        }
        if (definition.options().containsKey("collation") && Collation.hasString(id)) {
            // The primary key would accept two values that the collation considers equal.
            throw Code.unsupported("strings in the _id of a collection with a collation");
        }
        boolean idFirst =
                !document.isEmpty() && document.keySet().iterator().next().equals("_id");
        Document ordered = idFirst ? document : new Document("_id", id).appendAll(document);
        validate(ordered);
        return encode(ordered, idFirst && bson != null ? bson : Bson.encode(ordered));
    }

    /** Fails if the collection cannot store the document. This needs no connection, and ignores the validator. */
    public static void checkStorable(Definition definition, byte[] bson) {
        Document document = Bson.decode(bson);
        new Collection(null, definition, null, null).prepare(document, bson);
        GeoIndex.all(definition).forEach(geo -> geo.checkPoints(document));
        definition.indexes().forEach(index -> index.checkEntry(document));
    }

    private void validate(Document document) {
        if (validator != null && !validator.matches(document)) {
            throw Code.DocumentValidationFailure.error("Document failed validation");
        }
    }

    private static Prepared encode(Document document, byte[] bson) {
        if (bson.length > Bson.MAX_SIZE) {
            throw Code.BSONObjectTooLarge.error(
                    "document has " + bson.length + " bytes; the limit is " + Bson.MAX_SIZE);
        }
        return new Prepared(bson, Json.write(document));
    }

    public void insert(List<Prepared> documents) {
        String insert = "INSERT INTO " + table + " (doc, bson) ";
        if (documents.size() == 1) {
            write(
                    guard(Sql.of(insert + "VALUES (?::jsonb, ?)", documents.get(0).json, documents.get(0).bson)),
                    documents.get(0));
        } else {
            work.write(guard(Sql.of(
                    insert + "SELECT unnest(?::text[])::jsonb, unnest(?::bytea[])",
                    documents.stream().map(Prepared::json).toArray(String[]::new),
                    documents.stream().map(Prepared::bson).toArray(byte[][]::new))));
        }
    }

    /** @param document null for a delete */
    private boolean write(Sql sql, Prepared document) {
        try {
            return work.write(sql);
        } catch (SqlFailure e) {
            String name = e.violatedIndex();
            Index index = name == null ? null : definition.owner(name);
            throw index == null || document == null
                    ? e
                    : e.duplicateEntry() != null
                            ? DuplicateKey.ofEntry(definition.namespace(), index, e.duplicateEntry())
                            : DuplicateKey.of(definition.namespace(), index, Bson.decode(document.bson));
        }
    }

    /**
     * Changes or deletes a row that was read without a lock. If another session has changed it since, it is locked and
     * read again.
     *
     * @param function returns the new document, or null to delete it. Change streams report a replacement unless it is
     *     an {@link Update}
     * @return null if the document is gone or no longer matches the filter
     */
    Change modify(Row row, Filter filter, UnaryOperator<Document> function) {
        Rewrite rewrite = rewrite(row, function);
        return apply(rewrite) ? rewrite.change : modifyLocked(row, filter, function);
    }

    /** Like {@link #modify}, for a row that is known to have changed. */
    Change modifyLocked(Row outdated, Filter filter, UnaryOperator<Document> function) {
        Row row = reread(outdated, filter, " FOR UPDATE");
        if (row == null) {
            return null;
        }
        Rewrite rewrite = rewrite(row, function);
        if (!apply(rewrite)) {
            throw Code.Unauthorized.error("a trigger or a row security policy has prevented the change of a document");
        }
        return rewrite.change;
    }

    private boolean apply(Rewrite rewrite) {
        return !rewrite.change.isModified() || write(rewrite.statement, rewrite.document);
    }

    /** Computes and checks a change, without writing it. */
    Rewrite rewrite(Row row, UnaryOperator<Document> function) {
        Document before = row.document();
        Document after = function.apply(before);
        Change change = new Change(before, after);
        Sql same = Sql.of(" WHERE key = ? AND xmin = ?::xid", row.key(), row.version());
        if (after == null) {
            return new Rewrite(row, change, null, guard(Sql.concat("DELETE FROM ", table, same)));
        }
        byte[] bson = Bson.encode(after);
        if (Arrays.equals(bson, row.bson())) {
            return new Rewrite(row, new Change(before, before), null, null);
        }
        if (!"moderate".equals(definition.options().get("validationLevel"))
                || (validator != null && validator.matches(before))) {
            validate(after);
        }
        Prepared next = encode(after, bson);
        Document difference = definition.recorded() && function instanceof Update update && !update.isReplacement()
                ? Difference.between(before, after)
                : null;
        return new Rewrite(row, change, next, guard(Sql.concat(update(next, difference), same)));
    }

    /** @param difference the changed fields, for the trigger that records the change; null for a replacement */
    private Sql update(Prepared next, Document difference) {
        String update = "UPDATE " + table + " SET doc = ?::jsonb, bson = ";
        // A replacement sets the variable, too. An earlier statement that changed no row may have left a value.
        return !definition.recorded()
                ? Sql.of(update + "?", next.json, next.bson)
                : Sql.of(
                        update + "CASE WHEN set_config('fauxdb.update', ?, true) IS NOT NULL THEN ? END",
                        next.json,
                        difference == null ? "" : Base64.getEncoder().encodeToString(Bson.encode(difference)),
                        next.bson);
    }

    /** Changes or deletes the first document of a query, like {@link #modify}; null if there is none. */
    public Change modifyFirst(Query query, UnaryOperator<Document> function) {
        Row failed = null;
        while (true) {
            Row row;
            boolean collated = !query.sort().collation().isSimple();
            try (Stream<Row> rows =
                    find(collated ? Query.of(query.filter()) : new Query(query.filter(), query.sort(), 0, 1))) {
                row = (collated ? rows.min(Comparator.comparing(Row::annotated, query.sort())) : rows.findFirst())
                        .orElse(null);
            }
            if (row != null
                    && failed != null
                    && row.key().equals(failed.key())
                    && row.version().equals(failed.version())) {
                throw Code.Unauthorized.error("a row security policy has prevented the change of a document");
            }
            Change change = row == null ? null : modify(row, query.filter(), function);
            if (row == null || change != null) {
                return change;
            }
            failed = row;
        }
    }

    /** Deletes all documents with one statement. */
    public void clear() {
        work.execute(guard(Sql.of("DELETE FROM " + table)));
    }
}
