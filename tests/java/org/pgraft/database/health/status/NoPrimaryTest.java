package org.pgraft.database.health.status;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.pgraft.database.rules.ReportBuilder.standby;
import static org.pgraft.database.rules.ThreeServers.ALL;

import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.pgraft.database.health.Activity;
import org.pgraft.database.health.Obstacle;
import org.pgraft.database.health.PostgresErrors;
import org.pgraft.database.orders.OperatorRequests;
import org.pgraft.database.rules.CommitQuorum;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.Orders.Mode;
import org.pgraft.database.rules.Rules;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.database.rules.ServerReport.Role;
import org.pgraft.database.rules.ServerReport.UserData;
import org.pgraft.database.rules.ThreeServers;
import org.pgraft.node.protocol.FailoverRequest.Kind;
import org.pgraft.node.protocol.FailoverRequest.Order;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.runtime.Errors;

/** Why there is no primary. Each explanation names the cause, and what an operator can do. */
final class NoPrimaryTest {
    private static final Pattern FAILOVER =
            Pattern.compile("SELECT pgraft_failover\\('(\\w+)'(, accept_data_loss => true)?\\)");

    private final ThreeServers servers = new ThreeServers();

    private Obstacle obstacle() {
        return NoPrimary.explain(servers.decision, servers.state, servers.cluster(), node -> "n" + node);
    }

    /** Carries out the call of {@code pgraft_failover()} in a hint. */
    private void follow(String hint) throws PgraftException {
        final Matcher call = FAILOVER.matcher(hint);
        assertTrue(call.find(), hint);
        new OperatorRequests(
                        new Rules(),
                        node -> "n" + node,
                        (known, cluster) -> NoPrimary.explain(servers.decision, known, cluster, node -> "n" + node))
                .check(
                        new Order(Kind.FAILOVER, call.group(1), call.group(2) != null),
                        servers.state,
                        servers.cluster(),
                        ThreeServers.ALL);
    }

    @Test
    void when_no_other_server_may_have_all_commits_then_the_hint_names_the_missing_servers_and_the_loss()
            throws PgraftException {
        servers.reports.remove(3);
        assertEquals(
                new Obstacle(
                        "waiting for n1, n3",
                        "Start PostgreSQL on n1 or n3. " + Errors.RUN_DOCTOR
                                + " They may have commits that no other server has. If they are lost for good,"
                                + " continue without these commits: SELECT pgraft_failover('n2', accept_data_loss =>"
                                + " true). If n2 accepts no session, run pgraft failover n2 --accept-data-loss"
                                + " there."),
                obstacle());
        follow(obstacle().hint());
        servers.openElection();
        servers.report(2, Role.STANDBY, 100, 500);
        assertEquals("waiting for n1, n3", obstacle().cause());
        follow(obstacle().hint());

        servers.reports.remove(2);
        assertTrue(
                obstacle().hint().endsWith("No other server has a complete copy of the data."),
                obstacle().hint());
    }

    @Test
    void when_a_server_responds_but_cannot_take_part_then_its_reason_is_shown() {
        servers.report(3, Role.FAILED, 100, 400);
        servers.reports.computeIfPresent(
                3,
                (node, server) -> server.withCondition(
                        PostgresErrors.recovery("recovery has failed", "No space left on device")));
        assertEquals(
                "waiting for n1, n3; n3: recovery has failed: No space left on device",
                obstacle().cause());
        assertTrue(
                obstacle().hint().contains("Free disk space on n3."), obstacle().hint());

        servers.openElection();
        servers.report(2, Role.STANDBY, 100, 500);
        servers.report(3, Role.STANDBY, 100, 400);
        assertEquals("electing a primary", obstacle().cause());
        servers.reports.computeIfPresent(
                3,
                (node, server) -> standby(server.node())
                        .promised(servers.state.epoch())
                        .ready(false)
                        .end(server.end())
                        .build());
        assertEquals("waiting for n1, n3; n3: replaying its WAL", obstacle().cause());
        assertEquals(
                -1, obstacle().hint().indexOf("accept_data_loss"), obstacle().hint());
        servers.reports.computeIfPresent(
                3, (node, server) -> server.withCondition(Activity.REPLAYING.delayedBy("process 12")));
        assertEquals(
                "waiting for n1, n3; n3: replaying its WAL, delayed by process 12",
                obstacle().cause());
    }

    /** A new server with the same name, as after {@code pg_createcluster}. */
    private void replace(int node) {
        servers.reports.put(
                node,
                standby(node)
                        .systemId(8)
                        .promised(servers.state.epoch())
                        .end(1, 100)
                        .build());
    }

    @Test
    void when_servers_were_replaced_then_they_do_not_count() throws PgraftException {
        replace(1);
        replace(2);
        assertEquals(
                "waiting for n1, n2; n1: has no data of this cluster; n2: has no data of this cluster",
                obstacle().cause());
        follow(obstacle().hint());
        final PgraftException refused =
                assertThrows(PgraftException.class, () -> follow("SELECT pgraft_failover('n3')"));
        assertTrue(refused.getMessage().contains("may lack acknowledged commits"), refused::getMessage);

        replace(3);
        assertTrue(obstacle().hint().endsWith(Errors.FORM_AGAIN), obstacle().hint());
    }

    @Test
    void when_a_server_has_other_user_data_then_the_hint_says_that_it_is_not_replaced() {
        replace(3);
        servers.reports.computeIfPresent(
                3,
                (node, server) -> standby(server.node())
                        .systemId(8)
                        .userData(UserData.PRESENT)
                        .promised(servers.state.epoch())
                        .end(server.end())
                        .build());
        assertEquals(
                "waiting for n1, n3; n3: has user data of another cluster",
                obstacle().cause());
        assertTrue(
                obstacle().hint().contains("If you do not need this data, stop n3"),
                obstacle().hint());
    }

    @Test
    void when_commits_did_not_wait_then_the_old_primary_is_needed() throws PgraftException {
        servers.recordQuorum(new CommitQuorum(Set.of(1), 0));
        servers.state = servers.state.withLossMax(50);
        assertEquals(
                "waiting for n1; the others may lack more than pgraft.max_failover_lag",
                obstacle().cause());
        follow(obstacle().hint());
    }

    @Test
    void when_only_a_server_with_priority_0_has_all_data_then_the_hint_changes_that() {
        servers.openElection();
        servers.report(2, Role.STANDBY, 0, 500);
        servers.report(3, Role.STANDBY, 100, 400);
        assertEquals(
                new Obstacle(
                        "pgraft.failover_priority is 0 on the only servers with all data: n2",
                        "On n2, run ALTER SYSTEM SET pgraft.failover_priority = 100, and restart the server. It also"
                                + " helps to start n1."),
                obstacle());
    }

    @Test
    void when_failover_is_paused_then_the_hint_resumes_it() throws PgraftException {
        servers.state = servers.state.withOrders(servers.state.orders().withMode(Mode.PAUSED));
        final Obstacle silent = new Obstacle(
                "failover is paused, and n1 does not respond",
                "Start PostgreSQL on n1. " + Errors.RUN_DOCTOR + " To let another server take over, run SELECT"
                        + " pgraft_failover_resume().");
        assertEquals(silent, obstacle());
        servers.openElection();
        assertEquals(silent, obstacle());
        servers.report(1, Role.FAILED, 100, 400);
        servers.reports.computeIfPresent(
                1,
                (node, server) -> server.withCondition(
                        PostgresErrors.recovery("recovery has failed", "No space left on device")));
        assertEquals(
                "failover is paused, and n1 is not ready: recovery has failed: No space left on device",
                obstacle().cause());
        assertTrue(
                obstacle().hint().contains("Free disk space on n1."), obstacle().hint());
        assertTrue(
                obstacle().hint().endsWith("run SELECT pgraft_failover_resume()."),
                obstacle().hint());
        ALL.forEach(node -> servers.report(node, Role.STANDBY, 100, node == 1 ? 400 : 500));
        assertEquals(
                new Obstacle(
                        "failover is paused, and n1 has less data than another server",
                        "To let another server take over, run SELECT pgraft_failover_resume()."),
                obstacle());

        servers.state = servers.state.withOrders(servers.state.orders().withMode(Mode.DISABLED));
        servers.reports.remove(1);
        follow(obstacle().hint());
    }

    @Test
    void when_the_last_primary_wins_during_a_pause_then_it_is_not_said_to_have_less_data() {
        servers.state = servers.state.withOrders(servers.state.orders().withMode(Mode.PAUSED));
        servers.openElection();
        ALL.forEach(node -> servers.report(node, Role.STANDBY, 100, 500));
        assertEquals("electing a primary", obstacle().cause());
    }

    @Test
    void when_the_primary_was_shut_down_then_the_hint_names_both_ways() throws PgraftException {
        servers.shutDownPrimary();
        assertEquals(
                "n1 was shut down, and pgraft.failover_on_shutdown is off",
                obstacle().cause());
        assertTrue(
                obstacle().hint().startsWith("Start PostgreSQL on n1."),
                obstacle().hint());
        follow(obstacle().hint());
    }

    @Test
    void when_there_has_not_been_a_primary_then_all_members_are_needed() {
        servers.state = FailoverState.INITIAL;
        assertEquals(
                new Obstacle(
                        "waiting for n1",
                        "Start PostgreSQL on n1. " + Errors.RUN_DOCTOR
                                + " A new cluster needs all of its members once, with" + " pgraft.failover = on."),
                obstacle());
        ALL.forEach(node -> servers.report(node, Role.STANDBY, 100, 100));
        assertEquals(new Obstacle("choosing the first primary", "Wait a few seconds."), obstacle());
        servers.reports.replaceAll((node, server) -> with(server, node == 3 ? UserData.UNKNOWN : UserData.NONE));
        assertEquals("looking for user data on n3", obstacle().cause());
        assertTrue(
                obstacle().hint().contains("the server log of n3"), obstacle().hint());
        servers.reports.replaceAll((node, server) -> with(server, UserData.PRESENT));
        servers.report(3, Role.STANDBY, 100, 100);
        servers.reports.computeIfPresent(
                2,
                (node, server) -> standby(server.node())
                        .systemId(8)
                        .userData(UserData.PRESENT)
                        .promised(1)
                        .end(server.end())
                        .build());
        assertEquals(
                "several servers have different user data: n1, n2", obstacle().cause());
        assertTrue(obstacle().hint().contains("initdb"), obstacle().hint());
    }

    private static ServerReport with(ServerReport server, UserData data) {
        return standby(server.node())
                .userData(data)
                .promised(1)
                .end(server.end())
                .build();
    }
}
