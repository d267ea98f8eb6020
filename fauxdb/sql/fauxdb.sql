/*
 * The schema fauxdb: the functions that queries and indexes call, and the results of retryable writes.
 * "fauxdb setup" runs this file once per database. Running it again is harmless.
 *
 * A key is a text that sorts in the collation "C" as its value sorts in MongoDB. Indexes store keys, so the key of a
 * value must never change. Keys.java computes the same keys for the values in filters.
 *
 * Each DECLARE of a function must qualify its types and collations, including "record". Only keywords such as "int" and
 * "boolean" need no schema. PL/pgSQL resolves these names once per session. A role can make it do so with
 * plpgsql_validator(), which ignores SET search_path. The constraint of that role's domain would then run with the
 * privileges of a later caller. TrustTest checks this rule.
 *
 * pg_restore builds an index as the owner of its table, before it has restored the grant for this schema. So a function
 * in an index either calls no other one, or has SECURITY DEFINER. The latter is too slow for fauxdb.key(), which has a
 * stack instead.
 */
BEGIN;
SET LOCAL search_path = pg_catalog;
SET LOCAL client_min_messages = warning;

DO $$
BEGIN
    IF getdatabaseencoding() <> 'UTF8' THEN
        RAISE 'FauxDB needs a database with the encoding UTF8' USING ERRCODE = 'feature_not_supported',
            HINT = 'Create the database with ENCODING ''UTF8'' TEMPLATE template0.';
    END IF;
    CREATE SCHEMA IF NOT EXISTS fauxdb;
    -- The owner of the schema could replace functions that other roles call.
    -- Check this after its creation, so that no other role can create it first.
    IF EXISTS (SELECT FROM pg_namespace n JOIN pg_roles r ON r.oid = n.nspowner
                WHERE n.nspname = 'fauxdb' AND NOT r.rolsuper AND r.rolname <> current_user) THEN
        RAISE 'schema "fauxdb" is not owned by a superuser or by this role' USING ERRCODE = 'insufficient_privilege',
            HINT = 'Run setup as the role that ran it before. If it is not the schema of FauxDB, rename it.';
    END IF;
END
$$;

GRANT USAGE ON SCHEMA fauxdb TO PUBLIC;

-- With the privilege TRIGGER on one of the tables, a role could run code as their owner. So each file ends with this.
CREATE OR REPLACE PROCEDURE fauxdb.revoke_default_grants()
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    role pg_catalog.text;
    relation pg_catalog.regclass;
BEGIN
    FOR role IN SELECT DISTINCT CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END
                  FROM pg_default_acl, aclexplode(defaclacl)
                 WHERE pg_get_userbyid(defaclrole) = current_user AND grantee <> defaclrole
                   AND defaclnamespace IN (0, 'fauxdb'::regnamespace::oid) LOOP
        EXECUTE format('REVOKE CREATE ON SCHEMA fauxdb FROM %s CASCADE', role);
        FOR relation IN SELECT oid FROM pg_class
                         WHERE relnamespace = 'fauxdb'::regnamespace AND relkind IN ('r', 'S') LOOP
            CONTINUE WHEN relation::text = 'fauxdb.capped' AND role = 'PUBLIC'; -- capped.sql sets these privileges
            EXECUTE format('REVOKE ALL ON %s FROM %s CASCADE', relation, role);
        END LOOP;
        IF role NOT IN ('PUBLIC', 'fauxdb') THEN
            EXECUTE format('REVOKE ALL ON ALL ROUTINES IN SCHEMA fauxdb FROM %s CASCADE', role);
        END IF;
    END LOOP;
END
$$;
COMMENT ON PROCEDURE fauxdb.revoke_default_grants() IS 'undo what ALTER DEFAULT PRIVILEGES has granted in this schema';

/* ---------- keys ---------- */

CREATE OR REPLACE FUNCTION fauxdb.key(value jsonb, nested boolean DEFAULT false) RETURNS text
LANGUAGE plpgsql IMMUTABLE PARALLEL SAFE AS $$
DECLARE
    kind pg_catalog.text;
    result pg_catalog.text;
    digits pg_catalog.text;
    -- The open arrays and documents: their letter, their children,
    -- and the number of finished parts before their first child.
    depth int;
    letters pg_catalog.text[];
    children pg_catalog.jsonb[];
    starts int[];
    parts pg_catalog.text[];
    part_count int;
BEGIN
    LOOP
        kind := jsonb_typeof(value);
        IF kind = 'string' THEN
            result := 'E' || (value #>> '{}');
        ELSIF kind = 'number' THEN
            result := '';
        ELSIF value ? '$oid' AND kind = 'object' THEN
            result := 'I' || lower(value ->> '$oid');
        ELSIF kind IS NULL OR kind = 'null' THEN
            result := 'C';
        ELSIF kind = 'boolean' THEN
            result := 'J' || value::text;
        ELSIF kind = 'array' THEN
            -- Queries look into arrays with fauxdb.keys().
            IF NOT nested AND depth IS NULL THEN
                RETURN 'G';
            END IF;
        ELSIF value ? '$date' THEN
            result := value ->> '$date';
            IF length(result) = 24 AND result LIKE '%.___Z' THEN
                result := 'K1' || result;
            ELSIF result ~ '^\d{4}-\d\d-\d\dT.*(Z|[+-]\d\d:\d\d)$' THEN
                result := 'K1' || to_char(result::timestamptz AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.MS"Z"');
            ELSIF value -> '$date' ->> '$numberLong' IS NULL THEN
                result := 'F';
            ELSE
                -- before the year 1 or after 9999
                value := to_jsonb((value -> '$date' ->> '$numberLong')::numeric);
                result := CASE WHEN value::numeric < 0 THEN 'K0' ELSE 'K2' END;
                kind := 'number';
            END IF;
        ELSIF value ? '$binary' THEN
            result := encode(decode(value -> '$binary' ->> 'base64', 'base64'), 'hex');
            result := 'H' || lpad((length(result) / 2)::text, 8, '0') || (value -> '$binary' ->> 'subType') || result;
        ELSIF value ? '$numberDouble' THEN
            result := CASE value ->> '$numberDouble' WHEN 'NaN' THEN 'D0' WHEN '-Infinity' THEN 'D1' ELSE 'D4' END;
        ELSIF value ? '$timestamp' THEN
            result := 'L' || lpad(value -> '$timestamp' ->> 't', 10, '0')
                      || lpad(value -> '$timestamp' ->> 'i', 10, '0');
        ELSIF value ? '$regularExpression' THEN
            result := 'M' || (value -> '$regularExpression' ->> 'pattern') || E'\001'
                      || (value -> '$regularExpression' ->> 'options');
        ELSIF value ? '$code' THEN
            result := 'N' || (value ->> '$code');
        ELSIF value ? '$minKey' THEN
            result := 'A';
        ELSIF value ? '$maxKey' THEN
            result := 'O';
        ELSE
            kind := 'document';
        END IF;

        IF kind = 'number' THEN
            -- The exponent, shifted to five digits, and the significant digits.
            digits := ltrim(replace(value::numeric::text, '.', ''), '-0');
            digits := (length(digits) - scale(value::numeric) + 50000)::text || rtrim(digits, '0');
            result := result || CASE sign(value::numeric) WHEN 1 THEN 'D3' || digits WHEN 0 THEN 'D3'
                                     ELSE 'D2' || translate(digits, '0123456789', '9876543210') || '~' END;
        END IF;
        IF depth IS NULL AND length(result) <= 257 THEN
            RETURN result;
        ELSIF kind IN ('array', 'document') THEN
            depth := coalesce(depth, 0) + 1;
            part_count := coalesce(part_count, 0);
            letters[depth] := CASE kind WHEN 'array' THEN 'G' ELSE 'F' END;
            children[depth] := CASE kind WHEN 'array' THEN value
                                         ELSE jsonb_path_query_array(value, 'strict $.keyvalue()') END;
            starts[depth] := part_count;
        END IF;

        -- Add the key to its parent, and close each parent that is complete.
        LOOP
            IF kind IS NULL OR kind NOT IN ('array', 'document') THEN
                -- An entry of a B-tree has at most 2,700 bytes. Numbers must keep their order.
                IF length(result) > 257 AND left(result, 1) NOT IN ('D', 'I', 'K') THEN
                    result := left(result, 257) || encode(sha256(convert_to(result, 'UTF8')), 'hex');
                END IF;
                IF coalesce(depth, 0) = 0 THEN
                    RETURN result;
                END IF;
                parts[part_count + 1] := CASE letters[depth] WHEN 'G' THEN ''
                    ELSE left(result, 1) || (children[depth] -> (part_count - starts[depth]) ->> 'key') || E'\001' END
                    || result || E'\001~';
                part_count := part_count + 1;
            END IF;
            value := children[depth] -> (part_count - starts[depth]);
            EXIT WHEN value IS NOT NULL;
            result := letters[depth] || coalesce(array_to_string(parts[starts[depth] + 1 : part_count], ''), '') || '!';
            part_count := starts[depth];
            depth := depth - 1;
            kind := 'closed';
        END LOOP;
        IF letters[depth] = 'F' THEN
            value := value -> 'value';
        END IF;
    END LOOP;
END
$$;
COMMENT ON FUNCTION fauxdb.key(jsonb, boolean) IS
    'key of a value; a missing value has the key of null; all arrays have the same key, unless nested is true';

CREATE OR REPLACE FUNCTION fauxdb.id(doc jsonb) RETURNS text
LANGUAGE plpgsql IMMUTABLE STRICT PARALLEL SAFE AS $$
BEGIN
    IF jsonb_typeof(doc -> '_id') <> 'array' THEN
        RETURN fauxdb.key(doc -> '_id');
    END IF;
    RAISE 'document has no valid _id' USING ERRCODE = 'check_violation',
        HINT = 'A document is a JSON object with the field "_id", which must not be an array.';
END
$$;
COMMENT ON FUNCTION fauxdb.id(jsonb) IS 'key of the _id of a document; an error if it has none';

/* ---------- arrays ---------- */

-- PL/pgSQL plans a function again whenever search_path differs from its last call. So fauxdb.keys() calls a copy.
DO $$
BEGIN
    EXECUTE replace(pg_get_functiondef('fauxdb.key'::regproc), 'FUNCTION fauxdb.key(', 'FUNCTION fauxdb.element_key(');
END
$$;
COMMENT ON FUNCTION fauxdb.element_key(jsonb, boolean) IS 'the same as fauxdb.key()';

CREATE OR REPLACE FUNCTION fauxdb.resolve(value jsonb, path text[], sorting boolean DEFAULT false) RETURNS jsonb[]
LANGUAGE plpgsql IMMUTABLE PARALLEL SAFE SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    result pg_catalog.jsonb[] := '{}';
    element pg_catalog.jsonb;
    is_document boolean;
BEGIN
    FOR step IN 1 .. cardinality(path) LOOP
        IF jsonb_typeof(value) = 'array' THEN
            FOR i IN 0 .. jsonb_array_length(value) - 1 LOOP
                element := value -> i;
                -- Other objects stand for values such as dates.
                is_document := jsonb_typeof(element) = 'object' AND NOT element ?| ARRAY['$oid', '$date', '$binary',
                    '$numberDouble', '$timestamp', '$regularExpression', '$code', '$minKey', '$maxKey'];
                IF sorting AND path[step] !~ '^(0|[1-9]\d{0,8})$' OR is_document AND NOT sorting THEN
                    result := result || fauxdb.resolve(CASE WHEN is_document THEN element END, path[step:], sorting);
                END IF;
                IF path[step] = i::text AND step = cardinality(path) THEN
                    -- A filter does not look into an array that it has reached by a position.
                    result := result || CASE WHEN sorting THEN element ELSE jsonb_build_array(element) END;
                ELSIF path[step] = i::text AND (is_document OR jsonb_typeof(element) = 'array') THEN
                    result := result || fauxdb.resolve(element, path[step + 1:], sorting);
                END IF;
            END LOOP;
            RETURN result;
        END IF;
        value := value -> path[step];
    END LOOP;
    RETURN ARRAY[value];
END
$$;
COMMENT ON FUNCTION fauxdb.resolve(jsonb, text[], boolean) IS
    'values at a path that may lead through arrays; NULL for each missing field';

CREATE OR REPLACE FUNCTION fauxdb.keys(doc jsonb, path text[], sorting boolean DEFAULT false) RETURNS text[]
LANGUAGE plpgsql IMMUTABLE PARALLEL SAFE SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    result pg_catalog.text[] := CASE WHEN sorting THEN '{}'::text[] ELSE '{""}' END;
    value pg_catalog.jsonb;
BEGIN
    FOREACH value IN ARRAY fauxdb.resolve(doc, path, sorting) LOOP
        IF jsonb_typeof(value) IS DISTINCT FROM 'array' THEN
            result := result || fauxdb.element_key(value);
        ELSIF jsonb_array_length(value) = 0 AND sorting THEN
            result := result || 'B'::text;
        ELSE
            FOR i IN 0 .. jsonb_array_length(value) - 1 LOOP
                result := result || fauxdb.element_key(value -> i, true);
            END LOOP;
            IF NOT sorting AND doc #> path IS NULL THEN
                result := result || '+'::text;
            END IF;
        END IF;
    END LOOP;
    RETURN result;
END
$$;
COMMENT ON FUNCTION fauxdb.keys(jsonb, text[], boolean) IS
    'keys of the values at a path; an array counts with its elements, and the first key is empty.'
    ' The key + follows an array that is inside another one. For sorting, both are left out,'
    ' and an empty array has a key below null';

CREATE OR REPLACE FUNCTION fauxdb.any_between(keys text[], low text, high text) RETURNS boolean
LANGUAGE plpgsql IMMUTABLE STRICT PARALLEL SAFE AS $$
DECLARE
    key pg_catalog.text COLLATE pg_catalog."C";
BEGIN
    FOREACH key IN ARRAY keys LOOP
        IF key >= low COLLATE "C" AND key < high COLLATE "C" THEN
            RETURN true;
        END IF;
    END LOOP;
    RETURN false;
END
$$;
COMMENT ON FUNCTION fauxdb.any_between(text[], text, text) IS 'whether a key is at least low and less than high';

CREATE OR REPLACE FUNCTION fauxdb.lexemes(keys text[]) RETURNS tsvector
LANGUAGE plpgsql IMMUTABLE STRICT PARALLEL SAFE AS $$
BEGIN
    -- A tsvector has at most 1 MB.
    IF cardinality(keys) > 20000 THEN
        RETURN '*';
    END IF;
    FOR i IN 2 .. cardinality(keys) LOOP
        keys[i] := left(keys[i], 26);
        IF keys[i] COLLATE "C" ~ '[^ -~]' THEN
            keys[i] := regexp_replace(regexp_replace(keys[i] COLLATE "C", E'[\001-\037].*', ''), '[^ -~].*', E'\177');
        END IF;
    END LOOP;
    RETURN array_to_tsvector(keys[2:]);
END
$$;
COMMENT ON FUNCTION fauxdb.lexemes(text[]) IS
    'the starts of the keys from fauxdb.keys(), in ASCII; KeyPrefixes.java searches them for a range';

CREATE OR REPLACE FUNCTION fauxdb.sort_key(doc jsonb, path text[], descending boolean) RETURNS text
LANGUAGE plpgsql IMMUTABLE STRICT PARALLEL SAFE AS $$
BEGIN
    RETURN (SELECT coalesce(CASE WHEN descending THEN max(k COLLATE "C") ELSE min(k COLLATE "C") END, 'C')
              FROM unnest(fauxdb.keys(doc, path, true)) k);
END
$$;
COMMENT ON FUNCTION fauxdb.sort_key(jsonb, text[], boolean) IS
    'key by which a document with an array at the path sorts';

/* ---------- unique indexes ---------- */

CREATE OR REPLACE FUNCTION fauxdb.entries(root jsonb, paths jsonb[], sparse boolean, known jsonb[] DEFAULT '{}')
RETURNS SETOF jsonb
LANGUAGE plpgsql IMMUTABLE PARALLEL SAFE ROWS 2 AS $$
DECLARE
    value pg_catalog.jsonb;
    walked pg_catalog.text[];
    list pg_catalog.jsonb;
    list_path pg_catalog.text[];
BEGIN
    -- Follow each path to its end or to an array. The value at the end moves to "known", and the path becomes null.
    FOR i IN 1 .. cardinality(paths) LOOP
        CONTINUE WHEN paths[i] IS NULL;
        value := root;
        walked := '{}';
        WHILE paths[i] <> '[]' LOOP
            walked := walked || (paths[i] ->> 0);
            value := value -> (paths[i] ->> 0);
            paths[i] := paths[i] - 0;
            EXIT WHEN jsonb_typeof(value) = 'array';
        END LOOP;
        IF walked = '{}' OR jsonb_typeof(value) IS DISTINCT FROM 'array' THEN
            known[i] := value;
            paths[i] := NULL;
        ELSIF walked <> list_path THEN
            RAISE 'cannot index parallel arrays [%] [%]', walked[cardinality(walked)], list_path[cardinality(list_path)]
                USING ERRCODE = 'FX003';
        ELSIF paths[i] ->> 0 ~ '^[0-9]+$' THEN
            RAISE 'FauxDB does not support a position in an array as the field of a unique index'
                USING ERRCODE = 'FX004';
        ELSE
            list := value;
            list_path := walked;
        END IF;
    END LOOP;
    IF list IS NOT NULL THEN
        -- As in MongoDB, an empty array counts as the value undefined, which differs from null.
        FOR value IN SELECT jsonb_array_elements(CASE WHEN list = '[]' THEN '[{"$undefined": true}]' ELSE list END) LOOP
            RETURN QUERY SELECT fauxdb.entries(value, paths, sparse, known);
        END LOOP;
    ELSIF NOT sparse OR array_remove(known, NULL) <> '{}' THEN
        RETURN NEXT to_jsonb(known);
    END IF;
END
$$;
COMMENT ON FUNCTION fauxdb.entries(jsonb, jsonb[], boolean, jsonb[]) IS
    'entries of a document in an index on the paths; each is an array with one value for each path';

CREATE OR REPLACE FUNCTION fauxdb.require_multikey() RETURNS trigger
LANGUAGE plpgsql AS $$
BEGIN
    RAISE 'unique index "%" is not yet prepared for arrays', TG_ARGV[0]
        USING ERRCODE = 'FX002', SCHEMA = TG_TABLE_SCHEMA, TABLE = TG_TABLE_NAME, CONSTRAINT = TG_ARGV[0],
            HINT = 'Write the first document with such an array through FauxDB as the owner,'
                   ' or create the index after the documents.';
END
$$;
COMMENT ON FUNCTION fauxdb.require_multikey() IS
    'trigger: raise the error FX002, after which FauxDB creates the key table of a unique index';

/* ---------- projections ---------- */

CREATE OR REPLACE FUNCTION fauxdb.int32(bytes bytea, start int) RETURNS int
LANGUAGE sql IMMUTABLE STRICT PARALLEL SAFE
RETURN get_byte(bytes, start) | (get_byte(bytes, start + 1) << 8)
       | (get_byte(bytes, start + 2) << 16) | (get_byte(bytes, start + 3) << 24);
COMMENT ON FUNCTION fauxdb.int32(bytea, int) IS 'the little-endian number at an offset';

CREATE OR REPLACE FUNCTION fauxdb.string_end(bytes bytea, start int) RETURNS int
LANGUAGE sql IMMUTABLE PARALLEL SAFE
-- substr() copies, so it first takes only what most names need.
RETURN start + coalesce(nullif(position('\x00'::bytea IN substr(bytes, start + 1, 256)), 0),
                        position('\x00'::bytea IN substr(bytes, start + 1)));
COMMENT ON FUNCTION fauxdb.string_end(bytea, int) IS 'the offset after the NUL that ends the string at an offset';

CREATE OR REPLACE FUNCTION fauxdb.project(bson bytea, names bytea[], keep boolean) RETURNS bytea
LANGUAGE plpgsql IMMUTABLE STRICT PARALLEL SAFE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    -- A copy, so that a compressed value is unpacked only once.
    bytes pg_catalog.bytea := bson || ''::bytea;
    fields pg_catalog.bytea[] := '{}';
    field int := 4;
    kind int;
    value int;
    size int;
BEGIN
    LOOP
        kind := get_byte(bytes, field);
        EXIT WHEN kind = 0 OR keep AND cardinality(fields) = cardinality(names);
        value := fauxdb.string_end(bytes, field + 1);
        -- The types are those of the BSON specification, version 1.1.
        size := CASE WHEN kind IN (2, 13, 14) THEN fauxdb.int32(bytes, value) + 4
                     WHEN kind IN (3, 4, 15) THEN fauxdb.int32(bytes, value)
                     WHEN kind IN (1, 9, 17, 18) THEN 8 WHEN kind = 16 THEN 4 WHEN kind = 7 THEN 12
                     WHEN kind = 8 THEN 1 WHEN kind = 19 THEN 16
                     WHEN kind IN (6, 10, 127, 255) THEN 0 WHEN kind = 5 THEN fauxdb.int32(bytes, value) + 5
                     WHEN kind = 12 THEN fauxdb.int32(bytes, value) + 16
                     WHEN kind = 11 THEN fauxdb.string_end(bytes, fauxdb.string_end(bytes, value)) - value ELSE -1 END;
        IF size < 0 THEN
            RAISE 'invalid BSON at offset %', field USING ERRCODE = 'invalid_binary_representation';
        ELSIF (substr(bytes, field + 2, value - field - 2) = ANY (names)) = keep THEN
            fields := array_append(fields, substr(bytes, field + 1, value + size - field));
        END IF;
        field := value + size;
    END LOOP;
    bytes := CASE WHEN cardinality(fields) > 1 THEN (SELECT string_agg(f, '') FROM unnest(fields) f)
                  ELSE coalesce(fields[1], '') END;
    size := length(bytes) + 5;
    RETURN set_byte(set_byte(set_byte(set_byte('\x00000000', 0, size), 1, size >> 8), 2, size >> 16), 3, size >> 24)
           || bytes || '\x00'::bytea;
END
$$;
COMMENT ON FUNCTION fauxdb.project(bytea, bytea[], boolean) IS
    'a BSON document with only the named top-level fields, or without them';

/* ---------- changes by SQL ---------- */

CREATE OR REPLACE FUNCTION fauxdb.discard_bson() RETURNS trigger
LANGUAGE plpgsql AS $$
BEGIN
    NEW.bson := NULL;
    RETURN NEW;
END
$$;
COMMENT ON FUNCTION fauxdb.discard_bson() IS 'trigger: discard the original BSON of a document that SQL has changed';

/* ---------- retryable writes ---------- */

CREATE TABLE IF NOT EXISTS fauxdb.sessions (
    id bytea PRIMARY KEY,
    number bigint NOT NULL,
    reply bytea,
    written_at timestamptz NOT NULL
) WITH (fillfactor = 30);
COMMENT ON TABLE fauxdb.sessions IS 'the last retryable write or transaction of each client session';
COMMENT ON COLUMN fauxdb.sessions.id IS 'SHA-256 of the user and the session ID';
COMMENT ON COLUMN fauxdb.sessions.reply IS 'reply in BSON; null for a transaction that must not commit anymore';

CREATE OR REPLACE FUNCTION fauxdb.record_reply(bytea, bigint, bytea) RETURNS void
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
    UPDATE fauxdb.sessions SET number = $2, reply = $3, written_at = now() WHERE id = $1 AND number < $2;
    IF NOT FOUND THEN
        INSERT INTO fauxdb.sessions VALUES ($1, $2, $3, now()) ON CONFLICT (id) DO NOTHING;
        IF NOT FOUND THEN
            RAISE 'write % of this session has already been executed', $2 USING ERRCODE = 'FX001';
        END IF;
    END IF;
END
$$;
COMMENT ON FUNCTION fauxdb.record_reply(bytea, bigint, bytea) IS
    'record the reply to a write of a session; error FX001 if the session has already used this number';

CREATE OR REPLACE FUNCTION fauxdb.final_reply(bytea, bigint, OUT last_number bigint, OUT last_reply bytea)
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET lock_timeout = 0 AS $$
BEGIN
    -- This waits for a commit in progress.
    -- Because it always writes, the caller's commit waits for the synchronous standby.
    INSERT INTO fauxdb.sessions AS s VALUES ($1, $2, NULL, now())
        ON CONFLICT (id) DO UPDATE SET number = greatest(s.number, $2),
            reply = CASE WHEN s.number >= $2 THEN s.reply END, written_at = now()
        RETURNING s.number, s.reply INTO last_number, last_reply;
END
$$;
COMMENT ON FUNCTION fauxdb.final_reply(bytea, bigint) IS
    'last reply of a session; if the write with this number has not committed, make sure that it never will';

CREATE OR REPLACE FUNCTION fauxdb.expire_sessions() RETURNS void
LANGUAGE sql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
    DELETE FROM fauxdb.sessions WHERE id IN (
        SELECT id FROM fauxdb.sessions WHERE written_at < now() - interval '1 hour' FOR UPDATE SKIP LOCKED)
$$;
COMMENT ON FUNCTION fauxdb.expire_sessions() IS 'delete the replies of sessions that have not written for an hour';

/* ---------- write concern ---------- */

CREATE OR REPLACE FUNCTION fauxdb.standbys(OUT primary_position bigint, OUT positions bigint[], OUT synchronous integer)
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    names pg_catalog.text := current_setting('synchronous_standby_names');
BEGIN
    -- A standby that has reconnected can have two senders.
    -- A logical sender has a database; pg_basebackup and pg_receivewal replay nothing.
    SELECT (pg_current_wal_flush_lsn() - '0/0')::bigint,
           coalesce(array_agg((flushed - '0/0')::bigint) FILTER (WHERE has_data), '{}'),
           CASE WHEN names = '' OR bool_or(is_synchronous AND NOT has_data) THEN 0
                ELSE coalesce(substring(names FROM '(?i)^\s*(?:any|first)?\s*(\d+)\s*\(')::integer, 1) END
      INTO primary_position, positions, synchronous
      FROM (SELECT a.datid IS NULL AND r.replay_lsn IS NOT NULL AS has_data, max(r.flush_lsn) AS flushed,
                   bool_or(r.sync_priority > 0) AS is_synchronous
              FROM pg_stat_replication r JOIN pg_stat_activity a USING (pid)
             WHERE r.flush_lsn IS NOT NULL
             GROUP BY 1, r.application_name, r.client_addr) receivers;
END
$$;
COMMENT ON FUNCTION fauxdb.standbys() IS
    'bytes of WAL that the primary and each physical standby have flushed,'
    ' and the number of such standbys for which a commit waits';
REVOKE ALL ON FUNCTION fauxdb.standbys() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION fauxdb.standbys() TO fauxdb;

CALL fauxdb.revoke_default_grants();
COMMIT;
