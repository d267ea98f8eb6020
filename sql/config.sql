/* ---------- configuration of the cluster, and rolling restarts ---------- */

CREATE FUNCTION pgraft_config_set(name text, value text) RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_config_set'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_config_set(text, text) IS
    'change a setting, pg_hba.conf or pg_ident.conf on all members; returns the version of the configuration';

CREATE FUNCTION pgraft_config_set(settings jsonb, if_version bigint DEFAULT NULL) RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_config_set_many'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_config_set(jsonb, bigint) IS
    'change several settings atomically; null resets one; fails if the current version is not if_version';

CREATE FUNCTION pgraft_config_reset(name text) RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_config_reset'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_config_reset(text) IS
    'remove a setting from the configuration of the cluster, so that the files of each server apply';

CREATE FUNCTION pgraft_config_revert(version bigint) RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_config_revert'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_config_revert(bigint) IS 'return to an earlier configuration; returns the new version';

CREATE FUNCTION pgraft_config() RETURNS TABLE (
    name text,
    cluster_value text,
    member text,
    value text,
    source text,
    pending_restart boolean,
    differs boolean,
    error text)
AS 'MODULE_PATHNAME', 'pgraft_config'
LANGUAGE C VOLATILE STRICT PARALLEL RESTRICTED ROWS 50;
COMMENT ON FUNCTION pgraft_config() IS
    'internal: settings of the cluster, and those that differ or wait for a restart, on each member';

CREATE FUNCTION pgraft_config_history() RETURNS TABLE (
    version bigint,
    changed_at timestamptz,
    role text,
    name text,
    old_value text,
    new_value text)
AS 'MODULE_PATHNAME', 'pgraft_config_history'
LANGUAGE C VOLATILE STRICT PARALLEL RESTRICTED ROWS 50;
COMMENT ON FUNCTION pgraft_config_history() IS 'internal: the last 100 changes of the configuration';

CREATE FUNCTION pgraft_restart(pending_only boolean DEFAULT false, accept_slot_loss boolean DEFAULT false)
RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_restart'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_restart(boolean, boolean) IS
    'begin to restart the servers one after the other; returns false if a rolling restart is already in progress';

CREATE FUNCTION pgraft_restart_cancel() RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_restart_cancel'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_restart_cancel() IS
    'restart no further server; returns false if there is no rolling restart';

CREATE VIEW pgraft.config AS
SELECT * FROM pgraft_config();
COMMENT ON VIEW pgraft.config IS 'settings of the cluster, and those that differ or wait for a restart, on each member';
COMMENT ON COLUMN pgraft.config.value IS 'value that the member uses now; null if it does not respond';
COMMENT ON COLUMN pgraft.config.source IS 'cluster, ALTER SYSTEM, file, command line, pgraft or default';
COMMENT ON COLUMN pgraft.config.differs IS
    'the member does not follow the cluster''s value; without one, the members have different values';
COMMENT ON COLUMN pgraft.config.error IS 'why the member cannot use the configuration';

CREATE VIEW pgraft.config_history AS
SELECT * FROM pgraft_config_history();
COMMENT ON VIEW pgraft.config_history IS 'the last 100 changes of the configuration';

REVOKE ALL ON FUNCTION
    pgraft_config_set(text, text),
    pgraft_config_set(jsonb, bigint),
    pgraft_config_reset(text),
    pgraft_config_revert(bigint),
    pgraft_config(),
    pgraft_config_history(),
    pgraft_restart(boolean, boolean),
    pgraft_restart_cancel()
    FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_config(), pgraft_config_history() TO pg_monitor;
GRANT SELECT ON pgraft.config, pgraft.config_history TO pg_monitor;
