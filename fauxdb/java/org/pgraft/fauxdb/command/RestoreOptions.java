package org.pgraft.fauxdb.command;

import de.bwaldvogel.mongo.bson.Document;
import java.util.List;
import java.util.Set;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Fields;
import org.pgraft.fauxdb.bson.Values;
import org.pgraft.fauxdb.query.Collation;
import org.pgraft.fauxdb.storage.Index;

/** The options that mongorestore adds to {@code create} and {@code createIndexes}. */
final class RestoreOptions {
    /** The fields of an index that have a meaning in MongoDB, whether FauxDB supports them or not. */
    private static final Set<String> INDEX_FIELDS = Set.of(("key name v ns background dropDups unique prepareUnique"
                    + " sparse hidden expireAfterSeconds partialFilterExpression collation storageEngine clustered"
                    + " weights default_language language_override textIndexVersion 2dsphereIndexVersion bits min max"
                    + " bucketSize coarsestIndexedLevel finestIndexedLevel wildcardProjection columnstoreProjection")
            .split(" "));

    private RestoreOptions() {}

    /** Checks that {@code idIndex} describes the index that the collection gets anyway. */
    static void checkIdIndex(Fields create) {
        if (!create.has("idIndex")) {
            return;
        }
        Fields index = Fields.of("idIndex", create.get("idIndex")).allow(Set.of("v", "key", "name", "ns", "collation"));
        if (!Values.equal(index.get("key"), Index.ID.specification().get("key"))) {
            throw Code.BadValue.error("the key of idIndex must be {_id: 1}");
        }
        if (index.has("collation") && !Values.equal(collation(index), collation(create))) {
            throw Code.BadValue.error("idIndex must have the collation of the collection");
        }
    }

    private static Document collation(Fields fields) {
        return Collation.parse(fields.document("collation")).specification();
    }

    /** The indexes of {@code createIndexes}. */
    static List<Document> indexes(Fields command) {
        boolean lenient = command.flag("ignoreUnknownIndexOptions", false);
        return command.documents("indexes").stream()
                .map(index -> lenient ? withoutUnknownOptions(index) : index)
                .toList();
    }

    /** Old versions of MongoDB stored any field that a driver sent, such as {@code safe}. */
    static Document withoutUnknownOptions(Document index) {
        Document known = new Document(index);
        known.keySet().retainAll(INDEX_FIELDS);
        known.remove("hidden", false);
        return known;
    }
}
