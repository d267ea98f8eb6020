--
-- Backup, verification and invalid arguments.
--
\set SHOW_CONTEXT never
-- next to PGDATA, like the engine's directory
SELECT current_setting('data_directory') || '.backup' AS file \gset
\set copy :file '.copy'

SELECT pgraft_kv_put('backup/a', '1'), pgraft_kv_put('backup/b', '2');
CREATE TEMP TABLE written AS SELECT * FROM pgraft_kv_backup(:'file');
SELECT file = :'file' AS file, cluster_id, node_id, term = pgraft_get_term() AS term, index > 0 AS index,
       revision = pgraft_kv_revision() AS revision, keys = (SELECT num_entries FROM pgraft_kv_get_stats()) AS keys,
       created_at BETWEEN now() - interval '1 minute' AND now() + interval '1 minute' AS created,
       bytes = (pg_stat_file(:'file')).size AS bytes, length(sha256)
  FROM written;
SELECT v.* = w.* AS same FROM pgraft_kv_backup_verify(:'file') v, written w;
-- the last 32 bytes are the SHA-256 digest of all bytes before them
SELECT encode(sha256(substr(content, 1, length(content) - 32)), 'hex') = sha256 AS content,
       encode(substr(content, length(content) - 31), 'hex') = sha256 AS trailer
  FROM (SELECT pg_read_binary_file(:'file') AS content) c, written;
SELECT keys > 0 AS keys FROM pgraft_kv_backup(:'copy', 'local');

-- errors; show only the SQLSTATE, because the messages contain paths
\set VERBOSITY sqlstate
SELECT pgraft_kv_backup(:'file');
SELECT pgraft_init(:'file');
SELECT pgraft_kv_backup('relative/path');
SELECT pgraft_kv_backup('');
SELECT pgraft_kv_backup('/' || repeat('x', 1023));
SELECT pgraft_kv_backup('/no/such/directory/at/all');
SELECT pgraft_kv_backup(current_setting('data_directory') || '/backup');
SELECT pgraft_kv_backup(current_setting('data_directory') || '/base/../backup');
SELECT pgraft_kv_backup(current_setting('data_directory') || '.pgraft/backup');
SELECT pgraft_kv_backup(:'file' || '.other', 'quick');
SELECT pgraft_kv_backup(NULL);
SELECT pgraft_kv_backup(:'file' || '.other', NULL);
SELECT pgraft_kv_backup_verify(NULL);
SELECT pgraft_init(NULL);
SELECT pgraft_kv_backup_verify(:'file' || '.missing');
SELECT pgraft_kv_backup_verify(current_setting('data_directory'));
SELECT pgraft_kv_backup_verify('/dev/zero');
SELECT pgraft_kv_backup_verify(current_setting('data_directory') || '/PG_VERSION');
\set VERBOSITY default
SELECT pgraft_kv_backup_verify('backup');

-- in addition to EXECUTE, callers need the right to access server files
CREATE ROLE pgraft_operator;
GRANT EXECUTE ON FUNCTION pgraft_kv_backup(text, text), pgraft_kv_backup_verify(text),
    pgraft_init(text) TO pgraft_operator;
SET ROLE pgraft_operator;
SELECT pgraft_kv_backup('/tmp/backup');
SELECT pgraft_kv_backup_verify('/tmp/backup');
SELECT pgraft_init('/tmp/backup');
RESET ROLE;
GRANT pg_read_server_files TO pgraft_operator;
SET ROLE pgraft_operator;
SELECT keys > 0 AS keys FROM pgraft_kv_backup_verify(:'file');
SELECT pgraft_kv_backup('/tmp/backup');
RESET ROLE;
DROP OWNED BY pgraft_operator;
DROP ROLE pgraft_operator;

SELECT pgraft_kv_delete_prefix('backup/');
DO $$
BEGIN
    EXECUTE (SELECT format('COPY (SELECT) TO PROGRAM %L', format('cat > /dev/null; rm %1$s %1$s.copy', file))
               FROM written);
END
$$;
