package org.pgraft.fauxdb.migration;

import de.bwaldvogel.mongo.bson.Document;
import java.util.List;
import org.bson.RawBsonDocument;
import org.pgraft.fauxdb.bson.Bson;
import org.pgraft.fauxdb.bson.Fields;

/** The options of a collection or a view, and its indexes except the one on _id. */
record Description(Document options, List<Document> indexes) {
    Description {
        indexes = indexes.stream()
                .filter(index -> !"_id_".equals(index.get("name")))
                .toList();
    }

    /** Reads the metadata that mongodump writes. */
    static Description of(RawBsonDocument metadata) {
        Fields fields = new Fields("metadata", Bson.decode(Source.bytes(metadata)));
        return new Description(
                fields.document("options"), fields.has("indexes") ? fields.documents("indexes") : List.of());
    }

    /** A time series collection is a view of an internal collection. */
    boolean hasDocuments() {
        return !options.containsKey("viewOn") && !options.containsKey("timeseries");
    }
}
