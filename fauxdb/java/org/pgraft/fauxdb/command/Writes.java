package org.pgraft.fauxdb.command;

import de.bwaldvogel.mongo.bson.Document;
import de.bwaldvogel.mongo.exception.MongoServerException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.pgraft.fauxdb.bson.Bson;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Fields;
import org.pgraft.fauxdb.bson.Values;
import org.pgraft.fauxdb.cancel.Cancellation;
import org.pgraft.fauxdb.query.Filter;
import org.pgraft.fauxdb.query.Projection;
import org.pgraft.fauxdb.query.Update;
import org.pgraft.fauxdb.query.Variables;
import org.pgraft.fauxdb.storage.Collection;
import org.pgraft.fauxdb.storage.Collection.Change;
import org.pgraft.fauxdb.storage.DuplicateKey;
import org.pgraft.fauxdb.storage.Query;
import org.pgraft.fauxdb.storage.Row;
import org.pgraft.fauxdb.storage.SqlFailure;

/**
 * The commands that write documents. A command is one transaction in PostgreSQL. A statement of a batch that fails is
 * undone and reported in {@code writeErrors}. An instance collects the result of one attempt.
 */
final class Writes {
    /** Documents are inserted in groups of about this size. */
    private static final int GROUP_BYTES = 512 << 10;

    static final Set<String> UPDATE_FIELDS = Set.of("q", "u", "upsert", "multi", "arrayFilters", "hint", "collation");
    private static final Set<String> DELETE_FIELDS = Set.of("q", "limit", "hint", "collation");

    private final Call call;
    private final List<Document> errors = new ArrayList<>();
    private final boolean ordered;
    private int count;

    private Writes(Call call) {
        this.call = call;
        ordered = call.fields().strictFlag("ordered", true) || call.request().inTransaction();
        // An invalid name is an error of the command, not of its first statement.
        call.request().namespace();
    }

    /** Whether the command needs at most one INSERT, UPDATE or DELETE. */
    static boolean isSingleWrite(Request request) {
        return switch (request.name()) {
            case "insert" ->
                request.batch("documents").stream()
                                .mapToLong(document -> document.length)
                                .sum()
                        < GROUP_BYTES;
            case "update", "delete" -> {
                List<byte[]> statements = request.batch(request.name() + "s");
                Document first = Bson.decode(statements.get(0));
                yield statements.size() == 1
                        && (request.name().equals("update")
                                ? !Values.isTrue(first.get("multi"))
                                : Values.isTrue(first.get("limit")));
            }
            default -> true;
        };
    }

    private boolean proceeds() {
        return errors.isEmpty() || !ordered;
    }

    /**
     * Runs a statement so that the command can continue after its failure. An error ends a client's transaction anyway.
     */
    private <T> T guarded(Supplier<T> statement) {
        return call.optimistic() || call.request().inTransaction()
                ? statement.get()
                : call.work().undoOnError(statement);
    }

    /** Records the failure of a statement, or throws it if it concerns the whole command. */
    private void fail(int position, RuntimeException e) {
        if (call.optimistic() || !isStatementError(e)) {
            throw e;
        }
        Document error = new Document("index", position).appendAll(Replies.describe(e));
        error.remove("codeName");
        // The reply must stay below the size of a document.
        errors.add(
                errors.size() < 1000
                        ? error
                        : new Document("index", position)
                                .append("code", error.get("code"))
                                .append("errmsg", ""));
    }

    private static boolean isStatementError(RuntimeException e) {
        return e instanceof SqlFailure failure
                ? failure.isDocumentError()
                : e instanceof MongoServerException && !(e instanceof Cancellation.Canceled);
    }

    private Document reply() {
        Document reply = new Document("n", count);
        reply.putIfNotNull("writeErrors", errors.isEmpty() ? null : errors);
        return reply;
    }

    static Document insert(Call call) {
        Writes writes = new Writes(call);
        List<byte[]> documents = call.request().batch("documents");
        Collection collection = call.target(true);
        int first = 0;
        long bytes = 0;
        for (int i = 0; i < documents.size(); i++) {
            bytes += documents.get(i).length;
            if (bytes >= GROUP_BYTES || i == documents.size() - 1) {
                writes.insert(collection, documents, first, i + 1);
                first = i + 1;
                bytes = 0;
            }
        }
        return writes.reply();
    }

    /** Inserts a range of documents. If that fails, it is halved until the causes are found. */
    private void insert(Collection collection, List<byte[]> documents, int first, int end) {
        if (!proceeds()) {
            return;
        }
        Supplier<Integer> statement = () -> {
            collection.insert(documents.subList(first, end).stream()
                    .map(bson -> collection.prepare(Bson.decode(bson), bson))
                    .toList());
            return end - first;
        };
        try {
            count += end - first == 1 || call.optimistic()
                    ? guarded(statement)
                    : call.work().undoOnError(statement);
        } catch (RuntimeException e) {
            if (end - first == 1 || call.optimistic() || !isStatementError(e)) {
                fail(first, e);
            } else {
                insert(collection, documents, first, (first + end) / 2);
                insert(collection, documents, (first + end) / 2, end);
            }
        }
    }

    /** What an update has done. */
    private record Updated(int matched, int modified, Document inserted) {}

    static Document update(Call call) {
        Writes writes = new Writes(call);
        List<byte[]> statements = call.request().batch("updates");
        List<Document> upserted = new ArrayList<>();
        int modified = 0;
        for (int i = 0; i < statements.size() && writes.proceeds(); i++) {
            Fields statement = new Fields("update", Bson.decode(statements.get(i))).allow(UPDATE_FIELDS);
            Fields.of("q", statement.required("q"));
            try {
                Updated updated =
                        writes.upserting(statement.strictFlag("upsert", false), () -> writes.update(statement));
                writes.count += updated.inserted == null ? updated.matched : 1;
                modified += updated.modified;
                if (updated.inserted != null) {
                    upserted.add(new Document("index", i).append("_id", updated.inserted.get("_id")));
                }
            } catch (RuntimeException e) {
                writes.fail(i, e);
            }
        }
        Document reply = writes.reply().append("nModified", modified);
        reply.putIfNotNull("upserted", upserted.isEmpty() ? null : upserted);
        return reply;
    }

    /** If another session has inserted the document of an upsert first, a second attempt finds and updates it. */
    private <T> T upserting(boolean upsert, Supplier<T> statement) {
        try {
            return guarded(statement);
        } catch (DuplicateKey e) {
            if (!upsert || call.request().inTransaction()) {
                throw e;
            }
            return guarded(statement);
        }
    }

    static Update parseUpdate(Fields statement, String name, Filter filter, Variables variables) {
        return new Update(
                statement.required(name),
                filter,
                statement.has("arrayFilters") ? statement.documents("arrayFilters") : List.of(),
                variables);
    }

    @SuppressWarnings("ReferenceEquality") // an update that changes nothing returns the same object
    private Updated update(Fields statement) {
        Variables variables = call.variables(statement);
        Query query = call.query(statement, "q", variables);
        Filter filter = query.filter();
        Update update = parseUpdate(statement, "u", filter, variables);
        boolean multi = statement.strictFlag("multi", false);
        if (multi && update.isReplacement()) {
            throw Code.FailedToParse.error("multi update is not supported for replacement-style update");
        }
        Collection collection = call.target(statement.strictFlag("upsert", false));
        int[] counts = {0, 0};
        if (collection != null) {
            try (Stream<Row> rows = multi ? collection.find(Query.of(filter)) : Stream.empty()) {
                (multi
                                ? rows.map(row -> collection.modify(row, filter, update))
                                : Stream.of(collection.modifyFirst(query, update)))
                        .forEachOrdered(change -> {
                            counts[0] += change == null ? 0 : 1;
                            counts[1] += change == null || change.after() == change.before() ? 0 : 1;
                        });
            }
        }
        return new Updated(
                counts[0],
                counts[1],
                counts[0] == 0 && statement.strictFlag("upsert", false) ? upsert(collection, update) : null);
    }

    private static Document upsert(Collection collection, Update update) {
        Collection.Prepared document = collection.prepare(update.upsert(), null);
        collection.insert(List.of(document));
        return Bson.decode(document.bson());
    }

    static Document delete(Call call) {
        Writes writes = new Writes(call);
        List<byte[]> statements = call.request().batch("deletes");
        for (int i = 0; i < statements.size() && writes.proceeds(); i++) {
            Fields statement = new Fields("delete", Bson.decode(statements.get(i))).allow(DELETE_FIELDS);
            Fields.of("q", statement.required("q"));
            if (!Set.of(0L, 1L).contains(statement.whole("limit", 2))) {
                throw Code.FailedToParse.error("The limit field in delete objects must be 0 or 1");
            }
            try {
                writes.count += writes.guarded(() -> {
                    Query query = call.query(statement, "q", call.variables(statement));
                    Collection collection = call.collection();
                    return collection == null
                            ? 0
                            : !Values.isTrue(statement.get("limit"))
                                    ? (int) collection.deleteAll(query.filter())
                                    : collection.modifyFirst(query, document -> null) == null ? 0 : 1;
                });
            } catch (RuntimeException e) {
                writes.fail(i, e);
            }
        }
        return writes.reply();
    }

    static Document findAndModify(Call call) {
        Writes writes = new Writes(call);
        Fields fields = call.fields();
        boolean remove = fields.flag("remove", false);
        boolean upsert = fields.flag("upsert", false);
        boolean returnNew = fields.flag("new", false);
        if (remove == fields.has("update") || (remove && (upsert || returnNew))) {
            throw Code.FailedToParse.error(
                    "Either an update or remove=true must be specified, and remove=true excludes upsert=true and"
                            + " new=true");
        }
        Variables variables = call.variables(fields);
        Query query = call.query(fields, "query", variables);
        Update update = remove ? null : parseUpdate(fields, "update", query.filter(), variables);
        Projection projection = Projection.parse(fields.document("fields"), query.filter(), variables);
        Change change = writes.upserting(upsert, () -> {
            Collection collection = call.target(upsert);
            Change found =
                    collection == null ? null : collection.modifyFirst(query, remove ? document -> null : update);
            return found != null ? found : new Change(null, upsert ? upsert(collection, update) : null);
        });
        Document outcome = new Document("n", change.before() != null || upsert ? 1 : 0);
        outcome.putIfNotNull("updatedExisting", remove ? null : change.before() != null);
        if (change.before() == null && upsert) {
            outcome.put("upserted", change.after().get("_id"));
        }
        Document value = returnNew ? change.after() : change.before();
        return new Document("lastErrorObject", outcome).append("value", value == null ? null : projection.apply(value));
    }
}
