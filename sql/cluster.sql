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
    'internal: send the credentials in pgraft.credentials_dir to all members, and show which ones each member uses';

CREATE FUNCTION pgraft_replace_node(old_id integer, new_id integer, address text, port integer) RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_replace_node'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_replace_node(integer, integer, text, integer) IS 'replace a member by a new node';

CREATE FUNCTION pgraft_replace_node(old_name text, new_id integer, address text, port integer) RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_replace_node'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_replace_node(text, integer, text, integer) IS 'replace the named member by a new node';

CREATE FUNCTION pgraft_remove_node(node_id integer, force boolean DEFAULT false) RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_remove_node'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_remove_node(integer, boolean) IS
    'remove a member from the cluster; with force, also the primary';

CREATE FUNCTION pgraft_remove_node(name text, force boolean DEFAULT false) RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_remove_node'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_remove_node(text, boolean) IS 'remove the named member; with force, also the primary';

CREATE FUNCTION pgraft_transfer_leadership(node_id integer DEFAULT 0) RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_transfer_leadership'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_transfer_leadership(integer) IS 'transfer leadership to a member, or to any other if 0';

CREATE FUNCTION pgraft_transfer_leadership(name text) RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_transfer_leadership'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_transfer_leadership(text) IS 'transfer leadership to the named member';

CREATE FUNCTION pgraft_confirm_version(version text) RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_confirm_version'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_confirm_version(text) IS
    'raise the version of the cluster; older members cannot start afterwards; returns false if it is not lower';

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

REVOKE ALL ON FUNCTION
    pgraft_init(),
    pgraft_add_node(integer, text, integer),
    pgraft_add_learner(integer, text, integer),
    pgraft_send_credentials(),
    pgraft_replace_node(integer, integer, text, integer),
    pgraft_replace_node(text, integer, text, integer),
    pgraft_remove_node(integer, boolean),
    pgraft_remove_node(text, boolean),
    pgraft_transfer_leadership(integer),
    pgraft_transfer_leadership(text),
    pgraft_confirm_version(text),
    pgraft_snapshot(),
    pgraft_test(),
    pgraft_set_debug(boolean)
FROM PUBLIC;
