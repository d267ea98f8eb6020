/* ---------- events ---------- */

CREATE FUNCTION pgraft_events(since bigint DEFAULT 0) RETURNS TABLE (
    id bigint,
    happened_at timestamptz,
    kind text,
    detail text,
    run timestamptz)
AS 'MODULE_PATHNAME', 'pgraft_events'
LANGUAGE C VOLATILE PARALLEL RESTRICTED ROWS 100;
COMMENT ON FUNCTION pgraft_events(bigint) IS 'events of this node after a given one; old events are deleted';

CREATE FUNCTION pgraft_wait_event(since bigint, timeout interval DEFAULT NULL) RETURNS TABLE (
    id bigint,
    happened_at timestamptz,
    kind text,
    detail text,
    run timestamptz)
AS 'MODULE_PATHNAME', 'pgraft_wait_event'
LANGUAGE C VOLATILE PARALLEL RESTRICTED ROWS 1;
COMMENT ON FUNCTION pgraft_wait_event(bigint, interval) IS 'wait for the next event of this node after a given one';

CREATE VIEW pgraft.events AS
SELECT e.id, e.happened_at, e.kind, e.detail, e.run
  FROM pgraft_events() e;
COMMENT ON VIEW pgraft.events IS 'events of this node; old events are deleted';

REVOKE ALL ON FUNCTION pgraft_events(bigint), pgraft_wait_event(bigint, interval) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_events(bigint), pgraft_wait_event(bigint, interval) TO pg_monitor;
GRANT SELECT ON pgraft.events TO pg_monitor;
