package org.pgraft.fauxdb.geo;

import de.bwaldvogel.mongo.bson.Document;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.pgraft.fauxdb.bson.Code;

/** A point in the plane, or a longitude and a latitude in degrees. */
public record Point(double x, double y) {
    /** The radius of the earth with which MongoDB computes. */
    public static final double EARTH_METERS = 6_378_100;

    /** The point in a query. */
    public static Point parse(Object value) {
        Point point = of(value);
        if (point == null) {
            throw Code.BadValue.error("invalid point; write it as [longitude, latitude] or in GeoJSON: " + value);
        }
        return point;
    }

    /** Reads the same forms as {@code fauxdb.geo_points()}; null if the value is not a location. */
    public static Point of(Object value) {
        if (value instanceof List<?> pair && pair.size() >= 2) {
            return of(pair.get(0), pair.get(1));
        }
        if (!(value instanceof Document document)) {
            return null;
        }
        if ("Point".equals(document.get("type"))) {
            return of(document.get("coordinates"));
        }
        if (document.containsKey("type") && first(document, "coordinates", "geometries") != null) {
            throw Code.unsupported("the GeoJSON type " + document.get("type") + " in place of a point");
        }
        // MongoDB takes the first two fields, but jsonb does not keep their order.
        return of(first(document, "x", "lng", "lon", "long", "longitude"), first(document, "y", "lat", "latitude"));
    }

    private static Point of(Object first, Object second) {
        return first instanceof Number x
                        && second instanceof Number y
                        && Double.isFinite(x.doubleValue() + y.doubleValue())
                ? new Point(x.doubleValue(), y.doubleValue())
                : null;
    }

    private static Object first(Document document, String... names) {
        return Stream.of(names)
                .map(document::get)
                .filter(Objects::nonNull)
                .findFirst()
                .orElse(null);
    }

    /** Fails unless this is a valid longitude and latitude. */
    public Point onSphere() {
        if (Math.abs(x) > 180 || Math.abs(y) > 90) {
            throw Code.BadValue.error("longitude/latitude is out of bounds, lng: " + x + " lat: " + y);
        }
        return this;
    }

    /** The distance in radians on a sphere, or else in the unit of the coordinates. */
    public double distance(Point other, boolean spherical) {
        if (!spherical) {
            return Math.hypot(x - other.x, y - other.y);
        }
        Direction direction = towards(other);
        return Math.atan2(Math.hypot(direction.east, direction.north), direction.up);
    }

    /** A unit vector from the center of the sphere, along the axes of an observer on its surface. */
    record Direction(double east, double north, double up) {}

    Direction towards(Point other) {
        double from = Math.toRadians(y);
        double to = Math.toRadians(other.y);
        double turn = Math.toRadians(other.x - x);
        return new Direction(
                Math.cos(to) * Math.sin(turn),
                Math.cos(from) * Math.sin(to) - Math.sin(from) * Math.cos(to) * Math.cos(turn),
                Math.sin(from) * Math.sin(to) + Math.cos(from) * Math.cos(to) * Math.cos(turn));
    }
}
