package org.pgraft.fauxdb.command;

import de.bwaldvogel.mongo.bson.Document;
import java.util.List;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Values;

/**
 * The outcome of the last write on a connection, for the command getLastError. Old applications use it after
 * unacknowledged writes.
 *
 * @param upserted the last entry of the list in the reply; null if there is none
 * @param error null after a success
 */
record LastWrite(String command, Object count, Document upserted, Document error) {
    static final LastWrite NONE = new LastWrite("", 0, null, null);

    static LastWrite of(String command, Document reply) {
        return new LastWrite(
                command,
                reply.getOrDefault("n", 0),
                last(reply.get("upserted")),
                reply.containsKey("code") ? reply : last(reply.get("writeErrors")));
    }

    private static Document last(Object entries) {
        return entries instanceof List<?> list ? (Document) list.getLast() : null;
    }

    static Document report(Call call) {
        if (call.fields().count("w", 1) > 1) {
            throw Code.unsupported("waiting for other members in getLastError");
        }
        LastWrite write = call.client().lastWrite;
        Document reply = new Document("connectionId", (int) call.client().id)
                .append("n", write.command.equals("insert") ? 0 : write.count);
        if (write.error != null) {
            int number = (Integer) write.error.get("code");
            return reply.append("err", write.error.get("errmsg"))
                    .append("code", number)
                    .append("codeName", Code.error(number, "").getCodeName());
        }
        reply.putIfNotNull(
                "updatedExisting",
                write.command.equals("update") ? write.upserted == null && Values.isTrue(write.count) : null);
        reply.putIfNotNull("upserted", write.upserted == null ? null : write.upserted.get("_id"));
        return reply.append("err", null);
    }
}
