package org.pgraft.shared.credentials;

/**
 * The statements that create and revoke the roles of members and tokens. The program pgraft runs them, and the primary
 * runs {@link #REPAIR} by itself ({@code RoleRepair}). They wait for no lock that an ordinary role can take.
 *
 * <p>A dump can bring back any role, so the catalog does not decide which ones are current. The roles of the members
 * are those in {@link CredentialsDirectory#secrets}. The name of a token is a hash of a line in this file, and of the
 * OID of its role, which a dump does not restore. {@code native/failover/fence/login.c} applies the same rule to each
 * login.
 */
public final class RoleScripts {
    private static final String CATALOG_LOCKS = "LOCK pg_authid IN SHARE UPDATE EXCLUSIVE MODE;"
            + " LOCK pg_auth_members, pg_db_role_setting, pg_shdepend, pg_shdescription IN ROW EXCLUSIVE MODE";

    /**
     * Lets one transaction of pgraft at a time change roles. It conflicts with no other change of a role.
     *
     * <p>Some statements, such as CREATE TRIGGER, wait for a strong lock on a catalog before they check privileges. All
     * later requests would wait behind them, so their sessions are ended.
     */
    public static final String LOCK = """
    DO $lock$ BEGIN
        SET LOCAL lock_timeout = '200ms';
        FOR attempt IN 1..10 LOOP
            BEGIN
                %1$s;
                EXIT;
            EXCEPTION WHEN lock_not_available OR deadlock_detected THEN
                PERFORM pg_stat_clear_snapshot();
                PERFORM pg_terminate_backend(pid)
                   FROM pg_locks JOIN pg_stat_activity USING (pid) JOIN pg_roles r ON r.oid = usesysid
                  WHERE locktype = 'relation' AND database = 0 AND NOT granted AND NOT rolsuper
                    AND mode IN ('ShareLock', 'ShareRowExclusiveLock', 'ExclusiveLock', 'AccessExclusiveLock');
            END;
        END LOOP;
        SET LOCAL lock_timeout TO DEFAULT;
        %1$s;
    END $lock$""".formatted(CATALOG_LOCKS);

    /** A condition on {@code pg_roles}: the name is reserved for members and tokens. */
    public static final String RESERVED = "rolname ~ '^pgraft_(member|token)_[0-9a-f]{8}$'";

    /** The beginning of the name of a revoked role that cannot be dropped yet. */
    public static final String REVOKED_PREFIX = "pgraft_revoked_";

    private static final String LINES = """
            string_to_table(rtrim(pg_read_file(current_setting('pgraft.credentials_dir') || '/secrets'), chr(10)),
                chr(10)) line""";

    private static final String TOKEN = "'pgraft_token_' || lpad(to_hex(hashtext(line || ' ' || oid)), 8, '0')";

    /** A query for the name with which the role $1 is a token. */
    public static final String TOKEN_NAME =
            "SELECT " + TOKEN + " FROM pg_roles, " + LINES + " WHERE rolname = $1 LIMIT 1";

    /**
     * Any user can grant something to a role, also in a transaction that stays open. The role can then only be renamed,
     * which keeps a dump from enabling it again.
     */
    private static final String REVOKE = """
            FOR each IN SELECT oid, rolname FROM pg_roles WHERE %1$s LOOP
                PERFORM pg_terminate_backend(pid) FROM pg_stat_activity WHERE usesysid = each.oid;
                EXECUTE format('ALTER ROLE %%I NOLOGIN PASSWORD NULL', each.rolname);
                EXECUTE format('ALTER ROLE %%I RENAME TO %%I', each.rolname,
                    '%2$s' || left(gen_random_uuid()::text, 8));
                RAISE LOG 'pgraft revokes the role %%', each.rolname;
            END LOOP;
            SET LOCAL lock_timeout = '100ms';
            FOR each IN SELECT rolname FROM pg_roles r WHERE rolname ~ '^%2$s[0-9a-f]{8}$'
                    AND NOT EXISTS (SELECT FROM pg_shdepend WHERE refobjid = r.oid) LIMIT 50 LOOP
                BEGIN
                    EXECUTE format('DROP ROLE %%I', each.rolname);
                EXCEPTION WHEN dependent_objects_still_exist OR lock_not_available OR deadlock_detected THEN
                    RAISE DEBUG 'the next repair drops the role %%', each.rolname;
                END;
            END LOOP;
            SET LOCAL lock_timeout TO DEFAULT;
            """;

    /** A role that is no superuser can be that of a user with CREATEROLE, whose members must gain nothing. */
    private static final String OBSOLETE = """
            rolname = '%s' AND NOT rolsuper OR %s
                AND NOT (rolsuper AND EXISTS (SELECT FROM %s WHERE rolname IN (split_part(line, ' ', 1), %s)))
            """.formatted(Roles.MEMBERS, RESERVED, LINES, TOKEN);

    /** With the SCRAM secret, a reader of the log or the statistics could pose as the cluster. */
    private static final String HIDE_STATEMENTS = """
            SET LOCAL log_error_verbosity = terse;
            SET LOCAL log_min_error_statement = panic;
            SET LOCAL pg_stat_statements.track_utility = off;
            """;

    private static final String CREATE = """
            IF NOT EXISTS (SELECT FROM pg_roles WHERE rolname = '%1$s' AND rolsuper) THEN
                CREATE ROLE %1$s SUPERUSER;
            END IF;
            FOR each IN SELECT name, secret, rolsuper
                    FROM %2$s, split_part(line, ' ', 2) secret, split_part(line, ' ', 1) name
                    LEFT JOIN pg_authid ON rolname = name
                    WHERE (rolcanlogin AND rolreplication AND rolpassword = secret
                        AND rolvaliduntil = 'infinity') IS NOT TRUE LOOP
                EXECUTE format('%%s ROLE %%I LOGIN SUPERUSER REPLICATION PASSWORD %%L VALID UNTIL ''infinity''',
                    CASE WHEN each.rolsuper THEN 'ALTER' ELSE 'CREATE' END, each.name, each.secret);
                RAISE LOG 'pgraft sets up the role %% for the members', each.name;
            END LOOP;
            FOR each IN SELECT rolname FROM pg_roles r WHERE %3$s AND rolsuper AND NOT EXISTS (
                    SELECT FROM pg_auth_members WHERE member = r.oid AND roleid = to_regrole('%1$s')) LOOP
                EXECUTE format('GRANT %1$s TO %%I', each.rolname);
            END LOOP;
            """.formatted(Roles.MEMBERS, LINES, RESERVED);

    /** Makes the roles match the credentials of the server. If they do, it writes nothing. */
    public static final String REPAIR = block(REVOKE.formatted(OBSOLETE, REVOKED_PREFIX) + CREATE);

    private RoleScripts() {}

    /** Revokes the roles that meet a condition on {@code pg_roles}, and ends their sessions. */
    public static String revoke(String condition) {
        return block(REVOKE.formatted(condition, REVOKED_PREFIX));
    }

    private static String block(String statements) {
        return "DO $$ DECLARE each record; BEGIN " + HIDE_STATEMENTS + LOCK + "; " + statements + " END $$";
    }
}
