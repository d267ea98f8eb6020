package org.pgraft.fauxdb.geo;

import de.bwaldvogel.mongo.bson.Document;
import java.util.List;
import java.util.function.Predicate;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Fields;

/**
 * The operand of {@code $geoWithin} or {@code $geoIntersects}. For points, both mean the same.
 *
 * @param bounds contains all points of the shape
 */
public record Region(Box bounds, Predicate<Point> shape) {
    /** Checks the operand of a client. */
    public static Region parse(Object operand) {
        if (!(operand instanceof Document document) || document.size() != 1) {
            throw Code.BadValue.error("a geospatial operator needs exactly one shape");
        }
        String kind = document.keySet().iterator().next();
        Object value = document.get(kind);
        return switch (kind) {
            case "$box" -> {
                List<Point> corners = points(value, 2);
                Box box = Box.of(corners.get(0)).union(Box.of(corners.get(1)));
                yield new Region(box, box::contains);
            }
            case "$center", "$centerSphere" -> {
                List<?> parts = list(value, 2);
                yield circle(Point.parse(parts.get(0)), length("radius", parts.get(1)), kind.equals("$centerSphere"));
            }
            case "$polygon" -> Polygons.flat(List.of(points(value, 3)));
            case "$geometry" -> geometry(Fields.of(kind, value));
            default -> throw Code.BadValue.error("unknown geo specifier: " + kind);
        };
    }

    /** Checks a radius or a distance. */
    public static double length(String name, Object value) {
        if (value instanceof Number number && number.doubleValue() >= 0) {
            return number.doubleValue();
        }
        throw Code.BadValue.error(name + " must be a non-negative number");
    }

    /** Whether a stored value is a point in the region. */
    public boolean contains(Object value) {
        Point point = Point.of(value);
        return point != null && bounds.contains(point) && shape.test(point);
    }

    private static Region circle(Point center, double radius, boolean spherical) {
        return new Region(
                Box.around(spherical ? center.onSphere() : center, radius, spherical),
                point -> center.distance(point, spherical) <= radius);
    }

    private static Region geometry(Fields geometry) {
        if (geometry.has("crs")) {
            throw Code.unsupported("the field 'crs' of $geometry");
        }
        Object coordinates = geometry.get("coordinates");
        return switch (geometry.string("type")) {
            case "Point" -> circle(Point.parse(coordinates), 0, true);
            case "Polygon" -> polygon(coordinates);
            case "MultiPolygon" -> {
                List<Region> parts =
                        list(coordinates, 1).stream().map(Region::polygon).toList();
                yield new Region(
                        parts.stream().map(Region::bounds).reduce(Box::union).orElseThrow(),
                        point -> parts.stream().anyMatch(part -> part.shape.test(point)));
            }
            default -> throw Code.unsupported("the GeoJSON type " + geometry.string("type") + " in $geometry");
        };
    }

    private static Region polygon(Object coordinates) {
        return Polygons.spherical(
                list(coordinates, 1).stream().map(Region::ring).toList());
    }

    private static List<Point> ring(Object coordinates) {
        List<Point> ring = points(coordinates, 4).stream().map(Point::onSphere).toList();
        if (ring.getFirst().distance(ring.getLast(), false) > 0) {
            throw Code.BadValue.error("Loop is not closed, first vertex does not equal last vertex");
        }
        return ring;
    }

    private static List<Point> points(Object value, int fewest) {
        return list(value, fewest).stream().map(Point::parse).toList();
    }

    private static List<?> list(Object value, int fewest) {
        if (value instanceof List<?> list && list.size() >= fewest) {
            return list;
        }
        throw Code.BadValue.error("the shape needs an array of at least " + fewest + " elements, not " + value);
    }
}
