package org.pgraft.scenarios.failover;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.PooledCluster;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestNode;
import org.pgraft.harness.Tool;
import org.pgraft.node.runtime.Errors;
import org.pgraft.scenarios.ClusterTest;

/**
 * What operators see on real servers when there is no primary, or when a standby does not follow it.
 * {@code ObstacleTest} checks the texts of all states.
 */
final class ExplanationTest extends ClusterTest {
    @RegisterExtension
    static final PooledCluster CLUSTER = new PooledCluster();

    @Test
    void when_the_primary_refuses_a_standby_then_its_state_names_the_missing_line(FailoverCluster cluster)
            throws Exception {
        TestNode primary = cluster.primary();
        TestNode standby = cluster.standbys().get(0);
        refuse(primary, standby);
        Await.until(
                "the doctor shows it",
                () -> Tool.through(standby).run("doctor").text().contains("pg_hba.conf on " + primary.name()));
        Await.until(
                "the standby shows it",
                () -> standby.text("SHOW pgraft.problem").contains("connecting to the primary: "));
        Await.until(
                "the log shows it",
                () -> standby.log().contains("this server does not follow the primary: connecting to the primary: "));

        accept(primary);
        cluster.awaitStreaming();
        Await.until(
                "there is no hint",
                () -> hint(primary, standby) == null
                        && standby.text("SHOW pgraft.problem").isEmpty());
    }

    /** Each refusal is a line in the log of the primary. */
    @Test
    void when_the_primary_refuses_a_standby_for_long_then_its_log_does_not_grow_quickly(FailoverCluster cluster)
            throws Exception {
        TestNode primary = cluster.primary();
        refuse(primary, cluster.standbys().get(0));
        Thread.sleep(10_000);
        long before = refusals(primary);
        Thread.sleep(5_000);
        long after = refusals(primary);
        assertTrue(after > before, "the standby tries again");
        assertTrue(after - before < 25, () -> after - before + " refusals in 5 seconds");

        accept(primary);
        cluster.awaitStreaming();
    }

    private static long refusals(TestNode primary) {
        return primary.log()
                .lines()
                .filter(line -> line.contains("pg_hba.conf rejects"))
                .count();
    }

    /** The new primary does not answer, so there is no other error. */
    @Test
    void when_another_server_takes_over_then_the_error_of_the_old_primary_is_no_longer_shown(FailoverCluster cluster)
            throws Exception {
        assumeTrue(cluster.cluster().isolationObstacle().isEmpty(), "the network cannot be cut");
        TestNode old = cluster.primary();
        TestNode standby = cluster.standbys().get(0);
        TestNode next = cluster.standbys().get(1);
        refuse(old, standby);
        // otherwise both standbys can have the same WAL, and the refused one can win
        old.rows("CREATE TABLE item ()");
        standby.host()
                .firewall(
                        "-A",
                        "OUTPUT",
                        "-d",
                        next.host().address(),
                        "-p",
                        "tcp",
                        "--dport",
                        Integer.toString(next.host().serverPort()),
                        "-j",
                        "DROP")
                .orFail("iptables");
        cluster.kill(old);
        assertEquals(next, cluster.primary());
        Await.value(
                "there is no error",
                () -> next.text("SELECT detail FROM pgraft.failover_status WHERE name = ?", standby.name()),
                "connecting to the primary"::equals);
        cluster.cluster().heal();
        cluster.start(old);
        accept(old);
    }

    /** Waits until the reason is shown. */
    private static void refuse(TestNode primary, TestNode standby) throws Exception {
        String rule = "host replication all " + standby.host().address() + "/32 reject";
        primary.host()
                .run("sed", "-i", "1i " + rule, primary.data() + "/pg_hba.conf")
                .orFail("sed");
        primary.rows("SELECT pg_reload_conf()");
        primary.rows("SELECT pg_terminate_backend(pid) FROM pg_stat_replication WHERE application_name LIKE '%"
                + standby.name() + "'");
        Await.value(
                "the hint names the file",
                () -> hint(primary, standby),
                hint -> hint != null && hint.contains("pg_hba.conf on " + primary.name()));
    }

    private static void accept(TestNode primary) throws Exception {
        primary.host().run("sed", "-i", "1d", primary.data() + "/pg_hba.conf").orFail("sed");
        primary.rows("SELECT pg_reload_conf()");
    }

    private static String hint(TestNode server, TestNode about) throws Exception {
        return server.text("SELECT hint FROM pgraft.failover_status WHERE name = ?", about.name());
    }

    @Test
    void when_the_majority_is_lost_then_a_fenced_server_names_the_lost_servers(FailoverCluster cluster)
            throws Exception {
        TestNode last = cluster.primary();
        List<TestNode> lost = cluster.standbys();
        for (TestNode node : lost) {
            cluster.kill(node);
        }
        String start = "Start PostgreSQL on " + lost.get(0).name() + " or "
                + lost.get(1).name() + ".";
        Await.until("the fenced primary names the servers and the error", () -> {
            String problem = last.text("SHOW pgraft.problem");
            return problem.contains("no response from " + lost.get(0).name())
                    && problem.contains("connection refused")
                    && problem.contains(start);
        });
        Await.until(
                "the doctor says the same",
                () -> Tool.through(last).run("doctor").text().contains(start));

        cluster.stop(last, "immediate");
        cluster.start(last);
        Await.until("after a restart, too", () -> {
            String problem = last.text("SHOW pgraft.problem");
            return problem.startsWith("the node waits for a majority of the members; no response from ")
                    && problem.contains("connection refused");
        });
        String found = Tool.through(last).run("doctor").text();
        assertTrue(
                found.contains("the node waits for a majority") && found.contains("Start the servers that are down."),
                found);
    }

    @Test
    void when_the_engine_of_a_running_server_has_failed_then_the_others_say_where_the_reason_is(FailoverCluster cluster)
            throws Exception {
        TestNode primary = cluster.primary();
        TestNode standby = cluster.standbys().get(0);
        String address = standby.text("SHOW pgraft.listen_address");
        cluster.stop(standby, "fast");
        standby.set("pgraft.listen_address", "203.0.113.1");
        standby.startServer();
        Await.value(
                "the leader knows that the machine runs",
                () -> primary.rows(
                        "SELECT state, detail, hint FROM pgraft.failover_status WHERE name = ?", standby.name()),
                List.of(List.of(
                        "unreachable",
                        "does not respond: pgraft does not listen there (connection refused)",
                        "Start PostgreSQL on " + standby.name() + " if it is down. " + Errors.RUN_DOCTOR))::equals);
        String elsewhere = Tool.through(primary).run("doctor").text();
        assertTrue(
                elsewhere.contains(standby.name() + " (unreachable): does not respond: pgraft does not listen there"),
                elsewhere);
        assertFalse(elsewhere.contains(standby.name() + " is unreachable"), () -> "it is reported twice: " + elsewhere);
        // the worker tries again and again
        Await.until(
                "the doctor of its machine shows the reason",
                () -> Tool.through(standby)
                        .run("doctor")
                        .text()
                        .contains("203.0.113.1 is not an address of this machine. If the address of the machine has"));

        standby.set("pgraft.listen_address", address);
        cluster.stop(standby, "fast");
        cluster.start(standby);
        cluster.awaitStreaming();
    }

    @Test
    void when_a_standby_lacks_a_library_then_the_doctor_names_it(FailoverCluster cluster) throws Exception {
        TestNode primary = cluster.primary();
        String directory = primary.host().directory() + "/libraries";
        String libraries = primary.text("SELECT setting FROM pg_config WHERE name = 'PKGLIBDIR'");
        primary.host().run("mkdir", "-p", directory).orFail("mkdir");
        primary.host()
                .run("cp", libraries + "/latin2_and_win1250.so", directory + "/only_here.so")
                .orFail("cp");
        try (Session session = primary.connect()) {
            session.run("SET dynamic_library_path = '" + directory + "'");
            session.run("CREATE FUNCTION only_here() RETURNS int LANGUAGE c AS 'only_here', 'latin2_to_win1250'");
        }
        cluster.awaitReplay();
        String found = Await.value(
                "the doctor has time for all checks",
                () -> Tool.through(primary).run("doctor").text(),
                text -> !text.contains("took longer") && text.split("needs the library", -1).length > 3);
        for (TestNode standby : cluster.standbys()) {
            assertTrue(
                    found.contains(
                            standby.name() + " (streaming): database \"postgres\" needs the library \"only_here\""),
                    found);
        }
        assertFalse(found.contains("plpgsql"), found);
        primary.rows("DROP FUNCTION only_here()");
        Await.until(
                "the reports have ended",
                () -> primary.truth("SELECT pgraft_check_databases()")
                        && primary.number("SELECT count(*) FROM pgraft.failover_status WHERE detail ~ 'only_here'")
                                == 0);
    }

    @Test
    void when_poolers_have_problems_then_the_doctor_names_them(FailoverCluster cluster) throws Exception {
        TestNode primary = cluster.primary();
        Tool all = Tool.throughEach(cluster.nodes());
        try (Session silent = primary.connect();
                Session paused = primary.connect();
                Session alone = primary.connect()) {
            silent.run("SELECT pgraft_pooler_poll(?, version => 'PgBouncer 1.21.0')", "a|b\nc");
            List<String> expected = new ArrayList<>(List.of(
                    primary.name() + ": the agent of the pooler a|b?c has not reported for more than 5 seconds",
                    "the pooler web is paused, although there is a primary",
                    "the agent of the pooler batch does not reach its PgBouncer"));
            cluster.standbys().forEach(standby -> expected.add("the pooler web is not connected to " + standby.name()));
            String found = Await.value(
                    "the doctor finds " + expected,
                    () -> {
                        paused.run("SELECT pgraft_pooler_poll('web', version => 'PgBouncer 1.18.0', paused => true)");
                        alone.run("SELECT pgraft_pooler_poll('batch')");
                        return all.run("--json", "doctor").text();
                    },
                    json -> Tool.jq(".findings[].problem", json)
                            .lines()
                            .toList()
                            .containsAll(expected));
            assertFalse(found.contains("not connected to " + primary.name()), found);
            assertEquals(
                    "the pooler web uses PgBouncer 1.18.0. Prepared statements need 1.21 or later.",
                    Tool.jq(".notes[]", found));
        }
        Await.value("the poolers have left", () -> all.run("doctor").text(), text -> !text.contains("pooler"));
    }
}
