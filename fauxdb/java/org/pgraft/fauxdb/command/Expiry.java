package org.pgraft.fauxdb.command;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.stream.Collectors;
import org.pgraft.fauxdb.replica.Status.Role;
import org.pgraft.fauxdb.storage.Catalog;
import org.pgraft.fauxdb.storage.Sql;
import org.pgraft.fauxdb.storage.SqlFailure;
import org.pgraft.fauxdb.storage.Work;
import org.slf4j.LoggerFactory;

/**
 * Deletes the documents that have expired by a TTL index, and the replies of old sessions. Only the primary does that.
 */
public final class Expiry {
    /** The collections of one owner cannot delay those of others for longer. The next round continues. */
    private static final Duration TIME_PER_OWNER = Duration.ofSeconds(20);

    private Expiry() {}

    public static void run(Services services) {
        if (services.monitor().status().role() != Role.PRIMARY) {
            return;
        }
        List<Catalog.Expiring> tables;
        try (Work work = services.postgres().openOwn()) {
            work.execute(Sql.of("SELECT fauxdb.expire_sessions()"));
            tables = new ArrayList<>(Catalog.withTtl(work));
        }
        // A slow collection must not always come first.
        Collections.shuffle(tables);
        for (List<Catalog.Expiring> owned : tables.stream()
                .collect(Collectors.groupingBy(Catalog.Expiring::owner))
                .values()) {
            try (Work work = services.postgres().openForTask(TIME_PER_OWNER, null)) {
                work.execute(Sql.of("SET lock_timeout = '5s'"));
                while (!owned.isEmpty()) {
                    owned.removeIf(table -> !deleteBatch(work, table));
                }
            } catch (SqlFailure e) {
                LoggerFactory.getLogger(Expiry.class)
                        .warn("could not open a session to delete expired documents: {}", e.getMessage());
            }
        }
    }

    /** Returns whether there can be more. */
    private static boolean deleteBatch(Work work, Catalog.Expiring table) {
        try {
            return work.query(Sql.of("SELECT fauxdb.expire_documents(?::oid)", table.oid()), row -> row.getBoolean(1))
                    .get(0);
        } catch (SqlFailure | OutOfMemoryError e) {
            LoggerFactory.getLogger(Expiry.class)
                    .warn("could not delete all expired documents of {}: {}", table.name(), e.getMessage());
            return false;
        }
    }
}
