package org.pgraft.fauxdb.command;

import de.bwaldvogel.mongo.bson.Document;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Fields;
import org.pgraft.fauxdb.query.Collation;
import org.pgraft.fauxdb.query.Reshaping;
import org.pgraft.fauxdb.query.Variables;
import org.pgraft.fauxdb.watch.ChangeStream;

/**
 * The commands of a change stream: an {@code aggregate} that starts with {@code $changeStream}, and its
 * {@code getMore}.
 */
final class Watches {
    private static final long DEFAULT_WAIT_MILLIS = 1000;

    private Watches() {}

    static boolean opens(Request request) {
        return request.startsWithStage("$changeStream");
    }

    static boolean continues(Services services, Client client, Request request) {
        return request.name().equals("getMore")
                && !request.inTransaction()
                && request.body().get("getMore") instanceof Number id
                && services.changeStreams().isOpen(client.user, id.longValue());
    }

    /**
     * Completes when a request may be executed; at once if it is not for a stream. The {@code maxTimeMS} of a getMore
     * is the time to wait for events.
     */
    static CompletableFuture<Void> ready(Services services, Client client, Request request) {
        if (opens(request) && (client.isLoggedIn() || !services.settings().authentication())) {
            return services.changeStreams().refresh();
        } else if (!continues(services, client, request)) {
            return CompletableFuture.completedFuture(null);
        }
        return services.changeStreams()
                .ready(client.user, ((Number) request.body().get("getMore")).longValue(), waitMillis(request));
    }

    static long waitMillis(Request getMore) {
        return getMore.body().get("maxTimeMS") instanceof Number millis ? millis.longValue() : DEFAULT_WAIT_MILLIS;
    }

    static Document open(Call call) {
        Fields fields = call.fields();
        if (!new Fields("readConcern", fields.document("readConcern"))
                .string("level", "majority")
                .equals("majority")) {
            throw Code.InvalidOptions.error("a change stream supports only the read concern 'majority'");
        }
        if (fields.flag("explain", false) || fields.has("hint") || fields.has("let")) {
            throw Code.unsupported("explain, hint and let for a change stream");
        }
        List<Object> stages = fields.list("pipeline");
        ChangeStream.Request request = new ChangeStream.Request(
                call.client().user,
                call.request().database(),
                fields.get("aggregate") instanceof String
                        ? call.request().namespace().collection()
                        : null,
                Fields.of("$changeStream", Reshaping.stage(stages.get(0)).getValue()),
                stages.subList(1, stages.size()),
                Variables.at(Instant.now()).with(Collation.parse(fields.document("collation"))));
        return call.services().changeStreams().open(call.work(), request, call.firstBatchSize());
    }
}
