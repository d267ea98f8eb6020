/* ---------- major upgrades and restores ---------- */

CREATE FUNCTION pgraft_cutover_order(action text, VARIADIC options text[] DEFAULT '{}') RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_cutover_order'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_cutover_order(text, text[]) IS
    'internal: prepare an upgrade, a restore or a rollback, or begin, cancel or finish it; options are name=value';

CREATE FUNCTION pgraft_cutover() RETURNS TABLE (
    id bigint,
    kind text,
    phase text,
    release integer,
    source text,
    kept text,
    waiting_for text,
    expected_pause interval)
AS 'MODULE_PATHNAME', 'pgraft_cutover'
LANGUAGE C VOLATILE STRICT PARALLEL RESTRICTED ROWS 1;
COMMENT ON FUNCTION pgraft_cutover() IS 'internal: the state of the last major upgrade, restore or rollback';

CREATE FUNCTION pgraft_cutover_findings() RETURNS TABLE (member text, level text, message text, hint text, code text)
AS 'MODULE_PATHNAME', 'pgraft_cutover_findings'
LANGUAGE C VOLATILE STRICT PARALLEL RESTRICTED ROWS 5;
COMMENT ON FUNCTION pgraft_cutover_findings() IS
    'internal: errors and warnings of the last major upgrade, restore or rollback';

REVOKE ALL ON FUNCTION pgraft_cutover_order(text, text[]), pgraft_cutover(), pgraft_cutover_findings() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_cutover() TO pg_monitor;
