package org.pgraft.fauxdb.geo;

import java.awt.geom.Line2D;
import java.awt.geom.Path2D;
import java.util.ArrayList;
import java.util.DoubleSummaryStatistics;
import java.util.List;
import java.util.function.ToDoubleFunction;
import org.pgraft.fauxdb.bson.Code;

/** Builds the regions of polygons. A polygon includes its border. */
final class Polygons {
    private static final double BORDER_WIDTH = 1e-10;
    private static final double MAX_RADIUS = Math.toRadians(89.9);

    private Polygons() {}

    /** The first ring is the outline, and the others are holes. */
    static Region flat(List<List<Point>> rings) {
        Path2D area = new Path2D.Double(Path2D.WIND_EVEN_ODD);
        List<Line2D> edges = new ArrayList<>();
        for (List<Point> ring : rings) {
            Point from = ring.getLast();
            area.moveTo(from.x(), from.y());
            for (Point to : ring) {
                area.lineTo(to.x(), to.y());
                edges.add(new Line2D.Double(from.x(), from.y(), to.x(), to.y()));
                from = to;
            }
        }
        return new Region(
                rings.get(0).stream().map(Box::of).reduce(Box::union).orElseThrow(),
                point -> area.contains(point.x(), point.y())
                        || edges.stream().anyMatch(edge -> distance(edge, point) <= BORDER_WIDTH));
    }

    /** {@link Line2D#ptSegDist} subtracts squares, and loses half of the digits near the edge. */
    private static double distance(Line2D edge, Point point) {
        double width = edge.getX2() - edge.getX1();
        double height = edge.getY2() - edge.getY1();
        double x = point.x() - edge.getX1();
        double y = point.y() - edge.getY1();
        double along = x * width + y * height;
        double part = along <= 0 ? 0 : Math.min(1, along / (width * width + height * height));
        return Math.hypot(x - part * width, y - part * height);
    }

    /** The edges are great circles. The gnomonic projection makes them straight, but shows only one hemisphere. */
    static Region spherical(List<List<Point>> rings) {
        Point center = center(rings.get(0));
        double radius = rings.stream()
                .flatMap(List::stream)
                .mapToDouble(corner -> center.distance(corner, true))
                .max()
                .orElseThrow();
        if (radius > MAX_RADIUS) {
            throw Code.unsupported("polygons that do not fit into the hemisphere around their center");
        }
        Region projected = flat(rings.stream()
                .map(ring ->
                        ring.stream().map(corner -> project(center, corner)).toList())
                .toList());
        return new Region(
                Box.around(center, radius, true),
                point -> center.towards(point).up() > 0 && projected.shape().test(project(center, point)));
    }

    private static Point project(Point center, Point point) {
        Point.Direction direction = center.towards(point);
        return new Point(direction.east() / direction.up(), direction.north() / direction.up());
    }

    private static Point center(List<Point> ring) {
        List<Point.Direction> corners =
                ring.stream().map(new Point(0, 0)::towards).toList();
        double east = middle(corners, Point.Direction::east);
        double north = middle(corners, Point.Direction::north);
        double up = middle(corners, Point.Direction::up);
        return new Point(Math.toDegrees(Math.atan2(east, up)), Math.toDegrees(Math.atan2(north, Math.hypot(east, up))));
    }

    private static double middle(List<Point.Direction> corners, ToDoubleFunction<Point.Direction> axis) {
        DoubleSummaryStatistics range = corners.stream().mapToDouble(axis).summaryStatistics();
        return (range.getMin() + range.getMax()) / 2;
    }
}
