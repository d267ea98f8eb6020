package org.pgraft.fauxdb.storage;

import de.bwaldvogel.mongo.bson.Document;
import java.util.ArrayList;
import java.util.List;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Fields;
import org.pgraft.fauxdb.bson.Json;
import org.pgraft.fauxdb.bson.Values;
import org.pgraft.fauxdb.query.Path;

/** What text indexes and geospatial indexes have in common. Their ordinary fields are not indexed. */
final class SearchIndexes {
    /** Stands in {@link Index#keys}, so that no query expects a B-tree on one of the real fields. */
    private static final String PLACEHOLDER = "_fts";

    private SearchIndexes() {}

    /** The type "text", "2dsphere" or "2d"; null for other indexes. */
    static String type(Document specification) {
        for (Object kind : key(specification).values()) {
            if ("text".equals(kind) || "2dsphere".equals(kind) || "2d".equals(kind)) {
                return (String) kind;
            }
        }
        return null;
    }

    static Document key(Document specification) {
        return new Fields("an index", specification).document("key");
    }

    static Index parse(Document given) {
        String type = type(given);
        Fields fields = new Fields("an index", given);
        if (fields.flag("unique", false) || fields.has("expireAfterSeconds")) {
            throw Code.CannotCreateIndex.error("FauxDB does not support unique or TTL indexes of the type " + type);
        }
        if (key(given).size() > Index.MAX_FIELDS) {
            throw Code.CannotCreateIndex.error("an index can have at most " + Index.MAX_FIELDS + " fields");
        }
        key(given).forEach((name, kind) -> {
            if (!type.equals(kind) && !(kind instanceof Number && Values.isTrue(kind))) {
                throw Code.CannotCreateIndex.error("the field " + name + " must be 1, -1 or '" + type + "'");
            }
            if (!"text".equals(kind)) {
                Path.strict(name);
            }
        });
        Document specific = type.equals("text") ? TextIndex.normalize(fields) : GeoIndex.normalize(fields, type);
        Document general = new Document(given);
        specific.keySet().forEach(general::remove);
        Index index = Index.parse(general.append("key", new Document(PLACEHOLDER, 1)));
        index.specification().putAll(specific);
        return index;
    }

    /** The statements that create the indexes in PostgreSQL. */
    static List<String> create(Index index, Namespace namespace, String suffix) {
        List<String> methods = TextIndex.isText(index)
                ? List.of(new TextIndex(index).method())
                : GeoIndex.fieldsOf(index).map(GeoIndex::method).toList();
        List<String> statements = new ArrayList<>();
        for (int i = 0; i < methods.size(); i++) {
            String name = Sql.identifier(
                    Namespace.truncate(namespace.table() + "$" + index.name(), 44) + "$" + i + "$" + suffix);
            statements.add("CREATE INDEX " + name + " ON " + namespace.sql() + " USING " + methods.get(i) + " WHERE "
                    + index.where());
            statements.add("COMMENT ON INDEX " + Sql.identifier(namespace.database()) + "." + name + " IS "
                    + Sql.literal(Catalog.MARK + Json.write(index.specification())));
        }
        return statements;
    }
}
