package org.pgraft.harness;

import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;

/** Combines the pictures of panels into one picture, with two columns as in the dashboard. */
public final class DashboardPicture {
    static final int PANEL_WIDTH = 720;
    static final int PANEL_HEIGHT = 300;

    private static final int COLUMNS = 2;
    private static final String DASHBOARD =
            "<svg xmlns='http://www.w3.org/2000/svg' xmlns:xlink='http://www.w3.org/1999/xlink' viewBox='0 0 %d %d'>\n";
    private static final String CELL = "<svg x='%d' y='%d' width='%d' height='%d'>\n";

    /** The first element after the header of a file of gnuplot. */
    private static final String CANVAS = "<g id=\"gnuplot_canvas\"";

    /** The text before an id, or before a reference to one. Gnuplot uses the same ids in every file. */
    private static final Pattern BEFORE_ID = Pattern.compile("\\bid=['\"]|href=['\"]#|url\\(#");

    private DashboardPicture() {}

    /** Returns the SVG text of the dashboard, given that of each {@link PanelPicture}. */
    public static String of(List<String> panels) {
        int rows = (panels.size() + COLUMNS - 1) / COLUMNS;
        StringBuilder svg = new StringBuilder();
        svg.append(String.format(Locale.ROOT, DASHBOARD, COLUMNS * PANEL_WIDTH, rows * PANEL_HEIGHT));
        for (int i = 0; i < panels.size(); i++) {
            int x = (i % COLUMNS) * PANEL_WIDTH;
            int y = (i / COLUMNS) * PANEL_HEIGHT;
            // The closing tag of the file closes the cell.
            String content = panels.get(i).substring(panels.get(i).indexOf(CANVAS));
            svg.append(String.format(Locale.ROOT, CELL, x, y, PANEL_WIDTH, PANEL_HEIGHT));
            svg.append(BEFORE_ID.matcher(content).replaceAll("$0panel" + i + "-"));
        }
        return svg.append("</svg>\n").toString();
    }
}
