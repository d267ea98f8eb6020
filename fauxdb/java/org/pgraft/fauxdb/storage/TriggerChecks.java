package org.pgraft.fauxdb.storage;

import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Completes the check of triggers in {@link Namespace#guard}, which has two limits. It does not run again when trust
 * ends, and in a transaction it sees only the triggers in the snapshot. Thread-safe.
 */
final class TriggerChecks {
    /** The version of each trigger of a table. A replaced trigger keeps its OID. */
    private static final String VERSIONS = "SELECT oid || '/' || xmin FROM pg_trigger WHERE tgrelid = ";

    /** @param canHide the result of {@code fauxdb.can_hide_triggers()} */
    private record Passed(boolean canHide, long nanos) {}

    private record Snapshot(long table, Set<String> triggers) {}

    private final Postgres postgres;
    private final Map<Catalog.Key, Passed> passed = new ConcurrentHashMap<>();

    TriggerChecks(Postgres postgres) {
        this.postgres = postgres;
    }

    /** Fails if a write could fire a trigger that the user does not trust. */
    void beforeWrite(Work work, Namespace namespace) {
        Catalog.Key key = new Catalog.Key(work.user(), namespace);
        Passed last = passed.get(key);
        if (last == null || System.nanoTime() - last.nanos > Catalog.CACHE_TIME.toNanos()) {
            Sql check = Sql.of(
                    "SELECT fauxdb.can_hide_triggers(t), fauxdb.require_trusted_triggers(t) FROM regclass(?::text) t",
                    namespace.sql());
            last = new Passed(work.query(check, row -> row.getBoolean(1)).get(0), System.nanoTime());
            if (passed.size() >= Catalog.CACHE_SIZE) {
                passed.clear();
            }
            passed.put(key, last);
        }
        if (last.canHide && work.hasSnapshot() && !work.compared().contains(namespace)) {
            compare(work, namespace);
            work.compared().add(namespace);
        }
    }

    /** Fails with a conflict unless the snapshot has all triggers. Only another session can see the newer ones. */
    private void compare(Work work, Namespace namespace) {
        work.run("LOCK TABLE ONLY " + namespace.sql() + " IN ROW EXCLUSIVE MODE");
        Snapshot snapshot = work.query(
                        Sql.of(
                                "SELECT t::oid, ARRAY(" + VERSIONS + "t), set_config('fauxdb.compared',"
                                        + " concat(current_setting('fauxdb.compared', true), ' ', t::oid), true)"
                                        + " FROM regclass(?::text) t",
                                namespace.sql()),
                        row -> new Snapshot(row.getLong(1), Set.of((String[])
                                row.getArray(2).getArray())))
                .get(0);
        List<String> current;
        try (Work other = postgres.openOwn()) {
            current = other.query(Sql.of(VERSIONS + "?::oid", snapshot.table), row -> row.getString(1));
        }
        if (!snapshot.triggers.containsAll(current)) {
            throw new SqlFailure(new SQLException(
                    "the triggers of " + namespace + " have changed since the start of the transaction", "40001"));
        }
    }
}
