package org.pgraft.database.cutover.work;

import java.io.IOException;
import java.util.List;
import java.util.concurrent.TimeUnit;

/** Brings the WAL that a primary has written so far into the archive. Stateless. */
public final class CurrentWal {
    private static final long LIMIT_NANOS = TimeUnit.SECONDS.toNanos(60);
    private static final long POLL_MILLIS = 200;

    /** Runs a query on the primary. */
    public interface Primary {
        List<String> rows(String query) throws IOException, InterruptedException;
    }

    private CurrentWal() {}

    public static void archive(Primary primary) throws IOException, InterruptedException {
        if (primary.rows("SELECT current_setting('archive_mode') = 'off' OR current_setting('archive_command')"
                        + " || current_setting('archive_library') = ''")
                .contains("t")) {
            throw new IOException("archiving is turned off");
        }
        final String file =
                primary.rows("SELECT pg_walfile_name(pg_switch_wal() - 1)").get(0);
        final long deadline = System.nanoTime() + LIMIT_NANOS;
        while (!primary.rows("SELECT 1 FROM pg_ls_archive_statusdir() WHERE name = '" + file + ".ready'")
                .isEmpty()) {
            if (System.nanoTime() - deadline > 0) {
                throw new IOException("archive_command fails, or is too slow");
            }
            Thread.sleep(POLL_MILLIS);
        }
    }
}
