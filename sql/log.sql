/* ---------- log ---------- */

CREATE FUNCTION pgraft_log_append(term bigint, data text) RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_log_append'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_log_append(bigint, text) IS
    'append a log entry if the current Raft term is the given one; returns its index when it is applied';

CREATE FUNCTION pgraft_replicate_entry(entry_data text) RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_replicate_entry'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_replicate_entry(text) IS
    'append a log entry in the current term; returns true when it is committed and applied';

CREATE FUNCTION pgraft_log_commit(index bigint) RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_log_commit'
LANGUAGE C VOLATILE STRICT PARALLEL RESTRICTED;
COMMENT ON FUNCTION pgraft_log_commit(bigint) IS 'wait until this node knows that a log index is committed';

CREATE FUNCTION pgraft_log_apply(index bigint) RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_log_apply'
LANGUAGE C VOLATILE STRICT PARALLEL RESTRICTED;
COMMENT ON FUNCTION pgraft_log_apply(bigint) IS 'wait until a log index is applied on this node';

CREATE FUNCTION pgraft_log_sync_with_leader() RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_log_sync_with_leader'
LANGUAGE C VOLATILE STRICT PARALLEL RESTRICTED;
COMMENT ON FUNCTION pgraft_log_sync_with_leader() IS
    'wait until this node has applied everything that the leader had applied when the call started';

CREATE FUNCTION pgraft_log_get_entry(index bigint) RETURNS text
LANGUAGE plpgsql VOLATILE STRICT PARALLEL RESTRICTED SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET DateStyle = ISO
AS $$
DECLARE
    -- plpgsql_validator() resolves these types with the search_path of its caller, and the session keeps the result.
    e pg_catalog.record;
    s pg_catalog.record;
BEGIN
    IF index < 0 THEN
        RAISE invalid_parameter_value USING MESSAGE = 'index must not be negative';
    END IF;
    SELECT * INTO e FROM pgraft_log_list(index, 1);
    IF e.index IS DISTINCT FROM index THEN
        SELECT * INTO s FROM pgraft_node_status();
        RAISE invalid_parameter_value USING
            MESSAGE = format('log index %s is not in this node''s log', index),
            DETAIL = format('The log contains the entries %s to %s.',
                            coalesce(s.first_log_index, -1), coalesce(s.last_log_index, -1)),
            HINT = 'Older entries are purged when a snapshot contains them. Use an index within this range.';
    END IF;
    RETURN format('{"index": %s, "term": %s, "kind": "%s", "type": %s, "data": %s%s, "committed": %s, "applied": %s}',
                  e.index, e.term, (ARRAY['metadata', 'batch', 'configuration'])[e.kind + 1], to_json(e.type),
                  coalesce(to_json(e.data), 'null'), ', "timestamp": "' || e.proposed_at || '"',
                  e.committed::text, e.applied::text);
END
$$;
COMMENT ON FUNCTION pgraft_log_get_entry(bigint) IS 'an entry of this node''s log, as a JSON object';

CREATE FUNCTION pgraft_log_list(from_index bigint DEFAULT 0, max_rows integer DEFAULT 1000) RETURNS TABLE (
    index bigint,
    term bigint,
    kind integer,
    type text,
    data text,
    proposed_at timestamptz,
    committed boolean,
    applied boolean)
AS 'MODULE_PATHNAME', 'pgraft_log_list'
LANGUAGE C VOLATILE PARALLEL RESTRICTED ROWS 1000;
COMMENT ON FUNCTION pgraft_log_list(bigint, integer) IS
    'entries of this node''s log from an index on; 0 starts at the oldest';

CREATE FUNCTION pgraft_log_get_stats() RETURNS TABLE (
    log_size bigint,
    last_index bigint,
    commit_index bigint,
    last_applied bigint,
    replicated bigint,
    committed bigint,
    applied bigint,
    errors bigint)
LANGUAGE sql VOLATILE STRICT PARALLEL RESTRICTED SECURITY DEFINER ROWS 1
SET search_path = pg_catalog, pg_temp
AS $$
    SELECT greatest(e.last - s.first_log_index + 1, 0), s.last_log_index, s.commit_index, s.applied_index,
           (SELECT nullif(min(coalesce(m.match_index, -1)), -1) FROM pgraft_members() m WHERE m.is_voter),
           greatest(least(e.committed, e.last) - s.first_log_index + 1, 0),
           greatest(least(e.applied, e.last) - s.first_log_index + 1, 0),
           s.requests_failed + s.requests_unknown
      FROM pgraft_node_status() s,
           LATERAL (SELECT coalesce(s.last_log_index, -1), coalesce(s.commit_index, -1), coalesce(s.applied_index, -1))
               AS e(last, committed, applied)
     WHERE s.state <> 'unknown'
$$;
COMMENT ON FUNCTION pgraft_log_get_stats() IS 'statistics of this node''s log';

CREATE FUNCTION pgraft_log_get_replication_status() RETURNS TABLE (
    node_id integer,
    match_index bigint,
    next_index bigint,
    lag bigint,
    last_contact_ms bigint,
    reachable boolean,
    is_active boolean)
LANGUAGE sql VOLATILE STRICT PARALLEL RESTRICTED SECURITY DEFINER ROWS 5
SET search_path = pg_catalog, pg_temp
AS $$
    SELECT m.node_id, m.match_index, m.next_index,
           CASE WHEN l.last < m.match_index THEN 0 ELSE l.last - m.match_index END,
           m.last_contact_ms, m.reachable,
           CASE WHEN m.age_ms IS NOT NULL THEN m.reachable IS TRUE AND m.match_index IS NOT NULL END
      FROM pgraft_members() m,
           (SELECT CASE WHEN s.leader_id = s.node_id THEN s.last_log_index ELSE leader.match_index END
              FROM pgraft_node_status() s
              LEFT JOIN pgraft_members() leader ON leader.node_id = s.leader_id) AS l(last)
$$;
COMMENT ON FUNCTION pgraft_log_get_replication_status() IS
    'log position of each member, as last measured by the leader';

CREATE FUNCTION pgraft_get_applied_index() RETURNS bigint
LANGUAGE sql VOLATILE STRICT PARALLEL RESTRICTED SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $$ SELECT s.applied_index FROM pgraft_node_status() s $$;
COMMENT ON FUNCTION pgraft_get_applied_index() IS
    'highest log index applied on this node; null if the worker is not running';

REVOKE ALL ON FUNCTION
    pgraft_log_append(bigint, text),
    pgraft_replicate_entry(text),
    pgraft_log_get_entry(bigint),
    pgraft_log_list(bigint, integer),
    pgraft_log_commit(bigint),
    pgraft_log_apply(bigint),
    pgraft_log_sync_with_leader(),
    pgraft_log_get_stats(),
    pgraft_log_get_replication_status(),
    pgraft_get_applied_index()
FROM PUBLIC;

GRANT EXECUTE ON FUNCTION
    pgraft_log_commit(bigint),
    pgraft_log_apply(bigint),
    pgraft_log_sync_with_leader(),
    pgraft_log_get_stats(),
    pgraft_log_get_replication_status(),
    pgraft_get_applied_index()
TO pg_monitor;
