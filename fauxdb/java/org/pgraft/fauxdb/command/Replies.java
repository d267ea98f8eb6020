package org.pgraft.fauxdb.command;

import de.bwaldvogel.mongo.bson.BinData;
import de.bwaldvogel.mongo.bson.BsonTimestamp;
import de.bwaldvogel.mongo.bson.Document;
import de.bwaldvogel.mongo.exception.MongoServerError;
import de.bwaldvogel.mongo.exception.MongoServerException;
import java.time.Instant;
import java.util.List;
import java.util.Set;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.storage.DuplicateKey;
import org.pgraft.fauxdb.storage.History;
import org.pgraft.fauxdb.storage.SqlFailure;
import org.pgraft.fauxdb.watch.Token;
import org.slf4j.LoggerFactory;

/** Turns exceptions into replies, and adds the labels by which drivers decide whether to retry. */
public final class Replies {
    /** The codes in MongoDB's specification "Retryable Writes". */
    private static final Set<Integer> RETRYABLE =
            Set.of(11600, 11602, 10107, 13435, 13436, 189, 91, 7, 6, 89, 9001, 262);

    /** Conflicts, after which a transaction is known to be aborted. */
    private static final Set<Integer> ABORTED = Set.of(112, 251, 24, 246, 267);
    /** The codes in the specification "Change Streams" that are not also retryable. */
    private static final Set<Integer> RESUMABLE = Set.of(63, 133, 150, 234, 13388);

    private static final Set<Integer> CANCELED = Set.of(Code.Interrupted.number(), Code.MaxTimeMSExpired.number());

    private static final int MAX_MESSAGE = 4000;

    private Replies() {}

    public static Document failure(Throwable cause) {
        return new Document("ok", 0.0).appendAll(describe(cause));
    }

    /** The failure of a change stream. Its label says whether the driver may resume it. */
    static Document streamFailure(Throwable cause) {
        Document reply = failure(cause);
        if (Code.WriteConflict.number() == (Integer) reply.get("code")) {
            // A collection was dropped during a lookup. A new stream does not find it anymore.
            reply = failure(Code.RetryChangeStream.error((String) reply.get("errmsg")));
        }
        Object code = reply.get("code");
        reply.putIfNotNull(
                "errorLabels",
                RETRYABLE.contains(code) || RESUMABLE.contains(code) ? List.of("ResumableChangeStreamError") : null);
        return reply;
    }

    static Document describe(Throwable cause) {
        MongoServerError error = error(cause);
        String message = error.getMessageWithoutErrorCode();
        Document fields = new Document("errmsg", message.substring(0, Math.min(message.length(), MAX_MESSAGE)))
                .append("code", error.getCode())
                .append("codeName", error.getCodeName());
        return error instanceof DuplicateKey duplicate ? fields.appendAll(duplicate.details()) : fields;
    }

    private static MongoServerError error(Throwable cause) {
        if (cause instanceof MongoServerError error) {
            return error;
        } else if (cause instanceof SqlFailure failure) {
            return failure.toError();
        } else if (cause instanceof MongoServerException) {
            return Code.BadValue.error(cause.getMessage());
        } else if (cause instanceof OutOfMemoryError) {
            return Code.ExceededMemoryLimit.error("FauxDB has not enough memory for this command");
        } else if (cause instanceof StackOverflowError) {
            return Code.Overflow.error("the command is nested too deeply");
        }
        LoggerFactory.getLogger(Replies.class).warn("command failed unexpectedly", cause);
        return Code.InternalError.error(
                cause instanceof LinkageError
                        ? "FauxDB could not load a library; check its installation, and restart it: " + cause
                        : cause.toString());
    }

    /** @param start when the command began; a change stream that starts at this time has the changes of the command */
    static Document complete(Request request, Document reply, Instant start) {
        Object code = reply.get("writeConcernError") instanceof Document error ? error.get("code") : reply.get("code");
        boolean ends = request.name().endsWith("Transaction");
        if (code instanceof Integer number && !reply.containsKey("errorLabels")) {
            // After a lost connection, the outcome of a commit is unknown. The driver must repeat the commit, not the
            // transaction.
            if (request.inTransaction()
                    && !reply.containsKey("writeConcernError")
                    && (ABORTED.contains(number) || (!ends && RETRYABLE.contains(number)))) {
                reply.put("errorLabels", List.of("TransientTransactionError"));
            } else if (request.body().containsKey("txnNumber")
                    && (ends || !request.inTransaction())
                    && RETRYABLE.contains(number)) {
                reply.put("errorLabels", List.of("RetryableWriteError"));
            } else if (request.body().containsKey("txnNumber")
                    && !request.inTransaction()
                    && !reply.containsKey("writeConcernError")
                    && CANCELED.contains(number)) {
                // This may be a retry whose first attempt has committed. The driver then reports the error of that one.
                reply.put("errorLabels", List.of("NoWritesPerformed"));
            }
        }
        // With this time, drivers mark the reads that must see their own writes. A secondary refuses those.
        BsonTimestamp time = Token.clusterTime(History.position(start));
        return reply.append(
                        "$clusterTime",
                        new Document("clusterTime", time)
                                .append(
                                        "signature",
                                        new Document("hash", new BinData(new byte[20])).append("keyId", 0L)))
                .append("operationTime", time);
    }
}
