package org.pgraft.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.DoubleSummaryStatistics;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * Shows each measured duration as a point on a logarithmic axis, and the medians.
 *
 * @param name file name without extension
 * @param title what was measured
 * @param seconds durations by cause, then by software
 */
record Distribution(String name, String title, Map<String, Map<String, List<Double>>> seconds) implements Picture {
    private static final double[] TICKS = {0.1, 0.2, 0.5, 1, 2, 5, 10, 20, 50, 100, 200};

    /** Largest ratio of two successive ticks. */
    private static final double STEP = 2.5;

    private static final int WIDTH = 760;
    private static final int SOFTWARE = 195;
    private static final int LEFT = 260;
    private static final int RIGHT = 670;
    private static final int TOP = 40;
    private static final int ROW = 26;

    /** Points of similar durations are drawn at different heights. */
    private static final int HEIGHTS = 5;

    private static final String HEAD = """
        <svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" font-family="sans-serif" font-size="13" \
        role="img" aria-label="%s">
        <style>
          .back { fill: #ffffff } .text { fill: #1f2328 } .line { stroke: #d0d7de } \
        .median { stroke: #1f2328; stroke-width: 2 }
          .point { fill-opacity: 0.5 } .software0 { fill: #0969da } .software1 { fill: #bc4c00 }
          @media (prefers-color-scheme: dark) {
            .back { fill: #0d1117 } .text { fill: #e6edf3 } .line { stroke: #30363d } .median { stroke: #e6edf3 }
            .software0 { fill: #58a6ff } .software1 { fill: #f0883e }
          }
        </style>
        <rect class="back" width="100%%" height="100%%" rx="6"/>
        """;

    @Override
    public String file() {
        return name + ".svg";
    }

    @Override
    public String text() {
        return title + ", medians: "
                + seconds.entrySet().stream()
                        .map(cause -> cause.getKey() + ": "
                                + cause.getValue().entrySet().stream()
                                        .map(each -> each.getKey() + " " + median(each.getValue()))
                                        .collect(Collectors.joining(", ")))
                        .collect(Collectors.joining("; "));
    }

    @Override
    public boolean draw(Path directory) throws IOException {
        Files.createDirectories(directory);
        Files.writeString(directory.resolve(file()), svg());
        return true;
    }

    private static String median(List<Double> values) {
        return Row.figure(Sample.roundedMedian(values)) + " s";
    }

    private String svg() {
        final double[] ticks = ticks();
        int bottom = TOP + ROW * seconds.values().stream().mapToInt(Map::size).sum();
        StringBuilder out = new StringBuilder(format(HEAD, WIDTH, bottom + 30, text()));
        out.append(text(12, 22, "start", title)).append(text(WIDTH - 12, 22, "end", "median"));
        for (double tick : ticks) {
            double x = x(tick, ticks);
            out.append(format("<path class=\"line\" d=\"M%.1f %dV%d\"/>\n", x, TOP, bottom))
                    .append(text(x, bottom + 18, "middle", format(tick < 1 ? "%.1f s" : "%.0f s", tick)));
        }
        int y = TOP + ROW / 2;
        for (Map.Entry<String, Map<String, List<Double>>> cause : seconds.entrySet()) {
            out.append(text(12, y + 4, "start", cause.getKey()));
            int software = 0;
            for (Map.Entry<String, List<Double>> each : cause.getValue().entrySet()) {
                out.append(text(SOFTWARE, y + 4, "start", each.getKey()));
                int number = 0;
                for (double value : each.getValue()) {
                    out.append(format(
                            "<circle class=\"point software%d\" cx=\"%.1f\" cy=\"%d\" r=\"3\"/>\n",
                            software, x(value, ticks), y + 3 * (number++ % HEIGHTS - HEIGHTS / 2)));
                }
                out.append(format(
                                "<path class=\"median\" d=\"M%.1f %dv20\"/>\n",
                                x(Sample.median(each.getValue()), ticks), y - 10))
                        .append(text(WIDTH - 12, y + 4, "end", median(each.getValue())));
                software++;
                y += ROW;
            }
        }
        return out.append("</svg>\n").toString();
    }

    /** The ticks around all values. */
    private double[] ticks() {
        DoubleSummaryStatistics all = seconds.values().stream()
                .flatMap(cause -> cause.values().stream())
                .flatMap(List::stream)
                .mapToDouble(value -> Math.max(value, TICKS[0]))
                .summaryStatistics();
        return Arrays.stream(TICKS)
                .filter(tick -> tick * STEP > all.getMin() && tick / STEP < all.getMax())
                .toArray();
    }

    private static double x(double value, double[] ticks) {
        double first = ticks[0];
        return LEFT
                + (RIGHT - LEFT) * Math.log(Math.max(value, first) / first) / Math.log(ticks[ticks.length - 1] / first);
    }

    private static String text(double x, int y, String anchor, String text) {
        return format("<text class=\"text\" x=\"%.1f\" y=\"%d\" text-anchor=\"%s\">%s</text>\n", x, y, anchor, text);
    }

    private static String format(String text, Object... arguments) {
        return String.format(Locale.ROOT, text, arguments);
    }
}
