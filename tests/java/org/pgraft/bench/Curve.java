package org.pgraft.bench;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.ToDoubleFunction;
import java.util.stream.Collectors;

/**
 * Throughput and latency as a function of one parameter.
 *
 * @param name part of the file names
 * @param axis the parameter
 * @param conditions the constant parameters
 * @param points measurements in chronological order
 */
record Curve(String name, String axis, String conditions, List<Point> points) {
    /**
     * One measurement.
     *
     * @param series name of the line
     * @param x value of the parameter
     * @param rate operations per second
     * @param p50 median latency in milliseconds
     * @param p99 99th percentile of the latency in milliseconds
     */
    record Point(String series, long x, double rate, double p50, double p99) {}

    /** The measurements as a Markdown table. */
    String table() {
        String rows = points.stream()
                .map(point -> String.format(
                        Locale.ROOT,
                        "| %s | %,d | %s | %s | %s |\n",
                        point.series(),
                        point.x(),
                        Row.figure(point.rate()),
                        Row.figure(point.p50()),
                        Row.figure(point.p99())))
                .collect(Collectors.joining());
        return conditions + ":\n\n| | " + axis
                + " | puts/s | median, ms | 99th percentile, ms |\n|---|---|---|---|---|\n" + rows;
    }

    /** Diagrams of the rate and the median latency. */
    List<Plot> plots() {
        return List.of(
                new Plot("put-by-" + name + "-rate", axis, "puts per second", true, lines(Point::rate)),
                new Plot("put-by-" + name + "-latency", axis, "median latency, ms", true, lines(Point::p50)));
    }

    private Map<String, List<double[]>> lines(ToDoubleFunction<Point> figure) {
        Map<String, List<double[]>> lines = new LinkedHashMap<>();
        for (Point point : points) {
            lines.computeIfAbsent(point.series(), series -> new ArrayList<>())
                    .add(new double[] {point.x(), figure.applyAsDouble(point)});
        }
        return lines;
    }
}
