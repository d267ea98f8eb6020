package org.pgraft.fauxdb.command;

import de.bwaldvogel.mongo.bson.Document;
import de.bwaldvogel.mongo.exception.MongoServerException;
import java.util.ArrayList;
import java.util.List;
import org.pgraft.fauxdb.cancel.Cancellation;
import org.pgraft.fauxdb.storage.SqlFailure;

/** The statements of a batch that have failed. */
final class WriteErrors {
    private final List<Document> errors = new ArrayList<>();
    private final boolean ordered;

    WriteErrors(Request request) {
        ordered = request.fields().strictFlag("ordered", true) || request.inTransaction();
        // An invalid name is an error of the command, not of its first statement.
        request.namespace();
    }

    /** Whether further statements may run. */
    boolean proceeds() {
        return errors.isEmpty() || !ordered;
    }

    /** Records the failure of a statement, or throws it if it concerns the whole command. */
    void add(Call call, int position, RuntimeException e) {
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

    static boolean isStatementError(RuntimeException e) {
        return e instanceof SqlFailure failure
                ? failure.isDocumentError()
                : e instanceof MongoServerException && !(e instanceof Cancellation.Canceled);
    }

    /** The reply of a batch that has written so many documents. */
    Document reply(int count) {
        Document reply = new Document("n", count);
        reply.putIfNotNull("writeErrors", errors.isEmpty() ? null : errors);
        return reply;
    }
}
