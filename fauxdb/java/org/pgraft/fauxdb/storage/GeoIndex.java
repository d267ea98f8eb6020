package org.pgraft.fauxdb.storage;

import de.bwaldvogel.mongo.bson.Document;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Fields;
import org.pgraft.fauxdb.bson.Json;
import org.pgraft.fauxdb.geo.Point;
import org.pgraft.fauxdb.geo.Proximity;
import org.pgraft.fauxdb.query.Filter;
import org.pgraft.fauxdb.query.Path;

/** A field of a 2dsphere or 2d index: a GiST index on the box around the points of a document. */
public record GeoIndex(Index index, Path path, boolean spherical) {
    /** The key and the options as MongoDB lists them. The options tune MongoDB's grid, which GiST does not need. */
    static Document normalize(Fields given, String type) {
        Document result = new Document("key", given.document("key"));
        List.of("bits", "min", "max", "coarsestIndexedLevel", "finestIndexedLevel")
                .forEach(name -> result.putIfNotNull(name, given.get(name)));
        if (type.equals("2dsphere")) {
            result.put("2dsphereIndexVersion", (int) given.count("2dsphereIndexVersion", 3));
        }
        return result;
    }

    static Stream<GeoIndex> fieldsOf(Index index) {
        return SearchIndexes.key(index.specification()).entrySet().stream()
                .filter(field -> "2dsphere".equals(field.getValue()) || "2d".equals(field.getValue()))
                .map(field -> new GeoIndex(index, Path.of(field.getKey()), "2dsphere".equals(field.getValue())));
    }

    /** All indexed fields of a collection; those of partial indexes come last. */
    public static Stream<GeoIndex> all(Definition collection) {
        return collection.indexes().stream()
                .flatMap(GeoIndex::fieldsOf)
                .sorted(Comparator.comparing(GeoIndex::isPartial));
    }

    static GeoIndex of(Definition collection, Filter.Near near) {
        // Parse Server reads the field from this message, and creates the index.
        return all(collection)
                .filter(geo -> geo.path.equals(near.path()) && (near.proximity().isSpherical() || !geo.spherical))
                .findFirst()
                .orElseThrow(() -> Code.NoQueryExecutionPlans.error("unable to find index for $geoNear query: field="
                        + near.path() + " needs a " + (near.proximity().isSpherical() ? "2dsphere" : "2d") + " index"));
    }

    boolean isPartial() {
        return index.specification().containsKey("partialFilterExpression");
    }

    /** Fails if the document has a location that MongoDB can index, but FauxDB cannot. */
    void checkPoints(Document document) {
        if (index.partial().matches(document)
                && path.values(document).stream()
                        .anyMatch(value -> value instanceof Document location && !hasSameMeaning(location))) {
            throw Code.unsupported("the names or the order of the coordinates in " + path);
        }
    }

    /** Outside GeoJSON, MongoDB takes the first two fields, whatever their names are. */
    private static boolean hasSameMeaning(Document location) {
        Point point = Point.of(location);
        return point == null
                ? location.isEmpty()
                : location.containsKey("coordinates") || point.equals(Point.of(new ArrayList<>(location.values())));
    }

    private String points() {
        String steps = path.steps().stream().map(Json::name).map(Sql::literal).collect(Collectors.joining(", "));
        return "fauxdb.geo_points(fauxdb.resolve(doc, ARRAY[" + steps + "]), " + spherical + ")";
    }

    String method() {
        return "gist (fauxdb.geo_box(" + points() + "))";
    }

    /** True at least for the documents with a point in the box, which is given as text. */
    Sql overlaps(Sql box) {
        return Sql.concat("(" + index.where() + " AND fauxdb.geo_box(" + points() + ") && ", box, "::box)");
    }

    /** The distance of a document; -1 if it has no point. */
    Sql distance(Proximity proximity) {
        return Sql.of(
                "coalesce(fauxdb.geo_distance(" + points() + ", point(?::float8, ?::float8), ?::float8), -1)",
                proximity.center().x(),
                proximity.center().y(),
                proximity.radius());
    }
}
