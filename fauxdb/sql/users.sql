/*
 * The users of FauxDB: the direct members of the role fauxdb_users. Setup runs this file after fauxdb.sql.
 *
 * FauxDB needs the SCRAM secret of a user to check a login. The secret alone is not enough to log in to PostgreSQL.
 */
BEGIN;
SET LOCAL search_path = pg_catalog;
SET LOCAL client_min_messages = warning;

DO $$
DECLARE
    granted regrole;
BEGIN
    IF to_regrole('fauxdb_users') IS NULL THEN
        CREATE ROLE fauxdb_users;
    END IF;
    -- Earlier versions changed to the roles that were granted to fauxdb. Each of them could become the others.
    FOR granted IN SELECT oid FROM pg_roles
                    WHERE rolcanlogin AND rolname <> 'fauxdb' AND pg_has_role('fauxdb', oid, 'MEMBER')
                      AND NOT (SELECT rolsuper FROM pg_roles WHERE rolname = 'fauxdb') LOOP
        EXECUTE format('GRANT fauxdb_users TO %s', granted);
    END LOOP;
    FOR granted IN SELECT roleid FROM pg_auth_members WHERE member = 'fauxdb'::regrole LOOP
        EXECUTE format('REVOKE %s FROM fauxdb', granted);
        RAISE WARNING 'revoked role % from fauxdb', granted;
    END LOOP;
    IF EXISTS (SELECT FROM pg_auth_members WHERE member = 'fauxdb'::regrole) THEN
        RAISE 'role "fauxdb" is a member of other roles' USING ERRCODE = 'invalid_grant_operation',
            HINT = 'Revoke them with REVOKE ... FROM fauxdb GRANTED BY ..., and run setup again.';
    END IF;
END
$$;

CREATE TABLE IF NOT EXISTS fauxdb.secrets (role text PRIMARY KEY, secret text NOT NULL);
COMMENT ON TABLE fauxdb.secrets IS 'copies of the secrets of users, where setup may not read pg_authid';

CREATE OR REPLACE FUNCTION fauxdb.password(role text) RETURNS text
LANGUAGE plpgsql STABLE STRICT SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
    PERFORM FROM pg_roles r JOIN pg_auth_members m ON m.member = r.oid AND m.roleid = to_regrole('fauxdb_users')
      WHERE r.rolname = $1::name AND r.rolname::text = $1 AND r.rolname NOT IN ('fauxdb', session_user, current_user)
        AND r.rolcanlogin AND NOT r.rolsuper AND NOT r.rolreplication AND coalesce(r.rolvaliduntil > now(), true)
        AND has_database_privilege(r.oid, current_database(), 'CONNECT');
    IF NOT FOUND THEN
        RETURN NULL;
    ELSIF has_table_privilege('pg_authid', 'SELECT') THEN
        RETURN (SELECT rolpassword FROM pg_authid WHERE rolname = $1::name AND rolpassword LIKE 'SCRAM-SHA-256$%');
    END IF;
    RETURN (SELECT s.secret FROM fauxdb.secrets s WHERE s.role = $1);
END
$$;
COMMENT ON FUNCTION fauxdb.password(text) IS 'SCRAM secret of a user of FauxDB who may log in; otherwise null';

CREATE OR REPLACE FUNCTION fauxdb.end_sessions(role text) RETURNS bigint
LANGUAGE sql STRICT SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
    SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity
     WHERE usename = role AND application_name = 'fauxdb' AND datname = current_database()
       AND pg_has_role(usesysid, 'USAGE') AND fauxdb.password(role) IS NULL
$$;
COMMENT ON FUNCTION fauxdb.end_sessions(text) IS 'terminate the sessions of FauxDB for a role that has lost its access';
REVOKE ALL ON FUNCTION fauxdb.password, fauxdb.end_sessions FROM PUBLIC;
GRANT EXECUTE ON FUNCTION fauxdb.password, fauxdb.end_sessions TO fauxdb;

CREATE OR REPLACE FUNCTION fauxdb.caller() RETURNS oid
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
    -- ANALYZE, autovacuum and REFRESH run code of a table's owner in the session of another role, often a superuser.
    -- PostgreSQL refuses this statement there. Otherwise it has no effect.
    UNLISTEN "fauxdb.caller";
    RETURN quote_ident(coalesce(nullif(current_setting('role'), 'none'), session_user))::regrole;
END
$$;
COMMENT ON FUNCTION fauxdb.caller() IS
    'the role of the session, also inside a function with SECURITY DEFINER; an error during the maintenance of a table';

CALL fauxdb.revoke_default_grants();
COMMIT;
