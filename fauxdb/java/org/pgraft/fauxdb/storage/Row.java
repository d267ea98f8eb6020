package org.pgraft.fauxdb.storage;

import de.bwaldvogel.mongo.bson.Document;
import org.pgraft.fauxdb.bson.Bson;

/**
 * A stored document.
 *
 * @param key the primary key
 * @param version the transaction that wrote the row
 * @param bson null while a large document has not been fetched
 */
public record Row(String key, String version, byte[] bson) {
  public Document document() {
    return Bson.decode(bson);
  }
}
