package org.pgraft.scenarios.failover;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.pgraft.harness.LocalFiles.LIBRARY;
import static org.pgraft.harness.LocalFiles.LOCALE;
import static org.pgraft.scenarios.MachinesFixture.assertContains;

import java.sql.SQLException;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.LocalFiles;
import org.pgraft.harness.Output;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestNode;
import org.pgraft.harness.Tool;
import org.pgraft.scenarios.ClusterTest;

/** Members that lack locales, libraries or files. At first, n1 is the primary, and only it has the locale. */
final class RequirementsTest extends ClusterTest {
    private static final String CREATE_SHOP = "CREATE DATABASE shop TEMPLATE template0 LOCALE '" + LOCALE + "'";
    private static final String NEEDS_LOCALE = "database \"shop\" needs the locale \"" + LOCALE + "\"";

    private FailoverCluster cluster;
    private TestNode n1;
    private TestNode n2;
    private TestNode n3;
    private Tool tool;

    @BeforeEach
    void startCluster() throws Exception {
        cluster = FailoverCluster.prepared(FailoverCluster.Data.SAME, Map.of());
        closeAfterTest(cluster.cluster());
        n1 = cluster.nodes().get(0);
        n2 = cluster.nodes().get(1);
        n3 = cluster.nodes().get(2);
        LocalFiles.installLocale(n1);
        cluster.form();
        cluster.makePrimary(n1);
        cluster.awaitRecordedQuorum();
        tool = Tool.through(n1);
    }

    @Test
    void when_standbys_lack_the_locale_of_a_database_then_only_one_that_gets_it_takes_over() throws Exception {
        n1.rows(CREATE_SHOP);

        assertContains(
                check("doctor"),
                "n2 (streaming): could not serve all databases: " + NEEDS_LOCALE,
                "Install the locale on n3");
        assertContains(
                tool.run("status").text(),
                NEEDS_LOCALE,
                "cannot survive the failure of a server: n2, n3 could not serve");
        assertRefused("It lacks the locale", "switchover", "n2");
        assertRefused("no standby can take over", "switchover");

        LocalFiles.installLocale(n3);
        cluster.stop(n3, "fast");
        cluster.start(n3);
        awaitNoDetail(n3);
        cluster.awaitRecordedQuorum();
        cluster.stop(n1, "fast");

        assertEquals(n3, cluster.successorOf(n1));
        n3.connectTo("shop").close();
    }

    @Test
    void when_standbys_lack_a_library_then_a_rolling_restart_waits_until_one_has_it() throws Exception {
        LocalFiles.installLibrary(n1);
        LocalFiles.installOldLibrary(n3);
        n1.rows(LocalFiles.CREATE_FUNCTION);
        // Nobody asks for this check.
        awaitDetail(n2, "needs the library \"" + LIBRARY + "\": there is no such file");
        awaitDetail(n3, "the function latin2_to_win1250 is missing");

        n1.rows("SELECT pgraft_restart()");
        awaitDetail(n1, "a standby that has the locales and libraries");
        LocalFiles.installLibrary(n3);

        assertEquals(n3, cluster.successorOf(n1));
    }

    @Test
    void when_the_primary_lacks_the_same_then_a_switchover_is_allowed() throws Exception {
        LocalFiles.installLibrary(n1);
        n1.rows("CREATE ROLE app");
        n1.rows("ALTER ROLE app SET session_preload_libraries = plpgsql, '" + LIBRARY + "'");
        n1.rows("CREATE COLLATION own (LOCALE = '" + LOCALE + "')");
        n1.rows("CREATE TABLE sorted (name text COLLATE own)");
        n1.rows("CREATE TEXT SEARCH DICTIONARY usual (TEMPLATE = simple, STOPWORDS = english)");
        n1.rows("CREATE TEXT SEARCH DICTIONARY lost (TEMPLATE = simple)");
        n1.rows("UPDATE pg_ts_dict SET dictinitoption = 'stopwords = ''lost''' WHERE dictname = 'lost'");

        String found = check("doctor");
        assertContains(found, "n1 (running): database \"postgres\" needs the text search file \"lost.stop\"");
        assertFalse(found.contains("english") || found.contains("plpgsql"), found);
        assertRefused(
                "It lacks the library \"" + LIBRARY + "\" and the locale \"" + LOCALE + "\",", "switchover", "n2");

        n1.rows("DROP TABLE sorted");
        LocalFiles.removeLibrary(n1);
        assertContains(check("switchover", "n2"), "n2 is the primary");
    }

    @Test
    void when_a_role_creates_what_standbys_lack_then_it_cannot_prevent_a_switchover() throws Exception {
        n1.rows("CREATE ROLE mallory LOGIN CREATEDB");
        n1.rows("CREATE ROLE team ROLE mallory");
        n1.rows("CREATE DATABASE notes OWNER mallory");
        try (Session session = n1.connectTo("notes")) {
            session.run("SET SESSION AUTHORIZATION mallory");
            session.run(CREATE_SHOP + " OWNER team");
            session.run("CREATE COLLATION own (LOCALE = '" + LOCALE + "')");
            session.run("CREATE TABLE sorted (name text COLLATE own)");
            session.run("CREATE EXTENSION tcn");
            session.run("ALTER DATABASE notes CONNECTION LIMIT 0");
            session.run("ALTER DATABASE notes SET local_preload_libraries = missing");
            session.run("ALTER DATABASE notes SET statement_timeout = 1");
            session.run("RESET SESSION AUTHORIZATION");
            // Only n1 has the library of the trusted extension.
            LocalFiles.installLibrary(n1);
            session.run(
                    "UPDATE pg_proc SET probin = '" + LIBRARY + "', prosrc = 'latin2_to_win1250' WHERE probin ~ 'tcn'");
        }

        assertContains(
                check("switchover", "n2"),
                NEEDS_LOCALE,
                "database \"notes\" needs the locale",
                "database \"notes\" needs the library",
                "n2 is the primary");
    }

    @Test
    void when_a_role_hides_that_it_has_created_a_database_then_it_cannot_prevent_a_switchover() throws Exception {
        n1.rows("CREATE ROLE mallory CREATEDB CREATEROLE");
        try (Session session = n1.connectTo("postgres")) {
            session.run("SET SESSION AUTHORIZATION mallory; CREATE ROLE helper CREATEDB CREATEROLE");
            session.run("SET SESSION AUTHORIZATION helper; CREATE ROLE keeper ROLE helper");
            session.run(CREATE_SHOP + " OWNER keeper");
            session.run("REVOKE keeper FROM helper; SET SESSION AUTHORIZATION mallory; DROP ROLE helper");
        }

        assertContains(check("switchover", "n2"), NEEDS_LOCALE, "n2 is the primary");
    }

    @Test
    void when_a_catalog_stays_locked_then_the_result_is_unknown_and_a_switchover_is_allowed() throws Exception {
        n1.rows("CREATE DATABASE notes");
        try (Session session = n1.connectTo("notes")) {
            session.run("BEGIN; LOCK pg_ts_dict");
            n1.rows("CREATE TABLE flushes_the_lock ()");
            Await.value(
                    "the doctor reports the database",
                    () -> check("doctor"),
                    text -> text.contains(
                            "n2 (streaming): could not check the locales and libraries of database \"notes\""));

            assertContains(tool.text("switchover", "n2"), "n2 is the primary");
        }
        awaitNoDetail(n2);
    }

    @Test
    void when_only_the_primary_preloads_a_used_library_then_a_standby_takes_over_after_it_does_too() throws Exception {
        restartWith(n2, "pgraft, auto_explain, $libdir/pg_stat_statements.so");
        cluster.makePrimary(n2);
        n2.rows("CREATE EXTENSION pg_stat_statements");

        assertContains(check("doctor"), "Add the library to shared_preload_libraries on n3");
        assertContains(tool.run("status").text(), "n1, n3 could not serve");
        assertRefused("It lacks \"pg_stat_statements\" in shared_preload_libraries, which", "switchover", "n3");

        restartWith(n3, "pg_stat_statements, pgraft");
        assertContains(check("switchover", "n3"), "n3 is the primary");
        n3.rows("TABLE pg_stat_statements");

        // A rolling restart that removes the library does not wait for a standby that has it.
        n3.set("shared_preload_libraries", "pgraft");
        n3.reload();
        awaitNoDetail(n1);
    }

    @Test
    void when_a_standby_cannot_be_asked_then_a_switchover_says_so_and_continues() throws Exception {
        n3.host()
                .run("sed", "-i", "1i host all all all reject", n3.data() + "/pg_hba.conf")
                .orFail("sed");
        n3.reload();
        Await.until("n3 refuses the login", () -> !n1.truth("SELECT pgraft_check_databases()"));

        assertContains(tool.text("switchover", "n2"), "it is unknown whether the standbys have", "n2 is the primary");
    }

    @Test
    @Tag("postgres17")
    void when_the_databases_are_checked_then_nothing_is_written_and_no_statement_fails() throws Exception {
        n1.rows("ALTER SYSTEM SET autovacuum = off");
        n1.reload();
        n1.rows("CREATE DATABASE notes");
        if (n1.number("SHOW server_version_num") >= 170000) {
            try (Session session = n1.connectTo("notes")) {
                session.run("CREATE FUNCTION greet() RETURNS event_trigger LANGUAGE plpgsql"
                        + " AS 'BEGIN RAISE ''fired''; END'");
                session.run("CREATE EVENT TRIGGER greet ON login EXECUTE FUNCTION greet()");
            }
        }
        String nextTransaction = "SELECT pg_snapshot_xmax(pg_current_snapshot())::text";
        String before = n1.text(nextTransaction);

        String status = check("status");
        assertFalse(status.contains("could not check"), status);
        assertEquals(0, n1.logged("fired") + n2.logged("fired"));
        assertEquals(before, n1.text(nextTransaction));
        // As in any session, the first read of a page can set hint bits. PostgreSQL also writes WAL by itself.
        Await.until("a check writes no WAL", () -> {
            String position = n1.text("SELECT pg_current_wal_insert_lsn()");
            return n1.truth("SELECT pgraft_check_databases()")
                    && n1.truth("SELECT pg_current_wal_insert_lsn() = ?::pg_lsn", position);
        });

        try (Session checker = n1.connect()) {
            long process = checker.number("SELECT pg_backend_pid()");
            CompletableFuture<SQLException> checks = CompletableFuture.supplyAsync(
                    () -> checker.failure("DO 'BEGIN LOOP PERFORM pgraft_check_databases(); END LOOP; END'"));
            for (int i = 0; i < 10; i++) {
                n1.rows("CREATE DATABASE copy TEMPLATE notes");
                n1.rows("DROP DATABASE copy");
            }
            assertFalse(checks.isDone());
            n1.rows("SELECT pg_terminate_backend(?::integer)", process);
            checks.get();
        }
        cluster.awaitReplay();
    }

    private void restartWith(TestNode standby, String libraries) throws Exception {
        standby.set("shared_preload_libraries", libraries);
        cluster.stop(standby, "fast");
        cluster.start(standby);
        cluster.awaitStreaming();
        cluster.awaitRecordedQuorum();
    }

    /** Runs the tool when all servers have a new result. On a busy machine, it would not wait long enough. */
    private String check(String... arguments) throws Exception {
        cluster.awaitReplay();
        Await.until("the servers have checked", () -> n1.truth("SELECT pgraft_check_databases()"));
        return tool.run(arguments).text();
    }

    private void assertRefused(String expected, String... arguments) {
        Output output = tool.run(arguments);
        assertNotEquals(0, output.status(), output::text);
        assertContains(output.text(), expected);
    }

    private String detail(TestNode node) throws Exception {
        return n1.text("SELECT coalesce(detail, '') FROM pgraft.failover_status WHERE name = ?", node.name());
    }

    private void awaitDetail(TestNode node, String part) throws InterruptedException {
        Await.value("the detail of " + node, Await.SLOW_DEADLINE, () -> detail(node), text -> text.contains(part));
    }

    private void awaitNoDetail(TestNode node) throws InterruptedException {
        Await.value("the detail of " + node, Await.SLOW_DEADLINE, () -> detail(node), String::isEmpty);
    }
}
