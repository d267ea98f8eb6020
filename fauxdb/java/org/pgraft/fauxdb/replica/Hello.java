package org.pgraft.fauxdb.replica;

import de.bwaldvogel.mongo.bson.Document;
import de.bwaldvogel.mongo.bson.ObjectId;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.pgraft.fauxdb.bson.Bson;
import org.pgraft.fauxdb.config.Settings;
import org.pgraft.fauxdb.replica.Status.Role;

/**
 * Describes this instance as a member of a replica set, as in MongoDB's "Server Discovery and Monitoring". Thread-safe.
 */
public final class Hello {
    public static final int MAX_MESSAGE_SIZE = 48_000_000;
    public static final int MAX_BATCH_SIZE = 100_000;

    /** The protocol of MongoDB 5.0. */
    private static final int WIRE_VERSION = 13;

    private final ObjectId process = Bson.newId();
    private final Settings settings;
    private final Monitor monitor;

    public Hello(Settings settings, Monitor monitor) {
        this.settings = settings;
        this.monitor = monitor;
    }

    /** Completes when a request may be answered. A driver that streams asks to wait until something changes. */
    public CompletableFuture<Void> ready(Document request) {
        if (request.get("maxAwaitTimeMS") instanceof Number millis
                && request.get("topologyVersion") instanceof Document known
                && process.equals(known.get("processId"))
                && known.get("counter") instanceof Number counter) {
            return monitor.awaitChange(counter.longValue(), Math.clamp(millis.longValue(), 10, 60_000));
        }
        return CompletableFuture.completedFuture(null);
    }

    /** By this, a driver knows whether an error is newer than the last description that it has received. */
    public Document topologyVersion(Status status) {
        return new Document("processId", process).append("counter", status.version());
    }

    /** @param address the address at which the client has reached this instance; it is the name of a single instance */
    public Document describe(boolean legacy, String address) {
        Status status = monitor.status();
        String me = settings.members().isEmpty() ? address : settings.member();
        Document reply = new Document("topologyVersion", topologyVersion(status))
                .append("hosts", settings.members().isEmpty() ? List.of(me) : settings.members())
                .append("setName", settings.replicaSet())
                .append("setVersion", 1)
                .append(legacy ? "ismaster" : "isWritablePrimary", status.role() == Role.PRIMARY)
                .append("secondary", status.role() == Role.SECONDARY)
                .append("me", me);
        if (status.role() == Role.PRIMARY) {
            // Drivers ignore a primary with a lower ID than one that they have seen.
            reply.append("primary", me)
                    .append(
                            "electionId",
                            new ObjectId(ByteBuffer.allocate(12)
                                    .putInt(Integer.MAX_VALUE)
                                    .putLong(status.timeline())
                                    .array()));
        }
        return reply.append("lastWrite", new Document("lastWriteDate", status.lastWrite()))
                .append("maxBsonObjectSize", Bson.MAX_SIZE)
                .append("maxMessageSizeBytes", MAX_MESSAGE_SIZE)
                .append("maxWriteBatchSize", MAX_BATCH_SIZE)
                .append("localTime", Instant.now())
                .append("logicalSessionTimeoutMinutes", 30)
                .append("minWireVersion", 0)
                .append("maxWireVersion", WIRE_VERSION)
                .append("readOnly", false);
    }
}
