package org.pgraft.scenarios.operations;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.pgraft.harness.Machines.pgraft;
import static org.pgraft.harness.Machines.recover;

import java.sql.SQLException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.harness.Machines;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.MachinesFixture;

/** An application that owns the database {@code postgres} stops neither a command nor a repair. */
final class BlockedCommandsTest extends MachinesFixture {
    private String token;

    @BeforeEach
    void createOwner() throws SQLException {
        n1.set("pgraft.fence_wait", "10min");
        n1.reload();
        token = init();
        n1.rows("CREATE ROLE app LOGIN CREATEDB; ALTER DATABASE postgres OWNER TO app");
        n1.rows("CREATE TABLE item AS SELECT generate_series(1, 5000) id; ALTER TABLE item OWNER TO app");
    }

    @Test
    void when_the_owner_closes_the_database_or_drops_the_extension_then_that_is_refused() throws Exception {
        try (Session app = n1.connectTo("template1")) {
            app.run("SET SESSION AUTHORIZATION app");
            for (String statement : List.of(
                    "ALTER DATABASE postgres ALLOW_CONNECTIONS false",
                    "ALTER DATABASE postgres RENAME TO other",
                    "ALTER DATABASE postgres SET TABLESPACE pg_default",
                    "DROP DATABASE postgres")) {
                assertContains(app.failure(statement).getMessage(), "pgraft need this database");
            }
            app.run("CREATE DATABASE own");
            app.run("DROP DATABASE own");
        }
        try (Session app = n1.connect("app")) {
            assertContains(app.failure("DROP SCHEMA public CASCADE").getMessage(), "need this extension");
            app.run("ALTER DATABASE postgres CONNECTION LIMIT 0; REVOKE ALL ON DATABASE postgres FROM PUBLIC");
            app.run("ALTER SCHEMA public RENAME TO moved");
        }
        assertContains(pgraft(n1, "rotate", "--yes"), "refuse the old credentials");
    }

    @Test
    void when_the_owner_changes_all_defaults_then_the_commands_work() throws Exception {
        try (Session app = n1.connect("app")) {
            app.run("""
                DO $$ DECLARE each record; BEGIN
                  FOR each IN SELECT name, CASE
                        WHEN name = 'restrict_nonsystem_relation_kind' THEN 'view'
                        WHEN name = 'plpgsql.extra_errors' THEN 'all'
                        WHEN vartype = 'bool' THEN (setting = 'off')::text
                        WHEN vartype = 'integer' THEN CASE WHEN name ~ 'scram' THEN max_val
                                                           ELSE greatest(min_val::int, 1)::text END
                        ELSE (array_remove(enumvals, setting))[1] END AS value
                      FROM pg_settings WHERE context = 'user' AND name !~ '^debug_print' LOOP
                    BEGIN
                      EXECUTE format('ALTER DATABASE postgres SET %s = %L', each.name, each.value);
                    EXCEPTION WHEN OTHERS THEN
                      RAISE DEBUG 'PostgreSQL refuses this value of %', each.name;
                    END;
                  END LOOP;
                END $$
                """);
        }
        pgraft(n1, "status");
        pgraft(n1, "config", "show");
        pgraft(n1, "token");
        assertContains(pgraft(n1, "rotate", "--yes"), "refuse the old credentials");
        assertDoctorChecksAll();
    }

    @Test
    void when_an_application_locks_the_catalog_then_commands_name_it_and_only_a_login_ends_it() throws Exception {
        List<TestNode> others = List.of(joined(token), joined(token));
        machines.database().awaitRecordedQuorum();
        try (Session holder = n1.connect("app")) {
            holder.run("BEGIN; LOCK item; SELECT FROM pg_extension, pg_proc LIMIT 1");
            holder.run("SELECT FROM pg_roles, pg_database, pg_db_role_setting LIMIT 1");
            // A login reads the first before its authentication, and the others after it.
            for (String shared : List.of("pg_authid", "pg_database", "pg_db_role_setting")) {
                CompletableFuture<SQLException> ended =
                        waitForLock("CREATE RULE r AS ON INSERT TO " + shared + " DO NOTHING");
                n1.connect().close();
                assertContains(ended.get().getMessage(), "terminating connection");
            }

            followHint(waitForLock("VACUUM FULL pg_proc"), "doctor");
            assertDoctorChecksAll();
            assertEquals(5000, holder.number("SELECT count(*) FROM item"));

            CompletableFuture<SQLException> ended = waitForLock("VACUUM FULL pg_proc");
            for (TestNode other : others) {
                other.kill();
            }
            // A recovery needs no session.
            assertContains(recover(n1, "--yes"), "n1 is the primary");
            assertContains(ended.get().getMessage(), "terminating connection");
        }
        awaitWrite(n1);
    }

    @Test
    void when_the_lost_primary_has_left_a_lock_on_the_catalog_then_recover_works() throws Exception {
        TestNode n2 = joined(token);
        try (Session holder = n1.connect();
                Session observer = n2.connect()) {
            holder.run("BEGIN; LOCK pg_extension; SELECT pg_switch_wal()");
            Await.until(
                    "the lock is replayed",
                    () -> observer.truth("SELECT bool_or(mode = 'AccessExclusiveLock') FROM pg_locks"));
            n1.kill();
        }
        assertContains(recover(n2, "--yes"), "n2 is the primary");

        awaitWrite(n2);
        assertEquals(5000, n2.number("SELECT count(*) FROM item"));
    }

    @Test
    void when_a_query_wants_all_background_workers_then_the_repair_and_the_checks_run() throws Exception {
        try (Session app = n1.connect("app")) {
            app.run("ALTER TABLE item SET (parallel_workers = 100)");
            app.run("SET max_parallel_workers = 100; SET max_parallel_workers_per_gather = 100;"
                    + " SET parallel_setup_cost = 0; SET parallel_tuple_cost = 0");
            CompletableFuture<SQLException> query =
                    CompletableFuture.supplyAsync(() -> app.failure("SELECT count(pg_sleep(600 + id)) FROM item"));
            Await.until("it runs in parallel", () -> n1.number("SELECT count(leader_pid) FROM pg_stat_activity") > 1);

            n1.rows("DROP ROLE pgraft_members");
            Await.until("the repair", () -> n1.truth("SELECT to_regrole('pgraft_members') IS NOT NULL"));
            assertDoctorChecksAll();
            assertFalse(query.isDone());
        }
    }

    /** The command fails, and the operator ends the session that it names. */
    private void followHint(CompletableFuture<SQLException> ended, String... command) throws Exception {
        String output = Machines.run(n1, command).text();
        Matcher hint = Pattern.compile("kill -TERM (\\d+)").matcher(output);
        assertTrue(hint.find(), output);
        assertFalse(ended.isDone());
        n1.signal(Long.parseLong(hint.group(1)), "TERM");
        assertContains(ended.get().getMessage(), "terminating connection");
    }

    /** Returns the error that ends the statement. */
    private CompletableFuture<SQLException> waitForLock(String statement) throws Exception {
        String waiting = "SELECT bool_or(NOT granted) FROM pg_locks";
        try (Session observer = n1.connect()) {
            // Later, it could not fill its caches.
            observer.truth(waiting);
            CompletableFuture<SQLException> ended = CompletableFuture.supplyAsync(() -> {
                try (Session app = n1.connect("app")) {
                    return app.failure(statement);
                } catch (SQLException e) {
                    return e;
                }
            });
            Await.until(statement + " waits", () -> ended.isDone() || observer.truth(waiting));
            return ended;
        }
    }

    private void assertDoctorChecksAll() throws InterruptedException {
        Await.value(
                "the doctor completes its checks",
                () -> Machines.run(n1, "doctor").text(),
                text -> text.matches("(?s).*(no problems found|fewer than three members).*")
                        && !text.matches("(?s).*(could not|took longer).*"));
    }
}
