package org.pgraft.fauxdb.command;

import de.bwaldvogel.mongo.bson.Document;
import java.time.Instant;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Fields;
import org.pgraft.fauxdb.query.Filter;
import org.pgraft.fauxdb.storage.Capped;
import org.pgraft.fauxdb.storage.Catalog;
import org.pgraft.fauxdb.storage.Collection;
import org.pgraft.fauxdb.storage.Query;

/**
 * The commands and stages that report the sizes of databases and collections, and the use of indexes. They count all
 * documents.
 */
final class Statistics {
    static final Set<String> STAGE_OPTIONS = Set.of("storageStats", "count", "latencyStats");

    private Statistics() {}

    /** The sums over some collections. Sizes are in bytes. */
    private record Totals(long documents, long data, long storage, int indexes, long indexStorage) {
        static Totals of(Call call, List<Catalog.Table> tables) {
            Totals sum = new Totals(0, 0, 0, 0, 0);
            for (Catalog.Table table : tables) {
                Collection collection = call.services().catalog().find(call.work(), table.namespace());
                if (collection != null) {
                    long[] content = collection.measure();
                    long[] sizes = Catalog.sizes(call.work(), table);
                    sum = new Totals(
                            sum.documents + content[0],
                            sum.data + content[1],
                            sum.storage + sizes[0],
                            sum.indexes + collection.definition().indexes().size(),
                            sum.indexStorage + sizes[1]);
                }
            }
            return sum;
        }
    }

    /** MongoDB reports a small number as an int. */
    private static Object number(long value) {
        return value == (int) value ? (Object) (int) value : (Object) value;
    }

    static Document database(Call call) {
        List<Catalog.Table> all = Listings.tables(call);
        List<Catalog.Table> collections = all.stream()
                .filter(table -> !table.options().containsKey("viewOn"))
                .toList();
        Totals totals = Totals.of(call, collections);
        double scale = Math.max(1, call.fields().count("scale", 1));
        return new Document("db", call.request().database())
                .append("collections", collections.size())
                .append("views", all.size() - collections.size())
                .append("objects", number(totals.documents))
                .append("avgObjSize", (double) totals.data / Math.max(1, totals.documents))
                .append("dataSize", totals.data / scale)
                .append("storageSize", totals.storage / scale)
                .append("indexes", totals.indexes)
                .append("indexSize", totals.indexStorage / scale)
                .append("totalSize", (totals.storage + totals.indexStorage) / scale)
                .append("scaleFactor", scale);
    }

    static Document collection(Call call) {
        return new Document("ns", call.request().namespace().toString()).appendAll(storage(call, call.fields()));
    }

    private static Document storage(Call call, Fields options) {
        long scale = Math.max(1, options.count("scale", 1));
        Totals totals = Totals.of(
                call,
                Listings.tables(call).stream()
                        .filter(table -> table.namespace().equals(call.request().namespace()))
                        .toList());
        Document indexSizes = new Document();
        usage(call).forEach(usage -> indexSizes.put(usage.index().name(), number(usage.bytes() / scale)));
        Document result = new Document("size", number(totals.data / scale)).append("count", number(totals.documents));
        result.putIfNotNull("avgObjSize", totals.documents == 0 ? null : number(totals.data / totals.documents));
        return result.append("storageSize", number(totals.storage / scale))
                .appendAll(Capped.statistics(call.definition(), scale))
                .append("nindexes", totals.indexes)
                .append("totalIndexSize", number(totals.indexStorage / scale))
                .append("totalSize", number((totals.storage + totals.indexStorage) / scale))
                .append("indexSizes", indexSizes)
                .append("scaleFactor", number(scale));
    }

    private static List<Catalog.Usage> usage(Call call) {
        Collection collection = call.collection();
        return collection == null ? List.of() : Catalog.usage(call.work(), collection.definition());
    }

    /** The stage {@code $collStats}. */
    static Document stage(Call call, Fields options) {
        options.allow(STAGE_OPTIONS);
        Collection collection = call.collection();
        if (collection == null) {
            throw Code.NamespaceNotFound.error("Collection [" + call.request().namespace() + "] not found.");
        }
        Document result = new Document("ns", call.request().namespace().toString())
                .append("host", call.client().localAddress)
                .append("localTime", Instant.now());
        if (options.has("latencyStats")) {
            if (Fields.of("latencyStats", options.get("latencyStats"))
                    .allow(Set.of("histograms"))
                    .flag("histograms", false)) {
                throw Code.unsupported("histograms in $collStats");
            }
            result.put(
                    "latencyStats",
                    call.services()
                            .activity()
                            .latencies
                            .of(call.request().namespace().toString()));
        }
        result.putIfNotNull(
                "storageStats",
                options.has("storageStats")
                        ? storage(call, Fields.of("storageStats", options.get("storageStats")))
                        : null);
        result.putIfNotNull("count", options.has("count") ? number(collection.count(Query.of(Filter.all()))) : null);
        return result;
    }

    /** The stage {@code $indexStats}. Its operations are the scans in PostgreSQL; one query can need several. */
    static Stream<Document> indexes(Call call) {
        return usage(call).stream()
                .map(usage -> new Document("name", usage.index().name())
                        .append("key", usage.index().specification().get("key"))
                        .append("host", call.client().localAddress)
                        .append("accesses", new Document("ops", usage.scans()).append("since", usage.since()))
                        .append("spec", usage.index().specification()));
    }
}
