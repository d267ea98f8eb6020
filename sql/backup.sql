/* ---------- backup ---------- */

CREATE FUNCTION pgraft_kv_backup(
    path text,
    consistency text DEFAULT 'linearizable',
    OUT file text,
    OUT cluster_id text,
    OUT node_id integer,
    OUT term bigint,
    OUT index bigint,
    OUT revision bigint,
    OUT keys bigint,
    OUT created_at timestamptz,
    OUT bytes bigint,
    OUT sha256 text)
AS 'MODULE_PATHNAME', 'pgraft_kv_backup'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_kv_backup(text, text) IS 'write the store to a new file on the server';

CREATE FUNCTION pgraft_kv_backup_verify(
    path text,
    OUT file text,
    OUT cluster_id text,
    OUT node_id integer,
    OUT term bigint,
    OUT index bigint,
    OUT revision bigint,
    OUT keys bigint,
    OUT created_at timestamptz,
    OUT bytes bigint,
    OUT sha256 text)
AS 'MODULE_PATHNAME', 'pgraft_kv_backup_verify'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_kv_backup_verify(text) IS 'read and verify a backup file on the server';

CREATE FUNCTION pgraft_init(restore_from text) RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_init_from'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_init(text) IS 'create a cluster from a backup, with this node as its first member';

REVOKE ALL ON FUNCTION
    pgraft_init(text),
    pgraft_kv_backup(text, text),
    pgraft_kv_backup_verify(text)
FROM PUBLIC;
