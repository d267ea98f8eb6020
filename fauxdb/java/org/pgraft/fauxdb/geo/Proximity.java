package org.pgraft.fauxdb.geo;

import de.bwaldvogel.mongo.bson.Document;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.pgraft.fauxdb.bson.Fields;

/**
 * A search for the points between two distances from a center.
 *
 * @param radius of the sphere, in the unit of the distances: meters for GeoJSON, otherwise radians; 0 for the plane
 */
public record Proximity(Point center, double radius, double min, double max) {
    /** About 50 meters. */
    private static final double FIRST_RING_DEGREES = 0.0005;

    private static final int MAX_RINGS = 20;

    /** Reads {@code $near} or {@code $nearSphere}. The distances can be in the operand or next to it. */
    public static Proximity parse(String operator, Document condition) {
        Document all = new Document(condition);
        Object center = all.remove(operator);
        if (center instanceof Document operand && operand.containsKey("$geometry")) {
            all.putAll(operand);
            center = new Document("type", "Point").append("coordinates", all.remove("$geometry"));
        } else if (center instanceof List<?> list && list.size() == 3) {
            all.put("$maxDistance", list.get(2));
        }
        new Fields(operator, all).allow(Set.of("$minDistance", "$maxDistance"));
        return of(center, operator.equals("$nearSphere"), all.get("$minDistance"), all.get("$maxDistance"));
    }

    /** Checks the values of a client. The distances may be null. */
    public static Proximity of(Object center, boolean spherical, Object min, Object max) {
        boolean geoJson = center instanceof Document document && document.containsKey("coordinates");
        Point point = Point.parse(center);
        return new Proximity(
                geoJson || spherical ? point.onSphere() : point,
                geoJson ? Point.EARTH_METERS : spherical ? 1 : 0,
                min == null ? 0 : Region.length("minDistance", min),
                max == null ? Double.POSITIVE_INFINITY : Region.length("maxDistance", max));
    }

    public boolean isSpherical() {
        return radius > 0;
    }

    /** The distances from {@code low} to less than {@code high}, and a box around them. */
    public record Ring(double low, double high, Box bounds) {}

    /** All distances of the search. */
    public Ring whole() {
        return ring(min, Math.nextUp(max));
    }

    /** The same in rings that double in size, so that a search for the nearest points can stop early. */
    public List<Ring> rings() {
        List<Ring> rings = new ArrayList<>();
        double low = min;
        double high = isSpherical() ? Math.toRadians(FIRST_RING_DEGREES) * radius : FIRST_RING_DEGREES;
        for (int i = 1; i < MAX_RINGS && high < max; i++, high *= 2) {
            if (high > low) {
                rings.add(ring(low, high));
                low = high;
            }
        }
        rings.add(ring(low, Math.nextUp(max)));
        return rings;
    }

    private Ring ring(double low, double high) {
        return new Ring(low, high, Box.around(center, isSpherical() ? high / radius : high, isSpherical()));
    }
}
