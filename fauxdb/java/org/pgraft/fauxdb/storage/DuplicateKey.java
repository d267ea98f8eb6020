package org.pgraft.fauxdb.storage;

import de.bwaldvogel.mongo.bson.Document;
import de.bwaldvogel.mongo.bson.ObjectId;
import de.bwaldvogel.mongo.exception.MongoServerError;
import java.util.List;
import java.util.stream.Collectors;
import org.bson.BsonUndefined;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Json;
import org.pgraft.fauxdb.bson.Values;

/**
 * The violation of a unique index. Applications read the index and the values from the message and from the details.
 */
public final class DuplicateKey extends MongoServerError {
    private static final long serialVersionUID = 1;

    private final Document details;

    private DuplicateKey(Namespace namespace, Index index, Document values) {
        super(
                Code.DuplicateKey.number(),
                Code.DuplicateKey.name(),
                "E11000 duplicate key error collection: " + namespace + " index: " + index.name() + " dup key: "
                        + values.entrySet().stream()
                                .map(field -> field.getKey() + ": " + show(field.getValue()))
                                .collect(Collectors.joining(", ", "{ ", " }")));
        details = new Document("keyPattern", index.specification().get("key")).append("keyValue", values);
    }

    static DuplicateKey of(Namespace namespace, Index index, Document document) {
        Document values = new Document();
        index.keys()
                .forEach(key -> values.put(
                        key.path().toString(),
                        Values.isMissing(key.path().get(document))
                                ? null
                                : key.path().get(document)));
        return new DuplicateKey(namespace, index, values);
    }

    /** @param entry a result of {@code fauxdb.entries()} */
    static DuplicateKey ofEntry(Namespace namespace, Index index, String entry) {
        List<?> found = (List<?>) Json.read("{\"entry\": " + entry + "}").get("entry");
        Document values = new Document();
        for (int i = 0; i < found.size(); i++) {
            boolean emptyArray = found.get(i) instanceof Document document && document.containsKey("$undefined");
            values.put(index.keys().get(i).path().toString(), emptyArray ? new BsonUndefined() : found.get(i));
        }
        return new DuplicateKey(namespace, index, values);
    }

    private static String show(Object value) {
        String json = Json.write(new Document("", value));
        return value instanceof ObjectId id
                ? "ObjectId('" + id.getHexData() + "')"
                : json.substring(4, Math.min(json.length() - 1, 1000));
    }

    /** The fields {@code keyPattern} and {@code keyValue} of the reply. */
    public Document details() {
        return details;
    }
}
