package org.pgraft.fauxdb.storage;

import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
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
     * the key table. After ALTER TABLE OWNER, the new owner could change the type of doc, and so make it run a cast. A
     * grant for all tables of the schema lets others add triggers to the key table, so each write checks these.
     */
    private static final String TRIGGER = """
        DECLARE
            before pg_catalog.jsonb[];
            after pg_catalog.jsonb[];
            entry pg_catalog.record;
        BEGIN
            IF TG_OP = 'TRUNCATE' THEN
                PERFORM fauxdb.require_writable(%7$s);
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
                    WITH guard AS (SELECT %6$s) DELETE FROM %1$s WHERE (%4$s) = (%5$s);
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
                WITH guard AS (SELECT %6$s) INSERT INTO %1$s VALUES (%5$s) ON CONFLICT DO NOTHING;
                IF NOT FOUND THEN
                    RAISE 'duplicate key value violates unique constraint "%%"', TG_ARGV[0]
                        USING ERRCODE = 'unique_violation', CONSTRAINT = TG_ARGV[0], COLUMN = 'doc', DETAIL = entry.e;
                END IF;
            END LOOP;
            RETURN NULL;
        END\
        """;

    /**
     * Creates the key table. Default privileges may grant it to roles that must not see all documents, so it has row
     * security without a policy.
     */
    private static final String ENABLE = """
        DECLARE
          collection regclass := %1$L;
          owner regrole := (SELECT relowner FROM pg_class WHERE oid = collection);
          forced boolean := row_security_active(collection);
        BEGIN
          LOCK %1$s IN SHARE ROW EXCLUSIVE MODE;
          PERFORM FROM pg_trigger WHERE tgrelid = collection AND quote_ident(tgname) = <truncateText>;
          IF FOUND THEN RETURN; END IF;
          <collation>;
          IF forced THEN ALTER TABLE %1$s NO FORCE ROW LEVEL SECURITY; END IF;
          CREATE TABLE <name> AS SELECT k.* FROM (SELECT doc, key FROM %1$s) d, LATERAL (<keys>) k;
          IF forced THEN ALTER TABLE %1$s FORCE ROW LEVEL SECURITY; END IF;
          ALTER TABLE <name> ADD PRIMARY KEY (<columns>), ENABLE ROW LEVEL SECURITY;
          CREATE FUNCTION <name>() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER
            SET search_path = pg_catalog, pg_temp SET plan_cache_mode = force_generic_plan
            SET enable_seqscan = off SET jit = off AS <body>;
          REVOKE ALL ON FUNCTION <name> FROM PUBLIC;
          CREATE OR REPLACE TRIGGER <trigger> AFTER INSERT OR UPDATE OR DELETE ON %1$s
            FOR EACH ROW EXECUTE FUNCTION <name>(<index>);
          CREATE TRIGGER <truncate> AFTER TRUNCATE ON %1$s EXECUTE FUNCTION <name>(<index>);
          COMMENT ON TRIGGER <trigger> ON %1$s IS NULL;
          EXECUTE 'ALTER TABLE ' || <nameText> || ' OWNER TO ' || owner;
          EXECUTE 'ALTER FUNCTION ' || <nameText> || ' OWNER TO ' || owner;
        END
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
        String fingerprint = work.query(
                        Sql.of(
                                "SELECT fauxdb.fingerprint(fauxdb.trigger_condition(oid, tgrelid)) FROM pg_trigger"
                                        + " WHERE tgrelid = ?::regclass AND tgname = ?::name",
                                namespace.sql(),
                                name()),
                        row -> row.getString(1))
                .get(0);
        // For fauxdb.allow_arrays() and fauxdb.is_standard_trigger(). Only the owner can write this comment.
        work.run("COMMENT ON TRIGGER " + Sql.identifier(name()) + " ON " + namespace.sql() + " IS "
                + Sql.literal(script() + "-- " + fingerprint));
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
        work.execute(namespace.guard(Sql.of("SELECT fauxdb.run_script(?::regclass, ?)", namespace.sql(), script())));
    }

    /** A block of PL/pgSQL, as a pattern for format(). Its argument is the collection, which can be renamed. */
    private String script() {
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
        String fields = names.stream().map(name -> "entry." + name).collect(Collectors.joining(", "));
        String table = qualifiedName();
        String body = TRIGGER.formatted(
                table, entries, values, columns, fields, Namespace.checkTriggers(table), Sql.literal(table));
        Map<String, String> parts = Map.of(
                "name", table,
                "nameText", Sql.literal(table),
                "trigger", Sql.identifier(name()),
                "truncate", truncateTrigger(),
                "truncateText", Sql.literal(truncateTrigger()),
                "keys", "SELECT DISTINCT " + values + " FROM " + entries,
                "columns", columns,
                "body", Sql.literal(body),
                "index", Sql.literal(part),
                "collation", index.collation().isSimple() ? "NULL" : index.createCollation(namespace));
        return Pattern.compile("<(\\w+)>")
                .matcher(ENABLE)
                .replaceAll(found ->
                        Matcher.quoteReplacement(parts.get(found.group(1)).replace("%", "%%")));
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
