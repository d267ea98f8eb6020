/* pgraft 1.0 */

-- complain if script is sourced in psql, rather than via CREATE EXTENSION
\echo Use "CREATE EXTENSION pgraft" to load this file. \quit

/*
 * All functions are in pg_catalog.  The owner of a database can add functions and
 * operators to the schema public, and can even replace it.  Only superusers can change
 * pg_catalog.  So this script, its functions and the tools need no other schema in the
 * search path.  PostgreSQL restores the setting after the script.
 */
SET LOCAL search_path = pg_catalog, pg_temp;

/*
 * This function fails if the library is not preloaded.  The call below reports
 * that during CREATE EXTENSION instead of at the first use.
 */
CREATE FUNCTION pgraft_get_version() RETURNS text
AS 'MODULE_PATHNAME', 'pgraft_get_version'
LANGUAGE C VOLATILE STRICT PARALLEL RESTRICTED;
COMMENT ON FUNCTION pgraft_get_version() IS 'version of the loaded pgraft library';

SELECT pgraft_get_version();

/*
 * Views are in the schema pgraft, which belongs to the extension unless the
 * extension was created in it.
 */
DO $$
BEGIN
    IF '@extschema@' <> 'pgraft' THEN
        CREATE SCHEMA pgraft;
        COMMENT ON SCHEMA pgraft IS 'views of the pgraft extension';
    END IF;
END
$$;

GRANT USAGE ON SCHEMA pgraft TO pg_monitor;

/* ---------- cluster ---------- */

CREATE FUNCTION pgraft_init() RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_init'
LANGUAGE C VOLATILE STRICT PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_init() IS 'create a cluster with this node as its first member';

CREATE FUNCTION pgraft_add_node(node_id integer, address text, port integer) RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_add_node'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_add_node(integer, text, integer) IS 'add a member to the cluster, or let a learner vote';

CREATE FUNCTION pgraft_add_learner(node_id integer, address text, port integer) RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_add_learner'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_add_learner(integer, text, integer) IS
    'add a member that receives all data, but neither votes nor becomes the primary';

CREATE FUNCTION pgraft_send_credentials() RETURNS TABLE (member text, fingerprint text, error text)
AS 'MODULE_PATHNAME', 'pgraft_send_credentials'
LANGUAGE C VOLATILE PARALLEL UNSAFE ROWS 5;
COMMENT ON FUNCTION pgraft_send_credentials() IS
    'send the credentials in pgraft.credentials_dir to all members, and show which ones each member uses';

CREATE FUNCTION pgraft_replace_node(old_id integer, new_id integer, address text, port integer) RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_replace_node'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_replace_node(integer, integer, text, integer) IS 'replace a member by a new node';

CREATE FUNCTION pgraft_replace_node(old_name text, new_id integer, address text, port integer) RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_replace_node_by_name'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_replace_node(text, integer, text, integer) IS 'replace the named member by a new node';

CREATE FUNCTION pgraft_remove_node(node_id integer, force boolean DEFAULT false) RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_remove_node'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_remove_node(integer, boolean) IS
    'remove a member from the cluster; with force, also the primary';

CREATE FUNCTION pgraft_remove_node(name text, force boolean DEFAULT false) RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_remove_node_by_name'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_remove_node(text, boolean) IS 'remove the named member; with force, also the primary';

CREATE FUNCTION pgraft_transfer_leadership(node_id integer DEFAULT 0) RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_transfer_leadership'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_transfer_leadership(integer) IS 'transfer leadership to a member, or to any other if 0';

CREATE FUNCTION pgraft_transfer_leadership(name text) RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_transfer_leadership_by_name'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_transfer_leadership(text) IS 'transfer leadership to the named member';

CREATE FUNCTION pgraft_snapshot() RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_snapshot'
LANGUAGE C VOLATILE STRICT PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_snapshot() IS 'take a snapshot of this node''s store; returns the last log index in it';

CREATE FUNCTION pgraft_test() RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_test'
LANGUAGE C VOLATILE STRICT PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_test() IS 'test this node; results are reported as notices';

CREATE FUNCTION pgraft_set_debug(enabled boolean) RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_set_debug'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_set_debug(boolean) IS 'turn debug messages on or off until the next reload';

/* ---------- backup ---------- */

CREATE FUNCTION pgraft_backup(
    path text,
    consistency text DEFAULT 'linearizable',
    OUT file text,
    OUT cluster_id text,
    OUT node_id integer,
    OUT term bigint,
    OUT index bigint,
    OUT revision bigint,
    OUT keys bigint,
    OUT created timestamptz,
    OUT log_tail bigint,
    OUT bytes bigint,
    OUT sha256 text)
AS 'MODULE_PATHNAME', 'pgraft_backup'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_backup(text, text) IS 'write the store to a new file on the server';

CREATE FUNCTION pgraft_backup_verify(
    path text,
    OUT file text,
    OUT cluster_id text,
    OUT node_id integer,
    OUT term bigint,
    OUT index bigint,
    OUT revision bigint,
    OUT keys bigint,
    OUT created timestamptz,
    OUT log_tail bigint,
    OUT bytes bigint,
    OUT sha256 text)
AS 'MODULE_PATHNAME', 'pgraft_backup_verify'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_backup_verify(text) IS 'read and verify a backup file on the server';

CREATE FUNCTION pgraft_rescue(
    path text,
    OUT file text,
    OUT cluster_id text,
    OUT node_id integer,
    OUT term bigint,
    OUT index bigint,
    OUT revision bigint,
    OUT keys bigint,
    OUT created timestamptz,
    OUT log_tail bigint,
    OUT bytes bigint,
    OUT sha256 text)
AS 'MODULE_PATHNAME', 'pgraft_rescue'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_rescue(text) IS
    'after the loss of a majority:'
    ' write this node''s store and log, including uncommitted entries, to a new file on the server';

CREATE FUNCTION pgraft_init(restore_from text) RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_init_from'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_init(text) IS 'create a cluster from a backup, with this node as its first member';

/* ---------- status ---------- */

/*
 * C functions read the shared memory, and functions in SQL show the same values in other
 * forms.  These run with the rights of their owner, so that EXECUTE on one of them is
 * enough.  Each of their queries calls a function of pgraft and reads no table, so they
 * also work on a fenced server; see native/failover/sessions.c.
 */

CREATE FUNCTION pgraft_is_leader() RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_is_leader'
LANGUAGE C VOLATILE STRICT PARALLEL RESTRICTED;
COMMENT ON FUNCTION pgraft_is_leader() IS
    'true while this node holds the leader lease; true on at most one node at any time';

CREATE FUNCTION pgraft_get_leader() RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_get_leader'
LANGUAGE C VOLATILE STRICT PARALLEL RESTRICTED;
COMMENT ON FUNCTION pgraft_get_leader() IS
    'id of the leader known to this node; 0 if there is none, null if the worker is not running';

CREATE FUNCTION pgraft_get_term() RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_get_term'
LANGUAGE C VOLATILE STRICT PARALLEL RESTRICTED;
COMMENT ON FUNCTION pgraft_get_term() IS 'current Raft term; null if the worker is not running';

CREATE FUNCTION pgraft_get_worker_state() RETURNS text
AS 'MODULE_PATHNAME', 'pgraft_get_worker_state'
LANGUAGE C VOLATILE STRICT PARALLEL RESTRICTED;
COMMENT ON FUNCTION pgraft_get_worker_state() IS
    'STOPPED, INITIALIZING, WAITING, RUNNING, STOPPING, ERROR, or UNKNOWN if the worker does not respond';

CREATE FUNCTION pgraft_node_status(
    OUT node_id integer,
    OUT cluster_id text,
    OUT worker_state text,
    OUT message text,
    OUT worker_pid integer,
    OUT heartbeat_age_ms bigint,
    OUT state text,
    OUT current_term bigint,
    OUT leader_id bigint,
    OUT has_lease boolean,
    OUT lease_remaining_ms bigint,
    OUT num_nodes integer,
    OUT first_log_index bigint,
    OUT last_log_index bigint,
    OUT last_log_term bigint,
    OUT commit_index bigint,
    OUT applied_index bigint,
    OUT applied_term bigint,
    OUT revision bigint,
    OUT compacted_revision bigint,
    OUT keys bigint,
    OUT key_bytes bigint,
    OUT store_generation bigint,
    OUT store_size bigint,
    OUT store_quota bigint,
    OUT snapshot_index bigint,
    OUT snapshot_term bigint,
    OUT snapshot_time timestamptz,
    OUT elections bigint,
    OUT lease_rounds bigint,
    OUT requests_ok bigint,
    OUT requests_failed bigint,
    OUT requests_unknown bigint,
    OUT metrics_state text,
    OUT metrics_message text,
    OUT jvm_heap_used bigint,
    OUT jvm_heap_max bigint,
    OUT name text,
    OUT leader_name text)
AS 'MODULE_PATHNAME', 'pgraft_node_status'
LANGUAGE C VOLATILE STRICT PARALLEL RESTRICTED;
COMMENT ON FUNCTION pgraft_node_status() IS 'status of this node; null means unknown';

CREATE FUNCTION pgraft_members() RETURNS TABLE (
    node_id integer,
    name text,
    address text,
    port integer,
    is_voter boolean,
    is_leader boolean,
    reachable boolean,
    current_term bigint,
    match_index bigint,
    next_index bigint,
    applied_index bigint,
    last_contact_ms bigint,
    store_size bigint,
    uptime_ms bigint,
    age_ms bigint)
AS 'MODULE_PATHNAME', 'pgraft_members'
LANGUAGE C VOLATILE STRICT PARALLEL RESTRICTED ROWS 5;
COMMENT ON FUNCTION pgraft_members() IS 'members, as last measured by the leader; null means unknown';

CREATE FUNCTION pgraft_member_health() RETURNS TABLE (
    node_id integer,
    is_leader boolean,
    is_voter boolean,
    health text,
    name text)
AS 'MODULE_PATHNAME', 'pgraft_member_health'
LANGUAGE C VOLATILE STRICT PARALLEL RESTRICTED ROWS 5;
COMMENT ON FUNCTION pgraft_member_health() IS 'health of each member, as last measured by the leader';

CREATE FUNCTION pgraft_store_usage(OUT used bigint, OUT quota bigint, OUT is_full boolean)
AS 'MODULE_PATHNAME', 'pgraft_store_usage'
LANGUAGE C VOLATILE STRICT PARALLEL RESTRICTED;
COMMENT ON FUNCTION pgraft_store_usage() IS 'bytes used by live keys, and the quota; null means unknown';

CREATE FUNCTION pgraft_archiving_failed() RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_archiving_failed'
LANGUAGE C VOLATILE STRICT PARALLEL RESTRICTED;
COMMENT ON FUNCTION pgraft_archiving_failed() IS
    'whether this server is the primary and cannot archive its write-ahead log';

CREATE FUNCTION pgraft_certificate_expiry() RETURNS timestamptz
AS 'MODULE_PATHNAME', 'pgraft_certificate_expiry'
LANGUAGE C VOLATILE STRICT PARALLEL RESTRICTED;
COMMENT ON FUNCTION pgraft_certificate_expiry() IS
    'when the first certificate that this server uses expires; null without TLS';

CREATE FUNCTION pgraft_unused_slot() RETURNS text
AS 'MODULE_PATHNAME', 'pgraft_unused_slot'
LANGUAGE C VOLATILE STRICT PARALLEL RESTRICTED;
COMMENT ON FUNCTION pgraft_unused_slot() IS
    'the oldest unused replication slot of this server that holds back VACUUM, or null';

CREATE FUNCTION pgraft_pause_holds_back_vacuum() RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_pause_holds_back_vacuum'
LANGUAGE C VOLATILE STRICT PARALLEL RESTRICTED;
COMMENT ON FUNCTION pgraft_pause_holds_back_vacuum() IS
    'whether this server is a standby whose paused replay holds back VACUUM on the primary';

CREATE FUNCTION pgraft_get_cluster_status() RETURNS TABLE (
    node_id integer,
    current_term bigint,
    leader_id bigint,
    state text,
    num_nodes integer,
    messages_processed bigint,
    heartbeats_sent bigint,
    elections_triggered bigint)
LANGUAGE sql VOLATILE STRICT PARALLEL RESTRICTED SECURITY DEFINER ROWS 1
SET search_path = pg_catalog, pg_temp
AS $$
    SELECT CASE WHEN s.state <> 'unknown' THEN s.node_id END, s.current_term, s.leader_id, s.state, s.num_nodes,
           s.requests_ok + s.requests_failed + s.requests_unknown, s.lease_rounds, s.elections
      FROM pgraft_node_status() s
$$;
COMMENT ON FUNCTION pgraft_get_cluster_status() IS 'status of the cluster as this node sees it';

CREATE FUNCTION pgraft_get_nodes() RETURNS TABLE (
    node_id integer,
    address text,
    port integer,
    is_leader boolean)
LANGUAGE sql VOLATILE STRICT PARALLEL RESTRICTED SECURITY DEFINER ROWS 5
SET search_path = pg_catalog, pg_temp
AS $$ SELECT m.node_id, m.address, m.port, m.is_leader FROM pgraft_members() m WHERE m.is_voter $$;
COMMENT ON FUNCTION pgraft_get_nodes() IS 'members of the cluster';

CREATE FUNCTION pgraft_get_nodes_from_raft() RETURNS text
LANGUAGE sql VOLATILE STRICT PARALLEL RESTRICTED SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $$
    SELECT '[' || array_to_string(ARRAY(
               SELECT format('{"id": %s, "name": %s, "address": %s, "port": %s, "voter": %s, "leader": %s}',
                             m.node_id, to_json(coalesce(m.name, '')), to_json(m.address), m.port,
                             m.is_voter::text, m.is_leader::text)
                 FROM pgraft_members() m), ', ') || ']'
      FROM pgraft_node_status() s
     WHERE s.state <> 'unknown'
$$;
COMMENT ON FUNCTION pgraft_get_nodes_from_raft() IS 'members in the current Raft configuration, as a JSON array';

CREATE FUNCTION pgraft_get_queue_status() RETURNS TABLE (
    cmd_position integer,
    command_type integer,
    node_id integer,
    address text,
    port integer,
    log_data text)
AS 'MODULE_PATHNAME', 'pgraft_get_queue_status'
LANGUAGE C VOLATILE STRICT PARALLEL RESTRICTED ROWS 10;
COMMENT ON FUNCTION pgraft_get_queue_status() IS 'requests of this node''s sessions that are waiting or in progress';

CREATE FUNCTION pgraft_lease_history() RETURNS TABLE (
    node_id integer,
    term bigint,
    from_ns bigint,
    until_ns bigint,
    from_time timestamptz,
    ended text)
AS 'MODULE_PATHNAME', 'pgraft_lease_history'
LANGUAGE C VOLATILE STRICT PARALLEL RESTRICTED ROWS 100;
COMMENT ON FUNCTION pgraft_lease_history() IS
    'periods in which this node held the leader lease since the server started';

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
    e record;
    s record;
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
    timeout_ms integer DEFAULT NULL,
    max_events integer DEFAULT 1000)
RETURNS TABLE (
    revision bigint,
    event text,
    key text,
    value text,
    version bigint,
    create_revision bigint,
    modified_at timestamptz)
AS 'MODULE_PATHNAME', 'pgraft_kv_watch'
LANGUAGE C VOLATILE PARALLEL RESTRICTED ROWS 100;
COMMENT ON FUNCTION pgraft_kv_watch(text, bigint, integer, integer) IS
    'changes to keys with a prefix, from a revision on; waits for the first one';

CREATE FUNCTION pgraft_kv_watch(
    prefix bytea,
    from_revision bigint DEFAULT 0,
    timeout_ms integer DEFAULT NULL,
    max_events integer DEFAULT 1000)
RETURNS TABLE (
    revision bigint,
    event text,
    key bytea,
    value bytea,
    version bigint,
    create_revision bigint,
    modified_at timestamptz)
AS 'MODULE_PATHNAME', 'pgraft_kv_watch_bytea'
LANGUAGE C VOLATILE PARALLEL RESTRICTED ROWS 100;
COMMENT ON FUNCTION pgraft_kv_watch(bytea, bigint, integer, integer) IS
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

/* ---------- views in the target schema ---------- */

CREATE VIEW @extschema@.pgraft_cluster_state AS
SELECT s.leader_id,
       s.current_term,
       s.state,
       s.num_nodes,
       s.requests_ok + s.requests_failed + s.requests_unknown AS messages_processed,
       s.lease_rounds AS heartbeats_sent,
       s.elections AS elections_triggered,
       s.node_id,
       m.address,
       m.port,
       s.worker_state AS worker_status,
       s.worker_state = 'RUNNING' AS initialized,
       pgraft_is_leader() AS is_leader
  FROM pgraft_node_status() s
  LEFT JOIN pgraft_members() m ON m.node_id = s.node_id;
COMMENT ON VIEW @extschema@.pgraft_cluster_state IS 'status of the cluster as this node sees it';

CREATE VIEW @extschema@.pgraft_worker_status AS
SELECT w.worker_state,
       w.worker_state = 'RUNNING' AS is_running
  FROM pgraft_get_worker_state() AS w(worker_state);
COMMENT ON VIEW @extschema@.pgraft_worker_status IS 'status of this node''s worker';

CREATE VIEW @extschema@.pgraft_cluster_overview AS
SELECT s.worker_state,
       s.leader_id,
       s.current_term,
       s.state,
       pgraft_is_leader() AS is_leader,
       s.num_nodes,
       s.requests_ok + s.requests_failed + s.requests_unknown AS messages_processed
  FROM pgraft_node_status() s;
COMMENT ON VIEW @extschema@.pgraft_cluster_overview IS 'summary of the cluster';

CREATE VIEW @extschema@.pgraft_nodes AS
SELECT m.node_id,
       m.address,
       m.port,
       m.is_leader,
       m.current_term,
       CASE
           WHEN m.is_leader THEN 'leader'
           WHEN m.reachable IS NULL THEN 'unknown'
           WHEN NOT m.reachable THEN 'unreachable'
           WHEN m.is_voter THEN 'follower'
           ELSE 'learner'
       END AS state
  FROM pgraft_members() m;
COMMENT ON VIEW @extschema@.pgraft_nodes IS 'members of the cluster and their status';

CREATE VIEW @extschema@.pgraft_log_status AS
SELECT s.node_id,
       l.log_size,
       l.last_index,
       l.commit_index,
       l.last_applied,
       l.replicated,
       l.committed,
       l.applied,
       l.errors
  FROM pgraft_node_status() s
 CROSS JOIN pgraft_log_get_stats() l;
COMMENT ON VIEW @extschema@.pgraft_log_status IS 'statistics of this node''s log';

-- The size of the file says nothing about the quota: the file never shrinks.
CREATE VIEW @extschema@.pgraft_kv_status AS
SELECT k.num_entries,
       k.active_entries,
       k.deleted_entries,
       k.total_operations,
       k.puts,
       k.gets,
       k.deletes,
       k.last_applied_index,
       CASE
           WHEN u.is_full THEN 'FULL'
           WHEN k.num_entries = 0 THEN 'EMPTY'
           WHEN k.deleted_entries > k.active_entries THEN 'NEEDS_COMPACTION'
           ELSE 'HEALTHY'
       END AS status
  FROM pgraft_kv_get_stats() k
 CROSS JOIN pgraft_store_usage() u;
COMMENT ON VIEW @extschema@.pgraft_kv_status IS 'statistics of this node''s store';

/* ---------- views in the schema pgraft ---------- */

-- Repeats the states of pgraft_nodes, because the owner of the database can replace the schema of that view.
CREATE VIEW pgraft.member_list AS
SELECT m.node_id AS memberid,
       m.name,
       m.address || ':' || m.port AS peerurls,
       NOT m.is_voter AS islearner,
       CASE
           WHEN m.is_leader THEN 'leader'
           WHEN m.reachable IS NULL THEN 'unknown'
           WHEN NOT m.reachable THEN 'unreachable'
           WHEN m.is_voter THEN 'follower'
           ELSE 'learner'
       END AS status
  FROM pgraft_members() m;
COMMENT ON VIEW pgraft.member_list IS 'members of the cluster';

CREATE VIEW pgraft.member_details AS
SELECT m.node_id AS id,
       m.name,
       m.address || ':' || m.port AS peerurls,
       m.is_leader AS isleader,
       NOT m.is_voter AS islearner,
       m.reachable,
       m.current_term AS raftterm,
       m.match_index,
       m.next_index,
       m.applied_index,
       m.store_size AS dbsize,
       m.uptime_ms * interval '1 millisecond' AS uptime,
       m.last_contact_ms * interval '1 millisecond' AS last_contact,
       m.age_ms * interval '1 millisecond' AS measured
  FROM pgraft_members() m;
COMMENT ON VIEW pgraft.member_details IS 'members, with everything that the leader last measured';

CREATE VIEW pgraft.endpoint_status AS
SELECT m.address || ':' || m.port AS endpoint,
       m.is_leader AS isleader,
       m.current_term AS raftterm,
       m.match_index AS raftindex,
       m.applied_index AS raftappliedindex,
       m.store_size AS dbsize,
       nullif(s.leader_id, 0) AS leader,
       l.match_index AS leaderindex,
       m.uptime_ms * interval '1 millisecond' AS uptime
  FROM pgraft_members() m
 CROSS JOIN pgraft_node_status() s
  LEFT JOIN pgraft_members() l ON l.node_id = s.leader_id;
COMMENT ON VIEW pgraft.endpoint_status IS 'term, log position and store size of each member';

CREATE VIEW pgraft.endpoint_health AS
SELECT m.address || ':' || m.port AS endpoint,
       m.reachable AS health,
       m.last_contact_ms * interval '1 millisecond' AS last_contact
  FROM pgraft_members() m;
COMMENT ON VIEW pgraft.endpoint_health IS 'whether each member responds to the leader; null means unknown';

CREATE VIEW pgraft.cluster_health AS
SELECT h.node_id AS member,
       h.is_leader AS isleader,
       NOT h.is_voter AS islearner,
       h.health,
       h.name
  FROM pgraft_member_health() h;
COMMENT ON VIEW pgraft.cluster_health IS 'health of each member';

CREATE VIEW pgraft.cluster_info AS
SELECT s.cluster_id AS clusterid,
       s.num_nodes AS membercount,
       nullif(s.leader_id, 0) AS leader,
       s.current_term AS raftterm,
       s.last_log_index AS raftindex,
       s.applied_index AS raftappliedindex
  FROM pgraft_node_status() s;
COMMENT ON VIEW pgraft.cluster_info IS 'status of the cluster as this node sees it';

CREATE VIEW pgraft.snapshot_status AS
SELECT s.snapshot_index,
       s.snapshot_term,
       s.snapshot_time AS taken_at,
       s.applied_index - s.snapshot_index AS entries_since
  FROM pgraft_node_status() s
 WHERE s.snapshot_index IS NOT NULL;
COMMENT ON VIEW pgraft.snapshot_status IS 'the newest snapshot of this node; no row if there is none';

CREATE VIEW pgraft.alarm_list AS
SELECT 'NOSPACE' AS alarm, s.node_id AS memberid, s.name
  FROM pgraft_node_status() s
 CROSS JOIN pgraft_store_usage() u
 WHERE u.is_full
UNION ALL
SELECT 'UNREACHABLE', m.node_id, m.name
  FROM pgraft_members() m
 WHERE NOT m.reachable
UNION ALL
SELECT 'NOLEADER', s.node_id, s.name
  FROM pgraft_node_status() s
 WHERE s.leader_id = 0
UNION ALL
SELECT 'WORKER', s.node_id, s.name
  FROM pgraft_node_status() s
 WHERE s.worker_state IN ('STOPPED', 'ERROR', 'UNKNOWN')
UNION ALL
SELECT 'ARCHIVE', s.node_id, s.name
  FROM pgraft_node_status() s
 WHERE pgraft_archiving_failed()
UNION ALL
SELECT 'CERTIFICATE', s.node_id, s.name
  FROM pgraft_node_status() s
 WHERE pgraft_certificate_expiry() < clock_timestamp() + interval '720 hours'
UNION ALL
SELECT 'VACUUM', s.node_id, s.name
  FROM pgraft_node_status() s
 WHERE pgraft_unused_slot() IS NOT NULL OR pgraft_pause_holds_back_vacuum();
COMMENT ON VIEW pgraft.alarm_list IS 'current problems; no row if there are none';

CREATE VIEW pgraft.endpoint_hashkv AS
SELECT m.address || ':' || m.port AS endpoint,
       h.hash,
       h.hash_revision
  FROM pgraft_kv_hash() h
 CROSS JOIN pgraft_node_status() s
  LEFT JOIN pgraft_members() m ON m.node_id = s.node_id;
COMMENT ON VIEW pgraft.endpoint_hashkv IS 'hash of this node''s store, computed by the query';

CREATE VIEW pgraft.kv AS
SELECT k.key,
       k.value,
       k.version,
       k.create_revision,
       k.mod_revision,
       k.created_at,
       k.updated_at
  FROM pgraft_kv_list() k;
COMMENT ON VIEW pgraft.kv IS 'the key-value store';

CREATE VIEW pgraft.kv_status AS
SELECT k.key,
       k.value,
       k.version,
       k.create_revision,
       k.mod_revision
  FROM pgraft_kv_list() k;
COMMENT ON VIEW pgraft.kv_status IS 'the key-value store, without times';

CREATE VIEW pgraft.applied_entries AS
SELECT l.index AS raft_index,
       l.term AS raft_term,
       l.kind AS entry_type,
       l.proposed_at
  FROM pgraft_log_list(0, 2147483647) l
 WHERE l.applied;
COMMENT ON VIEW pgraft.applied_entries IS 'applied entries of this node''s log, from the oldest on';

CREATE VIEW pgraft.log_index_mapping AS
SELECT l.index AS raft_index,
       l.type AS operation_type,
       l.data AS operation_data,
       l.proposed_at
  FROM pgraft_log_list(0, 2147483647) l;
COMMENT ON VIEW pgraft.log_index_mapping IS 'operation of each entry of this node''s log, from the oldest on';

/*
 * Privileges.  By default, only superusers can change state and read keys.
 * Roles with pg_monitor can read the status.  Everybody can ask for the leader,
 * because connection poolers and health checks do.
 */
REVOKE ALL ON FUNCTION
    pgraft_init(),
    pgraft_init(text),
    pgraft_backup(text, text),
    pgraft_backup_verify(text),
    pgraft_rescue(text),
    pgraft_add_node(integer, text, integer),
    pgraft_add_learner(integer, text, integer),
    pgraft_send_credentials(),
    pgraft_replace_node(integer, integer, text, integer),
    pgraft_replace_node(text, integer, text, integer),
    pgraft_remove_node(integer, boolean),
    pgraft_remove_node(text, boolean),
    pgraft_transfer_leadership(integer),
    pgraft_transfer_leadership(text),
    pgraft_snapshot(),
    pgraft_test(),
    pgraft_set_debug(boolean),
    pgraft_log_append(bigint, text),
    pgraft_replicate_entry(text),
    pgraft_log_get_entry(bigint),
    pgraft_log_list(bigint, integer),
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
    pgraft_kv_watch(text, bigint, integer, integer),
    pgraft_kv_watch(bytea, bigint, integer, integer),
    pgraft_kv_get(text, text),
    pgraft_kv_get(bytea, text),
    pgraft_kv_get_entry(text, bigint, text),
    pgraft_kv_get_entry(bytea, bigint, text),
    pgraft_kv_exists(text, text),
    pgraft_kv_exists(bytea, text),
    pgraft_kv_list_keys(text),
    pgraft_kv_list(text, bigint, text, bigint, text),
    pgraft_kv_list(bytea, bigint, bytea, bigint, text),
    pgraft_get_worker_state(),
    pgraft_node_status(),
    pgraft_members(),
    pgraft_member_health(),
    pgraft_store_usage(),
    pgraft_archiving_failed(),
    pgraft_certificate_expiry(),
    pgraft_unused_slot(),
    pgraft_pause_holds_back_vacuum(),
    pgraft_get_cluster_status(),
    pgraft_get_nodes(),
    pgraft_get_nodes_from_raft(),
    pgraft_get_queue_status(),
    pgraft_lease_history(),
    pgraft_log_commit(bigint),
    pgraft_log_apply(bigint),
    pgraft_log_sync_with_leader(),
    pgraft_log_get_stats(),
    pgraft_log_get_replication_status(),
    pgraft_get_applied_index(),
    pgraft_kv_revision(text),
    pgraft_kv_get_stats(),
    pgraft_kv_hash(bigint)
FROM PUBLIC;

GRANT EXECUTE ON FUNCTION
    pgraft_get_worker_state(),
    pgraft_node_status(),
    pgraft_members(),
    pgraft_member_health(),
    pgraft_store_usage(),
    pgraft_archiving_failed(),
    pgraft_certificate_expiry(),
    pgraft_unused_slot(),
    pgraft_pause_holds_back_vacuum(),
    pgraft_get_cluster_status(),
    pgraft_get_nodes(),
    pgraft_get_nodes_from_raft(),
    pgraft_get_queue_status(),
    pgraft_lease_history(),
    pgraft_log_commit(bigint),
    pgraft_log_apply(bigint),
    pgraft_log_sync_with_leader(),
    pgraft_log_get_stats(),
    pgraft_log_get_replication_status(),
    pgraft_get_applied_index(),
    pgraft_kv_revision(text),
    pgraft_kv_get_stats(),
    pgraft_kv_hash(bigint)
TO pg_monitor;

GRANT SELECT ON
    @extschema@.pgraft_cluster_state,
    @extschema@.pgraft_worker_status,
    @extschema@.pgraft_cluster_overview,
    @extschema@.pgraft_nodes,
    @extschema@.pgraft_log_status,
    @extschema@.pgraft_kv_status,
    pgraft.member_list,
    pgraft.member_details,
    pgraft.endpoint_status,
    pgraft.endpoint_health,
    pgraft.cluster_health,
    pgraft.cluster_info,
    pgraft.snapshot_status,
    pgraft.alarm_list,
    pgraft.endpoint_hashkv
TO pg_monitor;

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
COMMENT ON FUNCTION pgraft_leases() IS 'all TTL leases, as the leader sees them';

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

/* ---------- locks and elections ---------- */

/*
 * Both are queues: the keys under a prefix, each with its own TTL lease.  See
 * native/sql/lock_funcs.c.
 *
 * EXECUTE on these functions is enough to use them.  They run with the rights of
 * their owner and access only the keys of their queue.  Their search path has only
 * pg_catalog, so that no function of another user can be called instead.
 */
CREATE FUNCTION pgraft_queue_prefix(kind text, name text) RETURNS text
AS 'MODULE_PATHNAME', 'pgraft_queue_prefix'
LANGUAGE C VOLATILE PARALLEL RESTRICTED;
COMMENT ON FUNCTION pgraft_queue_prefix(text, text) IS 'prefix of the keys of a lock or an election';

CREATE FUNCTION pgraft_queue_places(prefix text)
RETURNS TABLE (key text, value text, token bigint, lease bigint, since timestamptz)
LANGUAGE sql VOLATILE PARALLEL RESTRICTED
SET search_path = pg_catalog, pg_temp
AS $$
    SELECT k.key, k.value, k.create_revision, ('x' || right(k.key, 16))::bit(64)::bigint, k.created_at
      FROM pgraft_kv_list(prefix, NULL::bigint, NULL::text, 0::bigint, 'linearizable'::text) k
     WHERE substr(k.key, length(prefix) + 1) ~ '^[0-9a-f]{16}$'
$$;
COMMENT ON FUNCTION pgraft_queue_places(text) IS
    'holder and waiters under a prefix; the holder has the lowest fencing token';

CREATE FUNCTION pgraft_queue_leave(kind text, lease bigint) RETURNS boolean
LANGUAGE plpgsql VOLATILE PARALLEL UNSAFE
SET search_path = pg_catalog, pg_temp
AS $$
BEGIN
    IF NOT EXISTS (SELECT FROM pgraft_lease_keys(lease) k
                    WHERE starts_with(k, '/pgraft/' || kind || '/')) THEN
        RAISE EXCEPTION 'lease % does not belong to a %', lease, kind
            USING ERRCODE = 'object_not_in_prerequisite_state',
                  HINT = 'Use pgraft_lease_revoke() to revoke any other lease.';
    END IF;
    PERFORM pgraft_lease_revoke(lease);
    RETURN true;
EXCEPTION
    WHEN undefined_object THEN
        RETURN false;
END
$$;
COMMENT ON FUNCTION pgraft_queue_leave(text, bigint) IS 'leave a queue; returns false if the lease had already ended';

CREATE FUNCTION pgraft_lock(
    name text,
    ttl interval DEFAULT '30 seconds',
    wait interval DEFAULT NULL,
    owner text DEFAULT NULL,
    session_bound boolean DEFAULT true)
RETURNS TABLE (token bigint, lease bigint)
AS 'MODULE_PATHNAME', 'pgraft_lock'
LANGUAGE C VOLATILE PARALLEL UNSAFE SECURITY DEFINER ROWS 1;
COMMENT ON FUNCTION pgraft_lock(text, interval, interval, text, boolean) IS
    'acquire a lock of the whole cluster; returns its fencing token and lease, or no row if the wait timed out';

CREATE FUNCTION pgraft_unlock(lease bigint) RETURNS boolean
LANGUAGE sql VOLATILE PARALLEL UNSAFE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $$ SELECT pgraft_queue_leave('lock'::text, lease) $$;
COMMENT ON FUNCTION pgraft_unlock(bigint) IS 'release a lock; returns false if its lease had already ended';

CREATE FUNCTION pgraft_lock_holds(name text, token bigint) RETURNS boolean
LANGUAGE sql VOLATILE PARALLEL RESTRICTED SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $$
    SELECT coalesce((SELECT min(q.token)
                       FROM pgraft_queue_places(pgraft_queue_prefix('lock'::text, name)) q)
                    = pgraft_lock_holds.token, false)
$$;
COMMENT ON FUNCTION pgraft_lock_holds(text, bigint) IS 'whether the holder with this fencing token still has the lock';

CREATE FUNCTION pgraft_campaign(
    election text,
    candidate text,
    ttl interval DEFAULT '30 seconds',
    wait interval DEFAULT NULL,
    session_bound boolean DEFAULT true)
RETURNS TABLE (token bigint, lease bigint)
AS 'MODULE_PATHNAME', 'pgraft_campaign'
LANGUAGE C VOLATILE PARALLEL UNSAFE SECURITY DEFINER ROWS 1;
COMMENT ON FUNCTION pgraft_campaign(text, text, interval, interval, boolean) IS
    'wait to be elected; returns the fencing token and the lease, or no row if the wait timed out';

CREATE FUNCTION pgraft_resign(lease bigint) RETURNS boolean
LANGUAGE sql VOLATILE PARALLEL UNSAFE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $$ SELECT pgraft_queue_leave('election'::text, lease) $$;
COMMENT ON FUNCTION pgraft_resign(bigint) IS
    'withdraw from an election, as the elected or a waiting candidate; returns false if the lease had already ended';

CREATE FUNCTION pgraft_elected(election text)
RETURNS TABLE (candidate text, token bigint, since timestamptz)
LANGUAGE sql VOLATILE PARALLEL RESTRICTED SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $$
    SELECT q.value, q.token, q.since
      FROM pgraft_queue_places(pgraft_queue_prefix('election'::text, election)) q
     ORDER BY q.token
     LIMIT 1
$$;
COMMENT ON FUNCTION pgraft_elected(text) IS 'the elected candidate; no row if there is none';

CREATE VIEW pgraft.locks AS
SELECT CASE split_part(k.key, '/', 3) WHEN 'lock' THEN 'lock' ELSE 'election' END AS kind,
       replace(replace(split_part(k.key, '/', 4), '%2F', '/'), '%25', '%') AS name,
       row_number() OVER (PARTITION BY split_part(k.key, '/', 3), split_part(k.key, '/', 4)
                          ORDER BY k.create_revision) AS place,
       k.value AS owner,
       k.create_revision AS token,
       ('x' || right(k.key, 16))::bit(64)::bigint AS lease,
       k.created_at AS since
  FROM pgraft_kv_list('/pgraft/'::text, NULL::bigint, NULL::text, 0::bigint, NULL::text) k
 WHERE k.key ~ '^/pgraft/(lock|election)/[^/]+/[0-9a-f]{16}$';
COMMENT ON VIEW pgraft.locks IS 'holders of locks and elections, at place 1, and waiters';

/* ---------- privileges of leases and locks ---------- */

REVOKE ALL ON FUNCTION
    pgraft_lease_grant(interval),
    pgraft_lease_keep_alive(bigint),
    pgraft_lease_revoke(bigint),
    pgraft_leases(),
    pgraft_lease_keys(bigint),
    pgraft_kv_put(text, text, bigint),
    pgraft_kv_put(bytea, bytea, bigint),
    pgraft_queue_prefix(text, text),
    pgraft_queue_leave(text, bigint),
    pgraft_queue_places(text),
    pgraft_lock(text, interval, interval, text, boolean),
    pgraft_unlock(bigint),
    pgraft_lock_holds(text, bigint),
    pgraft_campaign(text, text, interval, interval, boolean),
    pgraft_resign(bigint),
    pgraft_elected(text)
    FROM PUBLIC;

GRANT EXECUTE ON FUNCTION pgraft_leases() TO pg_monitor;
GRANT SELECT ON pgraft.leases TO pg_monitor;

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

/* ---------- grants on keys ---------- */

CREATE FUNCTION pgraft_kv_grant(role name, prefix text, rights text) RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_kv_grant'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_kv_grant(name, text, text) IS
    'grant a role, or public, rights on all keys with a prefix; returns false if nothing changed';

CREATE FUNCTION pgraft_kv_revoke(role name, prefix text, rights text DEFAULT 'read, write') RETURNS boolean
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
COMMENT ON FUNCTION pgraft_kv_grants() IS 'grants on keys, as this node knows them';

CREATE FUNCTION pgraft_kv_grants_enforced() RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_kv_grants_enforced'
LANGUAGE C VOLATILE STRICT PARALLEL RESTRICTED;
COMMENT ON FUNCTION pgraft_kv_grants_enforced() IS 'whether grants on keys are enforced, as this node knows it';

CREATE FUNCTION pgraft_kv_has_privilege(role name, key text, "right" text) RETURNS boolean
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

/* ---------- failover of PostgreSQL ---------- */

CREATE FUNCTION pgraft_switchover(target text DEFAULT NULL) RETURNS text
AS 'MODULE_PATHNAME', 'pgraft_switchover'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_switchover(text) IS
    'make another server the primary; returns its name before the switchover begins';

CREATE FUNCTION pgraft_failover(target text, accept_data_loss boolean DEFAULT false) RETURNS text
AS 'MODULE_PATHNAME', 'pgraft_failover_to'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_failover(text, boolean) IS
    'make a server the primary if there is none and no server takes over by itself; returns its name';

CREATE FUNCTION pgraft_failover_pause() RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_failover_pause'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_failover_pause() IS
    'promote no other server from now on; returns false if failover was already paused';

CREATE FUNCTION pgraft_failover_resume() RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_failover_resume'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_failover_resume() IS 'end a pause of failover; returns false if failover was not paused';

CREATE FUNCTION pgraft_failover_disable() RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_failover_disable'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_failover_disable() IS
    'promote no other server from now on, and let all servers start without pgraft;'
    ' returns false if failover was already disabled';

CREATE FUNCTION pgraft_reinit(node text) RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_reinit'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_reinit(text) IS
    'replace the data of a standby by a new copy of the primary; returns false if that was already requested';

CREATE FUNCTION pgraft_primary() RETURNS text
AS 'MODULE_PATHNAME', 'pgraft_primary'
LANGUAGE C VOLATILE STRICT PARALLEL RESTRICTED;
COMMENT ON FUNCTION pgraft_primary() IS 'name of the primary; null if there is none';

-- Columns are found by name: in native/failover/status_columns.c if a server supplies them, else in ServerStatus.java.
CREATE FUNCTION pgraft_failover_status() RETURNS TABLE (
    name text,
    role text,
    state text,
    since timestamptz,
    timeline bigint,
    lsn pg_lsn,
    lag_bytes bigint,
    synchronous boolean,
    priority integer,
    detail text,
    hint text,
    host text,
    port integer,
    restart text,
    start_id bigint,
    release integer,
    connections jsonb)
AS 'MODULE_PATHNAME', 'pgraft_failover_status'
LANGUAGE C VOLATILE STRICT PARALLEL RESTRICTED ROWS 5;
COMMENT ON FUNCTION pgraft_failover_status() IS 'state of each PostgreSQL server, as the leader knows it';

CREATE FUNCTION pgraft_failover_history() RETURNS TABLE (
    epoch bigint,
    happened_at timestamptz,
    old_primary text,
    new_primary text,
    reason text,
    timeline bigint,
    fork_lsn pg_lsn,
    outage_seconds double precision,
    lost_commits bigint)
AS 'MODULE_PATHNAME', 'pgraft_failover_history'
LANGUAGE C VOLATILE STRICT PARALLEL RESTRICTED ROWS 10;
COMMENT ON FUNCTION pgraft_failover_history() IS 'the last 100 elections of a primary';

CREATE FUNCTION pgraft_check_port(host text, port integer) RETURNS text
AS 'MODULE_PATHNAME', 'pgraft_check_port'
LANGUAGE C VOLATILE STRICT PARALLEL RESTRICTED;
COMMENT ON FUNCTION pgraft_check_port(text, integer) IS 'why this server cannot connect to a TCP port; null if it can';

CREATE FUNCTION pgraft_check_replication() RETURNS TABLE (member text, error text)
AS 'MODULE_PATHNAME', 'pgraft_check_replication'
LANGUAGE C VOLATILE STRICT PARALLEL RESTRICTED ROWS 5;
COMMENT ON FUNCTION pgraft_check_replication() IS
    'connect from this server to the others as standbys do; error is null if that works';

CREATE FUNCTION pgraft_check_databases(standbys boolean DEFAULT true) RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_check_databases'
LANGUAGE C VOLATILE STRICT PARALLEL RESTRICTED;
COMMENT ON FUNCTION pgraft_check_databases(boolean) IS
    'look for missing locales and libraries now; pgraft.failover_status shows the result';

CREATE FUNCTION pgraft_free_disk_space() RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_free_disk_space'
LANGUAGE C VOLATILE STRICT PARALLEL RESTRICTED;
COMMENT ON FUNCTION pgraft_free_disk_space() IS 'free disk space in the data directory, in bytes';

CREATE FUNCTION pgraft_overridden_settings()
RETURNS TABLE (name text, configured text, used text, reason text, hint text)
AS 'MODULE_PATHNAME', 'pgraft_overridden_settings'
LANGUAGE C VOLATILE STRICT PARALLEL RESTRICTED ROWS 5;
COMMENT ON FUNCTION pgraft_overridden_settings() IS 'settings for which this server uses another value than configured';

CREATE VIEW pgraft.failover_status AS
SELECT s.name, s.role, s.state, s.since, s.timeline, s.lsn, s.lag_bytes, s.synchronous, s.priority, s.detail, s.hint,
       s.restart
  FROM pgraft_failover_status() s;
COMMENT ON VIEW pgraft.failover_status IS 'state of each PostgreSQL server; no rows if failover is turned off';
COMMENT ON COLUMN pgraft.failover_status.state IS
    'running, streaming, delayed, voting, starting, connecting, waiting, promoting, stopping, '
    'rewinding, copying, failed or unreachable';
COMMENT ON COLUMN pgraft.failover_status.since IS 'since when the server has this state';
COMMENT ON COLUMN pgraft.failover_status.detail IS 'explanation of the state; null if there is nothing to report';
COMMENT ON COLUMN pgraft.failover_status.hint IS 'what to do about it; null if there is nothing to do';
COMMENT ON COLUMN pgraft.failover_status.restart IS
    'pending if the server needs a restart; in a rolling restart: waiting, restarting or failed';

CREATE VIEW pgraft.failover_history AS
SELECT * FROM pgraft_failover_history();
COMMENT ON VIEW pgraft.failover_history IS 'the last 100 elections of a primary';

REVOKE ALL ON FUNCTION
    pgraft_switchover(text),
    pgraft_failover(text, boolean),
    pgraft_failover_pause(),
    pgraft_failover_resume(),
    pgraft_failover_disable(),
    pgraft_reinit(text),
    pgraft_primary(),
    pgraft_failover_status(),
    pgraft_failover_history(),
    pgraft_check_port(text, integer),
    pgraft_check_replication(),
    pgraft_check_databases(boolean),
    pgraft_overridden_settings(),
    pgraft_free_disk_space()
    FROM PUBLIC;
GRANT EXECUTE ON FUNCTION
    pgraft_primary(),
    pgraft_failover_status(),
    pgraft_failover_history(),
    pgraft_check_replication(),
    pgraft_overridden_settings(),
    pgraft_free_disk_space()
    TO pg_monitor;
GRANT SELECT ON pgraft.failover_status, pgraft.failover_history TO pg_monitor;

/* ---------- connection poolers ---------- */

CREATE FUNCTION pgraft_pooler_poll(
    name text,
    known_state text DEFAULT NULL,
    drained boolean DEFAULT false,
    version text DEFAULT NULL,
    paused boolean DEFAULT NULL,
    waiting_clients integer DEFAULT NULL)
RETURNS TABLE (state text, timeline bigint, lsn pg_lsn)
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
COMMENT ON FUNCTION pgraft_poolers() IS 'connection poolers whose agents are connected to this server';

CREATE VIEW pgraft.poolers AS
SELECT p.name, p.address, p.version, p.paused, p.waiting_clients, p.reported_at, p.pid
  FROM pgraft_poolers() p;
COMMENT ON VIEW pgraft.poolers IS 'connection poolers whose agents are connected to this server';

REVOKE ALL ON FUNCTION
    pgraft_pooler_poll(text, text, boolean, text, boolean, integer),
    pgraft_pooler_password(text),
    pgraft_poolers()
    FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_poolers() TO pg_monitor;
GRANT SELECT ON pgraft.poolers TO pg_monitor;
