package org.pgraft.fauxdb.storage;

import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** PostgreSQL's plan for a query, as lines of text. */
record Plan(List<String> lines) {
    private static final Pattern PARAMETER = Pattern.compile("'[^']*'|\"[^\"]*\"|\\?");
    private static final Pattern ACTUAL = Pattern.compile("\\(actual \\S+ rows=([\\d.]+) loops=(\\d+)\\)$");
    private static final Pattern REMOVED = Pattern.compile("^ *Rows Removed by [\\w ]+: (\\d+)");
    private static final Pattern TABLE_SCAN =
            Pattern.compile("^[ >-]*(Parallel )?(Seq|Bitmap Heap|Index|Index Only) Scan");

    /** Queries have one plan for all values. Subqueries hide the values from EXPLAIN, too. */
    static Plan of(Work work, Sql query, boolean analyze) {
        String text = PARAMETER
                .matcher(query.text())
                .replaceAll(found -> found.group().equals("?") ? "(SELECT ?)" : "$0");
        return new Plan(work.query(
                new Sql((analyze ? "EXPLAIN (ANALYZE) " : "EXPLAIN ") + text, query.parameters()),
                row -> row.getString(1)));
    }

    /** The rows that were read from the table. */
    long examined() {
        double rows = 0;
        long loops = 0;
        for (String line : lines) {
            Matcher actual = ACTUAL.matcher(line);
            Matcher removed = REMOVED.matcher(line);
            if (actual.find()) {
                loops = TABLE_SCAN.matcher(line).find() ? Long.parseLong(actual.group(2)) : 0;
                rows += Double.parseDouble(actual.group(1)) * loops;
            } else if (removed.find()) {
                rows += Double.parseDouble(removed.group(1)) * loops;
            }
        }
        return Math.round(rows);
    }
}
