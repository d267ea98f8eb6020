package org.pgraft.fauxdb.storage;

import de.bwaldvogel.mongo.bson.Document;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Fields;
import org.pgraft.fauxdb.query.Filter;
import org.pgraft.fauxdb.query.Metadata;
import org.pgraft.fauxdb.query.Sort;

/** Capped collections. The triggers in {@code sql/capped.sql} enforce the limits, so they also apply to SQL. */
public final class Capped {
    /** The column with the natural order. Its "$" keeps the names of its index and sequence apart from collections. */
    static final String POSITION = "\"$position\"";

    /**
     * The positions in a capped collection.
     *
     * @param table the OID, which differs after a drop
     * @param newest of the last inserted document; 0 without one
     * @param evicted of the last document that was deleted to make room
     */
    public record State(long table, long newest, long evicted) {}

    private Capped() {}

    /** Whether these are the options of a capped collection. */
    public static boolean isCapped(Document options) {
        return Boolean.TRUE.equals(options.get("capped"));
    }

    /** The options that a {@code create} or {@code collMod} sets. */
    public static Document options(Fields command) {
        boolean capped = command.flag("capped", false);
        if (capped ? !command.has("size") : (command.has("size") || command.has("max"))) {
            throw Code.InvalidOptions.error("a capped collection needs both 'capped: true' and 'size'");
        }
        Document options = capped ? new Document("capped", true) : new Document();
        options.putIfNotNull("size", limit(command, capped ? "size" : "cappedSize"));
        options.putIfNotNull("max", limit(command, capped ? "max" : "cappedMax"));
        return options;
    }

    /** The fields for {@code collStats}. The collection is null if it does not exist. */
    public static Document statistics(Definition collection, long scale) {
        if (collection == null || !isCapped(collection.options())) {
            return new Document("capped", false);
        }
        Fields limits = new Fields("a capped collection", collection.options());
        return new Document("capped", true)
                .append("max", limits.count("max", 0))
                .append("maxSize", limits.count("size") / scale);
    }

    private static Object limit(Fields command, String name) {
        long limit = command.count(name, 0);
        return !command.has(name) ? null : limit == (int) limit ? (Object) (int) limit : (Object) limit;
    }

    /** Lets a table follow its options, if they have limits. Lower limits apply from the next insert. */
    static void configure(Work work, Namespace namespace, Document options) {
        if (!isCapped(options)) {
            if (options.containsKey("size") || options.containsKey("max")) {
                throw Code.InvalidOptions.error("Collection must be capped.");
            }
            return;
        }
        Fields limits = new Fields("a capped collection", options);
        long max = limits.count("max", 0) == 0 ? Long.MAX_VALUE : limits.count("max");
        Map.of(
                        "insert", "REFERENCING NEW TABLE AS added",
                        "update", "REFERENCING NEW TABLE AS added OLD TABLE AS removed",
                        "delete", "REFERENCING OLD TABLE AS removed",
                        "truncate", "")
                .forEach((event, tables) -> work.run("CREATE OR REPLACE TRIGGER \"$capped_" + event + "\" AFTER "
                        + event + " ON " + namespace.sql() + " " + tables + " EXECUTE FUNCTION fauxdb.enforce_cap('"
                        + limits.count("size") + "', '" + max + "')"));
    }

    /** Gives a new table its natural order. */
    static void create(Work work, Namespace namespace) {
        work.run("ALTER TABLE " + namespace.sql() + " ADD " + POSITION + " bigint GENERATED ALWAYS AS IDENTITY UNIQUE");
        work.run("CREATE TRIGGER \"$capped_lock\" BEFORE INSERT OR UPDATE OR DELETE ON " + namespace.sql()
                + " EXECUTE FUNCTION fauxdb.lock_capped()");
        forget(work, namespace);
    }

    /** Deletes the state of this table, and of those that SQL has dropped. */
    static void forget(Work work, Namespace namespace) {
        work.execute(Sql.of("SELECT fauxdb.forget_capped(?::regclass)", namespace.sql()));
    }

    /** The state of a collection; null if it does not exist or is not capped. */
    public static State state(Work work, Namespace namespace) {
        if (!work.exists(
                "SELECT FROM pg_trigger WHERE tgrelid = to_regclass(?) AND tgname = '$capped_lock'", namespace.sql())) {
            return null;
        }
        return work.query(
                        namespace.guard(Sql.of(
                                "SELECT t::oid, coalesce(newest, (SELECT max(" + POSITION + ") FROM " + namespace.sql()
                                        + ")), evicted FROM to_regclass(?) t LEFT JOIN fauxdb.capped ON collection = t",
                                namespace.sql())),
                        row -> new State(row.getLong(1), row.getLong(2), row.getLong(3)))
                .get(0);
    }

    /** The newest position of each table, by its OID. This reads no table of a user. */
    public static Map<Long, Long> newest(Work work, long[] tables) {
        Map<Long, Long> positions = new HashMap<>();
        work.query(
                Sql.of(
                        "SELECT collection::oid, newest FROM fauxdb.capped WHERE collection = ANY (?::bigint[]::oid[])",
                        (Object) tables),
                row -> positions.put(row.getLong(1), row.getLong(2)));
        return positions;
    }

    /** The query for the matching documents after a position. Each row has its {@link Metadata#POSITION}. */
    public static Query after(long position, Filter filter) {
        return new Query(
                new Filter.And(List.of(new Filter.Range(Metadata.POSITION.path(), true, false, position), filter)),
                Sort.parse(new Document("$natural", 1)),
                0,
                Query.NO_LIMIT);
    }
}
