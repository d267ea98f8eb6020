package org.pgraft.database.datadir;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.pgraft.shared.os.Program;
import org.pgraft.shared.postgres.Psql;

/**
 * The primary, from which files are copied. Its files are checked first, because an error in the middle makes a copy
 * useless.
 *
 * @param programs directory of PostgreSQL's programs
 * @param connection connection string with a database
 */
public record SourceServer(Path programs, String connection) {
    /**
     * The database {@code postgres}, unless it was dropped. Sessions in {@code template1} would prevent {@code CREATE
     * DATABASE}. Users choose the names, and only printable ASCII passes through the output of psql and the plan
     * unchanged.
     */
    private static final String FIND_DATABASE =
            "SELECT datname FROM pg_database WHERE datallowconn AND datname ~ '^[ -~]+$'"
                    + " ORDER BY datname <> 'postgres', datistemplate, oid LIMIT 1";

    /** Other errors are a lost connection, or missing rights of the role. */
    private static final String FILE_ERROR = "ERROR:  could not ";

    /** What neither program reads. */
    private static final String SKIPPED =
            "/pgsql_tmp|(^|/)(pg_internal[.]init|(postmaster[.](pid|opts)|backup_label|tablespace_map|backup_manifest"
                    + "|postgresql[.]auto[.]conf[.]tmp|current_logfiles[.]tmp)$)"
                    + "|^/?(pg_stat_tmp|pg_replslot|pg_dynshmem|pg_notify|pg_serial|pg_snapshots|pg_subtrans)/";

    /**
     * pg_basebackup also skips sockets and other files next to those of tablespaces, and receives the WAL separately.
     */
    private static final String SKIPPED_BY_COPY =
            SKIPPED + "|^/pg_wal/|/[.]s[.]PGSQL[.][0-9]+$|^/pg_tblspc/[0-9]+/(?!PG_)[^/]";

    /** Reads the first byte of each file. The parameters are what is neither entered nor read. */
    @SuppressWarnings("InlineFormatString")
    private static final String READ_FILES = "WITH RECURSIVE entries(path, isdir, size) AS ("
            + "SELECT name, f.isdir, f.size FROM pg_ls_dir('.', true, false) name, pg_stat_file(name, true) f"
            + " UNION ALL SELECT path || '/' || name, f.isdir, f.size"
            + " FROM entries, pg_ls_dir(path, true, false) name, pg_stat_file(path || '/' || name, true) f"
            + " WHERE entries.isdir AND %s)"
            + " SELECT size, path FROM entries"
            + " WHERE CASE WHEN isdir OR %s THEN NULL ELSE pg_read_binary_file(path, 0, 1, true) END IS NOT NULL";

    /** The program would stop in the middle. */
    public static final class UnsuitableException extends IOException {
        private static final long serialVersionUID = 1L;

        UnsuitableException(String reason) {
            super(reason);
        }
    }

    /** @param primary connection string without a database */
    public static SourceServer of(Path programs, String primary) throws IOException, InterruptedException {
        final SourceServer usual = new SourceServer(programs, primary + " dbname=postgres");
        try {
            usual.query("SELECT 1");
            return usual;
        } catch (IOException e) {
            return new SourceServer(programs, primary + " dbname=" + Psql.quote(findDatabase(programs, primary, e)));
        }
    }

    private static String findDatabase(Path programs, String primary, IOException failure)
            throws IOException, InterruptedException {
        try {
            return new SourceServer(programs, primary + " dbname=template1").query(FIND_DATABASE);
        } catch (IOException e) {
            failure.addSuppressed(e);
            throw failure;
        }
    }

    /** Returns the last row. */
    public String query(String sql) throws IOException, InterruptedException {
        return psql(sql).runOrFail();
    }

    /** Returns all rows, with the columns separated by "|". */
    public List<String> rows(String sql) throws IOException, InterruptedException {
        final List<String> rows = new ArrayList<>();
        psql(sql).runOrFail(rows::add);
        return rows;
    }

    /**
     * The command for all queries. The server also replaces the defaults of the database; see {@code own_settings.c}.
     */
    private Program psql(String sql) {
        return new Psql(programs, connection).command("SET search_path = pg_catalog", "SET statement_timeout = 0", sql);
    }

    /** Checks that pg_basebackup can read all files. */
    public void checkCopy() throws IOException, InterruptedException {
        readFiles("'/' || path || '/' !~ '" + SKIPPED_BY_COPY + "'", "'/' || path ~ '" + SKIPPED_BY_COPY + "'");
    }

    /**
     * Checks that pg_rewind can read all files, and returns their sizes.
     *
     * @param tablespaces those that exist on this server; for others, pg_rewind would use the directories of the
     *     primary
     */
    Map<String, Long> checkRewind(Set<String> tablespaces) throws IOException, InterruptedException {
        if (!tablespaces.containsAll(
                rows("SELECT oid FROM pg_tablespace WHERE pg_tablespace_location(oid) LIKE '/%'"))) {
            throw new UnsuitableException("the primary has a new tablespace");
        }
        return readFiles("true", "path ~ '" + SKIPPED + "'");
    }

    private Map<String, Long> readFiles(String entered, String skipped) throws IOException, InterruptedException {
        final Map<String, Long> sizes = new TreeMap<>();
        try {
            psql(String.format(READ_FILES, entered, skipped)).runOrFail(line -> {
                final int separator = line.indexOf('|');
                if (separator > 0 && line.substring(0, separator).chars().allMatch(Character::isDigit)) {
                    sizes.put(line.substring(separator + 1), Long.parseLong(line.substring(0, separator)));
                }
            });
        } catch (IOException e) {
            if (e.getMessage().startsWith(FILE_ERROR)) {
                throw new UnsuitableException("the primary cannot read all files in its data directory: "
                        + e.getMessage().replace("ERROR:", "").strip()
                        + ". Correct the owner of the file, or move it to another directory");
            }
            throw e;
        }
        return sizes;
    }
}
