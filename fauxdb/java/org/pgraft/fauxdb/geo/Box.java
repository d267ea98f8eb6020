package org.pgraft.fauxdb.geo;

/** A range of coordinates, including its border. An index can find the points in it. */
public record Box(double west, double south, double east, double north) {
    /** Rounding must not exclude a point on the border of a circle. */
    private static final double MARGIN = 1e-6;

    static Box of(Point point) {
        return new Box(point.x(), point.y(), point.x(), point.y());
    }

    /** A box that contains a circle. On a sphere, the radius is in radians. */
    public static Box around(Point center, double radius, boolean spherical) {
        double height = (spherical ? Math.toDegrees(radius) : radius) + MARGIN;
        double width = height;
        if (spherical) {
            width = Math.toDegrees(Math.asin(Math.sin(radius) / Math.cos(Math.toRadians(center.y())))) + MARGIN;
            // Around a pole and across the date line, all longitudes are possible.
            if (Math.abs(center.y()) + height >= 90 || Double.isNaN(width) || Math.abs(center.x()) + width >= 180) {
                width = 360;
            }
        }
        return new Box(center.x() - width, center.y() - height, center.x() + width, center.y() + height);
    }

    Box union(Box other) {
        return new Box(
                Math.min(west, other.west),
                Math.min(south, other.south),
                Math.max(east, other.east),
                Math.max(north, other.north));
    }

    boolean contains(Point point) {
        return point.x() >= west && point.x() <= east && point.y() >= south && point.y() <= north;
    }

    /** The input for the type {@code box} of PostgreSQL. */
    public String text() {
        return "(" + west + "," + south + "),(" + east + "," + north + ")";
    }
}
