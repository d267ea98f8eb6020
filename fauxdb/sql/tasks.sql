/*
 * What FauxDB does for the owner of a collection, who need not be connected. Setup runs this file after changes.sql.
 *
 * A collection can have triggers and constraints, so a task runs code of the owner. SECURITY DEFINER would not contain
 * that code: it could leave settings, temporary objects and deferred triggers behind. PostgreSQL prevents this while
 * it refreshes a materialized view, which it does as the view's owner. So each task is the query of such a view.
 *
 * The role fauxdb only names the collection. It cannot choose what runs as the owner.
 */
BEGIN;
SET LOCAL search_path = pg_catalog;
SET LOCAL client_min_messages = warning;

CREATE OR REPLACE FUNCTION fauxdb.run_as_owner(collection regclass, task text) RETURNS boolean
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    source pg_catalog.record;
    task_view pg_catalog.text;
    created pg_catalog.regclass;
    result boolean;
BEGIN
    SELECT relowner::regrole AS owner, relnamespace::regnamespace AS schema INTO source FROM pg_class c
     WHERE c.oid = collection AND relkind = 'r' AND starts_with(obj_description(c.oid, 'pg_class'), 'fauxdb {');
    IF NOT FOUND THEN
        RETURN false;
    ELSIF NOT pg_has_role(source.owner, 'USAGE') THEN
        RAISE 'role % cannot act for the owner of %', current_user, collection USING ERRCODE = 'insufficient_privilege',
            HINT = format('Run GRANT %s TO %I.', source.owner, current_user);
    END IF;
    task_view := format('%s.%I', source.schema, '$task$' || gen_random_uuid());
    SET CONSTRAINTS ALL IMMEDIATE;
    EXECUTE format('CREATE MATERIALIZED VIEW %s AS SELECT WHERE %s WITH NO DATA', task_view, task);
    created := task_view::regclass;
    EXECUTE format('ALTER MATERIALIZED VIEW %s OWNER TO %s', task_view, source.owner);
    EXECUTE format('REFRESH MATERIALIZED VIEW %s', task_view);
    -- The owner can have changed the view, so a query on it could run code.
    result := pg_relation_size(created) > 0;
    EXECUTE format('DROP MATERIALIZED VIEW %s', created);
    RETURN result;
END
$$;
COMMENT ON FUNCTION fauxdb.run_as_owner(regclass, text) IS 'evaluate a condition as the owner of a collection';

/* ---------- TTL indexes ---------- */

CREATE OR REPLACE FUNCTION fauxdb.delete_expired(collection regclass) RETURNS boolean
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET quote_all_identifiers = off AS $$
DECLARE
    batch CONSTANT int := 5000;
    part pg_catalog.record;
    deleted int;
    more boolean := false;
BEGIN
    FOR part IN SELECT pg_get_indexdef(indexrelid, 1, false) AS keys, pg_get_expr(indpred, indrelid) AS condition,
                       (substr(comment, 8)::jsonb ->> 'expireAfterSeconds')::int AS seconds
                  FROM pg_index, obj_description(indexrelid, 'pg_class') comment
                 WHERE indrelid = collection AND starts_with(comment, 'fauxdb {') LOOP
        CONTINUE WHEN part.seconds IS NULL OR part.keys !~ '^fauxdb\.keys?\(';
        PERFORM fauxdb.require_writable(collection);
        -- The keys of dates start with K.
        EXECUTE format('DELETE FROM %1$s WHERE ctid = ANY (ARRAY(SELECT ctid FROM %1$s WHERE %2$s AND '
                       || CASE WHEN starts_with(part.keys, 'fauxdb.keys(')
                               THEN '%3$s && ARRAY[''''] AND fauxdb.any_between(%3$s, ''K'', $1)'
                               ELSE '%3$s >= ''K'' AND %3$s < $1' END || ' LIMIT $2 FOR UPDATE SKIP LOCKED))',
                       'ONLY ' || collection, coalesce(part.condition, 'true'), part.keys || ' COLLATE "C"')
          USING fauxdb.key(jsonb_build_object('$date', to_char(
                    (now() - part.seconds * interval '1 s') AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.MS"Z"'))),
                batch;
        GET DIAGNOSTICS deleted = ROW_COUNT;
        more := more OR deleted = batch;
    END LOOP;
    RETURN more;
END
$$;
COMMENT ON FUNCTION fauxdb.delete_expired(regclass) IS
    'delete up to 5,000 expired documents for each TTL index; true if there may be more';

CREATE OR REPLACE FUNCTION fauxdb.expire_documents(collection oid) RETURNS boolean
LANGUAGE sql SECURITY DEFINER SET search_path = pg_catalog, pg_temp
RETURN fauxdb.run_as_owner(collection, format('fauxdb.delete_expired(%s::oid)', collection));
COMMENT ON FUNCTION fauxdb.expire_documents(oid) IS 'call fauxdb.delete_expired() as the owner';

/* ---------- unique indexes ---------- */

CREATE OR REPLACE FUNCTION fauxdb.run_script(collection regclass, script text) RETURNS boolean
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
    EXECUTE format('DO %L', format(script, collection));
    RETURN true;
END
$$;
COMMENT ON FUNCTION fauxdb.run_script(regclass, text) IS
    'run a block of PL/pgSQL, given as a pattern for format() with the collection as its argument';

CREATE OR REPLACE FUNCTION fauxdb.allow_arrays(collection oid, index_name text, writer name) RETURNS boolean
LANGUAGE sql SECURITY DEFINER SET search_path = pg_catalog, pg_temp
RETURN (SELECT fauxdb.run_as_owner(collection, format('fauxdb.run_script(%s::oid, %L)', collection, script))
          FROM pg_trigger t, obj_description(t.oid, 'pg_trigger') script
         WHERE tgrelid = collection AND tgname = '$keys$' || split_part(index_name, '$', -1) AND script IS NOT NULL
           AND has_table_privilege(writer, collection, 'INSERT, UPDATE'));
COMMENT ON FUNCTION fauxdb.allow_arrays(oid, text, name) IS
    'create the key table of a unique index, with the script that the owner has stored; see Multikey.java';

REVOKE ALL ON FUNCTION fauxdb.run_as_owner, fauxdb.expire_documents, fauxdb.allow_arrays FROM PUBLIC;
GRANT EXECUTE ON FUNCTION fauxdb.expire_documents, fauxdb.allow_arrays TO fauxdb;

CALL fauxdb.revoke_default_grants();
COMMIT;
