/* ---------- connection poolers ---------- */

CREATE FUNCTION pgraft_pooler_poll(
    name text,
    known_state text DEFAULT NULL,
    drained boolean DEFAULT false,
    version text DEFAULT NULL,
    paused boolean DEFAULT NULL,
    waiting_clients integer DEFAULT NULL)
RETURNS TABLE (
    state text,
    timeline bigint,
    lsn pg_lsn,
    cluster_id text,
    generation bigint,
    node_id integer,
    site text,
    members text,
    reconnect boolean)
AS 'MODULE_PATHNAME', 'pgraft_pooler_poll'
LANGUAGE C VOLATILE PARALLEL UNSAFE ROWS 1;
COMMENT ON FUNCTION pgraft_pooler_poll(text, text, boolean, text, boolean, integer) IS
    'report the status of a pooler, and wait up to a second until this server is not in the known state,'
    ' for example primary or standby';

CREATE FUNCTION pgraft_pooler_password(role text) RETURNS TABLE (name text, password text)
LANGUAGE sql VOLATILE STRICT PARALLEL RESTRICTED SECURITY DEFINER ROWS 1
SET search_path = pg_catalog, pg_temp
AS $$
    SELECT a.rolname::text, a.rolpassword
      FROM pg_authid a
     WHERE a.rolname = role::name AND a.rolcanlogin AND NOT a.rolsuper AND NOT a.rolreplication
       AND a.rolpassword LIKE 'SCRAM-SHA-256$%' AND (a.rolvaliduntil IS NULL OR a.rolvaliduntil > now())
$$;
COMMENT ON FUNCTION pgraft_pooler_password(text) IS
    'SCRAM secret of a role, for the auth_query of a pooler;'
    ' no row for superusers, replication roles, and roles that cannot log in';

CREATE FUNCTION pgraft_pooler_reconnect() RETURNS integer
AS 'MODULE_PATHNAME', 'pgraft_pooler_reconnect'
LANGUAGE C VOLATILE STRICT PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_pooler_reconnect() IS
    'make all poolers replace their connections to the servers, for example after a migration;'
    ' returns the number of poolers';

CREATE FUNCTION pgraft_poolers() RETURNS TABLE (
    name text,
    address text,
    version text,
    paused boolean,
    waiting_clients integer,
    reported_at timestamptz,
    pid integer)
AS 'MODULE_PATHNAME', 'pgraft_poolers'
LANGUAGE C VOLATILE STRICT PARALLEL RESTRICTED ROWS 5;
COMMENT ON FUNCTION pgraft_poolers() IS 'internal: connection poolers whose agents are connected to this server';

CREATE VIEW pgraft.poolers AS
SELECT p.name, p.address, p.version, p.paused, p.waiting_clients, p.reported_at, p.pid
  FROM pgraft_poolers() p;
COMMENT ON VIEW pgraft.poolers IS 'connection poolers whose agents are connected to this server';

REVOKE ALL ON FUNCTION
    pgraft_pooler_poll(text, text, boolean, text, boolean, integer),
    pgraft_pooler_password(text),
    pgraft_pooler_reconnect(),
    pgraft_poolers()
    FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_poolers() TO pg_monitor;
GRANT SELECT ON pgraft.poolers TO pg_monitor;
