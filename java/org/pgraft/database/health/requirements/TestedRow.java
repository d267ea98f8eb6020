package org.pgraft.database.health.requirements;

import java.util.List;
import org.pgraft.shared.postgres.Missing;

/**
 * A row of {@link Requirements} with the result of its test. As text, it is a line with tabs between the first five
 * columns and the error; see {@code native/query/query.c}. Immutable.
 *
 * @param result its error is empty if the test has passed
 */
record TestedRow(long oid, Missing result) {
    private static final int COLUMNS = 6;

    /** @throws IllegalArgumentException if a line is malformed */
    static List<TestedRow> parse(String lines) {
        return lines.lines().map(TestedRow::parseLine).toList();
    }

    private static TestedRow parseLine(String line) {
        final String[] values = line.split("\t", -1);
        if (values.length != COLUMNS) {
            throw new IllegalArgumentException("malformed line: " + line);
        }
        return new TestedRow(
                Long.parseLong(values[4]),
                new Missing(Missing.Kind.valueOf(values[0]), values[1], values[2].equals("t"), values[3], values[5]));
    }

    boolean hasFailed() {
        return !result.error().isEmpty();
    }

    String line() {
        return String.join(
                "\t",
                result.kind().name(),
                result.name(),
                result.essential() ? "t" : "f",
                result.database(),
                Long.toString(oid),
                result.error());
    }
}
