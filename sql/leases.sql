/* ---------- TTL leases ---------- */

CREATE FUNCTION pgraft_lease_grant(ttl interval) RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_lease_grant'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_lease_grant(interval) IS 'create a TTL lease; its keys are deleted when it ends';

CREATE FUNCTION pgraft_lease_keep_alive(lease bigint) RETURNS interval
AS 'MODULE_PATHNAME', 'pgraft_lease_keep_alive'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_lease_keep_alive(bigint) IS 'renew a TTL lease; returns its time to live';

CREATE FUNCTION pgraft_lease_revoke(lease bigint) RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_lease_revoke'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_lease_revoke(bigint) IS 'revoke a TTL lease and delete its keys; returns their number';

CREATE FUNCTION pgraft_leases() RETURNS TABLE (
    lease bigint,
    ttl interval,
    remaining interval,
    keys integer,
    granted_at timestamptz)
AS 'MODULE_PATHNAME', 'pgraft_leases'
LANGUAGE C VOLATILE STRICT PARALLEL RESTRICTED ROWS 100;
COMMENT ON FUNCTION pgraft_leases() IS 'internal: all TTL leases, as the leader sees them';

CREATE FUNCTION pgraft_lease_keys(lease bigint) RETURNS SETOF text
AS 'MODULE_PATHNAME', 'pgraft_lease_keys'
LANGUAGE C VOLATILE PARALLEL RESTRICTED ROWS 10;
COMMENT ON FUNCTION pgraft_lease_keys(bigint) IS 'keys of a TTL lease, in byte order';

CREATE FUNCTION pgraft_kv_put(key text, value text, lease bigint) RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_kv_put'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_kv_put(text, text, bigint) IS
    'store a value that is deleted when the TTL lease ends; null for no lease';

CREATE FUNCTION pgraft_kv_put(key bytea, value bytea, lease bigint) RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_kv_put_bytea'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_kv_put(bytea, bytea, bigint) IS
    'store a value that is deleted when the TTL lease ends; null for no lease';

CREATE VIEW pgraft.leases AS
SELECT l.lease, l.ttl, l.remaining, l.keys, l.granted_at
  FROM pgraft_leases() l;
COMMENT ON VIEW pgraft.leases IS 'all TTL leases';

REVOKE ALL ON FUNCTION
    pgraft_lease_grant(interval),
    pgraft_lease_keep_alive(bigint),
    pgraft_lease_revoke(bigint),
    pgraft_leases(),
    pgraft_lease_keys(bigint),
    pgraft_kv_put(text, text, bigint),
    pgraft_kv_put(bytea, bytea, bigint)
FROM PUBLIC;

GRANT EXECUTE ON FUNCTION pgraft_leases() TO pg_monitor;

GRANT SELECT ON pgraft.leases TO pg_monitor;
