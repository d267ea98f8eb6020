package org.pgraft.fauxdb.command;

import de.bwaldvogel.mongo.bson.Document;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Fields;
import org.pgraft.fauxdb.replica.Status.Role;

/** Applies the options that every command has: read preference, read concern, write concern and time limit. */
final class Concerns {
    private static final Set<String> READ_LEVELS = Set.of("local", "available", "majority");

    private Concerns() {}

    static void checkRole(Request request, boolean needsPrimary, Role role) {
        if (role != Role.PRIMARY && needsPrimary) {
            throw Code.NotWritablePrimary.error("not primary");
        }
        Fields concern = new Fields("readConcern", request.fields().document("readConcern"))
                .allow(Set.of("level", "afterClusterTime"));
        String level = concern.string("level", "local");
        if (!READ_LEVELS.contains(level) && !(level.equals("snapshot") && request.inTransaction())) {
            throw Code.InvalidOptions.error("FauxDB does not support the read concern '" + level + "' here");
        }
        if (role == Role.SECONDARY) {
            if (new Fields("$readPreference", request.fields().document("$readPreference"))
                    .string("mode", "primary")
                    .equals("primary")) {
                throw Code.NotPrimaryNoSecondaryOk.error("not primary and secondaryOk=false");
            }
            if (concern.has("afterClusterTime")) {
                throw Code.unsupported(
                        "causally consistent reads from a secondary; read from the primary, or start the session with"
                                + " causalConsistency=false");
            }
        }
    }

    /** The error for a write concern that can never be met; otherwise null. */
    static Document checkWriteConcern(Request request, int members) {
        Object w = request.fields().document("writeConcern").get("w");
        if (w instanceof Number count && count.longValue() > members) {
            return Replies.describe(Code.UnsatisfiableWriteConcern.error("Not enough data-bearing nodes"));
        }
        boolean tag = w instanceof Document || (w instanceof String && !w.equals("majority"));
        return tag
                ? Replies.describe(Code.UnknownReplWriteConcern.error(
                        "No write concern mode named '" + w + "' found in replica set configuration"))
                : null;
    }

    /**
     * Starts to wait for the write concern of a command that has committed. The wait does not keep the request, which
     * may be large.
     *
     * @param version the version of the status before the command
     * @return the fields to add to the reply; null if the commit has already met the write concern
     */
    static CompletableFuture<Document> awaitWriteConcern(Services services, Request request, long version) {
        Document concern = request.fields().document("writeConcern");
        int standbys = concern.get("w") instanceof Number count
                ? (int) Math.max(1, count.longValue()) - 1
                : "majority".equals(concern.get("w"))
                        ? services.settings().members().size() / 2
                        : 0;
        if (standbys <= services.replication().synchronous()) {
            return null;
        }
        CompletableFuture<Document> fields = new CompletableFuture<>();
        if (concern.get("wtimeout") instanceof Number millis && millis.longValue() != 0) {
            Document timeout = Replies.describe(Code.WriteConcernFailed.error("waiting for replication timed out"))
                    .append("errInfo", new Document("wtimeout", true));
            fields.completeOnTimeout(
                    new Document("writeConcernError", timeout), millis.longValue(), TimeUnit.MILLISECONDS);
        }
        boolean retryable = request.body().containsKey("txnNumber");
        CompletableFuture<Boolean> replicated = services.replication().await(standbys, version);
        replicated.thenAccept(done -> fields.complete(done ? new Document() : steppedDown(services, retryable)));
        fields.whenComplete((result, canceled) -> replicated.cancel(false));
        return fields;
    }

    /**
     * Without the version, a driver would not use this instance until its next heartbeat. Drivers look for it in
     * different places.
     */
    private static Document steppedDown(Services services, boolean retryable) {
        Document version = services.hello().topologyVersion(services.monitor().status());
        Document error = Replies.describe(
                Code.InterruptedDueToReplStateChange.error("the primary changed while waiting for replication"));
        Document fields = new Document("writeConcernError", error.append("topologyVersion", version))
                .append("topologyVersion", version);
        return retryable ? fields.append("errorLabels", List.of("RetryableWriteError")) : fields;
    }

    /** In milliseconds; 0 for no limit. */
    static long maxTime(Request request) {
        long millis = request.fields().count("maxTimeMS", 0);
        if (millis > Integer.MAX_VALUE || (request.body().get("maxTimeMS") instanceof Double real && real != millis)) {
            throw Code.BadValue.error("maxTimeMS must be a whole number from 0 to " + Integer.MAX_VALUE);
        }
        return millis;
    }
}
