package org.pgraft.database.health.requirements;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.function.LongPredicate;
import java.util.stream.Stream;
import org.pgraft.shared.postgres.Missing;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What the last check of each database has found. A file keeps it, because a restart is often followed by a switchover
 * or an election, before the next check. The file needs no fsync: that check replaces it.
 *
 * <p>One thread changes it; any thread may read.
 */
final class KnownMissing {
    private static final Logger LOG = LoggerFactory.getLogger(KnownMissing.class);
    private static final int ROWS_MAX = 1000;

    private final Path file;

    /** The OID is that of the examined database. */
    private List<TestedRow> rows = List.of();

    private volatile List<Missing> all = List.of();
    private volatile Lacks lacks = Lacks.NONE;

    KnownMissing(Path file) {
        this.file = file;
        try {
            if (Files.exists(file)) {
                use(TestedRow.parse(Files.readString(file)));
            }
        } catch (IOException | IllegalArgumentException e) {
            LOG.info("could not read file \"{}\": {}", file, e.toString());
        }
    }

    /** Essential things come first. */
    List<Missing> all() {
        return all;
    }

    Lacks lacks() {
        return lacks;
    }

    /** Replaces what is known about a database. */
    void replace(long database, Stream<Missing> found) {
        change(Stream.concat(
                rows.stream().filter(row -> row.oid() != database), found.map(each -> new TestedRow(database, each))));
    }

    /** Keeps what is known about a database, but it is no longer essential. */
    void doubt(long database) {
        replace(
                database,
                rows.stream()
                        .filter(row -> row.oid() == database)
                        .map(TestedRow::result)
                        .map(old -> new Missing(old.kind(), old.name(), false, old.database(), old.error())));
    }

    /** Forgets the other databases. */
    void retain(LongPredicate database) {
        change(rows.stream().filter(row -> database.test(row.oid())));
    }

    private void change(Stream<TestedRow> changed) {
        final List<TestedRow> sorted = changed.sorted(
                        Comparator.comparing((TestedRow row) -> !row.result().essential())
                                .thenComparingLong(TestedRow::oid))
                .limit(ROWS_MAX)
                .toList();
        if (sorted.equals(rows)) {
            return;
        }
        use(sorted);
        try {
            Files.write(file, sorted.stream().map(TestedRow::line).toList());
        } catch (IOException e) {
            LOG.info("could not write file \"{}\": {}", file, e.toString());
        }
    }

    private void use(List<TestedRow> sorted) {
        rows = sorted;
        all = sorted.stream().map(TestedRow::result).toList();
        lacks = Lacks.of(all);
    }
}
