package org.pgraft.fauxdb.command;

import de.bwaldvogel.mongo.bson.Document;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.UUID;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.query.Filter;
import org.pgraft.fauxdb.storage.Catalog;
import org.pgraft.fauxdb.storage.Collection;
import org.pgraft.fauxdb.storage.Index;
import org.pgraft.fauxdb.storage.Namespace;
import org.pgraft.fauxdb.storage.Query;

/** The commands that list databases, collections and indexes, and their sizes. A user sees the collections with a grant. */
final class Listings {
  private Listings() {}

  static Document databases(Call call) {
    boolean nameOnly = call.fields().flag("nameOnly", false);
    Map<String, Long> sizes = new TreeMap<>();
    for (Catalog.Table table : Catalog.list(call.work(), null)) {
      sizes.merge(table.namespace().database(), nameOnly ? 0 : java.util.Arrays.stream(Catalog.sizes(call.work(), table)).sum(), Long::sum);
    }
    List<Document> databases = sizes.entrySet().stream().map(size -> nameOnly ? new Document("name", size.getKey())
        : new Document("name", size.getKey()).append("sizeOnDisk", size.getValue()).append("empty", false)).filter(call.filter(call.fields(), "filter")::matches).toList();
    Document reply = new Document("databases", databases);
    return nameOnly ? reply : reply.append("totalSize", databases.stream().mapToLong(database -> (Long) database.get("sizeOnDisk")).sum());
  }

  private static List<Catalog.Table> tables(Call call) {
    return Catalog.list(call.work(), Namespace.checkDatabase(call.request().database()));
  }

  static Document collections(Call call) {
    Filter filter = call.filter(call.fields(), "filter");
    boolean nameOnly = call.fields().flag("nameOnly", false);
    return call.cursor(call.request().database() + ".$cmd.listCollections", tables(call).stream()
        .map(table -> new Document("name", table.namespace().collection()).append("type", "collection").append("options", table.options())
            .append("info", new Document("readOnly", false).append("uuid", new UUID(0, table.oid()))).append("idIndex", Index.ID.specification()))
        .filter(filter::matches).map(entry -> nameOnly ? new Document("name", entry.get("name")).append("type", "collection") : entry));
  }

  static Document indexes(Call call) {
    Collection collection = call.collection();
    if (collection == null) {
      throw Code.NamespaceNotFound.error("ns does not exist: " + call.request().namespace());
    }
    return call.cursor(call.request().namespace().toString(), collection.definition().indexes().stream().map(Index::specification));
  }

  static Document databaseStatistics(Call call) {
    List<Catalog.Table> tables = tables(call);
    return new Document("db", call.request().database()).append("collections", tables.size()).appendAll(statistics(call, tables, "objects", "indexes", "indexSize"));
  }

  static Document collectionStatistics(Call call) {
    Namespace namespace = call.request().namespace();
    return new Document("ns", namespace.toString()).append("capped", false)
        .appendAll(statistics(call, tables(call).stream().filter(table -> table.namespace().equals(namespace)).toList(), "count", "nindexes", "totalIndexSize"));
  }

  private static Document statistics(Call call, List<Catalog.Table> tables, String documentsName, String indexesName, String indexSizeName) {
    long documents = 0;
    int indexes = 0;
    long tableBytes = 0;
    long indexBytes = 0;
    for (Catalog.Table table : tables) {
      Collection collection = call.services().catalog().find(call.work(), table.namespace());
      if (collection != null) {
        long[] sizes = Catalog.sizes(call.work(), table);
        documents += collection.count(Query.of(Filter.ALL));
        indexes += collection.definition().indexes().size();
        tableBytes += sizes[0];
        indexBytes += sizes[1];
      }
    }
    long scale = Math.max(1, call.fields().count("scale", 1));
    return new Document(documentsName, documents).append("storageSize", tableBytes / scale).append(indexesName, indexes)
        .append(indexSizeName, indexBytes / scale).append("totalSize", (tableBytes + indexBytes) / scale).append("scaleFactor", scale);
  }
}
