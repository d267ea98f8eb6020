package org.pgraft.tool.doctor;

import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import org.pgraft.shared.health.Finding;
import org.pgraft.shared.postgres.UpgradeFiles;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.sql.Row;

/** Shows the indexes that an upgrade has listed, and that were not rebuilt; see {@code StaleIndexes}. */
record IndexCheck(Queries queries, Server server) {
    /** A new database has the indexes of its template, so all are asked. */
    private static final String DATABASES = """
            SELECT datname, quote_ident(datname) AS name FROM pg_database
             WHERE (pg_stat_file($1, true)).size > 0 AND datallowconn AND datconnlimit <> -2 ORDER BY 1
            """;

    /**
     * A move to another tablespace changes the file, too. So a moved index counts until a concurrent rebuild changes
     * its id. The index of an exclusion constraint has no such rebuild.
     */
    private static final String STALE = """
            SELECT 'REINDEX INDEX ' || CASE WHEN indisexclusion THEN '' ELSE 'CONCURRENTLY ' END
                       || c.oid::regclass AS statement, count(*) OVER () AS total
              FROM pg_class c JOIN pg_index ON indexrelid = c.oid
             WHERE indisvalid AND EXISTS (
                       SELECT FROM string_to_table(pg_read_file($1), chr(10)) line, string_to_array(line, ' ') listed
                        WHERE listed[1] = c.oid::text
                          AND (listed[2] = relfilenode::text
                               OR listed[3] <> reltablespace::text AND NOT indisexclusion))
             ORDER BY 1 LIMIT 50
            """;

    List<Finding> run() {
        final List<Finding> found = new ArrayList<>();
        final List<String> unchecked = new ArrayList<>();
        final long deadline = System.nanoTime() + Queries.LONG.toNanos();
        for (Row database : queries.rows(server.endpoint(), Queries.SHORT, DATABASES, UpgradeFiles.STALE_INDEXES)) {
            final String name = printable(database.text("name"));
            try {
                if (System.nanoTime() - deadline < 0) {
                    found.addAll(check(database.text("datname"), name));
                } else {
                    unchecked.add(name);
                }
            } catch (ToolException e) {
                // The owner of the database can choose the text of the error.
                unchecked.add(name);
            }
        }
        if (!unchecked.isEmpty()) {
            found.add(Finding.on(
                    Finding.CHECK_FAILED,
                    server.name(),
                    "the indexes of these databases were not checked: " + String.join(" ", unchecked),
                    "Connect to one of them to see the error."));
        }
        return found;
    }

    private List<Finding> check(String database, String name) {
        final List<Row> stale = queries.rows(
                server.endpoint().with("dbname", database), Queries.SHORT, STALE, UpgradeFiles.STALE_INDEXES);
        if (stale.isEmpty()) {
            return List.of();
        }
        return List.of(new Finding(
                "indexes",
                null,
                "indexes of the database " + name + " can miss rows since the upgrade, and need a rebuild ("
                        + stale.get(0).number("total") + ")",
                "Run in this database on the primary, one at a time: "
                        + stale.stream()
                                .map(index -> printable(index.text("statement")))
                                .collect(Collectors.joining("; "))));
    }

    private static String printable(String text) {
        return text.replaceAll("\\p{C}", "?");
    }
}
