/*
 * The history of changes, from which change streams read. Setup runs this file after trust.sql.
 * Running it again is harmless.
 *
 * A trigger adds a row to fauxdb.changes in the transaction of each write. Writers do not wait for each other, so they
 * cannot know the order of their commits. The primary's instance gives the rows their positions afterwards, and streams
 * read only rows that have one. Positions are ordinary data, so they are the same on all servers and survive a
 * failover.
 */
BEGIN;
SET LOCAL search_path = pg_catalog;
SET LOCAL client_min_messages = warning;

-- FOR KEY SHARE on this row holds up only a change of "enabled".
-- FOR NO KEY UPDATE is the lock for positions and the horizon.
CREATE TABLE IF NOT EXISTS fauxdb.change_log (
    enabled boolean PRIMARY KEY,
    max_age interval,
    max_bytes bigint,
    horizon bigint,
    origin text
);
COMMENT ON TABLE fauxdb.change_log IS 'one row with the state of the history; see fauxdb.enable_change_streams()';
COMMENT ON COLUMN fauxdb.change_log.horizon IS 'the history has all changes after this position';
COMMENT ON COLUMN fauxdb.change_log.origin IS 'value of fauxdb.origin() when the history began';

CREATE TABLE IF NOT EXISTS fauxdb.changes (
    id bigint GENERATED ALWAYS AS IDENTITY,
    xid xid8 NOT NULL DEFAULT pg_current_xact_id(),
    position bigint,
    total_bytes bigint,
    relation oid,
    operation text NOT NULL,
    database text NOT NULL,
    collection text,
    bson bytea,
    doc jsonb,
    description bytea,
    new_database text,
    new_collection text,
    readers oid[]
) WITH (autovacuum_vacuum_scale_factor = 0.05);
COMMENT ON TABLE fauxdb.changes IS 'recent changes of all collections';
COMMENT ON COLUMN fauxdb.changes.position IS
    'unique time shortly after the commit, in nanoseconds since 1970; null until it is assigned';
COMMENT ON COLUMN fauxdb.changes.total_bytes IS 'approximate size of this change and all earlier ones';
COMMENT ON COLUMN fauxdb.changes.bson IS 'the new document; for an update or a delete, only its _id';
COMMENT ON COLUMN fauxdb.changes.doc IS 'instead of bson, for a document that SQL has written';
COMMENT ON COLUMN fauxdb.changes.description IS 'the changed fields of an update, in BSON';
COMMENT ON COLUMN fauxdb.changes.readers IS
    'for a drop, the roles that could read the table; its grants are gone afterwards';

-- CREATE INDEX IF NOT EXISTS would wait for all writers, also if the index exists.
DO $$
BEGIN
    IF to_regclass('fauxdb.changes_drops') IS NULL THEN
        CREATE INDEX changes_drops ON fauxdb.changes (relation) WHERE readers IS NOT NULL;
        CREATE INDEX changes_ordered ON fauxdb.changes (position) WHERE position IS NOT NULL;
        CREATE INDEX changes_pending ON fauxdb.changes (xid) WHERE position IS NULL;
        -- The table has no key, so that no restored row can make a write fail.
        -- A publication of all tables needs this instead.
        ALTER TABLE fauxdb.changes REPLICA IDENTITY FULL;
        CREATE UNIQUE INDEX change_log_one_row ON fauxdb.change_log ((true));
        INSERT INTO fauxdb.change_log VALUES (false);
    END IF;
END
$$;

CREATE OR REPLACE FUNCTION fauxdb.origin() RETURNS text
LANGUAGE sql
RETURN (pg_control_system()).system_identifier || '/' || 'fauxdb.changes'::regclass::oid;
COMMENT ON FUNCTION fauxdb.origin() IS
    'a text that changes when a dump is restored; the OIDs in the history then mean other tables and roles';

/* ---------- names and privileges ---------- */

CREATE OR REPLACE FUNCTION fauxdb.may_watch(role oid, relation regclass) RETURNS boolean
LANGUAGE sql STABLE
-- A stream runs no code of an owner. But a grant alone must not let a stranger feed the streams of others.
RETURN (SELECT has_table_privilege(role, c.oid, 'SELECT') AND has_schema_privilege(role, c.relnamespace, 'USAGE')
               AND (NOT c.relrowsecurity OR r.rolbypassrls OR r.rolsuper
                    OR pg_has_role(role, c.relowner, 'USAGE') AND NOT c.relforcerowsecurity)
               AND (fauxdb.trusts(c.relowner, r.rolname) AND fauxdb.trusts(n.nspowner, r.rolname)
                    OR pg_has_role(role, 'pg_read_all_data', 'USAGE'))
          FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace, pg_roles r
         WHERE c.oid = relation AND r.oid = role);
COMMENT ON FUNCTION fauxdb.may_watch(oid, regclass) IS
    'whether a role may read all rows of a table, and accepts its changes; null if the table is gone';

CREATE OR REPLACE FUNCTION fauxdb.refuse_stream(source text) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
    RAISE 'the change stream would lack the changes of %', source USING ERRCODE = 'insufficient_privilege',
        HINT = 'Ask the owner for SELECT on all rows, or watch only the other collections. For owners that the user'
               ' does not trust, use a separate user with pg_read_all_data and BYPASSRLS that trusts no owner.';
END
$$;
COMMENT ON FUNCTION fauxdb.refuse_stream(text) IS 'raise the error for a collection that fails fauxdb.may_watch()';

CREATE OR REPLACE FUNCTION fauxdb.table_name(collection text) RETURNS text
LANGUAGE sql STABLE
RETURN CASE WHEN octet_length(collection) <= 63 THEN collection
            ELSE left(collection, (SELECT max(n) FROM generate_series(1, 46) n
                                    WHERE octet_length(left(collection, n)) <= 46))
                 || '$' || left(encode(sha256(convert_to(collection, 'UTF8')), 'hex'), 16) END;
COMMENT ON FUNCTION fauxdb.table_name(text) IS 'name of the table for a collection; Namespace.java computes the same';

CREATE OR REPLACE FUNCTION fauxdb.collection_name(relation regclass, table_name text) RETURNS text
LANGUAGE sql STABLE
-- The owner can write any comment, so the name in it must lead back to this table.
RETURN CASE WHEN strpos(table_name, '$') = 0 THEN table_name ELSE coalesce((
    SELECT name
      FROM jsonb_extract_path_text(substring(obj_description(relation, 'pg_class') FROM '^fauxdb (.*)')::jsonb,
                                   'name') name
     WHERE octet_length(name) <= 255 AND fauxdb.table_name(name) = table_name), table_name) END;
COMMENT ON FUNCTION fauxdb.collection_name(regclass, text) IS
    'name of the collection in a table, whose name may be shortened';

CREATE OR REPLACE VIEW fauxdb.collections AS
SELECT c.oid::regclass AS relation, n.nspname::text AS database, c.relname::text AS table_name, c.relowner AS owner,
       EXISTS (SELECT FROM pg_trigger t
                WHERE t.tgrelid = c.oid AND t.tgname = '$changes' AND t.tgenabled IN ('O', 'A')
                  AND t.tgfoid = to_regproc('fauxdb.record_change')) AS recorded
  FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
 WHERE c.relkind = 'r' AND c.relpersistence = 'p' AND c.relnatts > 0
   AND starts_with(obj_description(c.oid, 'pg_class'), 'fauxdb {');
COMMENT ON VIEW fauxdb.collections IS 'the tables that are collections, and whether their changes are recorded';

/* ---------- recording ---------- */

CREATE OR REPLACE FUNCTION fauxdb.add_change(source oid, schema_name text, table_name text, command text,
    old_doc jsonb, new_doc jsonb, old_bson bytea, new_bson bytea) RETURNS record
LANGUAGE plpgsql AS $$
DECLARE
    name pg_catalog.text := table_name;
    same_id boolean;
    described pg_catalog.text;
    changed_fields pg_catalog.bytea;
BEGIN
    IF strpos(name, '$') > 0 THEN
        name := fauxdb.collection_name(source, name);
    END IF;
    IF command = 'TRUNCATE' THEN
        INSERT INTO fauxdb.changes (relation, operation, database, collection)
        VALUES (source, 'drop', schema_name, name);
        RETURN NULL;
    END IF;
    IF command = 'UPDATE' THEN
        same_id := new_doc -> '_id' = old_doc -> '_id';
        -- FauxDB sets this in the same statement.
        -- Without it, or if a trigger has discarded the BSON, the change is a replacement.
        described := nullif(current_setting('fauxdb.update', true), '');
        PERFORM set_config('fauxdb.update', '', true);
        IF new_bson IS NOT NULL AND new_bson IS DISTINCT FROM old_bson THEN
            changed_fields := decode(described, 'base64');
        ELSIF new_doc = old_doc THEN
            RETURN NULL;
        END IF;
    END IF;
    IF command = 'DELETE' OR NOT same_id THEN
        INSERT INTO fauxdb.changes (relation, operation, database, collection, bson, doc)
        VALUES (source, 'delete', schema_name, name, fauxdb.project(old_bson, '{_id}', true),
                CASE WHEN old_bson IS NULL THEN jsonb_build_object('_id', old_doc -> '_id') END);
    END IF;
    IF same_id AND changed_fields IS NOT NULL THEN
        INSERT INTO fauxdb.changes (relation, operation, database, collection, bson, description)
        VALUES (source, 'update', schema_name, name, fauxdb.project(new_bson, '{_id}', true), changed_fields);
    ELSIF command <> 'DELETE' THEN
        INSERT INTO fauxdb.changes (relation, operation, database, collection, bson, doc)
        VALUES (source, CASE WHEN same_id THEN 'replace' ELSE 'insert' END, schema_name, name, new_bson,
                CASE WHEN new_bson IS NULL THEN new_doc END);
    END IF;
    RETURN NULL;
END
$$;
COMMENT ON FUNCTION fauxdb.add_change IS 'add the change of a row to the history; returns null';

-- A session keeps a copy of a trigger function and of its plans for each table, also after DROP TABLE.
-- So this one is short.
CREATE OR REPLACE FUNCTION fauxdb.record_change() RETURNS trigger
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
    -- The owner of the table could replace a column. The casts and constraints of its type would run as the superuser.
    IF pg_typeof(NEW.doc) <> 'jsonb'::regtype OR pg_typeof(NEW.bson) <> 'bytea'::regtype THEN
        RAISE 'columns "doc" and "bson" of % have the wrong type', TG_RELID::regclass
            USING ERRCODE = 'datatype_mismatch';
    END IF;
    RETURN fauxdb.add_change(TG_RELID, TG_TABLE_SCHEMA, TG_TABLE_NAME, TG_OP, OLD.doc, NEW.doc, OLD.bson, NEW.bson);
END
$$;
COMMENT ON FUNCTION fauxdb.record_change() IS 'trigger for change streams';

CREATE OR REPLACE FUNCTION fauxdb.start_recording(collection regclass) RETURNS boolean
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
    IF NOT (SELECT enabled FROM fauxdb.change_log FOR KEY SHARE) THEN
        RETURN false;
    END IF;
    IF NOT EXISTS (SELECT FROM fauxdb.collections
                    WHERE relation = collection AND pg_has_role(fauxdb.caller(), owner, 'USAGE')) THEN
        RAISE 'must be owner of collection %', collection USING ERRCODE = 'insufficient_privilege';
    END IF;
    -- Triggers fire in the order of their names.
    -- A change must be recorded before another trigger can cause the next one.
    EXECUTE format('CREATE OR REPLACE TRIGGER "$changes" AFTER INSERT OR UPDATE OR DELETE ON %s'
                   ' FOR EACH ROW EXECUTE FUNCTION fauxdb.record_change()', collection);
    EXECUTE format('CREATE OR REPLACE TRIGGER "$truncate" AFTER TRUNCATE ON %s'
                   ' EXECUTE FUNCTION fauxdb.record_change()', collection);
    RETURN true;
END
$$;
COMMENT ON FUNCTION fauxdb.start_recording(regclass) IS
    'record the changes of a collection; false if change streams are not enabled';

CREATE OR REPLACE FUNCTION fauxdb.record_removal(removed regclass,
    to_database text DEFAULT NULL, to_collection text DEFAULT NULL) RETURNS void
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    source fauxdb.collections;
BEGIN
    -- A caller can record only what it could do.
    SELECT * INTO source FROM fauxdb.collections c
     WHERE relation = removed AND recorded AND (pg_has_role(fauxdb.caller(), owner, 'USAGE')
           OR pg_has_role(fauxdb.caller(), (SELECT nspowner FROM pg_namespace WHERE nspname = c.database), 'USAGE'));
    IF FOUND AND (to_database IS NULL
                  OR has_schema_privilege(fauxdb.caller(), to_database, 'CREATE') AND octet_length(to_collection) <= 255
                     AND to_regclass(format('%I.%I', to_database, fauxdb.table_name(to_collection))) IS NULL) THEN
        -- The record must follow those of all writes to the table.
        EXECUTE format('LOCK TABLE %s', removed);
        INSERT INTO fauxdb.changes (relation, operation, database, collection, new_database, new_collection, readers)
        VALUES (removed, CASE WHEN to_database IS NULL THEN 'drop' ELSE 'rename' END, source.database,
                fauxdb.collection_name(removed, source.table_name), to_database, to_collection,
                CASE WHEN to_database IS NULL
                     THEN ARRAY(SELECT oid FROM pg_roles WHERE fauxdb.may_watch(oid, removed)) END);
    END IF;
END
$$;
COMMENT ON FUNCTION fauxdb.record_removal(regclass, text, text) IS
    'record that the caller is about to drop a collection, or to rename it';

CREATE OR REPLACE FUNCTION fauxdb.record_database_drop(dropped text) RETURNS void
LANGUAGE sql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
    INSERT INTO fauxdb.changes (operation, database, readers)
    WITH drops AS (SELECT * FROM fauxdb.changes WHERE readers IS NOT NULL AND database = dropped)
    -- Earlier transactions of the same command have dropped the other collections.
    SELECT 'dropDatabase', dropped, array_agg(DISTINCT reader) FROM drops, unnest(readers) reader
     WHERE id > (SELECT coalesce(max(id), 0) FROM drops WHERE operation = 'dropDatabase')
    HAVING bool_or(position IS NULL AND xid = pg_current_xact_id())
       AND NOT EXISTS (SELECT FROM fauxdb.collections WHERE database = dropped)
$$;
COMMENT ON FUNCTION fauxdb.record_database_drop(text) IS
    'record that this transaction has dropped the last collections of a database';

/* ---------- administration ---------- */

CREATE OR REPLACE FUNCTION fauxdb.restart_history() RETURNS void
LANGUAGE sql SET search_path = pg_catalog, pg_temp AS $$
    DELETE FROM fauxdb.changes;
    UPDATE fauxdb.change_log SET horizon = extract(epoch FROM clock_timestamp()) * 1e9, origin = fauxdb.origin();
$$;
COMMENT ON FUNCTION fauxdb.restart_history() IS 'delete the history; all earlier resume tokens become invalid';

CREATE OR REPLACE FUNCTION fauxdb.enable_change_streams(max_age interval DEFAULT '24 hours',
    max_size text DEFAULT '1 GB') RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    was_enabled boolean := (SELECT enabled FROM fauxdb.change_log FOR UPDATE);
BEGIN
    IF (max_age BETWEEN '1 second' AND '10 years' AND pg_size_bytes(max_size) >= 1024 * 1024) IS NOT TRUE THEN
        RAISE 'invalid limit for the history of changes' USING ERRCODE = 'invalid_parameter_value',
            HINT = 'max_age must be from 1 second to 10 years, and max_size at least 1 MB.';
    END IF;
    -- A snapshot from before the lock could miss a new collection.
    IF current_setting('transaction_isolation') <> 'read committed' THEN
        RAISE 'change streams must be enabled with the isolation level READ COMMITTED'
            USING ERRCODE = 'invalid_transaction_state';
    END IF;
    UPDATE fauxdb.change_log
       SET enabled = true, max_age = enable_change_streams.max_age, max_bytes = pg_size_bytes(max_size);
    PERFORM fauxdb.start_recording(relation) FROM fauxdb.collections WHERE NOT recorded;
    IF NOT was_enabled THEN
        PERFORM fauxdb.restart_history();
    END IF;
END
$$;
COMMENT ON FUNCTION fauxdb.enable_change_streams(interval, text) IS
    'record the changes of all collections, and keep them until they exceed the age or the total size;'
    ' call it again to change the limits';

CREATE OR REPLACE FUNCTION fauxdb.disable_change_streams() RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    active pg_catalog.record;
BEGIN
    UPDATE fauxdb.change_log SET enabled = false;
    FOR active IN SELECT tgrelid, tgname FROM pg_trigger
                   WHERE tgfoid = 'fauxdb.record_change'::regproc AND tgenabled <> 'D' LOOP
        -- DROP TRIGGER would also wait for open cursors.
        EXECUTE format('ALTER TABLE %s DISABLE TRIGGER %I', active.tgrelid::regclass, active.tgname);
    END LOOP;
END
$$;
COMMENT ON FUNCTION fauxdb.disable_change_streams() IS 'stop recording changes; FauxDB then deletes the history';

/* ---------- positions ---------- */

CREATE OR REPLACE FUNCTION fauxdb.order_changes(now_nanos bigint, least_xid xid8) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET enable_seqscan = off AS $$
DECLARE
    last_position bigint := greatest(now_nanos, (SELECT horizon FROM fauxdb.change_log FOR NO KEY UPDATE));
    total bigint;
    change pg_catalog.record;
BEGIN
    SELECT position, total_bytes INTO change FROM fauxdb.changes
     WHERE position IS NOT NULL ORDER BY position DESC LIMIT 1;
    last_position := greatest(last_position, change.position);
    total := coalesce(change.total_bytes, 0);
    -- A transaction that has waited for another one, or has begun after its commit, has the higher last ID.
    -- This is a loop, because the plan of a join would depend on statistics that are never current.
    FOR change IN SELECT ctid AS place,
                         200 + coalesce(pg_column_size(bson), pg_column_size(doc), 0)
                         + coalesce(pg_column_size(description), 0) AS bytes
                    FROM fauxdb.changes WHERE position IS NULL AND xid >= least_xid
                   ORDER BY max(id) OVER (PARTITION BY xid), id LOOP
        -- A write may have begun after now_nanos, while this waited for the lock. Its position must not be before that.
        last_position := greatest(last_position + 1, (extract(epoch FROM clock_timestamp()) * 1e9)::bigint);
        total := total + change.bytes;
        UPDATE fauxdb.changes SET position = last_position, total_bytes = total WHERE ctid = change.place;
    END LOOP;
END
$$;
COMMENT ON FUNCTION fauxdb.order_changes(bigint, xid8) IS
    'give positions to the committed changes that have none, from a transaction ID on';

CREATE OR REPLACE FUNCTION fauxdb.poll_changes(now_nanos bigint, seen bigint, least_xid xid8,
    OUT head bigint, OUT next_xid xid8, OUT changed_database text, OUT changed_collection text)
RETURNS SETOF record LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    log fauxdb.change_log;
BEGIN
    SELECT * INTO log FROM fauxdb.change_log;
    IF NOT log.enabled THEN
        -- Restored triggers may still add rows. The lock keeps the first rows of a new history safe.
        IF NOT pg_is_in_recovery() AND EXISTS (SELECT FROM fauxdb.changes) THEN
            PERFORM FROM fauxdb.change_log WHERE NOT enabled FOR KEY SHARE;
            DELETE FROM fauxdb.changes WHERE FOUND AND ctid = ANY (ARRAY(SELECT ctid FROM fauxdb.changes LIMIT 100000));
        END IF;
        RETURN;
    END IF;
    next_xid := '0';
    IF NOT pg_is_in_recovery() THEN
        IF log.origin <> fauxdb.origin() THEN
            PERFORM fauxdb.restart_history();
        END IF;
        -- While an old snapshot exists, as in pg_dump, the index keeps an entry for each ordered row.
        -- This bound skips those.
        next_xid := pg_snapshot_xmin(pg_current_snapshot());
        IF EXISTS (SELECT FROM fauxdb.changes WHERE position IS NULL AND xid >= least_xid) THEN
            PERFORM fauxdb.order_changes(now_nanos, least_xid);
        END IF;
    END IF;
    SELECT greatest(max(position), (SELECT horizon FROM fauxdb.change_log)) INTO head FROM fauxdb.changes;
    RETURN NEXT;
    IF head > seen THEN
        RETURN QUERY SELECT DISTINCT head, next_xid, n.database, n.collection
                       FROM fauxdb.changes c,
                            LATERAL (VALUES (c.database, c.collection),
                                            (c.new_database, c.new_collection)) n(database, collection)
                      WHERE c.position > seen AND c.position <= head AND n.database IS NOT NULL;
    END IF;
END
$$;
COMMENT ON FUNCTION fauxdb.poll_changes(bigint, bigint, xid8) IS
    'order new changes on a primary. Returns the last position and least_xid for the next call,'
    ' and both again with each collection that has changed after "seen". No rows if not enabled';

CREATE OR REPLACE FUNCTION fauxdb.trim_changes(now_nanos bigint) RETURNS boolean
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    log fauxdb.change_log;
    least_position bigint;
    least_bytes bigint;
    change pg_catalog.record;
    last_old bigint;
BEGIN
    SELECT * INTO log FROM fauxdb.change_log;
    least_position := now_nanos - extract(epoch FROM log.max_age) * 1e9;
    SELECT total_bytes - log.max_bytes INTO least_bytes FROM fauxdb.changes
     WHERE position IS NOT NULL ORDER BY position DESC LIMIT 1;
    -- The horizon skips the index entries of deleted rows.
    FOR change IN SELECT position, total_bytes FROM fauxdb.changes
                   WHERE position > log.horizon ORDER BY position LIMIT 10000 LOOP
        EXIT WHEN change.position >= least_position AND change.total_bytes >= least_bytes;
        last_old := change.position;
    END LOOP;
    IF last_old IS NULL THEN
        RETURN false;
    END IF;
    UPDATE fauxdb.change_log SET horizon = greatest(horizon, last_old);
    DELETE FROM fauxdb.changes WHERE position <= last_old;
    RETURN last_old = change.position;
END
$$;
COMMENT ON FUNCTION fauxdb.trim_changes(bigint) IS
    'delete up to 10,000 changes that exceed the limits; true if there may be more';

/* ---------- reading ---------- */

CREATE OR REPLACE FUNCTION fauxdb.read_changes(after bigint, must_exist boolean,
    in_database text, in_collection text, max_count bigint)
RETURNS SETOF fauxdb.changes LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    reader pg_catalog.oid := fauxdb.caller();
    head bigint := (SELECT max(position) FROM fauxdb.changes);
    change fauxdb.changes;
    progress fauxdb.changes;
    log fauxdb.change_log;
    checked pg_catalog.oid;
    allowed boolean;
    refused pg_catalog.text;
    wanted bigint := max_count;
    size bigint;
    bytes bigint := 0;
BEGIN
    after := coalesce(after, greatest(head, (SELECT horizon FROM fauxdb.change_log)));
    progress.position := after;
    progress.operation := 'end';
    FOR change IN SELECT * FROM fauxdb.changes
                   WHERE position > after AND position <= head ORDER BY position LIMIT 10000 LOOP
        EXIT WHEN max_count = 0 OR bytes > 1024 * 1024;
        IF in_database IS NULL
           OR change.database = in_database AND coalesce(change.collection = in_collection, true)
           OR change.new_database = in_database AND coalesce(change.new_collection = in_collection, true) THEN
            IF change.readers IS NOT NULL THEN
                allowed := reader = ANY (change.readers);
                checked := NULL;
            ELSIF change.relation IS DISTINCT FROM checked THEN
                -- Two statements, so that the second sees the record of a drop if the first no longer sees the table.
                allowed := fauxdb.may_watch(reader, change.relation);
                allowed := coalesce((SELECT reader = ANY (d.readers) FROM fauxdb.changes d
                                      WHERE d.relation = change.relation AND d.readers IS NOT NULL
                                        AND coalesce(d.position > change.position, true) ORDER BY d.id LIMIT 1),
                                    allowed);
                checked := change.relation;
            END IF;
            IF allowed IS NOT TRUE THEN
                -- The reader gets the earlier changes first.
                refused := CASE WHEN max_count = wanted THEN concat_ws('.', change.database, change.collection) END;
                EXIT;
            END IF;
            max_count := max_count - 1;
            size := coalesce(octet_length(change.bson), octet_length(change.doc::text), 0)::bigint
                    + coalesce(octet_length(change.description), 0);
            IF size > 64 * 1024 * 1024 THEN
                -- Only SQL can write such a row. FauxDB reports that it cannot be read.
                change.bson := '';
                change.doc := NULL;
                change.description := NULL;
            END IF;
            bytes := bytes + size;
            RETURN NEXT change;
        END IF;
        progress.position := change.position;
    END LOOP;
    IF progress.position < head THEN
        progress.operation := 'more';
    END IF;
    RETURN NEXT progress;

    -- This comes last, so that it notices changes that were deleted in the meantime.
    -- A standby may still receive the position.
    SELECT * INTO log FROM fauxdb.change_log;
    IF NOT log.enabled THEN
        RAISE 'change streams are not enabled' USING ERRCODE = 'FX010',
            HINT = 'A superuser can run SELECT fauxdb.enable_change_streams() in PostgreSQL.';
    ELSIF after < log.horizon OR log.origin <> fauxdb.origin() THEN
        RAISE 'the history of changes no longer reaches back to the resume point' USING ERRCODE = 'FX011',
            HINT = 'Start a new stream. The limits of fauxdb.enable_change_streams() were exceeded,'
                   ' or the database was restored from a dump.';
    ELSIF must_exist AND (after <= head OR NOT pg_is_in_recovery())
          AND NOT EXISTS (SELECT FROM fauxdb.changes WHERE position = after
                          UNION ALL SELECT FROM fauxdb.change_log WHERE horizon = after) THEN
        RAISE 'the resume token is not from the history of this server' USING ERRCODE = 'FX011',
            HINT = 'Start a new stream.';
    ELSIF refused IS NOT NULL AND allowed IS NULL THEN
        RAISE 'SQL has dropped %, so the privileges for its changes are unknown', refused USING ERRCODE = 'FX011',
            HINT = 'Start a new stream. Drop collections with a driver.';
    ELSIF refused IS NOT NULL THEN
        PERFORM fauxdb.refuse_stream(refused);
    END IF;
END
$$;
COMMENT ON FUNCTION fauxdb.read_changes(bigint, boolean, text, text, bigint) IS
    'changes after a position; an error if the caller may not read the next one;'
    ' a null name stands for all, and a null position for the last one.'
    ' The last row has the position reached, and the operation "more" or "end"';

REVOKE ALL ON FUNCTION fauxdb.add_change, fauxdb.record_change(), fauxdb.enable_change_streams(interval, text),
    fauxdb.disable_change_streams(), fauxdb.restart_history(), fauxdb.order_changes(bigint, xid8),
    fauxdb.poll_changes(bigint, bigint, xid8), fauxdb.trim_changes(bigint) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION fauxdb.poll_changes(bigint, bigint, xid8), fauxdb.trim_changes(bigint) TO fauxdb;
GRANT SELECT ON fauxdb.collections TO PUBLIC;

CALL fauxdb.revoke_default_grants();
COMMIT;
