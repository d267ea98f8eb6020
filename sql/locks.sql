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
COMMENT ON FUNCTION pgraft_queue_prefix(text, text) IS 'internal: prefix of the keys of a lock or an election';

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
    'internal: holder and waiters under a prefix; the holder has the lowest fencing token';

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
COMMENT ON FUNCTION pgraft_queue_leave(text, bigint) IS
    'internal: leave a queue; returns false if the lease had already ended';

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

REVOKE ALL ON FUNCTION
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
