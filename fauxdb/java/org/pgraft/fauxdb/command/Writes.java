package org.pgraft.fauxdb.command;

import de.bwaldvogel.mongo.bson.Document;
import java.util.List;
import java.util.function.Supplier;
import org.pgraft.fauxdb.bson.Bson;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Fields;
import org.pgraft.fauxdb.bson.Values;
import org.pgraft.fauxdb.query.Filter;
import org.pgraft.fauxdb.query.Projection;
import org.pgraft.fauxdb.query.Update;
import org.pgraft.fauxdb.query.Variables;
import org.pgraft.fauxdb.storage.Collection;
import org.pgraft.fauxdb.storage.Collection.Change;
import org.pgraft.fauxdb.storage.DuplicateKey;
import org.pgraft.fauxdb.storage.Query;

/**
 * The commands that write documents; {@link Statements} has update and delete. A statement of a batch that fails is
 * undone and reported in {@code writeErrors}. An instance collects the result of one attempt to insert.
 */
final class Writes {
    /** Documents are inserted in groups of about this size. */
    private static final int GROUP_BYTES = 512 << 10;

    private final Call call;
    private final WriteErrors errors;
    private int count;

    private Writes(Call call) {
        this.call = call;
        errors = new WriteErrors(call.request());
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

    /** Null for an insert. */
    static Object filterOfSingleWrite(Request request) {
        return hasStatements(request)
                ? Bson.decode(request.batch(request.name() + "s").get(0)).get("q")
                : request.body().get("query");
    }

    /** Whether the command is update or delete. */
    static boolean hasStatements(Request request) {
        return request.name().equals("update") || request.name().equals("delete");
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
        return writes.errors.reply(writes.count);
    }

    /** Inserts a range of documents. If that fails, it is halved until the causes are found. */
    private void insert(Collection collection, List<byte[]> documents, int first, int end) {
        if (!errors.proceeds()) {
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
                    ? call.guarded(statement)
                    : call.work().undoOnError(statement);
        } catch (RuntimeException e) {
            if (end - first == 1 || call.optimistic() || !WriteErrors.isStatementError(e)) {
                errors.add(call, first, e);
            } else {
                insert(collection, documents, first, (first + end) / 2);
                insert(collection, documents, (first + end) / 2, end);
            }
        }
    }

    /** If another session has inserted the document of an upsert first, a second attempt finds and updates it. */
    static <T> T upserting(Call call, Statements.Guard guard, boolean upsert, Supplier<T> statement) {
        try {
            return guard.run(statement);
        } catch (DuplicateKey e) {
            if (!upsert || call.request().inTransaction()) {
                throw e;
            }
            return guard.run(statement);
        }
    }

    static Update parseUpdate(Fields statement, String name, Filter filter, Variables variables) {
        return new Update(
                statement.required(name),
                filter,
                statement.has("arrayFilters") ? statement.documents("arrayFilters") : List.of(),
                variables);
    }

    static Document upsert(Collection collection, Update update) {
        Collection.Prepared document = collection.prepare(update.upsert(), null);
        collection.insert(List.of(document));
        return Bson.decode(document.bson());
    }

    static Document findAndModify(Call call) {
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
        Change change = upserting(call, call::guarded, upsert, () -> {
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
