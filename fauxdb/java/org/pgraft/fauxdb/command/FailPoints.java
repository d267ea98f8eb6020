package org.pgraft.fauxdb.command;

import de.bwaldvogel.mongo.bson.Document;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Fields;
import org.pgraft.fauxdb.session.WriteId;

/**
 * The fail points with which the test suites of drivers inject errors. They need the setting test_commands.
 * Thread-safe.
 */
public final class FailPoints {
    private static final Set<String> NAMES = Set.of(
            "failCommand", "onPrimaryTransactionalWrite", "maxTimeAlwaysTimeOut", "failGetMoreAfterCursorCheckout");

    /** MongoDB refuses a longer name of an application. */
    private static final int MAX_APPLICATION = 128;

    /** A point lets so many commands pass, and then fires so many times. */
    private record Point(Fields data, long skip, long times, AtomicLong seen) {}

    private final Map<String, Point> points = new ConcurrentHashMap<>();
    /** The last write that has committed but lost its reply. Its retry writes nothing, so it does not fail again. */
    private volatile WriteId interrupted;

    FailPoints() {}

    static Document configure(Call call) {
        String name = call.fields().string("configureFailPoint");
        if (!call.services().settings().testCommands()) {
            throw Code.CommandNotFound.error(
                    "no such command: 'configureFailPoint'. It needs the setting test_commands.");
        }
        if (!NAMES.contains(name)) {
            throw Code.unsupported("the fail point " + name);
        }
        Object mode = call.fields().required("mode");
        Fields counts = new Fields("mode", mode instanceof Document document ? document : new Document());
        Map<String, Point> points = call.services().failPoints().points;
        if (mode.equals("off")) {
            points.remove(name);
        } else {
            points.put(
                    name,
                    new Point(
                            new Fields("data", call.fields().document("data")),
                            counts.count("skip", 0),
                            counts.count("times", Long.MAX_VALUE),
                            new AtomicLong()));
        }
        return new Document();
    }

    boolean isAnyActive() {
        return !points.isEmpty();
    }

    /** The data of a point if it fires; otherwise null. */
    private Fields fire(String name, Predicate<Fields> applies) {
        Point point = points.get(name);
        if (point == null || !applies.test(point.data)) {
            return null;
        }
        long number = point.seen.getAndIncrement() - point.skip;
        return number >= 0 && number < point.times ? point.data : null;
    }

    /** Runs a command, or fails instead. Null closes the connection. */
    Document around(Client client, Request request, Supplier<Document> command) {
        if (request.body().get("client") instanceof Document driver
                && driver.get("application") instanceof Document application) {
            client.application =
                    application.get("name") instanceof String name && name.length() <= MAX_APPLICATION ? name : null;
        }
        if (points.isEmpty()) {
            return command.get();
        }
        if (fire("maxTimeAlwaysTimeOut", data -> Concerns.maxTime(request) > 0) != null) {
            throw Code.MaxTimeMSExpired.error("operation exceeded time limit");
        }
        Fields failure = fire(
                "failCommand",
                data -> data.list("failCommands").stream()
                                .anyMatch(name -> request.name().equalsIgnoreCase("" + name))
                        && (!data.has("appName") || data.get("appName").equals(client.application)));
        if (failure != null) {
            return failCommand(failure, command);
        }
        WriteId id = request.body().containsKey("txnNumber") && !request.inTransaction()
                ? SessionCommands.writeId(client, request)
                : null;
        Fields write = fire("onPrimaryTransactionalWrite", data -> id != null && !id.equals(interrupted));
        if (write == null) {
            return command.get();
        }
        Document reply = write.has("failBeforeCommitExceptionCode")
                ? error(write.count("failBeforeCommitExceptionCode", 0))
                : command.get();
        interrupted = write.has("failBeforeCommitExceptionCode") ? null : id;
        return write.flag("closeConnection", true) ? null : reply;
    }

    void beforeChangeStreamBatch() {
        Fields failure = fire("failGetMoreAfterCursorCheckout", data -> true);
        if (failure != null) {
            throw Code.error(
                    (int) failure.count("errorCode"), "Failing getMore via 'failGetMoreAfterCursorCheckout' failpoint");
        }
    }

    private static Document failCommand(Fields data, Supplier<Document> command) {
        if (data.flag("blockConnection", false)) {
            LockSupport.parkNanos(data.count("blockTimeMS", 0) * 1_000_000);
        }
        if (data.flag("closeConnection", false)) {
            return null;
        }
        Document reply = data.has("errorCode") ? error(data.count("errorCode", 0)) : command.get();
        for (String field : List.of("writeConcernError", "errorLabels")) {
            reply.putIfNotNull(field, data.get(field));
        }
        return reply;
    }

    private static Document error(long number) {
        return Replies.failure(Code.error((int) number, "Failing command via 'failCommand' failpoint"));
    }
}
