package org.pgraft.fauxdb.storage;

import de.bwaldvogel.mongo.bson.Document;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.Map;
import org.pgraft.fauxdb.bson.Bson;
import org.pgraft.fauxdb.bson.Json;
import org.pgraft.fauxdb.query.Filter;

/**
 * A stored document.
 *
 * @param key the primary key
 * @param version the transaction that wrote the row
 * @param bson null while a large document has not been fetched
 * @param metadata the hidden field that a search has computed; usually empty
 */
public record Row(String key, String version, byte[] bson, Map<String, Object> metadata) {
    /** The BSON of a document, from the column that is not null. */
    static byte[] bson(byte[] stored, String json) {
        if (json == null) {
            return stored;
        }
        Document document = Json.read(json);
        return Bson.encode(new Document("_id", document.get("_id")).appendAll(document));
    }

    /** The document with its metadata, for filters, sorts and expressions. */
    public Document annotated() {
        return document().appendAll(metadata);
    }

    public Document document() {
        return Bson.decode(bson);
    }

    public Row withoutDocument() {
        return new Row(key, version, null, metadata);
    }

    /** @param earlier a version of this row that has matched */
    boolean stillMatches(Row earlier, Filter filter) {
        return version.equals(earlier.version) || filter.matches(annotated());
    }

    /** From the {@link Columns}. */
    static Row read(ResultSet row, Map<String, Object> metadata) throws SQLException {
        return new Row(row.getString(1), row.getString(2), bson(row.getBytes(3), row.getString(4)), metadata);
    }
}
