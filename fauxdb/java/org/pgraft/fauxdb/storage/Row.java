package org.pgraft.fauxdb.storage;

import de.bwaldvogel.mongo.bson.Document;
import org.pgraft.fauxdb.bson.Bson;
import org.pgraft.fauxdb.bson.Json;

/**
 * A stored document.
 *
 * @param key the primary key
 * @param version the transaction that wrote the row
 * @param bson null while a large document has not been fetched
 */
public record Row(String key, String version, byte[] bson) {
    /** The BSON of a document, from the column that is not null. */
    static byte[] bson(byte[] stored, String json) {
        if (json == null) {
            return stored;
        }
        Document document = Json.read(json);
        return Bson.encode(new Document("_id", document.get("_id")).appendAll(document));
    }

    public Document document() {
        return Bson.decode(bson);
    }
}
