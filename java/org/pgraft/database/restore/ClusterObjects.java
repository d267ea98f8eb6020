package org.pgraft.database.restore;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.pgraft.database.cutover.work.Job;
import org.pgraft.database.cutover.work.OwnServer;
import org.pgraft.database.cutover.work.Refusal;
import org.pgraft.shared.credentials.CredentialsDirectory;
import org.pgraft.shared.credentials.Generation;
import org.pgraft.shared.credentials.RoleScripts;
import org.pgraft.shared.credentials.Roles;

/**
 * The objects in the database that belong to the cluster, and must not go back in time: the roles of the members and
 * poolers, and the extension. Users can choose names, so only harmless ones become part of a statement.
 */
final class ClusterObjects {
    private static final Pattern USER = Pattern.compile("\\buser\\s*=\\s*'?([\\w.-]+)");

    private static final String POOLER_NAME = "^" + Roles.POOLER_PREFIX + "[A-Za-z0-9._-]+$";
    private static final String POOLERS = """
            SELECT rolname FROM pg_proc, aclexplode(proacl) JOIN pg_roles r ON r.oid = grantee
            WHERE proname = 'pgraft_pooler_poll' AND pronamespace = 'pg_catalog'::regnamespace
                AND rolname ~ '%s'
            """.formatted(POOLER_NAME);

    private static final String ATTRIBUTES = """
            SELECT format('%%sLOGIN %%sSUPERUSER %%sREPLICATION PASSWORD %%L VALID UNTIL %%L',
                CASE WHEN NOT rolcanlogin THEN 'NO' END, CASE WHEN NOT rolsuper THEN 'NO' END,
                CASE WHEN NOT rolreplication THEN 'NO' END, substring(rolpassword FROM '^[A-Za-z0-9$:+/=-]+$'),
                to_json(coalesce(rolvaliduntil, 'infinity')) #>> '{}')
            FROM pg_authid WHERE rolname = '%s'
            """;

    /** At the time of the target, a user can have had a role with this name. Its members must gain nothing. */
    private static final String CREATE = """
            DO $$ DECLARE other record; BEGIN
                IF to_regrole('"%1$s"') IS NULL THEN CREATE ROLE "%1$s"; END IF;
                FOR other IN SELECT member::regrole, grantor::regrole FROM pg_auth_members m
                        JOIN pg_roles r ON r.oid = roleid WHERE rolname = '%1$s' AND NOT rolsuper LOOP
                    EXECUTE format('REVOKE "%1$s" FROM %%s GRANTED BY %%s CASCADE', other.member, other.grantor);
                END LOOP;
            END $$
            """;

    /** Any user can grant something to a role, which then cannot be dropped. */
    private static final String RETIRE = """
            DO $$ DECLARE old regrole; BEGIN
                FOR old IN SELECT oid FROM pg_roles WHERE rolname ~ '^%s' AND rolname <> ALL ('{%s}') LOOP
                    EXECUTE format('ALTER ROLE %%s NOLOGIN PASSWORD NULL', old);
                    BEGIN
                        EXECUTE format('DROP ROLE %%s', old);
                    EXCEPTION WHEN dependent_objects_still_exist THEN NULL;
                    END;
                END LOOP;
            END $$
            """;

    private final Job job;

    /** The attributes of each role, by its name. */
    private final Map<String, String> roles = new TreeMap<>();

    /** The poolers of each database with the extension, by its name in hexadecimal. */
    private final Map<String, List<String>> databases = new TreeMap<>();

    /** These follow the creation of the roles. */
    private final List<String> statements = new ArrayList<>();

    ClusterObjects(Job job) {
        this.job = job;
    }

    /** Promotes the restored server to this timeline or a later one, and updates its objects. */
    void copyTo(RestoreServer recovery, long timeline) throws IOException, InterruptedException {
        readCredentials();
        try {
            readServer(recovery.release().control(recovery.folder()).systemId()
                    == job.state().systemId());
        } catch (IOException e) {
            databases.putIfAbsent(OwnServer.hex("postgres"), List.of());
            job.warning(
                    "could not read the present roles of poolers: " + e.getMessage(),
                    "If you have set up a pooler since the target, repeat pgraft pooler setup.");
        }

        final List<String> all = new ArrayList<>();
        roles.forEach((name, attributes) ->
                all.addAll(List.of(CREATE.formatted(name), "ALTER ROLE \"" + name + "\" " + attributes)));
        all.addAll(statements);
        recovery.execute(timeline, RestoreServer.TEMPLATE, all);

        for (Map.Entry<String, List<String>> database : databases.entrySet()) {
            try {
                recovery.execute(timeline, database.getKey(), extension(database.getValue()));
            } catch (Refusal e) {
                if (!e.getMessage().matches(".*: database \".*\" does not exist")) {
                    job.warning(
                            "could not create the extension pgraft: " + e.getMessage(), "Run CREATE EXTENSION pgraft.");
                }
            }
        }
    }

    private static List<String> extension(List<String> poolers) {
        final List<String> all = new ArrayList<>(List.of("CREATE EXTENSION IF NOT EXISTS pgraft SCHEMA public"));
        for (String role : poolers) {
            all.add("DO $$ BEGIN EXECUTE format('GRANT CONNECT ON DATABASE %I TO %I', current_database(), '" + role
                    + "'); END $$");
            all.add("GRANT EXECUTE ON FUNCTION " + Roles.POOLER_FUNCTIONS + " TO \"" + role + "\"");
            Roles.POOLER_SETTINGS.forEach(setting -> all.add("ALTER ROLE \"" + role + "\" SET " + setting));
        }
        return all;
    }

    private void readCredentials() throws IOException {
        final Optional<Path> directory = job.settings().credentialsDir();
        if (directory.isPresent()) {
            roles.put(Roles.MEMBERS, "SUPERUSER NOLOGIN");
            for (Generation generation :
                    new CredentialsDirectory(directory.get()).read().accepted()) {
                roles.put(
                        generation.role(),
                        "LOGIN SUPERUSER REPLICATION PASSWORD '" + generation.scramSecret()
                                + "' VALID UNTIL 'infinity'");
                statements.add("GRANT " + Roles.MEMBERS + " TO \"" + generation.role() + "\"");
            }
        }
        statements.add(RoleScripts.revoke(
                RoleScripts.RESERVED + " AND rolname <> ALL ('{" + String.join(",", roles.keySet()) + "}')"));
    }

    /** @param sameCluster if not, the poolers of the backup remain */
    private void readServer(boolean sameCluster) throws IOException, InterruptedException {
        if (!job.state().isCopy(job.own())) {
            throw new IOException("this server does not have the data of the cluster");
        }
        final OwnServer server = job.server().within(Restore.QUERY_MILLIS);
        if (job.settings().credentialsDir().isPresent()) {
            // It has the last node id.
            statements.addAll(
                    server.rows("SELECT format('COMMENT ON ROLE %I IS %L', rolname, substring(shobj_description(oid,"
                            + " 'pg_authid') FROM '^[ -~]*')) FROM pg_roles WHERE rolname = '"
                            + Roles.MEMBERS + "'"));
        } else {
            final Matcher user = USER.matcher(job.settings().failover().replicationOptions());
            readRole(server, user.find() ? user.group(1) : "postgres");
        }
        for (OwnServer database : server.databases()) {
            if (!database.rows("SELECT 1 FROM pg_extension WHERE extname = 'pgraft'")
                    .isEmpty()) {
                final List<String> poolers = database.rows(POOLERS);
                for (String pooler : poolers) {
                    readRole(server, pooler);
                }
                databases.put(database.database(), poolers);
            }
        }
        if (sameCluster) {
            // The mistake that the restore corrects can have removed the privileges of a pooler.
            final List<String> present =
                    server.rows("SELECT rolname FROM pg_roles WHERE rolname ~ '" + POOLER_NAME + "'");
            statements.add(RETIRE.formatted(Roles.POOLER_PREFIX, String.join(",", present)));
        }
    }

    private void readRole(OwnServer server, String name) throws IOException, InterruptedException {
        server.rows(ATTRIBUTES.formatted(name)).forEach(attributes -> roles.put(name, attributes));
    }
}
