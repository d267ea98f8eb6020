package org.pgraft.fauxdb.command;

import de.bwaldvogel.mongo.exception.MongoServerError;
import java.time.Instant;
import java.util.List;
import org.pgraft.fauxdb.query.Filter;
import org.pgraft.fauxdb.replica.Status.Role;
import org.pgraft.fauxdb.storage.Catalog;
import org.pgraft.fauxdb.storage.Collection;
import org.pgraft.fauxdb.storage.Index;
import org.pgraft.fauxdb.storage.Sql;
import org.pgraft.fauxdb.storage.SqlFailure;
import org.pgraft.fauxdb.storage.Work;
import org.slf4j.LoggerFactory;

/**
 * Deletes the documents that have expired by a TTL index, and the replies of old sessions. Only the primary does that.
 */
public final class Expiry {
    private Expiry() {}

    public static void run(Services services, Instant now) {
        if (services.monitor().status().role() != Role.PRIMARY) {
            return;
        }
        List<Catalog.Table> tables;
        try (Work work = services.postgres().open(null)) {
            work.execute(Sql.of("SELECT fauxdb.expire_sessions()"));
            tables = Catalog.withTtl(work);
        }
        for (Catalog.Table table : tables) {
            // As the owner, because the triggers of a table must not run with the privileges of FauxDB.
            try (Work work = services.postgres().open(table.owner())) {
                work.begin();
                work.execute(Sql.of("SET LOCAL lock_timeout = '5s'"));
                Collection collection = services.catalog().find(work, table.namespace());
                for (Index index : collection == null
                        ? List.<Index>of()
                        : collection.definition().indexes()) {
                    if (index.specification().get("expireAfterSeconds") instanceof Integer seconds) {
                        collection.deleteAll(new Filter.And(List.of(
                                index.partial(),
                                new Filter.Range(
                                        index.keys().get(0).path(), false, false, now.minusSeconds(seconds)))));
                    }
                }
                work.commit(null);
            } catch (SqlFailure | MongoServerError e) {
                LoggerFactory.getLogger(Expiry.class)
                        .warn("could not delete expired documents of {}: {}", table.namespace(), e.getMessage());
            }
        }
    }
}
