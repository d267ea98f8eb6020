/* ---------- key-value store: writes ---------- */

CREATE FUNCTION pgraft_kv_put(key text, value text) RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_kv_put'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_kv_put(text, text) IS
    'store a value; returns true when a majority has it on disk and it is applied';

CREATE FUNCTION pgraft_kv_put(key bytea, value bytea) RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_kv_put_bytea'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_kv_put(bytea, bytea) IS
    'store a value; returns true when a majority has it on disk and it is applied';

CREATE FUNCTION pgraft_kv_put_revision(key text, value text) RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_kv_put_revision'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_kv_put_revision(text, text) IS 'store a value; returns its revision';

CREATE FUNCTION pgraft_kv_put_revision(key bytea, value bytea) RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_kv_put_revision_bytea'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_kv_put_revision(bytea, bytea) IS 'store a value; returns its revision';

CREATE FUNCTION pgraft_kv_put_many(keys text[], vals text[]) RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_kv_put_many'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_kv_put_many(text[], text[]) IS 'store several values atomically; returns their revision';

CREATE FUNCTION pgraft_kv_delete(key text) RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_kv_delete'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_kv_delete(text) IS 'delete a key; returns whether it existed';

CREATE FUNCTION pgraft_kv_delete(key bytea) RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_kv_delete_bytea'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_kv_delete(bytea) IS 'delete a key; returns whether it existed';

CREATE FUNCTION pgraft_kv_delete_prefix(prefix text) RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_kv_delete_prefix'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_kv_delete_prefix(text) IS 'delete all keys with a prefix atomically; returns their number';

CREATE FUNCTION pgraft_kv_delete_prefix(prefix bytea) RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_kv_delete_prefix_bytea'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_kv_delete_prefix(bytea) IS 'delete all keys with a prefix atomically; returns their number';

CREATE FUNCTION pgraft_kv_compare_and_set(key text, expected text, value text) RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_kv_compare_and_set'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_kv_compare_and_set(text, text, text) IS
    'store a value if the current value is as expected, null for a missing key; returns whether it was stored';

CREATE FUNCTION pgraft_kv_compare_and_set(key bytea, expected bytea, value bytea) RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_kv_compare_and_set_bytea'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_kv_compare_and_set(bytea, bytea, bytea) IS
    'store a value if the current value is as expected, null for a missing key; returns whether it was stored';

CREATE FUNCTION pgraft_kv_compare_and_set_revision(key text, expected_mod_revision bigint, value text) RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_kv_compare_and_set_revision'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_kv_compare_and_set_revision(text, bigint, text) IS
    'store a value if the revision of the last change is as expected, 0 for a missing key;'
    ' returns whether it was stored';

CREATE FUNCTION pgraft_kv_compare_and_set_revision(key bytea, expected_mod_revision bigint, value bytea) RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_kv_compare_and_set_revision_bytea'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_kv_compare_and_set_revision(bytea, bigint, bytea) IS
    'store a value if the revision of the last change is as expected, 0 for a missing key;'
    ' returns whether it was stored';

CREATE FUNCTION pgraft_kv_txn(compares jsonb, success jsonb, failure jsonb DEFAULT '[]') RETURNS jsonb
AS 'MODULE_PATHNAME', 'pgraft_kv_txn'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_kv_txn(jsonb, jsonb, jsonb) IS
    'execute the first list of operations if all comparisons are true, otherwise the second, atomically';

CREATE FUNCTION pgraft_kv_compact(revision bigint DEFAULT 0) RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_kv_compact'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_kv_compact(bigint) IS 'delete the history before a revision; 0 means the current one';

CREATE FUNCTION pgraft_kv_reset() RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_kv_reset'
LANGUAGE C VOLATILE STRICT PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_kv_reset() IS 'delete all keys on all members';

/* ---------- key-value store: reads ---------- */

CREATE FUNCTION pgraft_kv_get(key text, consistency text DEFAULT NULL) RETURNS text
AS 'MODULE_PATHNAME', 'pgraft_kv_get'
LANGUAGE C VOLATILE PARALLEL RESTRICTED;
COMMENT ON FUNCTION pgraft_kv_get(text, text) IS 'value of a key; null if the key does not exist';

CREATE FUNCTION pgraft_kv_get(key bytea, consistency text DEFAULT NULL) RETURNS bytea
AS 'MODULE_PATHNAME', 'pgraft_kv_get_bytea'
LANGUAGE C VOLATILE PARALLEL RESTRICTED;
COMMENT ON FUNCTION pgraft_kv_get(bytea, text) IS 'value of a key; null if the key does not exist';

CREATE FUNCTION pgraft_kv_get_entry(
    key text,
    at_revision bigint DEFAULT 0,
    consistency text DEFAULT NULL)
RETURNS TABLE (
    key text,
    value text,
    version bigint,
    create_revision bigint,
    mod_revision bigint,
    created_at timestamptz,
    updated_at timestamptz)
AS 'MODULE_PATHNAME', 'pgraft_kv_get_entry'
LANGUAGE C VOLATILE PARALLEL RESTRICTED ROWS 1;
COMMENT ON FUNCTION pgraft_kv_get_entry(text, bigint, text) IS
    'a key with its value and revisions, now or at an earlier revision';

CREATE FUNCTION pgraft_kv_get_entry(
    key bytea,
    at_revision bigint DEFAULT 0,
    consistency text DEFAULT NULL)
RETURNS TABLE (
    key bytea,
    value bytea,
    version bigint,
    create_revision bigint,
    mod_revision bigint,
    created_at timestamptz,
    updated_at timestamptz)
AS 'MODULE_PATHNAME', 'pgraft_kv_get_entry_bytea'
LANGUAGE C VOLATILE PARALLEL RESTRICTED ROWS 1;
COMMENT ON FUNCTION pgraft_kv_get_entry(bytea, bigint, text) IS
    'a key with its value and revisions, now or at an earlier revision';

CREATE FUNCTION pgraft_kv_exists(key text, consistency text DEFAULT NULL) RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_kv_exists'
LANGUAGE C VOLATILE PARALLEL RESTRICTED;
COMMENT ON FUNCTION pgraft_kv_exists(text, text) IS 'whether a key exists';

CREATE FUNCTION pgraft_kv_exists(key bytea, consistency text DEFAULT NULL) RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_kv_exists_bytea'
LANGUAGE C VOLATILE PARALLEL RESTRICTED;
COMMENT ON FUNCTION pgraft_kv_exists(bytea, text) IS 'whether a key exists';

CREATE FUNCTION pgraft_kv_list_keys(consistency text DEFAULT NULL) RETURNS SETOF text
AS 'MODULE_PATHNAME', 'pgraft_kv_list_keys'
LANGUAGE C VOLATILE PARALLEL RESTRICTED ROWS 1000;
COMMENT ON FUNCTION pgraft_kv_list_keys(text) IS 'all keys, in byte order';

CREATE FUNCTION pgraft_kv_list(
    prefix text DEFAULT '',
    max_rows bigint DEFAULT NULL,
    start_after text DEFAULT NULL,
    at_revision bigint DEFAULT 0,
    consistency text DEFAULT NULL)
RETURNS TABLE (
    key text,
    value text,
    version bigint,
    create_revision bigint,
    mod_revision bigint,
    created_at timestamptz,
    updated_at timestamptz)
AS 'MODULE_PATHNAME', 'pgraft_kv_list'
LANGUAGE C VOLATILE PARALLEL RESTRICTED ROWS 1000;
COMMENT ON FUNCTION pgraft_kv_list(text, bigint, text, bigint, text) IS
    'keys with a prefix, with values and revisions, from one consistent revision';

CREATE FUNCTION pgraft_kv_list(
    prefix bytea,
    max_rows bigint DEFAULT NULL,
    start_after bytea DEFAULT NULL,
    at_revision bigint DEFAULT 0,
    consistency text DEFAULT NULL)
RETURNS TABLE (
    key bytea,
    value bytea,
    version bigint,
    create_revision bigint,
    mod_revision bigint,
    created_at timestamptz,
    updated_at timestamptz)
AS 'MODULE_PATHNAME', 'pgraft_kv_list_bytea'
LANGUAGE C VOLATILE PARALLEL RESTRICTED ROWS 1000;
COMMENT ON FUNCTION pgraft_kv_list(bytea, bigint, bytea, bigint, text) IS
    'keys with a prefix, with values and revisions, from one consistent revision';

CREATE FUNCTION pgraft_kv_watch(
    prefix text,
    from_revision bigint DEFAULT 0,
    timeout interval DEFAULT NULL,
    max_events integer DEFAULT 1000)
RETURNS TABLE (
    revision bigint,
    event text,
    key text,
    value text,
    version bigint,
    create_revision bigint,
    updated_at timestamptz)
AS 'MODULE_PATHNAME', 'pgraft_kv_watch'
LANGUAGE C VOLATILE PARALLEL RESTRICTED ROWS 100;
COMMENT ON FUNCTION pgraft_kv_watch(text, bigint, interval, integer) IS
    'changes to keys with a prefix, from a revision on; waits for the first one';

CREATE FUNCTION pgraft_kv_watch(
    prefix bytea,
    from_revision bigint DEFAULT 0,
    timeout interval DEFAULT NULL,
    max_events integer DEFAULT 1000)
RETURNS TABLE (
    revision bigint,
    event text,
    key bytea,
    value bytea,
    version bigint,
    create_revision bigint,
    updated_at timestamptz)
AS 'MODULE_PATHNAME', 'pgraft_kv_watch_bytea'
LANGUAGE C VOLATILE PARALLEL RESTRICTED ROWS 100;
COMMENT ON FUNCTION pgraft_kv_watch(bytea, bigint, interval, integer) IS
    'changes to keys with a prefix, from a revision on; waits for the first one';

CREATE FUNCTION pgraft_kv_revision(consistency text DEFAULT NULL) RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_kv_revision'
LANGUAGE C VOLATILE PARALLEL RESTRICTED;
COMMENT ON FUNCTION pgraft_kv_revision(text) IS 'current revision of the store';

CREATE FUNCTION pgraft_kv_get_stats() RETURNS TABLE (
    num_entries integer,
    total_operations bigint,
    last_applied_index bigint,
    puts bigint,
    deletes bigint,
    gets bigint,
    active_entries integer,
    deleted_entries integer,
    revision bigint,
    compacted_revision bigint,
    total_bytes bigint,
    store_size bigint,
    store_quota bigint)
AS 'MODULE_PATHNAME', 'pgraft_kv_get_stats'
LANGUAGE C VOLATILE STRICT PARALLEL RESTRICTED ROWS 1;
COMMENT ON FUNCTION pgraft_kv_get_stats() IS 'statistics of this node''s store';

CREATE FUNCTION pgraft_kv_hash(revision bigint DEFAULT 0, OUT hash bigint, OUT hash_revision bigint)
AS 'MODULE_PATHNAME', 'pgraft_kv_hash'
LANGUAGE C VOLATILE STRICT PARALLEL RESTRICTED;
COMMENT ON FUNCTION pgraft_kv_hash(bigint) IS 'hash of this node''s store at a revision; equal on all members';

REVOKE ALL ON FUNCTION
    pgraft_kv_put(text, text),
    pgraft_kv_put(bytea, bytea),
    pgraft_kv_put_revision(text, text),
    pgraft_kv_put_revision(bytea, bytea),
    pgraft_kv_put_many(text[], text[]),
    pgraft_kv_delete(text),
    pgraft_kv_delete(bytea),
    pgraft_kv_delete_prefix(text),
    pgraft_kv_delete_prefix(bytea),
    pgraft_kv_compare_and_set(text, text, text),
    pgraft_kv_compare_and_set(bytea, bytea, bytea),
    pgraft_kv_compare_and_set_revision(text, bigint, text),
    pgraft_kv_compare_and_set_revision(bytea, bigint, bytea),
    pgraft_kv_txn(jsonb, jsonb, jsonb),
    pgraft_kv_compact(bigint),
    pgraft_kv_reset(),
    pgraft_kv_watch(text, bigint, interval, integer),
    pgraft_kv_watch(bytea, bigint, interval, integer),
    pgraft_kv_get(text, text),
    pgraft_kv_get(bytea, text),
    pgraft_kv_get_entry(text, bigint, text),
    pgraft_kv_get_entry(bytea, bigint, text),
    pgraft_kv_exists(text, text),
    pgraft_kv_exists(bytea, text),
    pgraft_kv_list_keys(text),
    pgraft_kv_list(text, bigint, text, bigint, text),
    pgraft_kv_list(bytea, bigint, bytea, bigint, text),
    pgraft_kv_revision(text),
    pgraft_kv_get_stats(),
    pgraft_kv_hash(bigint)
FROM PUBLIC;

GRANT EXECUTE ON FUNCTION
    pgraft_kv_revision(text),
    pgraft_kv_get_stats(),
    pgraft_kv_hash(bigint)
TO pg_monitor;
