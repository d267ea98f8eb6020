package org.pgraft.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.pgraft.harness.Gnuplot;

/**
 * A diagram.
 *
 * @param name file name without extension
 * @param axis label of the x axis
 * @param what label of the y axis
 * @param logarithmic whether the x axis is logarithmic
 * @param series points (x, y) of each line, by name
 */
public record Plot(String name, String axis, String what, boolean logarithmic, Map<String, List<double[]>> series) {
    private static final int COLUMNS = 3;

    /** Draws the file in a directory. Returns false if gnuplot is not installed. */
    public boolean draw(Path directory) throws IOException, InterruptedException {
        Files.createDirectories(directory);
        return Gnuplot.draw(data("line") + output(directory.resolve(name + ".svg"), 720, 400) + commands("line"));
    }

    /** Draws several diagrams into one file. Returns false if gnuplot is not installed. */
    public static boolean drawTogether(List<Plot> plots, Path svg) throws IOException, InterruptedException {
        int rows = (plots.size() + COLUMNS - 1) / COLUMNS;
        StringBuilder data = new StringBuilder();
        StringBuilder commands = new StringBuilder(
                "set offsets 0, 0, graph 0.1, 0\nset multiplot layout " + rows + "," + COLUMNS + "\n");
        for (int i = 0; i < plots.size(); i++) {
            data.append(plots.get(i).data("plot" + i + "line"));
            commands.append(plots.get(i).commands("plot" + i + "line"));
        }
        return Gnuplot.draw(data + output(svg, 600 * COLUMNS, 360 * rows) + commands + "unset multiplot\n");
    }

    private static String output(Path svg, int width, int height) {
        return "set terminal svg size " + width + "," + height + " dynamic background rgb 'white' font 'sans,13'\n"
                + "set output '" + svg + "'\n";
    }

    private String data(String prefix) {
        StringBuilder text = new StringBuilder();
        int number = 0;
        for (List<double[]> points : series.values()) {
            text.append("$" + prefix).append(number++).append(" << END\n");
            points.forEach(point -> text.append(String.format(Locale.ROOT, "%.4f %.4f\n", point[0], point[1])));
            text.append("END\n");
        }
        return text.toString();
    }

    private String commands(String prefix) {
        StringBuilder text = new StringBuilder();
        text.append(logarithmic ? "set logscale x\n" : "")
                .append("set yrange [0:]\nset grid\nset key bottom right\n")
                .append("set xlabel '")
                .append(axis)
                .append("'\nset ylabel '")
                .append(what)
                .append("'\nplot ");
        int number = 0;
        for (String line : series.keySet()) {
            text.append(number == 0 ? "" : ", ")
                    .append("$" + prefix)
                    .append(number++)
                    .append(" with linespoints linewidth 2 pointtype 7 pointsize 0.5 title '")
                    .append(line)
                    .append('\'');
        }
        return text.append('\n').toString();
    }
}
