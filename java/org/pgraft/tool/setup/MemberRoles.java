package org.pgraft.tool.setup;

import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import org.pgraft.credentials.Generation;
import org.pgraft.credentials.Roles;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.cli.Wait;
import org.pgraft.tool.sql.Endpoint;
import org.pgraft.tool.sql.Row;
import org.pgraft.tool.sql.Session;

/**
 * The roles of members and tokens, on the primary. One line in {@code pg_hba.conf} admits their group from any address,
 * so other machines need no change when a server joins. They are superusers: a member has all data anyway, and only
 * superusers can change such roles. All methods can be repeated.
 */
record MemberRoles(Session session) {
    static final String DEPENDENT_OBJECTS = "2BP01";
    static final String GROUP = Roles.MEMBERS;
    static final String ACCESS = "hostssl  replication,all  +" + GROUP + "  all  scram-sha-256";

    /** The password identifies the server, so no certificate is verified, whatever the user's files contain. */
    static final String SECURITY =
            "sslmode=require channel_binding=require gssencmode=disable sslrootcert=/nonexistent";

    private static final String ROLES =
            "FROM pg_roles r JOIN pg_auth_members m ON m.member = r.oid WHERE m.roleid = to_regrole($1) AND"
                    + " r.rolname ~ '^pgraft_(member|token)_'";

    /** Complete it with {@link Endpoint#at}. */
    static Endpoint login(String role, String password) {
        return Endpoint.parse(SECURITY)
                .with("dbname", "postgres")
                .with("user", role)
                .with("password", password);
    }

    /** A role with CREATEROLE could have created the group, to admit itself from anywhere. */
    void checkGroup() {
        if (session.is("SELECT NOT rolsuper FROM pg_roles WHERE rolname = $1", GROUP)) {
            throw ToolException.failed(
                    "there is already a role " + GROUP + ", which pgraft has not created", "Rename it, or drop it.");
        }
    }

    /** Lets the members log in with these credentials. */
    void admit(Generation generation) {
        create(generation.role(), generation.password(), "infinity");
    }

    /** The clock of the server determines the expiry. */
    Token createToken(Duration validity) {
        checkCommits();
        drop(names("SELECT rolname " + ROLES + " AND rolvaliduntil < now() - interval '30 days'"));
        final Token token = Token.create(now().plus(validity));
        create(token.role(), token.secret(), token.expiry().toString());
        return token;
    }

    Instant now() {
        return Instant.ofEpochSecond(Long.parseLong(session.text("SELECT extract(epoch FROM now())::bigint")));
    }

    /** The id and the expiry of each valid token. */
    List<Row> tokens() {
        return session.rows(
                "SELECT split_part(rolname, '_', 3) AS id, rolvaliduntil AS expires " + ROLES
                        + " AND starts_with(rolname, $2) AND rolcanlogin AND rolvaliduntil > now() ORDER BY 2",
                GROUP,
                Token.ROLE_PREFIX);
    }

    /** Drops roles of members and tokens, and ends their sessions. Returns their number. */
    int dropIf(Predicate<String> unwanted) {
        final List<String> roles =
                names("SELECT rolname " + ROLES).stream().filter(unwanted).toList();
        drop(roles);
        return roles.size();
    }

    /** Like {@link #dropIf}, and also ends the sessions on the standbys. */
    static int revoke(Machine machine, Predicate<String> unwanted) throws IOException, InterruptedException {
        final Primary primary = machine.primary();
        final int count = primary.ask(session -> new MemberRoles(session).dropIf(unwanted));

        final Endpoint login = machine.login();
        for (Row standby : primary.ask(
                session -> session.rows("SELECT name, pg_current_wal_flush_lsn() AS lsn FROM pgraft_members()"))) {
            try {
                Wait.until(
                        Duration.ofSeconds(10),
                        () -> standbyAt(primary, standby.text("name"), login)
                                .map(server -> endSessions(server, standby.text("lsn")))
                                .orElse(true));
            } catch (ToolException e) {
                Output.warn(standby.text("name") + " may still serve the old roles; restart it when it has caught up: "
                        + e.getMessage());
            }
        }
        return count;
    }

    /** Empty for the primary and a witness. During a rotation, a member can be unreachable for a moment. */
    private static Optional<Endpoint> standbyAt(Primary primary, String name, Endpoint login) {
        try (Session session = primary.connect()) {
            final Row server = session
                    .rows(
                            "SELECT host, port, role IN ('primary', 'witness') AS other FROM"
                                    + " pgraft_failover_status() WHERE name = $1 AND host IS NOT NULL",
                            name)
                    .stream()
                    .findAny()
                    .orElseThrow(() -> ToolException.unknown("it does not respond", null));
            return server.is("other")
                    ? Optional.empty()
                    : Optional.of(login.at(server.text("host"), (int) server.number("port")));
        }
    }

    private static boolean endSessions(Endpoint standby, String droppedAt) {
        try (Session session = Session.open(standby)) {
            if (session.unfenced().is("SELECT pg_last_wal_replay_lsn() < $1", droppedAt)) {
                throw ToolException.unknown("it has not replayed the change", null);
            }
            session.rows("""
    SELECT pg_terminate_backend(pid, 2000) FROM pg_stat_activity LEFT JOIN pg_roles r ON r.oid = usesysid
     WHERE usesysid IS NOT NULL
       AND (r.oid IS NULL OR rolname ~ '^pgraft_(member|token)_' AND NOT rolcanlogin)
    """);
            return true;
        }
    }

    void dropAll() {
        dropIf(role -> true);
        if (exists(GROUP)) {
            drop(List.of(GROUP));
        }
    }

    /** Returns an id that no node has had. The comment on the group records it, also after the node is removed. */
    int nextNodeId() {
        checkCommits();
        session.rows("BEGIN");
        session.rows("LOCK pg_shdescription IN EXCLUSIVE MODE");
        final String id = session.text("""
    SELECT 1 + greatest((SELECT max(node_id) FROM pgraft_members()),
        substring(shobj_description(to_regrole($1), 'pg_authid') FROM '[0-9]{1,6}$')::integer)
    """, GROUP);
        if (id == null) {
            throw ToolException.notAccepted("the primary does not know the members yet", "Repeat the command.");
        }
        session.command("COMMENT ON ROLE %I IS %L", GROUP, "members and tokens of pgraft; last node id: " + id);
        session.rows("COMMIT");
        return Integer.parseInt(id);
    }

    private void checkCommits() {
        if (session.is("""
    SELECT current_setting('pgraft.durability') = 'strict'
       AND (SELECT count(*) FROM pgraft_members() WHERE is_voter) > 1
       AND NOT EXISTS (SELECT FROM pg_stat_replication WHERE sync_state <> 'async')
    """)) {
            throw ToolException.failed(
                    "this command needs a commit, but pgraft.durability is strict, and no standby runs",
                    "Start a standby. If all are lost, set pgraft.durability to quorum on the primary, and"
                            + " restart it.");
        }
    }

    private void create(String role, String password, String expiry) {
        checkGroup();
        if (!exists(GROUP)) {
            session.command("CREATE ROLE %I SUPERUSER", GROUP);
        }
        // With the SCRAM secret, a reader of the log could pose as the cluster.
        for (String setting : List.of(
                "log_statement = none",
                "log_min_duration_statement = -1",
                "log_min_duration_sample = -1",
                "log_transaction_sample_rate = 0",
                "log_min_error_statement = panic",
                "pg_stat_statements.track_utility = off",
                "track_activities = off")) {
            session.rows("SET " + setting);
        }
        session.rows("BEGIN");
        if (!exists(role)) {
            session.command("CREATE ROLE %I IN ROLE %I", role, GROUP);
        } else if (!names("SELECT rolname " + ROLES).contains(role)) {
            throw ToolException.failed(
                    "the role " + role + " does not belong to " + GROUP, "Drop it, and repeat the command.");
        }
        session.command(
                "ALTER ROLE %I LOGIN SUPERUSER REPLICATION PASSWORD %L VALID UNTIL %L",
                role, session.scramSecret(password), expiry);
        session.rows("COMMIT");
    }

    private void drop(List<String> roles) {
        for (String role : roles) {
            session.command("ALTER ROLE %I NOLOGIN PASSWORD NULL", role);
            // Sessions would outlive the role.
            session.rows("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = $1", role);
            try {
                session.command("DROP ROLE IF EXISTS %I", role);
            } catch (ToolException e) {
                // Any user can grant something to the role.
                if (!DEPENDENT_OBJECTS.equals(e.sqlState())) {
                    throw e;
                }
                Output.warn("the role " + role + " is disabled, but not dropped: " + e.detail());
            }
        }
    }

    private boolean exists(String role) {
        return session.is("SELECT true FROM pg_roles WHERE rolname = $1", role);
    }

    private List<String> names(String query) {
        return session.rows(query, GROUP).stream()
                .map(row -> row.text("rolname"))
                .toList();
    }
}
