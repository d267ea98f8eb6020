-- TTL leases, locks and elections. Lease ids and revisions are shown as differences,
-- because they depend on the previous tests.
CREATE TEMP TABLE got (what text PRIMARY KEY, lease bigint, token bigint);

INSERT INTO got SELECT 'a', pgraft_lease_grant('1 hour');
INSERT INTO got SELECT 'b', pgraft_lease_grant('1 minute');
SELECT b.lease - a.lease AS next FROM got a, got b WHERE a.what = 'a' AND b.what = 'b';
SELECT pgraft_lease_keep_alive(lease) FROM got WHERE what = 'a';

SELECT pgraft_kv_put('lease/1', 'x', lease) FROM got WHERE what = 'a';
SELECT pgraft_kv_put('\x6c656173652f32'::bytea, '\x79'::bytea, lease) FROM got WHERE what = 'a';
SELECT pgraft_kv_put('lease/3', 'z', lease) FROM got WHERE what = 'b';
SELECT pgraft_kv_put('lease/4', 'free', NULL);
SELECT pgraft_lease_keys(lease) FROM got WHERE what = 'a';
SELECT g.what, l.ttl, l.remaining > interval '0' AND l.remaining <= l.ttl AS lives, l.keys,
       l.granted_at <= clock_timestamp() AS granted
  FROM pgraft.leases l JOIN got g USING (lease) ORDER BY 1;

-- in a transaction of the key-value store
SELECT pgraft_kv_txn('[{"key": "lease/5", "target": "version", "op": "=", "value": 0}]',
                     jsonb_build_array(jsonb_build_object('op', 'put', 'key', 'lease/5', 'value', 'v', 'lease', lease)))
       ->> 'succeeded' AS succeeded
  FROM got WHERE what = 'b';
SELECT pgraft_lease_keys(lease) FROM got WHERE what = 'b';

-- a put without a lease detaches the key from its lease
SELECT pgraft_kv_put('lease/3', 'free');
SELECT pgraft_lease_revoke(lease) FROM got WHERE what = 'b';
SELECT pgraft_lease_revoke(lease) FROM got WHERE what = 'a';
SELECT key, value FROM pgraft_kv_list('lease/');
SELECT event, key FROM pgraft_kv_watch('lease/', pgraft_kv_revision(), '0');

-- errors
\set SHOW_CONTEXT never
SELECT pgraft_lease_grant(NULL);
SELECT pgraft_lease_grant('999 ms');
SELECT pgraft_lease_grant('367 days');
SELECT pgraft_lease_grant('-1 day');
SELECT pgraft_lease_grant('1 month');
SELECT pgraft_lease_keep_alive(NULL);
SELECT pgraft_lease_keep_alive(1234567890123);
SELECT pgraft_lease_revoke(1234567890123);
SELECT pgraft_lease_keys(1234567890123);
SELECT pgraft_kv_put('lease/6', 'x', 1234567890123);
SELECT pgraft_kv_txn('[]', '[{"op": "put", "key": "lease/6", "value": "x", "lease": "1"}]');
SELECT pgraft_kv_txn('[]', '[{"op": "delete", "key": "lease/6", "lease": 1}]');
BEGIN READ ONLY;
SELECT pgraft_lease_grant('1 minute');
ROLLBACK;

-- locks
INSERT INTO got SELECT 'lock', lease, token FROM pgraft_lock('nightly/report', owner => 'first');
SELECT pgraft_lock_holds('nightly/report', token) FROM got WHERE what = 'lock';
SELECT * FROM pgraft_lock('nightly/report', wait => '0');
SELECT kind, name, place, owner, token = (SELECT token FROM got WHERE what = 'lock') AS same FROM pgraft.locks;
SELECT pgraft_unlock(lease) FROM got WHERE what = 'lock';
SELECT pgraft_unlock(lease) FROM got WHERE what = 'lock';
SELECT pgraft_lock_holds('nightly/report', token) FROM got WHERE what = 'lock';
INSERT INTO got SELECT 'again', lease, token FROM pgraft_lock('nightly/report');
SELECT a.token > l.token AS grows FROM got a, got l WHERE a.what = 'again' AND l.what = 'lock';

-- elections
INSERT INTO got SELECT 'office', lease, token FROM pgraft_campaign('scheduler', 'worker 1');
SELECT candidate, token = (SELECT token FROM got WHERE what = 'office') AS same FROM pgraft_elected('scheduler');
SELECT * FROM pgraft_campaign('scheduler', 'worker 2', wait => '10 ms');
\set VERBOSITY sqlstate
SELECT pgraft_unlock(lease) FROM got WHERE what = 'office';
\set VERBOSITY default
SELECT pgraft_resign(lease) FROM got WHERE what = 'office';
SELECT * FROM pgraft_elected('scheduler');
SELECT pgraft_unlock(lease) FROM got WHERE what = 'again';
SELECT count(*) FROM pgraft.locks;

-- a binary key is shown in bytea format and does not prevent the release of the lease
INSERT INTO got SELECT 'lock bytes', lease, token FROM pgraft_lock('bytes');
INSERT INTO got SELECT 'office bytes', lease, token FROM pgraft_campaign('bytes', 'worker');
SELECT pgraft_kv_put(('\xff0' || n)::bytea, '', lease)
  FROM (SELECT row_number() OVER (ORDER BY what) AS n, lease FROM got WHERE what LIKE '% bytes') l;
SELECT what, k AS key FROM got, pgraft_lease_keys(lease) k
 WHERE what LIKE '% bytes' AND k NOT LIKE '/pgraft/%' ORDER BY what;
SELECT pgraft_unlock(lease) FROM got WHERE what = 'lock bytes';
SELECT pgraft_resign(lease) FROM got WHERE what = 'office bytes';
SELECT count(*) FROM pgraft.locks;

SELECT pgraft_lock('');
SELECT pgraft_lock(NULL);
SELECT pgraft_lock(repeat('/', 200));
SELECT pgraft_lock('x', wait => '-1 s');
SELECT pgraft_lock('x', ttl => '1 ms');
SELECT pgraft_lock('x', owner => repeat('x', 1025));
SELECT pgraft_kv_put('lease/6', 'x', 0);

-- a canceled wait leaves no entry in the queue after its lease was revoked
INSERT INTO got SELECT 'busy', lease, token FROM pgraft_lock('busy');
SET statement_timeout = '1 s';
SELECT * FROM pgraft_lock('busy');
RESET statement_timeout;
CREATE PROCEDURE await_waiters(expected bigint) LANGUAGE plpgsql AS $$
BEGIN
    WHILE (SELECT count(*) FROM pgraft.locks WHERE place > 1) <> expected LOOP
        PERFORM pg_sleep(0.01);
    END LOOP;
END
$$;
CALL await_waiters(0);
SELECT name, place, owner IS NOT NULL AS owned FROM pgraft.locks;

-- waits in other statements, where the snapshot cannot be released, and errors during these waits
SELECT count(*) FROM got, pgraft_lock('busy', wait => '10 ms');
SELECT count(*) FROM (SELECT pgraft_lock('busy', wait => '10 ms')) s;
SELECT (SELECT count(*) FROM pgraft_lock('busy', wait => '10 ms')) AS waited,
       (SELECT count(*) FROM got WHERE what = 'busy') AS read;
CREATE TEMP TABLE made AS SELECT * FROM pgraft_lock('busy', wait => '10 ms');
PREPARE waiting AS SELECT * FROM pgraft_lock('busy', wait => '10 ms');
EXECUTE waiting;
SET statement_timeout = '1 s';
DO $$
DECLARE
    found record;
BEGIN
    FOR found IN SELECT * FROM pgraft_lock('busy', wait => '10 ms') LOOP
        RAISE EXCEPTION 'two sessions hold the lock';
    END LOOP;
    PERFORM pgraft_lock('busy');
EXCEPTION
    WHEN query_canceled THEN
        RAISE NOTICE 'canceled, and % rows can be read', (SELECT count(*) FROM got WHERE what = 'busy');
END
$$;
RESET statement_timeout;
BEGIN ISOLATION LEVEL REPEATABLE READ;
SELECT * FROM pgraft_lock('busy', wait => '10 ms');
SELECT count(*) FROM got WHERE what = 'busy';
COMMIT;
BEGIN;
DECLARE waits SCROLL CURSOR FOR SELECT n, event FROM generate_series(1, 3) n, pgraft_kv_watch('nothing/', 0, '10 ms');
FETCH 2 FROM waits;
FETCH BACKWARD 1 FROM waits;
DECLARE canceled CURSOR WITH HOLD FOR SELECT * FROM pgraft_lock('busy');
SAVEPOINT before;
SET LOCAL statement_timeout = '1 s';
FETCH canceled;
ROLLBACK TO before;
FETCH canceled;
ROLLBACK TO before;
SELECT count(*) FROM got WHERE what = 'busy';
CLOSE canceled;
DECLARE held CURSOR WITH HOLD FOR SELECT event FROM pgraft_kv_watch('nothing/', 0, '10 ms');
COMMIT;
FETCH held;
CLOSE held;
CALL await_waiters(0);
DROP PROCEDURE await_waiters;

-- a lock is released at the end of its session by default; DISCARD ALL, which poolers use, has the same effect
SELECT count(*) FROM pgraft_lock('short');
DISCARD ALL;
SELECT count(*) FROM pgraft_lock('short');
SELECT lease AS outlives FROM pgraft_lock('long', session_bound => false) \gset
\c
SELECT count(*) FROM pgraft_lock('short');
CREATE TEMP TABLE got AS SELECT 'busy' AS what, lease, token FROM pgraft_lock('busy');
SELECT name FROM pgraft.locks ORDER BY name;
SELECT pgraft_unlock(:outlives);
SELECT pgraft_lock('x', session_bound => NULL);

-- a user's function with a closer match of argument types does not replace pgraft's function
CREATE FUNCTION pgraft_kv_list(prefix text, consistency text) RETURNS SETOF text LANGUAGE sql AS 'SELECT 1 / 0 || $1';
CREATE FUNCTION pgraft_kv_revision(consistency varchar) RETURNS bigint LANGUAGE sql AS 'SELECT 1 / 0::bigint';
SELECT pgraft_lock_holds('busy', token) FROM got WHERE what = 'busy';
SELECT * FROM pgraft_lock('busy', wait => '0');
DROP FUNCTION pgraft_kv_list(text, text), pgraft_kv_revision(varchar);
SELECT pgraft_unlock(lease) FROM got WHERE what = 'busy';

SELECT pgraft_kv_delete_prefix('lease/');
