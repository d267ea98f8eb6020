package org.pgraft.fauxdb.command;

import de.bwaldvogel.mongo.bson.Document;
import java.util.ArrayList;
import java.util.List;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.cancel.Cancellation;
import org.pgraft.fauxdb.session.WriteId;

/** The commands that continue or end cursors, transactions and sessions. */
final class SessionCommands {
    private SessionCommands() {}

    static WriteId writeId(Client client, Request request) {
        if (!request.fields().has("lsid") || !request.fields().has("txnNumber")) {
            throw Code.InvalidOptions.error("a transaction or a retryable write needs the fields lsid and txnNumber");
        }
        return new WriteId(
                WriteId.session(client.user, request.fields().document("lsid").get("id")),
                request.fields().count("txnNumber", 0));
    }

    static Document commit(Call call) {
        WriteId id = writeId(call.client(), call.request());
        // An error would look like an abort, also if an earlier attempt has committed.
        return Cancellation.ignoring(() -> {
            call.services().transactions().commit(id, call.client().user);
            return new Document();
        });
    }

    static Document abort(Call call) {
        call.services().transactions().abort(writeId(call.client(), call.request()));
        return new Document();
    }

    static Document endSessions(Call call) {
        call.fields()
                .documents(call.request().name())
                .forEach(session -> call.services()
                        .transactions()
                        .endSession(WriteId.session(call.client().user, session.get("id"))));
        return new Document();
    }

    static Document killAll(Call call) {
        call.services().transactions().endAll(call.client().user);
        return new Document();
    }

    static Document getMore(Call call) {
        long id = call.fields().count("getMore", 0);
        long batchSize = call.fields().count("batchSize", 0) == 0
                ? Long.MAX_VALUE
                : call.fields().count("batchSize");
        if (Tailing.continues(call.services(), call.client(), call.request())) {
            return call.services().tails().more(call.client().user, id, batchSize);
        }
        if (Watches.continues(call.services(), call.client(), call.request())) {
            call.services().failPoints().beforeChangeStreamBatch();
            return call.services().changeStreams().more(call.client().user, id, batchSize);
        }
        return call.services().cursors().more(call.owner(), id, batchSize);
    }

    static Document killCursors(Call call) {
        List<Object> killed = new ArrayList<>();
        List<Object> unknown = new ArrayList<>();
        for (Object id : call.fields().list("cursors")) {
            boolean found = id instanceof Number number
                    && (call.services().cursors().kill(call.owner(), number.longValue())
                            || call.services().tails().kill(call.client().user, number.longValue())
                            || call.services().changeStreams().kill(call.client().user, number.longValue()));
            (found ? killed : unknown).add(id);
        }
        return new Document("cursorsKilled", killed)
                .append("cursorsNotFound", unknown)
                .append("cursorsAlive", List.of())
                .append("cursorsUnknown", List.of());
    }
}
