package org.pgraft.fauxdb.command;

import de.bwaldvogel.mongo.bson.Document;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.UUID;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.query.Filter;
import org.pgraft.fauxdb.query.FilterParser;
import org.pgraft.fauxdb.query.Variables;
import org.pgraft.fauxdb.storage.Catalog;
import org.pgraft.fauxdb.storage.Collection;
import org.pgraft.fauxdb.storage.Index;
import org.pgraft.fauxdb.storage.Namespace;

/**
 * The commands that list databases, collections and indexes. A list also has what the user cannot read, so that a dump
 * fails instead of omitting it.
 */
final class Listings {
    private Listings() {}

    private static Filter filter(Call call) {
        return FilterParser.parse(call.fields().document("filter"), Variables.at(Instant.now()));
    }

    static Document databases(Call call) {
        boolean nameOnly = call.fields().flag("nameOnly", false);
        Map<String, Long> sizes = new TreeMap<>();
        for (Catalog.Table table : Catalog.authorized(call.work(), null)) {
            sizes.merge(
                    table.namespace().database(),
                    nameOnly
                            ? 0
                            : Arrays.stream(Catalog.sizes(call.work(), table)).sum(),
                    Long::sum);
        }
        Catalog.databases(call.work(), !call.fields().flag("authorizedDatabases", false))
                .forEach(name -> sizes.putIfAbsent(name, 0L));
        List<Document> databases = sizes.entrySet().stream()
                .map(size -> nameOnly
                        ? new Document("name", size.getKey())
                        : new Document("name", size.getKey())
                                .append("sizeOnDisk", size.getValue())
                                .append("empty", false))
                .filter(filter(call)::matches)
                .toList();
        Document reply = new Document("databases", databases);
        return nameOnly
                ? reply
                : reply.append(
                        "totalSize",
                        databases.stream()
                                .mapToLong(database -> (Long) database.get("sizeOnDisk"))
                                .sum());
    }

    static List<Catalog.Table> tables(Call call) {
        return Catalog.list(call.work(), Namespace.checkDatabase(call.request().database()));
    }

    static Document collections(Call call) {
        Filter filter = filter(call);
        boolean nameOnly = call.fields().flag("nameOnly", false);
        // As in MongoDB, authorizedCollections has no effect without nameOnly.
        List<Catalog.Table> tables = nameOnly && call.fields().flag("authorizedCollections", false)
                ? Catalog.authorized(
                        call.work(), Namespace.checkDatabase(call.request().database()))
                : tables(call);
        return call.cursor(
                call.request().database() + ".$cmd.listCollections",
                tables.stream()
                        .map(Listings::describe)
                        .filter(filter::matches)
                        .map(entry -> nameOnly
                                ? new Document("name", entry.get("name")).append("type", entry.get("type"))
                                : entry));
    }

    private static Document describe(Catalog.Table table) {
        boolean view = table.options().containsKey("viewOn");
        Document entry = new Document("name", table.namespace().collection())
                .append("type", view ? "view" : "collection")
                .append("options", table.options());
        return view
                ? entry.append("info", new Document("readOnly", true))
                : entry.append("info", new Document("readOnly", false).append("uuid", new UUID(0, table.oid())))
                        .append("idIndex", idIndex(table.options()));
    }

    /** MongoDB restores a dump only if this index has the collation of its collection. */
    private static Document idIndex(Document options) {
        Document index = new Document(Index.ID.specification());
        index.putIfNotNull("collation", options.get("collation"));
        return index;
    }

    static Document indexes(Call call) {
        Collection collection = call.collection();
        if (collection == null) {
            throw Code.NamespaceNotFound.error(
                    "ns does not exist: " + call.request().namespace());
        }
        return call.cursor(
                call.request().namespace().toString(),
                collection.definition().indexes().stream()
                        .map(index ->
                                index.isId() ? idIndex(collection.definition().options()) : index.specification()));
    }
}
