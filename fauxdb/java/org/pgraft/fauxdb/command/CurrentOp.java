package org.pgraft.fauxdb.command;

import de.bwaldvogel.mongo.bson.Document;
import de.bwaldvogel.mongo.exception.MongoServerError;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import org.bson.RawBsonDocument;
import org.bson.json.JsonWriterSettings;
import org.pgraft.fauxdb.bson.Bson;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Fields;
import org.pgraft.fauxdb.bson.Values;
import org.pgraft.fauxdb.pipeline.Pipeline;
import org.pgraft.fauxdb.query.FilterParser;
import org.pgraft.fauxdb.query.Reshaping;
import org.pgraft.fauxdb.query.Variables;

/**
 * The commands {@code currentOp} and {@code killOp}, and the stage {@code $currentOp}. They know only the operations of
 * their user. They use no connection to PostgreSQL, because all may be busy.
 */
final class CurrentOp {
    static final Set<String> STAGE_OPTIONS =
            Set.of("allUsers", "idleConnections", "idleCursors", "idleSessions", "localOps", "truncateOps");

    /** The stages that read no collection. */
    private static final Set<String> STAGES = Set.of(
            "$match",
            "$project",
            "$set",
            "$addFields",
            "$unset",
            "$replaceRoot",
            "$replaceWith",
            "$redact",
            "$unwind",
            "$sort",
            "$skip",
            "$limit",
            "$sample",
            "$group",
            "$bucket",
            "$count",
            "$sortByCount");

    /** All shown commands share these bytes, so that the reply fits into a document. */
    private static final int COMMAND_BYTES = Bson.MAX_SIZE / 4;

    private static final int TRUNCATED_LENGTH = 1024;

    private CurrentOp() {}

    static Document command(Call call) {
        requireAdmin(call);
        Document filter = new Document(call.request().body());
        filter.keySet().removeAll(Commands.GENERAL_OPTIONS);
        filter.keySet().removeAll(Set.of("currentOp", "$all", "$ownOps", "$truncateOps"));
        return new Document(
                "inprog",
                encode(describeAll(call)
                        .filter(FilterParser.parse(filter, Variables.at(Instant.now()))
                                .refuseSearch("currentOp")::matches)));
    }

    /** The result is a single batch. */
    static Document aggregate(Call call) {
        if (!call.request().database().equals("admin") || call.fields().get("aggregate") instanceof String) {
            throw Code.InvalidNamespace.error(
                    "$currentOp must be run against the 'admin' database with {aggregate: 1}");
        }
        List<Object> stages = call.fields().list("pipeline");
        Fields options =
                Fields.of("$currentOp", Reshaping.stage(stages.remove(0)).getValue());
        if (options.allow(STAGE_OPTIONS).flag("idleCursors", false)) {
            throw Code.unsupported("the option 'idleCursors' of $currentOp");
        }
        for (Object stage : stages) {
            if (!STAGES.contains(Reshaping.stage(stage).getKey())) {
                throw Code.unsupported("the stage " + Reshaping.stage(stage).getKey() + " after $currentOp");
            }
        }
        Pipeline pipeline = new Pipeline(stages, call.context(call.variables(call.fields())));
        pipeline.query().filter().refuseSearch("$currentOp");
        try (Stream<Document> result = pipeline.run(describeAll(call))) {
            return new Document(
                    "cursor",
                    new Document("firstBatch", encode(result)).append("id", 0L).append("ns", "admin.$cmd.aggregate"));
        }
    }

    /** Does not wait for the operation. As in MongoDB, the reply does not say whether it exists. */
    static Document kill(Call call) {
        requireAdmin(call);
        Object id = call.fields().get("op");
        if (id == null) {
            throw Code.NoSuchKey.error("Missing expected field \"op\"");
        } else if (!(id instanceof Number number)) {
            throw Code.TypeMismatch.error("the field \"op\" must be a number, not " + Values.type(id));
        } else if (number.doubleValue() != Math.rint(number.doubleValue())) {
            throw Code.BadValue.error("the field \"op\" must be a whole number");
        } else if (number.doubleValue() != (int) number.doubleValue()) {
            throw new MongoServerError(26823, "the field \"op\" must fit into 32 bits");
        } else {
            own(call)
                    .filter(operation -> operation.id == number.intValue())
                    .forEach(operation ->
                            operation.cancellation.cancel(Code.Interrupted.error("operation was interrupted")));
        }
        return new Document("info", "attempting to kill op");
    }

    private static void requireAdmin(Call call) {
        if (!call.request().database().equals("admin")) {
            throw Code.Unauthorized.error(call.request().name() + " may only be run against the admin database.");
        }
    }

    private static Stream<Operation> own(Call call) {
        return call.services()
                .activity()
                .inProgress()
                .filter(operation -> operation.isShown() && Objects.equals(operation.user, call.client().user));
    }

    /** The oldest first. */
    private static Stream<Document> describeAll(Call call) {
        List<Operation> operations = own(call)
                .sorted(Comparator.comparingLong(operation -> operation.startNanos))
                .toList();
        return operations.stream().map(operation -> describe(operation, COMMAND_BYTES / operations.size()));
    }

    private static List<Bson.Raw> encode(Stream<Document> operations) {
        List<Bson.Raw> result = new ArrayList<>();
        long[] bytes = {0};
        operations.map(Bson::encode).forEachOrdered(operation -> {
            bytes[0] += operation.length + 16;
            if (bytes[0] > Bson.MAX_SIZE) {
                throw Code.BSONObjectTooLarge.error("the list of operations is too large; use a filter");
            }
            result.add(new Bson.Raw(operation));
        });
        return result;
    }

    private static Document describe(Operation operation, int room) {
        Client client = operation.client;
        Request request = operation.request();
        long micros = (System.nanoTime() - operation.startNanos) / 1000;
        Document result = new Document("type", "op")
                .append("host", client.localAddress)
                .append("desc", "conn" + client.id)
                .append("connectionId", (int) client.id)
                .append("client", client.remoteAddress);
        result.putIfNotNull("appName", client.application);
        result.putIfNotNull(
                "effectiveUsers",
                operation.user == null ? null : List.of(new Document("user", operation.user).append("db", "admin")));
        result.putIfNotNull("killPending", operation.cancellation.isCanceled() ? true : null);
        return result.append("active", true)
                .append("currentOpTime", Instant.now().toString())
                .append("opid", operation.id)
                .append("secs_running", micros / 1_000_000)
                .append("microsecs_running", micros)
                .append("op", kind(request.name()))
                .append("ns", operation.namespace())
                .append("command", shorten(request, room))
                .append(
                        "currentQueue",
                        operation.state() == Operation.State.QUEUED ? new Document("name", "execution") : null);
    }

    private static String kind(String command) {
        return switch (command) {
            case "find" -> "query";
            case "getMore" -> "getmore";
            case "insert", "update" -> command;
            case "delete" -> "remove";
            default -> "command";
        };
    }

    /** The command, or the start of its text if it has more bytes than there is room for. */
    private static Document shorten(Request request, int room) {
        Document command = new Document(request.body());
        String text;
        try {
            for (String field : List.of("updates", "deletes")) {
                request.sequences().getOrDefault(field, List.of()).stream()
                        .findFirst()
                        .ifPresent(statement -> command.put(field, List.of(Bson.decode(statement))));
            }
            if (Bson.encode(new Document("command", command)).length <= room) {
                return command;
            }
            text = new RawBsonDocument(Bson.encode(command))
                    .toJson(JsonWriterSettings.builder()
                            .maxLength(Math.min(room, TRUNCATED_LENGTH))
                            .build());
        } catch (MongoServerError e) {
            // One command that is invalid, or nested too deeply, must not hide the others.
            text = request.name() + " cannot be shown: " + e.getCodeName();
        }
        Document shown = new Document("$truncated", text);
        shown.putIfNotNull(
                "comment",
                command.get("comment") instanceof String comment && comment.length() < room ? comment : null);
        return shown;
    }
}
