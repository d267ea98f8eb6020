package org.pgraft.scenarios.failover;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.HostileRole;
import org.pgraft.harness.Output;
import org.pgraft.harness.PausedReceivers;
import org.pgraft.harness.PooledCluster;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestNode;
import org.pgraft.harness.TestPooler;
import org.pgraft.harness.Tool;
import org.pgraft.harness.WaitingCommit;
import org.pgraft.scenarios.ClusterTest;

/**
 * The connections and hooks that docs/developers/architecture/privileges.md lists. A {@link HostileRole} owns the
 * database that they use. After each test, nobody has run its code.
 */
@Tag("ci")
final class HostileRoleTest extends ClusterTest {
    private static final String PASSWORD = "hidden_word";

    @RegisterExtension
    static final PooledCluster CLUSTER = new PooledCluster(Map.of("pgraft.standby_timeout", "5s"));

    private FailoverCluster cluster;
    private HostileRole mallory;
    private List<String> calls;

    @BeforeEach
    void plant(FailoverCluster shared) throws Exception {
        cluster = shared;
        mallory = HostileRole.in(cluster);
        cluster.awaitReplay();
        calls = mallory.calls();
    }

    @AfterEach
    void assertNoCalls() {
        mallory.assertNoCallsSince(calls);
    }

    @Test
    void when_a_superuser_is_careless_then_the_hostile_code_runs() throws Exception {
        try (Session session = cluster.standbys().get(0).connect()) {
            session.run("SET log_min_messages = fatal; SET search_path = public, pg_catalog");
            session.run("SELECT now(), 1 + 1, 'a'::text FROM pg_am LIMIT 1");
        }
        for (String object : List.of("now", "+", "text", "pg_am")) {
            Await.until(
                    object + " is logged",
                    () -> mallory.calls().stream().anyMatch(line -> line.contains(": " + object + " as ")));
        }
        calls = mallory.calls();
    }

    @Test
    void when_an_operator_uses_the_tool_then_it_works(@TempDir Path directory) throws Exception {
        Tool tool = Tool.through(cluster.primary());
        assertEquals("[1,2,3]", tool.json(".members | map(.node_id)", "status"));
        assertFalse(tool.text("history").contains("\u001b"));
        assertEquals("true", tool.json(".changed", "pause"));
        assertEquals("true", tool.json(".changed", "resume"));
        // Options in the connection string do not remove those of the tool.
        new Tool("--dsn", tool.options().get(1) + " options='-c work_mem=8MB'").text("status");

        // Started by root, the tool continues as another user.
        Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString("rwxrwxrwx"));
        Path created = directory.resolve("x");
        String command = "x\n\\echo `touch " + created + "`";
        List<String> names = List.of(command, "host=missing dbname=x", "-\u001b[2J'\"\\\nreplaced|/\n");
        boolean icu =
                cluster.primary().truth("SELECT count(*) > 0 FROM pg_catalog.pg_collation WHERE collname = 'en-x-icu'");
        for (String name : names) {
            // With this version, the doctor reports the name.
            mallory.run(
                    "template1",
                    "CREATE DATABASE " + quoted(name) + " TEMPLATE template0 ENCODING UTF8"
                            + (icu ? " LOCALE_PROVIDER icu ICU_LOCALE 'en' COLLATION_VERSION '1'" : ""));
        }
        try (Session session = cluster.primary().connectTo("host%3Dmissing+dbname%3Dx")) {
            session.run("CREATE FUNCTION lost() RETURNS int LANGUAGE sql RETURN 1");
            session.run("UPDATE pg_proc SET probin = 'lost_library' WHERE proname = 'lost'");
        }
        cluster.awaitReplay();
        String findings = Await.value(
                "the doctor has time for all checks",
                () -> tool.run("doctor").text(),
                text -> !text.contains("took longer")
                        && !text.contains("could not check")
                        && text.contains("needs the library \"lost_library\"")
                        && icu == text.contains("another version of the collation"));
        assertFalse(Files.exists(created), "a name was run as a command");
        for (String forged : List.of("\u001b", "rm -r")) {
            assertFalse(findings.contains(forged), findings);
        }
        for (String name : names) {
            mallory.run("template1", "DROP DATABASE " + quoted(name));
        }
        Await.value("the reports have ended", () -> tool.run("doctor").text(), text -> !text.contains("\" needs "));
    }

    private static String quoted(String name) {
        return '"' + name.replace("\"", "\"\"") + '"';
    }

    /** The owner of a database can also replace its schema {@code public}, in which the extension was created. */
    @Test
    void when_a_pooler_is_set_up_in_a_hostile_database_then_it_works() throws Exception {
        mallory.run("template1", "CREATE DATABASE shop");
        mallory.plant("shop");
        mallory.changeSettings("shop");
        try (TestPooler pooler = TestPooler.prepared(cluster)) {
            // The sessions of the application are not those of pgraft.
            cluster.primary().rows("ALTER ROLE app SET search_path = pg_catalog");
            pooler.setUp("--database", "shop").orFail("setup");
            mallory.run(
                    "shop",
                    "ALTER SCHEMA public RENAME TO moved",
                    "CREATE SCHEMA public",
                    "GRANT USAGE ON SCHEMA public TO PUBLIC");
            mallory.plant("shop");
            pooler.start();
            // Before version 1.20, PgBouncer looks for the password in this database.
            pooler.connect("app", "secret", "shop").close();
        }
        try (Session session = cluster.primary().connectTo("shop")) {
            for (List<String> view : session.rows(
                    "SELECT oid::regclass FROM pg_class WHERE relkind = 'v' AND relowner = 10 AND oid >= 16384")) {
                session.run("SELECT * FROM " + view.get(0));
            }
            session.run("GRANT EXECUTE ON FUNCTION " + session.text("""
                SELECT string_agg(oid::regprocedure::text, ', ') FROM pg_proc WHERE prosecdef\
                """) + " TO " + HostileRole.NAME);
        }
        mallory.run(
                "shop",
                "SET search_path = pg_temp, moved",
                "CREATE TEMPORARY VIEW pg_authid AS SELECT WHERE public.trap('temporary view')",
                "CREATE DOMAIN pg_temp.text AS pg_catalog.text CHECK (public.trap('temporary type'))",
                "SELECT pgraft_unlock(lease), pgraft_lock_holds('a', token) FROM pgraft_lock('a')",
                "SELECT pgraft_elected('b'), pgraft_resign(lease) FROM pgraft_campaign('b', 'me')",
                "SELECT pgraft_pooler_password('app')");
    }

    @Test
    void when_members_connect_to_each_other_then_they_work_and_hide_their_password() throws Exception {
        try (Session session = cluster.awaitSession()) {
            // PostgreSQL does not require the attribute REPLICATION of a superuser.
            session.run("CREATE ROLE copier LOGIN SUPERUSER NOREPLICATION PASSWORD '" + PASSWORD + "'");
            session.run("CREATE TABLE item (number int)");
        }
        for (TestNode node : cluster.nodes()) {
            node.host()
                    .run("sed", "-i", "1i host all,replication copier all scram-sha-256", node.data() + "/pg_hba.conf")
                    .orFail("sed");
            node.reload();
        }
        cluster.awaitRecordedQuorum();
        TestNode old = cluster.primary();
        old.unset("pgraft.credentials_dir");
        old.set("pgraft.replication_options", "user=copier password=" + PASSWORD);
        PausedReceivers receivers = PausedReceivers.of(cluster);
        WaitingCommit.begin(old, "INSERT INTO item VALUES (1)");
        cluster.kill(old);
        receivers.end();
        TestNode primary = cluster.primary();

        cluster.start(old);
        cluster.awaitStreaming();
        assertTrue(old.logged("servers diverged at WAL location") > 0, "pg_rewind has run");
        CompletableFuture<Output> seen = CompletableFuture.supplyAsync(() -> old.host()
                .run(
                        "sh",
                        "-c",
                        "until grep -ahs 'user=.\\?copie[r]' /proc/[0-9]*/cmdline | grep -a pg_basebackup;"
                                + " do sleep 0.05; done"));
        primary.rows("SELECT pgraft_reinit(?)", old.name());
        assertTrue(seen.get().text().contains("--pgdata="), seen.get()::text);
        assertFalse(seen.get().text().contains(PASSWORD), seen.get()::text);
        Await.until(
                "the copy is in use",
                () -> old.logged("this server is a new copy of the primary") > 0
                        && old.truth(
                                "SELECT state = 'streaming' FROM pgraft_failover_status() WHERE name = ?", old.name()));
        primary.rows("SELECT pgraft_failover_pause(), pgraft_failover_resume(), pgraft_snapshot()");
        assertEquals(0, old.number("SELECT count(error) FROM pgraft_check_replication()"));
        assertEquals(0, old.logged(PASSWORD));
    }

    @Test
    void when_a_role_lacks_a_privilege_then_no_hook_acts_for_it() throws Exception {
        TestNode primary = cluster.primary();
        TestNode standby = cluster.standbys().get(0);
        String ended = "ending the previous connection";
        long before = primary.logged(ended);
        primary.rows("CREATE ROLE retired NOLOGIN REPLICATION");
        PausedReceivers receivers = PausedReceivers.of(List.of(standby));
        for (String role : List.of(HostileRole.NAME, "retired")) {
            String[] address = primary.host().clientAddress().split(":");
            String refusal = primary.host()
                    .run(
                            primary.host().binaries() + "/psql",
                            "-Xw",
                            "-h",
                            address[0],
                            "-p",
                            address[1],
                            "-U",
                            role,
                            "-d",
                            "dbname=template1 replication=database application_name=pgraft_" + standby.name(),
                            "-c",
                            "")
                    .text();
            assertTrue(refusal.matches("(?s).*(replication role|start WAL sender|not permitted to log in).*"), refusal);
        }
        assertEquals(before, primary.logged(ended));
        receivers.resume();

        for (String statement :
                List.of("ALTER SYSTEM SET pgraft.failover = off", "CREATE TABLESPACE space LOCATION '/missing'")) {
            assertEquals(
                    "42501",
                    assertThrows(SQLException.class, () -> mallory.run("template1", statement))
                            .getSQLState(),
                    statement);
        }
    }
}
