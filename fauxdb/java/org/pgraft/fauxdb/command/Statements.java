package org.pgraft.fauxdb.command;

import de.bwaldvogel.mongo.bson.Document;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Supplier;
import org.pgraft.fauxdb.bson.Bson;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Fields;
import org.pgraft.fauxdb.bson.Values;
import org.pgraft.fauxdb.query.Update;
import org.pgraft.fauxdb.query.Variables;
import org.pgraft.fauxdb.storage.Collection;
import org.pgraft.fauxdb.storage.Collection.Change;
import org.pgraft.fauxdb.storage.Query;

/**
 * Runs the statements of the commands update and delete in short steps, and collects their results. A step that throws
 * has changed nothing, and can be repeated. Not thread-safe.
 */
final class Statements implements AutoCloseable {
    static final Set<String> UPDATE_FIELDS = Set.of("q", "u", "upsert", "multi", "arrayFilters", "hint", "collation");
    private static final Set<String> DELETE_FIELDS = Set.of("q", "limit", "hint", "collation");

    /** Runs the SQL of a step, and undoes it if it fails. */
    interface Guard {
        <T> T run(Supplier<T> step);
    }

    /** What a step has done. The document of an upsert may be null. */
    record Written(int matched, int modified, Document inserted) {
        static final Written NOTHING = new Written(0, 0, null);
    }

    /** @param update null for a delete */
    record Parsed(Query query, Update update, boolean upsert) {}

    private final boolean updates;
    private final List<byte[]> batch;
    private final WriteErrors errors;
    private final List<Document> upserted = new ArrayList<>();
    private int position;
    private int count;
    private int modified;

    /** Not null while the statement at the position has begun, and can change many documents. */
    private ManyWrite many;

    Statements(Request request) {
        errors = new WriteErrors(request);
        updates = request.name().equals("update");
        batch = request.batch(request.name() + "s");
        // A malformed statement fails the whole command, so it must be found before anything commits.
        batch.subList(1, batch.size()).forEach(this::fields);
    }

    /** Runs a whole command in the transaction of the call. */
    static Document run(Call call) {
        try (Statements statements = new Statements(call.request())) {
            while (!statements.isDone()) {
                statements.step(call, call::guarded);
            }
            return statements.reply();
        }
    }

    private Fields fields(byte[] bson) {
        Fields statement = new Fields(updates ? "update" : "delete", Bson.decode(bson))
                .allow(updates ? UPDATE_FIELDS : DELETE_FIELDS);
        Fields.of("q", statement.required("q"));
        if (!updates && !Set.of(0L, 1L).contains(statement.whole("limit", 2))) {
            throw Code.FailedToParse.error("The limit field in delete objects must be 0 or 1");
        }
        return statement;
    }

    boolean isDone() {
        return position == batch.size() || !errors.proceeds();
    }

    /** Runs a statement, or a piece of one that changes many documents. */
    void step(Call call, Guard guard) {
        Fields statement = many == null ? fields(batch.get(position)) : null;
        try {
            if (many == null && isMany(statement)) {
                many = new ManyWrite(current -> parse(current, statement));
            }
            add(many == null ? writeOne(call, guard, statement) : many.step(call, guard));
            if (many != null && !many.isDone()) {
                return;
            }
        } catch (RuntimeException e) {
            errors.add(call, position, e);
        }
        close();
        position++;
    }

    private boolean isMany(Fields statement) {
        return updates ? statement.strictFlag("multi", false) : !Values.isTrue(statement.get("limit"));
    }

    private Parsed parse(Call call, Fields statement) {
        Variables variables = call.variables(statement);
        Query query = call.query(statement, "q", variables);
        Update update = updates ? Writes.parseUpdate(statement, "u", query.filter(), variables) : null;
        if (updates && update.isReplacement() && isMany(statement)) {
            throw Code.FailedToParse.error("multi update is not supported for replacement-style update");
        }
        return new Parsed(query, update, statement.strictFlag("upsert", false));
    }

    private Written writeOne(Call call, Guard guard, Fields statement) {
        return Writes.upserting(call, guard, statement.strictFlag("upsert", false), () -> {
            Parsed parsed = parse(call, statement);
            Collection collection = call.target(parsed.upsert);
            Change change = collection == null
                    ? null
                    : collection.modifyFirst(parsed.query, updates ? parsed.update : document -> null);
            return change != null
                    ? new Written(1, change.isModified() ? 1 : 0, null)
                    : new Written(0, 0, parsed.upsert ? Writes.upsert(collection, parsed.update) : null);
        });
    }

    private void add(Written written) {
        count += written.inserted == null ? written.matched : 1;
        modified += written.modified;
        if (written.inserted != null) {
            upserted.add(new Document("index", position).append("_id", written.inserted.get("_id")));
        }
    }

    /** How many documents were changed, inserted or deleted so far. */
    int changed() {
        return updates ? modified + upserted.size() : count;
    }

    Document reply() {
        Document reply = errors.reply(count);
        reply.putIfNotNull("nModified", updates ? modified : null);
        reply.putIfNotNull("upserted", upserted.isEmpty() ? null : upserted);
        return reply;
    }

    /** Releases the current statement. */
    @Override
    public void close() {
        if (many != null) {
            many.close();
            many = null;
        }
    }
}
