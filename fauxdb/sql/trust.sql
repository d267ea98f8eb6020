/*
 * Whose tables a user reads and writes. Setup runs this file after users.sql.
 *
 * A statement runs only code of roles that its user trusts.
 *
 * The owners of a table always count, also if it has no code now. They can add an index while a reader holds its lock,
 * and the planner evaluates the constant parts of its expression. Other roles can add only triggers and foreign keys,
 * which wait for writers. So these count only for a write, and only if they exist.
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
    'whether another role has the privileges of the role, of one that it trusts, of the administrator, or of fauxdb;'
    ' for the role null, true if all roles trust it';

/* ---------- owners ---------- */

CREATE OR REPLACE FUNCTION fauxdb.require_trust(collection regclass) RETURNS boolean
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    other pg_catalog.record;
BEGIN
    FOR other IN
        SELECT role, object
          FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace, LATERAL (
               VALUES (c.relowner, 'the table'), (n.nspowner, 'the schema')
               UNION ALL
               SELECT collowner, format('the collation %s', oid::regcollation) FROM pg_collation
                WHERE collname > 'fauxdb$' AND collname < 'fauxdb%' AND collnamespace = n.oid) r(role, object)
         WHERE c.oid = collection
    LOOP
        IF fauxdb.trusts(other.role) IS NOT TRUE THEN
            -- Trust of this user would give that role the other collections of the user.
            RAISE 'collection % could run code of role "%", who owns %',
                    collection, pg_get_userbyid(other.role), other.object
                USING ERRCODE = 'insufficient_privilege', HINT = format(
                    'Use a separate user that has access only to the collections of that role, and that trusts it.'
                    ' Ask an administrator to remove %s if you do not expect it.', other.object);
        END IF;
    END LOOP;
    IF NOT FOUND THEN
        RAISE 'collection was replaced or dropped by a concurrent transaction' USING ERRCODE = 'serialization_failure';
    END IF;
    RETURN true;
END
$$;
COMMENT ON FUNCTION fauxdb.require_trust IS 'raise an error unless the user trusts the owners of a table';

/* ---------- triggers and foreign keys ---------- */

CREATE OR REPLACE FUNCTION fauxdb.trigger_condition(trigger_id oid, target regclass) RETURNS text
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp
SET quote_all_identifiers = off SET standard_conforming_strings = on AS $$
DECLARE
    definition pg_catalog.text;
BEGIN
    definition := pg_get_triggerdef(trigger_id);
    RETURN substring(substr(definition, strpos(definition, target::text) + length(target::text)) FROM 'WHEN .*');
EXCEPTION WHEN internal_error THEN
    -- pg_get_triggerdef() waits for the lock of the table, which can then be gone.
    IF pg_table_is_visible(target) IS NULL THEN
        RAISE 'table was dropped by a concurrent transaction' USING ERRCODE = 'serialization_failure';
    END IF;
    RAISE;
END
$$;
COMMENT ON FUNCTION fauxdb.trigger_condition IS
    'the definition of a trigger from WHEN to its end, whatever the snapshot shows; null without such a clause';

CREATE OR REPLACE FUNCTION fauxdb.fingerprint(condition text) RETURNS text
LANGUAGE sql STABLE
RETURN encode(sha256(convert_to(condition, 'UTF8')), 'hex');
COMMENT ON FUNCTION fauxdb.fingerprint IS 'the hash with which the comment of a trigger of a unique index ends';

CREATE OR REPLACE FUNCTION fauxdb.is_standard_trigger(t pg_trigger, p pg_proc) RETURNS boolean
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    options pg_catalog.jsonb;
    expected pg_catalog.text;
BEGIN
    IF t.tgqual IS NOT NULL THEN
        -- Only the owner can write the comment.
        expected := CASE WHEN t.tgname <> 'discard_bson' THEN right(obj_description(t.oid, 'pg_trigger'), 64)
                         ELSE fauxdb.fingerprint('WHEN (((new.bson = old.bson) AND (new.doc <> old.doc)))'
                                                 ' EXECUTE FUNCTION fauxdb.discard_bson()') END;
        -- A condition that has been removed since the snapshot does not run.
        IF expected IS NULL OR fauxdb.fingerprint(fauxdb.trigger_condition(t.oid, t.tgrelid)) <> expected THEN
            RETURN false;
        END IF;
    END IF;
    IF starts_with(t.tgname, '$capped_') THEN
        -- Other limits, or swapped rows, would make an insert delete documents.
        options := substr(obj_description(t.tgrelid, 'pg_class'), 8)::jsonb -> 'options';
        IF (options -> 'capped' = 'true' AND coalesce(t.tgnewtable = 'added', true)
            AND coalesce(t.tgoldtable = 'removed', true)
            AND (t.tgname = '$capped_lock' OR string_to_array(encode(t.tgargs, 'escape'), E'\\000')
                 = ARRAY[options ->> 'size', coalesce(nullif(options ->> 'max', '0'), '9223372036854775807'), ''])
           ) IS NOT TRUE THEN
            RETURN false;
        END IF;
    END IF;
    -- The type is the sum of ROW 1, BEFORE 2, INSERT 4, DELETE 8, UPDATE 16 and TRUNCATE 32.
    RETURN (regexp_replace(t.tgname, '^[$]keys[$][0-9a-f]{8}', '$keys'),
            CASE WHEN p.pronamespace = 'fauxdb'::regnamespace THEN p.proname::text
                 WHEN p.proname = left(t.tgname, 14) THEN 'its own' ELSE '' END,
            t.tgtype, t.tgqual IS NOT NULL, t.tgattr::text)
        IN (('discard_bson', 'discard_bson', 19, true, '1'),
            ('$changes', 'record_change', 29, false, ''),
            ('$truncate', 'record_change', 32, false, ''),
            ('$keys', 'require_multikey', 21, true, ''),
            ('$keys', 'its own', 29, false, ''),
            ('$keys$truncate', 'its own', 32, false, ''),
            ('$capped_lock', 'lock_capped', 30, false, ''),
            ('$capped_insert', 'enforce_cap', 4, false, ''),
            ('$capped_delete', 'enforce_cap', 8, false, ''),
            ('$capped_update', 'enforce_cap', 16, false, ''),
            ('$capped_truncate', 'enforce_cap', 32, false, ''));
END
$$;
COMMENT ON FUNCTION fauxdb.is_standard_trigger IS 'whether a trigger with its function is as FauxDB creates it';

-- PostgreSQL does not record who has created a trigger, and the grant can be gone. But only the owner can choose
-- another mode than 'O', and CREATE OR REPLACE TRIGGER resets it. So such a mode confirms a trigger.
CREATE OR REPLACE FUNCTION fauxdb.require_trusted_trigger(t pg_trigger) RETURNS void
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    p pg_catalog.pg_proc;
    reserved boolean := t.tgname ~ '^(discard_bson$|[$](changes$|truncate$|capped_|keys[$]))';
    problem pg_catalog.text;
BEGIN
    SELECT * INTO p FROM pg_proc WHERE oid = t.tgfoid;
    IF fauxdb.trusts(p.proowner) IS NOT TRUE THEN
        problem := format('runs code of role "%s"', pg_get_userbyid(p.proowner));
    ELSIF t.tgenabled <> 'O' OR fauxdb.is_standard_trigger(t, p) THEN
        RETURN;
    ELSE
        problem := CASE WHEN reserved THEN 'is not as FauxDB creates it' ELSE 'is not confirmed by the owner' END;
    END IF;
    RAISE 'trigger % on % %', quote_ident(t.tgname), t.tgrelid::regclass, problem
        USING ERRCODE = 'insufficient_privilege', HINT = CASE
            WHEN strpos(t.tgrelid::regclass::text, '"$keys$') > 0 OR starts_with(t.tgname, '$keys$') AND EXISTS (
                 SELECT FROM pg_index WHERE indrelid = t.tgrelid
                                        AND strpos(indexrelid::regclass::text, substr(t.tgname, 6, 9)) > 0)
            THEN 'Drop the unique indexes of the collection, and create them again.'
            WHEN reserved
            THEN 'Stop all writes by SQL. Copy the documents to a new collection with the same options, indexes and'
                 ' grants. Compare the counts, and then rename it with dropTarget.'
            ELSE format('Run DROP TRIGGER %1$I ON %2$s. If you wrote this trigger, create it again from your own'
                        ' source, with a function that you own. Confirm it in the same transaction with'
                        ' ALTER TABLE %2$s ENABLE ALWAYS TRIGGER %1$I.', t.tgname, t.tgrelid::regclass) END;
END
$$;
COMMENT ON FUNCTION fauxdb.require_trusted_trigger IS
    'raise an error unless a trigger has a trusted function, and is either standard or confirmed';

CREATE OR REPLACE FUNCTION fauxdb.require_trusted_triggers(target regclass) RETURNS void
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    changed pg_catalog.oid[] := ARRAY[target];
    latest pg_catalog.oid[] := changed;
    reached pg_catalog.oid[];
    confirmed boolean;
    t pg_catalog.pg_trigger;
    other pg_catalog.record;
BEGIN
    -- A write also changes the children of a table, the tables whose foreign keys have an action, and the tables to
    -- which its triggers write. These can be hundreds, so each round examines equal owners and triggers only once.
    WHILE latest <> '{}' LOOP
        FOR other IN SELECT DISTINCT ON (relowner) oid, relowner FROM pg_class WHERE oid = ANY (latest) LOOP
            IF fauxdb.trusts(other.relowner) IS NOT TRUE THEN
                RAISE 'a write could run code of role "%", who owns the table %',
                        pg_get_userbyid(other.relowner), other.oid::regclass
                    USING ERRCODE = 'insufficient_privilege',
                          HINT = 'Ask an administrator to detach that table if you do not expect it.';
            END IF;
        END LOOP;
        confirmed := false;
        FOR t IN SELECT DISTINCT ON (tgname, tgfoid, tgtype, tgenabled, tgattr::text, tgqual::text,
                                     CASE WHEN tgnargs > 0 THEN tgrelid END) *
                   FROM pg_trigger WHERE tgrelid = ANY (latest) AND tgenabled <> 'D' AND NOT tgisinternal LOOP
            PERFORM fauxdb.require_trusted_trigger(t);
            confirmed := confirmed OR t.tgenabled = 'A';
        END LOOP;
        reached := ARRAY(SELECT inhrelid FROM pg_inherits WHERE inhparent = ANY (latest));
        FOR other IN SELECT conname, conrelid, confrelid, relowner,
                            confdeltype NOT IN ('a', 'r') OR confupdtype NOT IN ('a', 'r') AS acts
                       FROM pg_trigger g JOIN pg_constraint k ON k.oid = tgconstraint AND confrelid = tgrelid
                       JOIN pg_class r ON r.oid = conrelid
                      WHERE tgrelid = ANY (latest) AND tgenabled <> 'D' AND tgisinternal LOOP
            -- Even without an action, PostgreSQL plans a query on that table in the session of the writer.
            IF fauxdb.trusts(other.relowner) IS NOT TRUE THEN
                RAISE 'a foreign key to % could run code of role "%"',
                        other.confrelid::regclass, pg_get_userbyid(other.relowner)
                    USING ERRCODE = 'insufficient_privilege', HINT = format(
                        'Ask that role or an administrator to run ALTER TABLE %s DROP CONSTRAINT %I.',
                        other.conrelid::regclass, other.conname);
            ELSIF other.acts THEN
                reached := reached || other.conrelid;
            END IF;
        END LOOP;
        IF confirmed THEN
            -- No catalog shows where a function writes. This assumes the schemas and owners of it and of its table.
            FOR other IN SELECT DISTINCT relnamespace, relowner, pronamespace, proowner
                           FROM pg_trigger JOIN pg_class r ON r.oid = tgrelid JOIN pg_proc p ON p.oid = tgfoid
                          WHERE tgrelid = ANY (latest) AND tgenabled = 'A' AND NOT starts_with(proname, '$keys$')
                            AND pronamespace NOT IN ('pg_catalog'::regnamespace, 'fauxdb'::regnamespace) LOOP
                reached := reached || ARRAY(
                    SELECT oid FROM pg_class
                     WHERE relnamespace IN (other.relnamespace, other.pronamespace)
                       AND relowner IN (other.relowner, other.proowner) AND relkind IN ('r', 'p', 'v'));
            END LOOP;
        END IF;
        latest := ARRAY(SELECT unnest(reached) EXCEPT SELECT unnest(changed));
        changed := changed || latest;
    END LOOP;
    -- The check has no lock on these tables, and a new trigger on them does not repeat it.
    FOR other IN SELECT grantee, CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END AS role,
                        array_agg(DISTINCT relation::regclass::text) AS tables
                   FROM (SELECT oid, relacl FROM pg_class WHERE oid = ANY (changed[2:])
                         UNION ALL SELECT attrelid, attacl FROM pg_attribute
                                    WHERE attrelid = ANY (changed[2:])) a(relation, acl), aclexplode(acl)
                  WHERE privilege_type IN ('TRIGGER', 'REFERENCES') GROUP BY grantee LOOP
        IF fauxdb.trusts(other.grantee) IS NOT TRUE THEN
            -- The lock in the hint waits for a trigger that is not committed yet.
            RAISE 'a write to % can also change %, to which % can add code', target, other.tables[1], other.role
                USING ERRCODE = 'insufficient_privilege', HINT = format(
                    'A trigger or a foreign key could reach that table.'
                    ' Run BEGIN; LOCK TABLE %1$s; REVOKE TRIGGER, REFERENCES ON %1$s FROM %2$s; COMMIT.',
                    array_to_string(other.tables[:50], ', '), other.role);
        END IF;
    END LOOP;
END
$$;
COMMENT ON FUNCTION fauxdb.require_trusted_triggers IS
    'raise an error if a write to a table could run a trigger or a foreign key of a role that is not trusted';

CREATE OR REPLACE FUNCTION fauxdb.can_hide_triggers(target regclass) RETURNS boolean
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    -- A visible row with a younger xmax can have a new version.
    horizon int := age(pg_snapshot_xmin(pg_current_snapshot())::xid);
BEGIN
    -- A former grant counts, because REVOKE does not wait for CREATE TRIGGER. That of a column leaves only its xmin.
    RETURN NOT EXISTS (
        SELECT FROM pg_class c
         WHERE oid = target AND age(xmax) > horizon AND (NOT relhastriggers OR relacl IS NULL AND (
               SELECT bool_and(attacl IS NULL AND age(a.xmax) > horizon) AND count(DISTINCT a.xmin::text) = 1
                 FROM pg_attribute a WHERE attrelid = c.oid)));
END
$$;
COMMENT ON FUNCTION fauxdb.can_hide_triggers IS
    'whether a role other than the owner can have added a trigger to a table after the snapshot';

CREATE OR REPLACE FUNCTION fauxdb.require_writable(target regclass) RETURNS boolean
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
    -- The write takes this lock only later. It keeps new triggers away until the transaction ends.
    EXECUTE format('LOCK TABLE ONLY %s IN ROW EXCLUSIVE MODE', target);
    PERFORM fauxdb.require_trusted_triggers(target);
    IF current_setting('transaction_isolation') = 'read committed' THEN
        RETURN true;
    END IF;
    -- A trigger also fires if the snapshot does not show it. TriggerChecks.java lists the tables that it has compared.
    -- Any session can set that list, so it does not count in a function that runs as another role.
    IF target::oid::text = ANY (string_to_array(current_setting('fauxdb.compared', true), ' '))
       AND pg_get_userbyid(fauxdb.caller()) = current_user THEN
        RETURN true;
    ELSIF fauxdb.can_hide_triggers(target) THEN
        RAISE 'table % can have changed since the start of the transaction', target
            USING ERRCODE = 'serialization_failure', HINT =
                'Retry the transaction. If the error persists, drop the unique indexes and create them again.';
    END IF;
    RETURN true;
END
$$;
COMMENT ON FUNCTION fauxdb.require_writable IS
    'lock a table for a write, and raise an error unless the user trusts its triggers';

/* ---------- checks in statements ---------- */

DO $$
BEGIN
    IF to_regtype('fauxdb.trusted_table') IS NULL THEN
        CREATE DOMAIN fauxdb.trusted_table AS regclass CHECK (fauxdb.require_trust(VALUE));
    END IF;
    IF to_regtype('fauxdb.writable_table') IS NULL THEN
        CREATE DOMAIN fauxdb.writable_table AS regclass CHECK (fauxdb.require_writable(VALUE));
    END IF;
END
$$;
COMMENT ON DOMAIN fauxdb.trusted_table IS 'a table that passes fauxdb.require_trust(); Namespace.java explains its use';
COMMENT ON DOMAIN fauxdb.writable_table IS 'a table that passes fauxdb.require_writable()';

CALL fauxdb.revoke_default_grants();
COMMIT;
