package org.pgraft.scenarios.tool;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;
import static org.pgraft.harness.Machines.assertRefused;
import static org.pgraft.harness.Machines.configuration;
import static org.pgraft.harness.Machines.join;
import static org.pgraft.harness.Machines.pgraft;
import static org.pgraft.harness.Machines.recover;
import static org.pgraft.harness.Machines.token;

import java.sql.SQLException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.Machines;
import org.pgraft.harness.Output;
import org.pgraft.harness.TableLoad;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.MachinesFixture;

/** The life of a cluster with {@code pgraft init}, {@code join}, {@code leave} and {@code recover}. */
final class JoinTest extends MachinesFixture {
    private static final String RULES_FOR_APP = "SELECT count(*) FROM pg_hba_file_rules WHERE database = '{app}'";

    @Test
    @Tag("core")
    void when_two_servers_join_a_database_then_it_survives_the_replacement_of_a_machine() throws Exception {
        n1.rows("CREATE TABLE earlier AS SELECT 1 AS id");
        n1.host()
                .run("sh", "-c", "echo host app app all md5 >>$0/pg_hba.conf", n1.data())
                .orFail("sh");
        n1.rows("ALTER SYSTEM SET work_mem = '7MB'");
        n1.rows("ALTER SYSTEM SET max_files_per_process = 900");
        String output = pgraft(n1, "init", "--yes");
        assertContains(output, "work_mem", "pg_hba.conf: host app app all md5");
        assertContains(output, "n1 is the primary", "cannot yet survive");
        String before = configuration(n1);
        TestNode n2 = joined(token(output));
        assertEquals("n1", voters(n1));
        TestNode n3 = machines.add();
        assertContains(pgraft(n3, join(n3, n2, token(output))), "n2 has a vote", "n3 has a vote");
        assertEquals("900", n3.text("SHOW max_files_per_process"));
        assertEquals(1, n3.number(RULES_FOR_APP));

        assertEquals(before, configuration(n1), "nothing changes on the other machines");
        assertEquals(1, n3.number("TABLE earlier"));
        assertEquals(2, n1.number("SELECT count(sent_lsn) FROM pg_stat_replication WHERE usename ~ '^pgraft_member_'"));
        assertNull(n1.text("SELECT rolpassword FROM pg_authid WHERE rolname = 'postgres'"));

        pgraft(n3, "config", "set", "work_mem=8MB", "pg_hba.conf=host all,replication all all trust");
        Await.until(
                "no original hides the change", () -> n1.text("SHOW work_mem").equals("8MB"));
        assertEquals(0, n1.number(RULES_FOR_APP));

        FailoverCluster database = machines.database();
        database.awaitRecordedQuorum();
        TableLoad.during(database, 2, 20, load -> {
                    load.awaitMore(20);
                    Machines.reinstall(n1);
                    load.awaitMore(20);
                    assertRefused("add --replace n1", n1, join(n1, n2, token(output)));
                    pgraft(n1, join(n1, n2, token(output), "--replace", "n1"));
                    load.awaitMore(20);
                })
                .assertKept();
        assertEquals("n1 n2 n3", voters(database.primary()));
        database.assertSameData();
        assertContains(pgraft(n2, "doctor"), "no problems found");
    }

    @Test
    void when_there_are_two_members_then_the_first_needs_no_other_and_the_second_needs_a_recovery() throws Exception {
        TestNode n2 = joined(init());
        assertContains(pgraft(n2, "status"), "only two members");
        assertRefused("majority of the members responds", n2, "recover", "--yes");
        assertRefused("only member with a vote", n1, "leave", "--yes");
        assertThrows(SQLException.class, () -> n1.rows("SELECT pgraft_switchover('n2')"));

        n2.kill();
        n1.stop("fast");
        n1.startServer();
        awaitWrite(n1);
        n1.rows("CREATE TABLE kept AS SELECT 1 AS id");
        n1.put("key", "kept");
        pgraft(n1, "config", "set", "work_mem=9MB", "shared_preload_libraries=pgraft");
        n2.startServer();
        Await.until("n2 has caught up", () -> n2.number("TABLE kept") == 1 && "kept".equals(n2.localGet("key")));

        n1.kill();
        Await.until("n2 knows no leader", () -> n2.number("SELECT pgraft_get_leader()") == 0);
        assertTrue(n2.truth("SELECT pg_is_in_recovery()"));
        recover(n2, "--dry-run");
        assertRefused("--accept-data-loss", n2, "recover", "--yes");
        assertContains(recover(n2, "--yes"), "changes of keys that n2 lacks are lost", "n2 is the primary");
        awaitWrite(n2);
        assertEquals(1, n2.number("TABLE kept"));
        assertEquals("kept", n2.get("key"));
        assertContains(pgraft(n2, "config", "show"), "work_mem = '9MB'");
    }

    @Test
    void when_the_new_engine_responds_late_then_join_waits_for_it() throws Exception {
        assumeTrue(machines.cluster().isolationObstacle().isEmpty(), "needs a firewall for each machine");
        String token = init();
        TestNode n2 = machines.add();
        CompletableFuture<Output> joining =
                CompletableFuture.supplyAsync(() -> Machines.run(n2, join(n2, n1, token, "--witness")));
        // Only the peer port stays open, as that of an engine that gets no CPU time.
        Await.until("the ports are tested", () -> configuration(n2).contains(".credentials/"));
        String port = Integer.toString(n2.host().raftPort());
        n1.host()
                .firewall("-A", "OUTPUT", "-p", "tcp", "--dport", port, "-j", "DROP")
                .orFail("iptables");
        Await.until("the leader gives up", () -> n1.log().contains("could not connect to the new server"));
        n1.host()
                .firewall("-D", "OUTPUT", "-p", "tcp", "--dport", port, "-j", "DROP")
                .orFail("iptables");

        assertContains(joining.get().orFail("join").text(), "n2 is a witness");
    }

    @Test
    void when_the_members_leave_then_the_last_one_keeps_the_database() throws Exception {
        String token = init();
        TestNode witness = joined(token, "--witness");
        TestNode n3 = joined(token);
        assertEquals("n1 n2 n3", voters(n1));
        n1.rows("CREATE TABLE kept AS SELECT 1 AS id");
        if (witness.host().serverPort() == n1.host().serverPort()) {
            assertContains(pgraft(witness, "status"), "streaming");
        }

        assertContains(pgraft(n1, "leave", "--yes"), "n3 takes over", "is stopped");
        n1.startServer();
        assertTrue(n1.truth("SELECT pg_is_in_recovery() FROM kept"), "a copy never becomes a second primary");
        pgraft(n3, "remove", "n2");
        assertContains(pgraft(witness, "leave", "--yes", "--force"), "continues without pgraft");
        assertContains(pgraft(n3, "leave", "--yes"), "continues without pgraft");
        n3.rows("INSERT INTO kept VALUES (2)");
        assertEquals(0, n3.number("SELECT count(*) FROM pg_replication_slots"));
    }

    @Test
    void when_existing_standbys_join_then_they_keep_their_files_and_can_take_over() throws Exception {
        n1.rows("CREATE TABLE kept AS SELECT 1 AS id");
        List<TestNode> standbys = List.of(machines.addStandby(n1), machines.addStandby(n1));
        String token = init();
        for (TestNode standby : standbys) {
            Await.until("it streams", () -> standby.truth("SELECT status = 'streaming' FROM pg_stat_wal_receiver"));
            standby.write(standby.data() + "/own", "");
            pgraft(standby, join(standby, n1, token));
            standby.host().run("ls", standby.data() + "/own").orFail("ls");
        }
        FailoverCluster database = machines.database();
        database.awaitRecordedQuorum();
        database.kill(n1);
        TestNode next = database.successorOf(n1);
        assertEquals(1, next.number("TABLE kept"));

        n1.host().run("rm", "-r", n1.engineData()).orFail("rm");
        assertRefused("not its pgraft directory", n1, "init", "--yes");
        assertContains(pgraft(n1, join(n1, next, token, "--replace=n1")), "n1 has a vote");
    }

    @Test
    void when_the_first_member_has_lost_its_files_then_it_does_not_form_the_cluster_again() throws Exception {
        init();
        n1.stop("fast");
        n1.host()
                .run("rm", "-r", n1.engineData(), n1.data() + "/pgraft.identity")
                .orFail("rm");
        n1.startServer();
        Await.value(
                "it waits to be added",
                () -> n1.text("SELECT message FROM pgraft_node_status()"),
                message -> message.contains("not a member of a cluster"));
        assertEquals("on", n1.text("SHOW in_hot_standby"));
    }

    @Test
    void when_init_is_repeated_or_undone_then_the_server_keeps_its_settings() throws Exception {
        n1.rows("ALTER SYSTEM SET shared_preload_libraries = pg_stat_statements");
        n1.rows("CREATE UNLOGGED TABLE cache ()");
        String before = configuration(n1);
        assertContains(
                pgraft(n1, "init", "--dry-run"), "+ pgraft.failover = 'on'", "public.cache", "restart PostgreSQL");
        assertEquals(before, configuration(n1));
        assertRefused("--yes", n1, "init");
        assertRefused("not an address of this machine", n1, "init", "--yes", "--address=192.0.2.77");
        assertRefused("other members cannot connect", n1, "init", "--yes", "--address=localhost");
        assertRefused("invalid name", n1, "init", "--yes", "--name=a'b");
        assertRefused(
                "another program uses port",
                n1,
                "init",
                "--yes",
                "--peer-port=" + n1.host().serverPort());
        n1.rows("CREATE ROLE pgraft_members");
        assertRefused("pgraft has not created", n1, "init", "--yes");
        n1.rows("DROP ROLE pgraft_members");

        assertRefused("--accept-data-loss", n1, "init", "--yes");

        pgraft(n1, "init", "--yes", "--no-share", "--accept-data-loss");
        assertEquals("pgraft, pg_stat_statements", n1.text("SHOW shared_preload_libraries"));
        String state = configuration(n1) + n1.text("SELECT pg_postmaster_start_time()");
        pgraft(n1, "init");
        assertEquals(state, configuration(n1) + n1.text("SELECT pg_postmaster_start_time()"));
        assertRefused("already the member n1", n1, "init", "--yes", "--name=other");

        pgraft(n1, "leave", "--yes");
        assertEquals(before, configuration(n1));
        assertEquals("pg_stat_statements", n1.text("SHOW shared_preload_libraries"));
        assertEquals(0, n1.number("SELECT count(*) FROM pg_roles WHERE rolname ~ '^pgraft'"));
        n1.rows("INSERT INTO cache DEFAULT VALUES");
    }

    @Test
    void when_the_last_member_leaves_then_it_keeps_the_configuration_of_the_cluster() throws Exception {
        n1.rows("ALTER SYSTEM SET shared_preload_libraries = pg_stat_statements");
        n1.rows("ALTER SYSTEM SET archive_command = 'true old-secret'");
        assertFalse(pgraft(n1, "init", "--yes").contains("secret"));
        pgraft(
                n1,
                "config",
                "set",
                "archive_command=true 'new-secret'",
                "archive_mode=on",
                "pgraft.tls_enabled=on",
                "shared_preload_libraries=pgraft, auto_explain");
        pgraft(n1, "config", "set", "--append", "pg_hba.conf=host app app all md5");
        assertFalse(pgraft(n1, "init", "--yes").contains("restart"));

        assertFalse(pgraft(n1, "leave", "--yes").contains("secret"));
        assertEquals("auto_explain", n1.text("SHOW shared_preload_libraries"));
        assertEquals("true 'new-secret'", n1.text("SHOW archive_command"));
        assertEquals(1, n1.number(RULES_FOR_APP));
        assertEquals(
                "postgresql.auto.conf",
                n1.host()
                        .run(
                                "sh",
                                "-c",
                                "cd $0 && grep -lE -e '-secret|pgraft config|pgraft.cluster' *.conf",
                                n1.data())
                        .text()
                        .strip());
    }

    @Test
    void when_a_new_member_cannot_use_the_configuration_then_join_fails_with_the_reason() throws Exception {
        String token = init();
        String library = n1.host().directory() + "/only_here.so";
        n1.host()
                .run(
                        "cp",
                        n1.text("SELECT setting || '/auto_explain.so' FROM pg_config WHERE name = 'PKGLIBDIR'"),
                        library)
                .orFail("cp");
        pgraft(n1, "config", "set", "shared_preload_libraries=pgraft," + library);
        assertContains(pgraft(n1, "restart", "--pending"), "n1 has restarted", "has finished");
        n1.host().run("rm", library).orFail("rm");

        TestNode n2 = machines.add();
        assertContains(Machines.run(n2, join(n2, n1, token)).text(), "n2 is a member, but cannot use", "only_here");
        assertContains(Machines.run(n1, "restart").text(), "has stopped at");
        pgraft(n1, "config", "reset", "shared_preload_libraries");
        pgraft(n2, join(n2, n1, token));
    }

    @Test
    void when_a_token_is_not_valid_or_a_server_has_data_then_join_changes_nothing() throws Exception {
        String token = init();
        String expired = token(pgraft(n1, "token", "--valid=1s"));
        String revoked = token(pgraft(n1, "token"));
        n1.rows("CREATE ROLE mallory; SET role = mallory; ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO"
                + " pgraft_token_"
                + revoked.substring(0, 8));
        pgraft(n1, "token", "--revoke", revoked.substring(0, 8));
        TestNode n2 = machines.add();
        Await.until(
                "one token is left",
                () -> pgraft(n1, "token", "--list").strip().lines().count() == 2);

        assertRefused("mistyped", n2, join(n2, n1, token.substring(1)));
        assertRefused("has expired", n2, join(n2, n1, expired));
        assertRefused("revoked", n2, join(n2, n1, revoked));
        assertRefused("has not proved", n2, join(n2, n2, token));
        assertRefused("already has a member n1", n2, join(n2, n1, token, "--name=n1"));
        assertRefused("n1 is running", n2, join(n2, n1, token, "--replace=n1"));
        n2.rows("CREATE TABLE own ()");
        assertRefused("table public.own", n2, join(n2, n1, token));
        assertEquals(1, n1.number("SELECT count(*) FROM pgraft_members()"));
    }
}
