/*
 * Whose tables a user reads and writes. Setup runs this file after users.sql.
 *
 * A table can run code as the role that uses it: policies, triggers, constraints and casts. So FauxDB uses a table only
 * if the user trusts each role that can add such code, or that can replace the table.
 *
 * Membership in the owner's role is no sign of trust, because a role can be granted without the member's consent.
 */
BEGIN;
SET LOCAL search_path = pg_catalog;
SET LOCAL client_min_messages = warning;

CREATE TABLE IF NOT EXISTS fauxdb.trusted_roles (role text, trusted text, PRIMARY KEY (role, trusted));
COMMENT ON TABLE fauxdb.trusted_roles IS 'the results of fauxdb.trust(); roles count by their names';

CREATE OR REPLACE FUNCTION fauxdb.require_role(role name) RETURNS name
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
    IF pg_has_role(fauxdb.caller(), $1, 'USAGE') IS NOT TRUE THEN
        RAISE 'permission denied to choose for role "%"', $1 USING ERRCODE = 'insufficient_privilege',
            HINT = 'Run this as that role, or as an administrator.';
    END IF;
    RETURN $1;
END
$$;
COMMENT ON FUNCTION fauxdb.require_role IS 'the role; an error unless the caller has its privileges';

CREATE OR REPLACE FUNCTION fauxdb.trust(trusted name, role name DEFAULT current_user) RETURNS void
LANGUAGE sql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
    INSERT INTO fauxdb.trusted_roles SELECT fauxdb.require_role($2), pg_get_userbyid(quote_ident($1)::regrole)
        ON CONFLICT DO NOTHING
$$;
COMMENT ON FUNCTION fauxdb.trust IS
    'let the commands of a role use the collections of the trusted role, which can then run any code as the first one';

CREATE OR REPLACE FUNCTION fauxdb.distrust(trusted name, role name DEFAULT current_user) RETURNS boolean
LANGUAGE sql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
    SELECT fauxdb.require_role($2);
    WITH removed AS (DELETE FROM fauxdb.trusted_roles t WHERE t.role = $2 AND t.trusted = $1 RETURNING 1)
    SELECT EXISTS (TABLE removed)
$$;
COMMENT ON FUNCTION fauxdb.distrust IS 'undo fauxdb.trust() within 2 seconds; false if there was nothing to undo';

CREATE OR REPLACE FUNCTION fauxdb.trusts(other oid, role name DEFAULT current_user) RETURNS boolean
LANGUAGE plpgsql STABLE SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
    IF other = 'pg_database_owner'::regrole THEN
        other := (SELECT datdba FROM pg_database WHERE datname = current_database());
    END IF;
    -- 0 is PUBLIC. Here, current_user is the administrator who has run setup.
    RETURN other <> 0 AND (pg_has_role(other, $2, 'USAGE') OR pg_has_role(other, current_user, 'USAGE')
        OR pg_has_role(other, 'fauxdb', 'USAGE')
        OR EXISTS (SELECT FROM fauxdb.trusted_roles t
                    WHERE t.role = $2::text COLLATE "default"
                      AND pg_has_role(other, to_regrole(quote_ident(t.trusted)), 'USAGE')));
END
$$;
COMMENT ON FUNCTION fauxdb.trusts IS
    'whether another role has the privileges of the role, of one that it trusts, of the administrator, or of fauxdb';

CREATE OR REPLACE FUNCTION fauxdb.require_trust(collection regclass) RETURNS boolean
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    other pg_catalog.record;
BEGIN
    -- A write also changes the key tables of unique indexes, and the owner of the schema can replace these.
    -- A foreign key can make a write fire the triggers of another table.
    FOR other IN
        WITH tables AS (
            SELECT c.oid, c.relacl FROM pg_class c WHERE c.oid = collection
            UNION ALL
            SELECT k.oid, k.relacl FROM pg_trigger t, pg_class c, pg_class k
             WHERE t.tgrelid = collection AND starts_with(t.tgname, '$keys$') AND c.oid = collection
               AND k.relname = t.tgname AND k.relnamespace = c.relnamespace)
        SELECT role, reason
          FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace, LATERAL (
               VALUES (c.relowner, 'owns the table'), (n.nspowner, 'owns the schema')
               UNION ALL
               SELECT collowner, format('owns the collation %s', oid::regcollation) FROM pg_collation
                WHERE collname > 'fauxdb$' AND collname < 'fauxdb%' AND collnamespace = n.oid
               UNION ALL
               SELECT grantee, format('has the privilege %s for %s', privilege_type, t.oid::regclass)
                 FROM tables t, LATERAL (SELECT t.relacl UNION ALL SELECT attacl FROM pg_attribute
                                          WHERE attrelid = t.oid) a(acl), aclexplode(acl)
                WHERE privilege_type IN ('TRIGGER', 'REFERENCES') AND grantee <> c.relowner) r(role, reason)
         WHERE c.oid = collection
    LOOP
        IF fauxdb.trusts(other.role) IS NOT TRUE THEN
            RAISE 'collection % could run code of %, who %', collection,
                    CASE other.role WHEN 0 THEN 'PUBLIC' ELSE format('role "%s"', pg_get_userbyid(other.role)) END,
                    other.reason
                USING ERRCODE = 'insufficient_privilege', HINT = concat_ws(' ',
                    CASE WHEN other.reason LIKE 'has%' THEN 'Revoke the privileges TRIGGER and REFERENCES.'
                         ELSE format('Ask an administrator to remove %s if you do not expect it.',
                                     substring(other.reason FROM '^owns (.*)')) END,
                    CASE WHEN other.role <> 0 THEN
                        format('To let that role act as %I instead, run SELECT fauxdb.trust(%L, %L).',
                               current_user, pg_get_userbyid(other.role), current_user) END);
        END IF;
    END LOOP;
    IF NOT FOUND THEN
        RAISE 'collection was replaced or dropped by a concurrent transaction' USING ERRCODE = 'serialization_failure';
    END IF;
    RETURN true;
END
$$;
COMMENT ON FUNCTION fauxdb.require_trust IS 'raise an error if a table could run code of a role that is not trusted';

DO $$
BEGIN
    IF to_regtype('fauxdb.trusted_table') IS NULL THEN
        CREATE DOMAIN fauxdb.trusted_table AS regclass CHECK (fauxdb.require_trust(VALUE));
    END IF;
END
$$;
COMMENT ON DOMAIN fauxdb.trusted_table IS 'a table that passes fauxdb.require_trust(); Namespace.java explains its use';

CALL fauxdb.revoke_default_grants();
COMMIT;
