package org.pgraft.fauxdb.storage;

import de.bwaldvogel.mongo.bson.Document;
import de.bwaldvogel.mongo.exception.MongoServerError;
import java.time.Duration;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Fields;
import org.pgraft.fauxdb.bson.Json;
import org.slf4j.LoggerFactory;

/**
 * Finds collections in the catalog of PostgreSQL. A table is a collection if its comment starts with {@link #MARK}.
 * FauxDB has no catalog tables, so DROP TABLE, DROP INDEX and pg_dump work as usual. Thread-safe.
 */
public final class Catalog {
    static final String MARK = "fauxdb ";

    /** How long a change by SQL, or on another instance, can go unnoticed. */
    static final Duration CACHE_TIME = Duration.ofSeconds(2);

    static final int CACHE_SIZE = 10_000;
    private static final String TABLES = " FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace"
            + " JOIN pg_description d ON d.objoid = c.oid AND d.classoid = 'pg_class'::regclass AND d.objsubid = 0"
            + " WHERE c.relkind = 'r' AND c.relpersistence <> 't' AND starts_with(d.description, '" + MARK + "{')";

    /** A collection in a list. */
    public record Table(Namespace namespace, Document options, String owner, long oid) {}

    /** Users do not share definitions, because a trigger can make its own session read a forged catalog. */
    record Key(String user, Namespace namespace) {}

    private record Cached(Definition definition, long nanos) {}

    /** Replaced as a whole, so that a lookup that began before a change cannot store its result. */
    private volatile Map<Key, Cached> cache = new ConcurrentHashMap<>();

    private final RecentQueries recent = new RecentQueries(CACHE_TIME);
    private final Postgres postgres;
    private volatile TriggerChecks triggers;

    public Catalog(Postgres postgres) {
        this.postgres = postgres;
        triggers = new TriggerChecks(postgres);
    }

    public void forget() {
        cache = new ConcurrentHashMap<>();
        triggers = new TriggerChecks(postgres);
    }

    /** The collection; null if it does not exist. Fails for a view. */
    public Collection find(Work work, Namespace namespace) {
        Definition definition = definition(work, namespace);
        return definition == null ? null : new Collection(work, definition.requireCollection(), recent, triggers);
    }

    /** The definition of a collection or a view; null if it does not exist. */
    public Definition definition(Work work, Namespace namespace) {
        if (work.definitions().containsKey(namespace)) {
            return work.definitions().get(namespace);
        }
        Map<Key, Cached> current = cache;
        Key key = new Key(work.user(), namespace);
        Cached cached = current.get(key);
        if (cached == null || System.nanoTime() - cached.nanos > CACHE_TIME.toNanos()) {
            cached = new Cached(load(work, namespace), System.nanoTime());
            if (cached.definition == null) {
                return null;
            }
            if (current.size() >= CACHE_SIZE) {
                current.clear();
            }
            if (!work.hasPrivateSchema()) {
                current.put(key, cached);
            } else {
                work.definitions().put(namespace, cached.definition);
            }
        }
        return cached.definition;
    }

    /** The collection, which is created if it does not exist. */
    public Collection findOrCreate(Work work, Namespace namespace) {
        Collection collection = find(work, namespace);
        return collection != null
                ? collection
                : new Collection(work, work.changeSchema(() -> new Schema(work, namespace).ensure()), recent, triggers);
    }

    /** Reads a definition without the cache; null if the collection does not exist. Fails if it is not trusted. */
    static Definition load(Work work, Namespace namespace) {
        List<Table> tables = tables(
                work,
                Sql.of(" AND n.nspname = ?::name AND c.relname = ?::name", namespace.database(), namespace.table()));
        if (tables.isEmpty()) {
            return null;
        }
        Map<String, Index> parts = new LinkedHashMap<>();
        work.query(
                Sql.of(
                        "SELECT c.relname, d.description FROM pg_index i JOIN pg_class c ON c.oid = i.indexrelid"
                                + " JOIN pg_description d ON d.objoid = c.oid AND d.classoid = 'pg_class'::regclass"
                                + " WHERE i.indrelid = ?::oid AND starts_with(d.description, '" + MARK
                                + "{') ORDER BY c.oid",
                        tables.get(0).oid),
                row -> parts.put(row.getString(1), Index.parse(comment(row.getString(2)))));
        boolean recorded = work.query(
                        Sql.of(
                                "SELECT EXISTS (SELECT FROM pg_trigger WHERE tgrelid = t AND tgname = '$changes'"
                                        + " AND tgenabled <> 'D'), fauxdb.require_trust(t) FROM oid(?) t",
                                tables.get(0).oid),
                        row -> row.getBoolean(1))
                .get(0);
        return new Definition(namespace, tables.get(0).options, parts, recorded);
    }

    private static Document comment(String text) {
        return Json.read(text.substring(MARK.length()));
    }

    /** All collections of a database, by name. Fails unless the role may use its schema. */
    public static List<Table> list(Work work, String database) {
        if (work.exists(
                "SELECT FROM pg_namespace WHERE nspname = ?::name AND NOT has_schema_privilege(oid, 'USAGE')",
                database)) {
            throw Code.Unauthorized.error("not authorized to list the collections of the database " + database
                    + ". Ask its owner for the privilege USAGE on the schema, or name another database.");
        }
        return tables(work, Sql.of(" AND n.nspname = ?::name ORDER BY 2", database));
    }

    /**
     * The collections for which the role has a privilege, by name.
     *
     * @param database null for all whose owners the role trusts
     */
    public static List<Table> authorized(Work work, String database) {
        return tables(
                work,
                Sql.concat(
                        database == null
                                ? " AND fauxdb.trusts(n.nspowner)"
                                : Sql.of(" AND n.nspname = ?::name", database),
                        " AND has_table_privilege(c.oid, 'SELECT, INSERT, UPDATE, DELETE') ORDER BY 1, 2"));
    }

    /**
     * The databases for which the role has a grant. One to PUBLIC counts only if the role trusts the owner. This
     * neither locks tables nor parses comments, so an owner cannot make it wait or fail.
     *
     * @param withTrusted whether to add all databases of the members of the role, and of those it has chosen to trust
     */
    public static List<String> databases(Work work, boolean withTrusted) {
        return work
                .query(
                        Sql.of(
                                "SELECT DISTINCT n.nspname" + TABLES
                                        + " AND (pg_has_role('pg_read_all_data', 'USAGE') OR EXISTS (SELECT FROM"
                                        + " (VALUES (coalesce(c.relacl, acldefault('r', c.relowner))),"
                                        + " (coalesce(n.nspacl, acldefault('n', n.nspowner)))) a(acl), aclexplode(acl)"
                                        + " WHERE grantee <> 0 AND pg_has_role(grantee, 'USAGE'))"
                                        + " OR fauxdb.trusts(n.nspowner) AND (has_schema_privilege(n.oid, 'USAGE')"
                                        + " OR ? AND fauxdb.trusts(n.nspowner, NULL) IS NOT TRUE))",
                                withTrusted),
                        row -> row.getString(1))
                .stream()
                .filter(Catalog::isDatabase)
                .toList();
    }

    private static boolean isDatabase(String schema) {
        try {
            Namespace.checkDatabase(schema);
            return true;
        } catch (MongoServerError e) {
            return false;
        }
    }

    /** A collection with a TTL index. Its name is that in SQL. */
    public record Expiring(long oid, String name, long owner) {}

    /** Those of all owners. Their options are not read, because one owner could make them too large. */
    public static List<Expiring> withTtl(Work work) {
        return work.query(
                Sql.of("SELECT c.oid, c.oid::regclass::text, c.relowner" + TABLES
                        + " AND c.oid IN (SELECT indrelid FROM pg_index"
                        + " WHERE obj_description(indexrelid, 'pg_class') LIKE '%\"expireAfterSeconds\"%')"),
                row -> new Expiring(row.getLong(1), row.getString(2), row.getLong(3)));
    }

    /** The collection with the unique index that has refused an array; null if it is gone. */
    public static Table of(Work work, SqlFailure.FirstArray refused) {
        return tables(
                        work,
                        Sql.of(" AND n.nspname = ?::name AND c.relname = ?::name", refused.schema(), refused.table()))
                .stream()
                .findAny()
                .orElse(null);
    }

    private static List<Table> tables(Work work, Sql condition) {
        return work
                .query(
                        Sql.concat(
                                "SELECT n.nspname, c.relname, d.description, pg_get_userbyid(c.relowner), c.oid",
                                TABLES,
                                condition),
                        row -> {
                            try {
                                Fields comment = new Fields("the comment of a table", comment(row.getString(3)));
                                Namespace namespace =
                                        new Namespace(row.getString(1), comment.string("name", row.getString(2)));
                                if (!namespace.table().equals(row.getString(2))) {
                                    throw Code.InvalidNamespace.error("its comment has the name of another collection");
                                }
                                return new Table(
                                        namespace, comment.document("options"), row.getString(4), row.getLong(5));
                            } catch (MongoServerError e) {
                                LoggerFactory.getLogger(Catalog.class)
                                        .warn(
                                                "ignoring the table with the OID {}: {}",
                                                row.getLong(5),
                                                e.getMessageWithoutErrorCode());
                                return null;
                            }
                        })
                .stream()
                .filter(Objects::nonNull)
                .toList();
    }

    /** The size of an index and the number of its scans since a time. */
    public record Usage(Index index, long bytes, long scans, Instant since) {}

    /** The usage of each index of a collection. */
    public static List<Usage> usage(Work work, Definition definition) {
        List<Usage> parts = work.query(
                Sql.of(
                        "SELECT indexrelname, pg_relation_size(indexrelid), idx_scan,"
                                + " coalesce(pg_stat_get_db_stat_reset_time(d.oid), pg_postmaster_start_time()) FROM"
                                + " pg_stat_all_indexes, pg_database d WHERE relid = to_regclass(?) AND datname ="
                                + " current_database()",
                        definition.namespace().sql()),
                row -> new Usage(
                        definition.owner(row.getString(1)),
                        row.getLong(2),
                        row.getLong(3),
                        row.getTimestamp(4).toInstant()));
        return definition.indexes().stream()
                .flatMap(index -> parts.stream()
                        .filter(part -> part.index != null && part.index.name().equals(index.name()))
                        .reduce((a, b) -> new Usage(index, a.bytes + b.bytes, a.scans + b.scans, a.since))
                        .stream())
                .toList();
    }

    /** The bytes of the table, and of its indexes. */
    public static long[] sizes(Work work, Table table) {
        return work.query(Sql.of("SELECT pg_table_size(?::oid), pg_indexes_size(?::oid)", table.oid, table.oid), row ->
                        new long[] {row.getLong(1), row.getLong(2)})
                .get(0);
    }
}
