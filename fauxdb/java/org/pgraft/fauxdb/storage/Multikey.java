package org.pgraft.fauxdb.storage;

import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Json;

/**
 * Enforces a unique index for arrays, which its B-tree cannot do.
 *
 * <p>At first, a trigger refuses arrays with the error FX002, so that other documents stay cheap. {@link #enable} then
 * makes the index a multikey index: it creates a key table with the entries of all documents, and replaces the trigger
 * with one that maintains this table. The primary key of the table finds duplicates, also those that are not committed
 * or not in the writer's snapshot.
 *
 * @param part the name of one of the indexes in PostgreSQL that belong to the index
 */
record Multikey(Work work, Namespace namespace, Index index, String part) {
    /**
     * The body of the trigger function. It runs as the owner of the collection, because writers have no privileges for
     * the key table. After ALTER TABLE OWNER, the new owner could change the type of doc, and so make it run a cast.
     */
    private static final String TRIGGER = """
        DECLARE
            before jsonb[];
            after jsonb[];
            entry record;
        BEGIN
            IF TG_OP = 'TRUNCATE' THEN
                TRUNCATE %1$s;
                RETURN NULL;
            ELSIF pg_typeof(NEW.doc) <> 'jsonb'::regtype THEN
                RAISE 'column "doc" is not of type jsonb' USING ERRCODE = 'datatype_mismatch';
            END IF;
            SELECT ARRAY(SELECT e FROM (SELECT OLD.doc, fauxdb.id(OLD.doc) COLLATE "C" AS key
                                         WHERE TG_OP <> 'INSERT') d, %2$s),
                   ARRAY(SELECT e FROM (SELECT NEW.doc, fauxdb.id(NEW.doc) COLLATE "C" AS key
                                         WHERE TG_OP <> 'DELETE') d, %2$s)
              INTO before, after;
            IF before = after THEN
                RETURN NULL;
            END IF;
            IF before <> '{}' THEN
                FOR entry IN SELECT %3$s FROM unnest(before) e EXCEPT SELECT %3$s FROM unnest(after) e LOOP
                    DELETE FROM %1$s WHERE (%4$s) = (%5$s);
                    IF NOT FOUND THEN
                        -- The key table is newer than the snapshot.
                        RAISE 'could not find the keys of a document' USING ERRCODE = 'serialization_failure',
                            HINT = 'Retry the transaction. If the error persists, \
        drop the unique indexes and create them again.';
                    END IF;
                END LOOP;
            END IF;
            -- With a fixed order, two writers do not deadlock.
            FOR entry IN SELECT DISTINCT ON (%4$s) * FROM (SELECT e, %3$s FROM unnest(after) e) a
                          WHERE (%4$s) NOT IN (SELECT %3$s FROM unnest(before) e) ORDER BY %4$s LOOP
                INSERT INTO %1$s VALUES (%5$s) ON CONFLICT DO NOTHING;
                IF NOT FOUND THEN
                    RAISE 'duplicate key value violates unique constraint "%%"', TG_ARGV[0]
                        USING ERRCODE = 'unique_violation', CONSTRAINT = TG_ARGV[0], COLUMN = 'doc', DETAIL = entry.e;
                END IF;
            END LOOP;
            RETURN NULL;
        END\
        """;

    /** The name of the row trigger, the key table and the function. */
    private String name() {
        return "$keys" + part.substring(part.lastIndexOf('$'));
    }

    private String qualifiedName() {
        return Sql.identifier(namespace.database()) + "." + Sql.identifier(name());
    }

    private String truncateTrigger() {
        return Sql.identifier(name() + "$truncate");
    }

    /** Completes a new index. The caller has locked the collection against writes. */
    void create() {
        work.run("CREATE TRIGGER " + Sql.identifier(name()) + " AFTER INSERT OR UPDATE ON " + namespace.sql()
                + " FOR EACH ROW WHEN (" + index.hasArray("NEW.doc") + ") EXECUTE FUNCTION fauxdb.require_multikey("
                + Sql.literal(part) + ")");
        if (work.exists("SELECT WHERE current_setting('transaction_isolation') = 'read committed'")) {
            withoutRowSecurity(() -> {
                if (work.exists("SELECT FROM " + namespace.sql() + " WHERE " + index.hasArray("doc") + " LIMIT 1")) {
                    enable();
                }
            });
        } else if (work.exists(
                "SELECT FROM pg_type WHERE typrelid = ?::regclass AND xmin = pg_current_xact_id()::xid",
                namespace.sql())) {
            // Later, this would need another session, which cannot see the collection.
            enable();
        } else {
            // The snapshot may lack documents.
            throw Code.OperationNotSupportedInTransaction.error("Cannot create new indexes on existing collection "
                    + namespace + " in a multi-document transaction.");
        }
    }

    /** Makes the index a multikey index, unless it is one. Writes to the collection wait meanwhile; reads do not. */
    void enable() {
        if (work.exists(
                "SELECT FROM pg_trigger WHERE tgrelid = ?::regclass AND tgname = ?::name",
                namespace.sql(),
                name() + "$truncate")) {
            return;
        }
        work.run("LOCK " + namespace.sql() + " IN SHARE ROW EXCLUSIVE MODE");
        List<String> keys = IntStream.range(0, index.keys().size())
                .boxed()
                .flatMap(i -> keyColumns("(e->" + i + ")").stream())
                .toList();
        List<String> names =
                IntStream.range(0, keys.size()).mapToObj(i -> "k" + i).toList();
        String columns = String.join(", ", names);
        String values = IntStream.range(0, keys.size())
                .mapToObj(i -> keys.get(i) + " AS " + names.get(i))
                .collect(Collectors.joining(", "));
        String paths = index.keys().stream()
                .map(key -> key.path().steps().stream()
                        .map(step -> Sql.literal(Json.name(step)))
                        .collect(Collectors.joining(", ", "to_jsonb(ARRAY[", "])")))
                .collect(Collectors.joining(", ", "ARRAY[", "]"));
        // Documents outside a partial index may have parallel arrays, so their entries must not be computed.
        String entries = "LATERAL (SELECT fauxdb.entries(doc, " + paths + ", "
                + index.specification().containsKey("sparse") + ") AS e WHERE " + index.where() + ") entries";
        if (!index.collation().isSimple()) {
            work.run(index.createCollation(namespace));
        }
        withoutRowSecurity(
                () -> work.run("CREATE TABLE " + qualifiedName() + " AS SELECT k.* FROM (SELECT doc, key FROM "
                        + namespace.sql() + ") d, LATERAL (SELECT DISTINCT " + values + " FROM " + entries + ") k"));
        work.run("ALTER TABLE " + qualifiedName() + " ADD PRIMARY KEY (" + columns + ")");
        // Default privileges may have granted the table to roles that must not see all documents. Without a policy,
        // only the owner sees rows.
        work.run("ALTER TABLE " + qualifiedName() + " ENABLE ROW LEVEL SECURITY");
        String fields = names.stream().map(name -> "entry." + name).collect(Collectors.joining(", "));
        work.run("CREATE FUNCTION " + qualifiedName()
                + "() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp"
                + " SET plan_cache_mode = force_generic_plan SET enable_seqscan = off SET jit = off AS "
                + Sql.literal(TRIGGER.formatted(qualifiedName(), entries, values, columns, fields)));
        work.run("REVOKE ALL ON FUNCTION " + qualifiedName() + " FROM PUBLIC");
        String execute = " EXECUTE FUNCTION " + qualifiedName() + "(" + Sql.literal(part) + ")";
        work.run("CREATE OR REPLACE TRIGGER " + Sql.identifier(name()) + " AFTER INSERT OR UPDATE OR DELETE ON "
                + namespace.sql() + " FOR EACH ROW" + execute);
        work.run("CREATE TRIGGER " + truncateTrigger() + " AFTER TRUNCATE ON " + namespace.sql() + execute);
        String owner = Sql.identifier(work.query(
                        Sql.of(
                                "SELECT pg_get_userbyid(relowner) FROM pg_class WHERE oid = ?::regclass",
                                namespace.sql()),
                        row -> row.getString(1))
                .get(0));
        work.run("ALTER TABLE " + qualifiedName() + " OWNER TO " + owner);
        work.run("ALTER FUNCTION " + qualifiedName() + " OWNER TO " + owner);
    }

    private List<String> keyColumns(String value) {
        String key = "fauxdb.key(" + value + ", true) COLLATE \"C\"";
        return index.collation().isSimple()
                ? List.of(key)
                : FieldSql.collatedKey(value, key, index.collationName(namespace));
    }

    /** Lets the owner read all documents, even with FORCE ROW LEVEL SECURITY. */
    private void withoutRowSecurity(Runnable body) {
        boolean forced = work.exists("SELECT WHERE row_security_active(?::regclass)", namespace.sql());
        if (forced) {
            work.run("ALTER TABLE " + namespace.sql() + " NO FORCE ROW LEVEL SECURITY");
        }
        body.run();
        if (forced) {
            work.run("ALTER TABLE " + namespace.sql() + " FORCE ROW LEVEL SECURITY");
        }
    }

    void drop() {
        work.run("DROP TRIGGER IF EXISTS " + Sql.identifier(name()) + " ON " + namespace.sql());
        work.run("DROP TRIGGER IF EXISTS " + truncateTrigger() + " ON " + namespace.sql());
        work.run("DROP FUNCTION IF EXISTS " + qualifiedName());
        work.run("DROP TABLE IF EXISTS " + qualifiedName());
    }
}
