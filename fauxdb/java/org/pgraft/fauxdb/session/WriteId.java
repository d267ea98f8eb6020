package org.pgraft.fauxdb.session;

import de.bwaldvogel.mongo.bson.Document;
import java.util.HexFormat;
import org.pgraft.fauxdb.bson.Bson;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.storage.Keys;
import org.pgraft.fauxdb.storage.Sql;
import org.pgraft.fauxdb.storage.Work;

/**
 * Identifies a retryable write or a transaction. Its reply commits together with its changes, in
 * {@code fauxdb.sessions}. So a new primary has both or neither, and a second attempt cannot commit.
 *
 * @param session hash of the user and the session ID, in hexadecimal digits
 * @param number increases within a session
 */
public record WriteId(String session, long number) {
    public static String session(String user, Object sessionId) {
        return HexFormat.of()
                .formatHex(Keys.sha256(Bson.encode(new Document("user", user).append("session", sessionId))));
    }

    /** The call that records the reply. It fails if this write, or a later one, has already committed. */
    public Sql record(Document reply) {
        return Sql.of("fauxdb.record_reply(?, ?, ?)", HexFormat.of().parseHex(session), number, Bson.encode(reply));
    }

    /**
     * The reply of the attempt that committed. If there is none, the result is null, and no attempt can commit anymore.
     */
    public Document finalReply(Work work) {
        record Last(long number, byte[] reply) {}

        Last last = work.query(
                        Sql.of(
                                "SELECT * FROM fauxdb.final_reply(?, ?)",
                                HexFormat.of().parseHex(session),
                                number),
                        row -> new Last(row.getLong(1), row.getBytes(2)))
                .get(0);
        if (last.number > number) {
            throw Code.TransactionTooOld.error(
                    "txnNumber " + number + " is less than the last one of the session, " + last.number);
        }
        return last.reply == null ? null : Bson.decode(last.reply);
    }
}
