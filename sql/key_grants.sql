/* ---------- grants on keys ---------- */

CREATE FUNCTION pgraft_kv_grant(role name, prefix text, privileges text) RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_kv_grant'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_kv_grant(name, text, text) IS
    'grant a role, or public, rights on all keys with a prefix; returns false if nothing changed';

CREATE FUNCTION pgraft_kv_revoke(role name, prefix text, privileges text DEFAULT 'read, write') RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_kv_revoke'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_kv_revoke(name, text, text) IS
    'revoke rights that were granted for exactly this prefix; returns false if nothing changed';

CREATE FUNCTION pgraft_kv_enforce_grants(enforce boolean) RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_kv_enforce_grants'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_kv_enforce_grants(boolean) IS
    'turn the enforcement of grants on keys on or off in the whole cluster; returns false if nothing changed';

CREATE FUNCTION pgraft_kv_grants() RETURNS TABLE (
    role name,
    prefix text,
    can_read boolean,
    can_write boolean)
AS 'MODULE_PATHNAME', 'pgraft_kv_grants'
LANGUAGE C VOLATILE STRICT PARALLEL RESTRICTED ROWS 100;
COMMENT ON FUNCTION pgraft_kv_grants() IS 'internal: grants on keys, as this node knows them';

CREATE FUNCTION pgraft_kv_grants_enforced() RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_kv_grants_enforced'
LANGUAGE C VOLATILE STRICT PARALLEL RESTRICTED;
COMMENT ON FUNCTION pgraft_kv_grants_enforced() IS
    'internal: whether grants on keys are enforced, as this node knows it';

CREATE FUNCTION pgraft_kv_has_privilege(role name, key text, privilege text) RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_kv_has_privilege'
LANGUAGE C VOLATILE STRICT PARALLEL RESTRICTED;
COMMENT ON FUNCTION pgraft_kv_has_privilege(name, text, text) IS
    'whether the grants on keys allow a role to read or write a key, enforced or not';

CREATE VIEW pgraft.kv_grants AS
SELECT g.role, g.prefix, g.can_read, g.can_write, pgraft_kv_grants_enforced() AS enforced
  FROM pgraft_kv_grants() g;
COMMENT ON VIEW pgraft.kv_grants IS 'grants on keys';

REVOKE ALL ON FUNCTION
    pgraft_kv_grant(name, text, text),
    pgraft_kv_revoke(name, text, text),
    pgraft_kv_enforce_grants(boolean),
    pgraft_kv_grants(),
    pgraft_kv_grants_enforced(),
    pgraft_kv_has_privilege(name, text, text)
    FROM PUBLIC;
GRANT EXECUTE ON FUNCTION
    pgraft_kv_grants(),
    pgraft_kv_grants_enforced(),
    pgraft_kv_has_privilege(name, text, text)
    TO pg_monitor;
GRANT SELECT ON pgraft.kv_grants TO pg_monitor;
