package org.pgraft.fauxdb.pipeline;

import de.bwaldvogel.mongo.bson.Document;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Fields;
import org.pgraft.fauxdb.geo.Point;
import org.pgraft.fauxdb.geo.Proximity;
import org.pgraft.fauxdb.geo.Region;
import org.pgraft.fauxdb.query.Expression;
import org.pgraft.fauxdb.query.Filter;
import org.pgraft.fauxdb.query.FilterParser;
import org.pgraft.fauxdb.query.Metadata;
import org.pgraft.fauxdb.query.Path;
import org.pgraft.fauxdb.query.Projection;
import org.pgraft.fauxdb.query.Sort;
import org.pgraft.fauxdb.query.Variables;
import org.pgraft.fauxdb.storage.Definition;
import org.pgraft.fauxdb.storage.GeoIndex;
import org.pgraft.fauxdb.storage.Query;

/** The stage {@code $geoNear}. PostgreSQL finds and sorts the documents, and this stage adds their distance. */
final class GeoNear implements Pipeline.Stage {
    private static final Set<String> OPTIONS = Set.of(
            "near",
            "key",
            "query",
            "spherical",
            "minDistance",
            "maxDistance",
            "distanceField",
            "distanceMultiplier",
            "includeLocs");

    private final Fields fields;
    private final Variables variables;
    private final Proximity proximity;
    private final Filter filter;
    private final double multiplier;
    private Path key;

    GeoNear(Fields fields, Variables variables) {
        this.fields = fields.allow(OPTIONS);
        this.variables = variables;
        fields.required("near");
        proximity = Proximity.of(
                constant("near"), fields.flag("spherical", false), constant("minDistance"), constant("maxDistance"));
        filter = FilterParser.parse(fields.document("query"), variables).refuseSearch("$geoNear");
        multiplier = fields.has("distanceMultiplier")
                ? Region.length("distanceMultiplier", fields.get("distanceMultiplier"))
                : 1;
    }

    /** In a {@code $lookup}, an option can use variables. */
    private Object constant(String option) {
        return Expression.parse(fields.get(option), variables).evaluate(new Document());
    }

    /** Chooses the indexed field, and returns the query for the input. The collection is null if it does not exist. */
    Query query(Definition collection, long limit) {
        List<Path> keys = fields.has("key")
                ? List.of(Path.strict(fields.string("key")))
                : Stream.ofNullable(collection)
                        .flatMap(GeoIndex::all)
                        .map(GeoIndex::path)
                        .distinct()
                        .toList();
        if (keys.size() != 1) {
            throw Code.IndexNotFound.error("$geoNear requires a 2d or 2dsphere index, but "
                    + (keys.isEmpty() ? "none were found" : "there are several; choose one with 'key'"));
        }
        key = keys.get(0);
        return new Query(new Filter.And(List.of(new Filter.Near(key, proximity), filter)), Sort.NONE, 0, limit);
    }

    @Override
    public Stream<Document> apply(Stream<Document> documents) {
        if (key == null) {
            throw Code.unsupported("$geoNear in $facet, or in a $lookup with localField");
        }
        return documents.map(document -> {
            Document added = new Document();
            if (fields.has("distanceField")) {
                added.put(
                        fields.string("distanceField"),
                        Metadata.DISTANCE.of(document).doubleValue() * multiplier);
            }
            if (fields.has("includeLocs")) {
                added.put(fields.string("includeLocs"), new Document("$literal", nearestLocation(document)));
            }
            return Projection.adding(added, variables).apply(document);
        });
    }

    private Object nearestLocation(Document document) {
        return key.valuesAndArrays(document).stream()
                .filter(value -> Point.of(value) != null)
                .min(Comparator.comparingDouble(
                        value -> proximity.center().distance(Point.of(value), proximity.isSpherical())))
                .orElse(null);
    }
}
