/*
 * Capped collections. This file runs after users.sql. Capped.java creates the triggers.
 *
 * A writer locks the row of its collection in fauxdb.capped before its documents get their positions. So positions are
 * in the order of the commits, and a reader that follows them skips nothing. The triggers have the writer's rights.
 */
BEGIN;
SET LOCAL search_path = pg_catalog;
SET LOCAL client_min_messages = warning;

CREATE TABLE IF NOT EXISTS fauxdb.capped (
    collection regclass PRIMARY KEY,
    documents bigint NOT NULL,
    bytes bigint NOT NULL,
    newest bigint NOT NULL,
    evicted bigint NOT NULL
) WITH (fillfactor = 10);
COMMENT ON TABLE fauxdb.capped IS 'the size of each capped collection; the next write computes a missing row';
COMMENT ON COLUMN fauxdb.capped.newest IS 'position of the last inserted document';
COMMENT ON COLUMN fauxdb.capped.evicted IS 'position of the last document that was deleted to make room';

-- These statements would wait for all users of the table, also in a repeated setup.
DO $$
BEGIN
    IF NOT EXISTS (SELECT FROM pg_policy WHERE polrelid = 'fauxdb.capped'::regclass AND polname = 'readers') THEN
        ALTER TABLE fauxdb.capped ENABLE ROW LEVEL SECURITY;
        CREATE POLICY readers ON fauxdb.capped FOR SELECT
            USING (current_user = 'fauxdb' OR has_table_privilege(collection, 'SELECT'));
    END IF;
    IF NOT EXISTS (SELECT FROM pg_policy WHERE polrelid = 'fauxdb.capped'::regclass AND polname = 'deleters') THEN
        -- A wrong size lets the next insert delete all documents. Earlier versions admitted all writers.
        DROP POLICY IF EXISTS writers ON fauxdb.capped;
        CREATE POLICY deleters ON fauxdb.capped USING (has_table_privilege(collection, 'DELETE, TRUNCATE'));
    END IF;
END
$$;
-- With a privilege to write to the whole table, each role could lock it.
REVOKE ALL ON fauxdb.capped FROM PUBLIC;
GRANT SELECT, INSERT (collection, documents, bytes, newest, evicted), UPDATE (documents, bytes, newest, evicted)
    ON fauxdb.capped TO PUBLIC;

CREATE OR REPLACE FUNCTION fauxdb.forget_capped(regclass) RETURNS void
LANGUAGE sql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
    DELETE FROM fauxdb.capped WHERE collection IN (
        SELECT collection FROM fauxdb.capped s LEFT JOIN pg_class c ON c.oid = collection
         WHERE c.oid IS NULL OR collection = $1 AND pg_has_role(fauxdb.caller(), c.relowner, 'USAGE')
           FOR UPDATE OF s SKIP LOCKED)
$$;
COMMENT ON FUNCTION fauxdb.forget_capped(regclass) IS
    'delete the state of a capped collection that the caller owns, and of all dropped ones';

CREATE OR REPLACE FUNCTION fauxdb.document_size(doc jsonb, bson bytea) RETURNS int
LANGUAGE sql IMMUTABLE PARALLEL SAFE
RETURN coalesce(octet_length(bson), octet_length(doc::text));
COMMENT ON FUNCTION fauxdb.document_size(jsonb, bytea) IS 'bytes of the BSON, or of the JSON if SQL has written it';

CREATE OR REPLACE FUNCTION fauxdb.lock_capped() RETURNS trigger
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
    PERFORM FROM fauxdb.capped WHERE collection = TG_RELID FOR UPDATE;
    IF NOT FOUND THEN
        EXECUTE format('INSERT INTO fauxdb.capped AS c'
                       ' SELECT $1, count(*), coalesce(sum(fauxdb.document_size(doc, bson)), 0),'
                       ' coalesce(max("$position"), 0), 0 FROM %s'
                       ' ON CONFLICT (collection) DO UPDATE SET newest = c.newest', TG_RELID::regclass) USING TG_RELID;
    END IF;
    RETURN NULL;
END
$$;
COMMENT ON FUNCTION fauxdb.lock_capped() IS 'trigger: wait for the other writers of a capped collection';

CREATE OR REPLACE FUNCTION fauxdb.enforce_cap() RETURNS trigger
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET enable_sort = off AS $$
DECLARE
    max_bytes bigint := TG_ARGV[0];
    max_documents bigint := TG_ARGV[1];
    state fauxdb.capped;
    cut bigint;
    size int;
BEGIN
    IF TG_OP = 'TRUNCATE' THEN
        UPDATE fauxdb.capped SET documents = 0, bytes = 0, evicted = newest WHERE collection = TG_RELID;
    END IF;
    IF TG_OP IN ('UPDATE', 'DELETE') THEN
        UPDATE fauxdb.capped c SET (documents, bytes) = (
            SELECT c.documents - count(*), c.bytes - coalesce(sum(fauxdb.document_size(doc, bson)), 0) FROM removed)
         WHERE collection = TG_RELID;
    END IF;
    IF TG_OP = 'INSERT' THEN
        -- TRUNCATE can have restarted the positions.
        UPDATE fauxdb.capped SET newest = 0, evicted = 0
         WHERE collection = TG_RELID AND documents = 0 AND evicted >= (SELECT min("$position") FROM added);
    END IF;
    IF TG_OP IN ('UPDATE', 'INSERT') THEN
        UPDATE fauxdb.capped c SET (documents, bytes, newest) = (
            SELECT c.documents + count(*), c.bytes + coalesce(sum(fauxdb.document_size(doc, bson)), 0),
                   greatest(c.newest, max("$position")) FROM added)
         WHERE collection = TG_RELID RETURNING * INTO state;
    END IF;
    IF TG_OP = 'INSERT' AND (state.bytes > max_bytes OR state.documents > max_documents) THEN
        -- The newest document stays, whatever its size is. The lower bound skips dead entries of the index.
        FOR cut, size IN EXECUTE format('SELECT "$position", fauxdb.document_size(doc, bson) FROM %s'
                                        ' WHERE "$position" > $1 AND "$position" < $2 ORDER BY 1', TG_RELID::regclass)
                         USING state.evicted, state.newest LOOP
            state.bytes := state.bytes - size;
            state.documents := state.documents - 1;
            EXIT WHEN state.bytes <= max_bytes AND state.documents <= max_documents;
        END LOOP;
        EXECUTE format('DELETE FROM %s WHERE "$position" > $1 AND "$position" <= $2', TG_RELID::regclass)
            USING state.evicted, cut;
        UPDATE fauxdb.capped SET evicted = greatest(evicted, cut) WHERE collection = TG_RELID;
    END IF;
    RETURN NULL;
END
$$;
COMMENT ON FUNCTION fauxdb.enforce_cap() IS
    'trigger: track the size of a capped collection, and delete its oldest documents after an insert';

CALL fauxdb.revoke_default_grants();
COMMIT;
