package org.pgraft.fauxdb.command;

import de.bwaldvogel.mongo.bson.Document;
import de.bwaldvogel.mongo.exception.MongoServerError;
import java.util.List;
import java.util.Map;
import org.pgraft.fauxdb.bson.Bson;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Fields;
import org.pgraft.fauxdb.replica.Hello;
import org.pgraft.fauxdb.storage.Namespace;

/**
 * A command of a client.
 *
 * @param sequences arrays of documents that came outside the body; they are decoded one document at a time
 */
public record Request(Document body, Map<String, List<byte[]>> sequences) {
    public String name() {
        return body.isEmpty() ? "" : body.keySet().iterator().next();
    }

    public boolean isHello() {
        return name().equals("hello") || name().equalsIgnoreCase("isMaster");
    }

    Fields fields() {
        return new Fields(name(), body);
    }

    String database() {
        return fields().string("$db");
    }

    /** The collection that is the value of the first field. */
    Namespace namespace() {
        if (!(body.get(name()) instanceof String collection)) {
            throw Code.InvalidNamespace.error("the collection name of " + name() + " must be a string");
        }
        return new Namespace(database(), collection);
    }

    /** Whether this is an {@code aggregate} whose pipeline starts with a stage of this name. */
    boolean startsWithStage(String stage) {
        return name().equals("aggregate")
                && body.get("pipeline") instanceof List<?> stages
                && !stages.isEmpty()
                && stages.get(0) instanceof Document first
                && first.containsKey(stage);
    }

    boolean inTransaction() {
        return Boolean.FALSE.equals(body.get("autocommit"));
    }

    /** The documents or statements of a write. */
    List<byte[]> batch(String field) {
        List<byte[]> batch = sequences.containsKey(field)
                ? sequences.get(field)
                : fields().documents(field).stream().map(Bson::encode).toList();
        if (batch.isEmpty() || batch.size() > Hello.MAX_BATCH_SIZE) {
            throw new MongoServerError(
                    16, "InvalidLength", "Write batch sizes must be between 1 and " + Hello.MAX_BATCH_SIZE);
        }
        return batch;
    }
}
