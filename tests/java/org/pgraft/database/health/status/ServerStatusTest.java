package org.pgraft.database.health.status;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.pgraft.database.rules.ReportBuilder.primary;
import static org.pgraft.database.rules.ReportBuilder.standby;

import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.pgraft.database.health.Activity;
import org.pgraft.database.health.Obstacle;
import org.pgraft.database.rules.Orders.Mode;
import org.pgraft.database.rules.ServerReport.Role;
import org.pgraft.database.rules.ServerReport.Serving;
import org.pgraft.database.rules.ServerReport.Standby;
import org.pgraft.database.rules.ThreeServers;
import org.pgraft.node.protocol.NamedRow;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.runtime.Errors;

/** What the status says about servers that wait or do not respond. */
final class ServerStatusTest {
    private final ThreeServers servers = new ThreeServers();

    /** Why requests to a server fail. */
    private Obstacle failure = Obstacle.NONE;

    @Test
    void when_there_is_a_primary_then_the_status_says_what_each_server_needs() {
        servers.expired = false;
        assertEquals(
                List.of(
                        "unreachable does not respond",
                        "connecting connecting to the primary",
                        "connecting connecting to the primary"),
                states());
        assertTrue(hint(0).startsWith("Wait a few seconds until its lease has expired."), hint(0));
        assertTrue(hint(1).startsWith("Run SELECT * FROM pgraft_check_replication() on n2"), hint(1));

        servers.reports.put(
                1,
                primary(1)
                        .promised(2)
                        .ready(false)
                        .end(2, 500)
                        .serving(new Serving(1, 1, 0, true, Map.of(2, new Standby(1, 0))))
                        .build());
        servers.reports.remove(3);
        assertEquals(List.of("running ", "streaming ", "unreachable does not respond"), states());
        assertEquals(List.of("", ""), List.of(hint(0), hint(1)));
        assertTrue(hint(2).startsWith("Start PostgreSQL on n3 if it is down."), hint(2));

        servers.state = servers.state.withOrders(
                servers.state.orders().withMode(Mode.PAUSED).withCopy(2, true));
        assertEquals(
                List.of(
                        "running failover is paused",
                        "waiting waiting for a new copy of the primary",
                        "unreachable does not respond"),
                states());
        assertTrue(hint(0).contains("SELECT pgraft_failover_resume()"), hint(0));

        servers.report(1, Role.STANDBY, 100, 100);
        servers.reports.computeIfPresent(
                1,
                (node, server) -> standby(node)
                        .promised(2)
                        .end(server.end())
                        .promoting(2)
                        .build()
                        .withCondition(Activity.PROMOTING.condition()));
        assertEquals("promoting being promoted", states().get(0));
        assertTrue(hint(0).startsWith("It was elected at 1970-01-01T00:00:00Z. After 10 s, another server"), hint(0));
        assertTrue(hint(0).contains("the server log of n1"), hint(0));
    }

    /** PostgreSQL can run there, so the hint must not only say to start it. */
    @Test
    void when_a_server_does_not_respond_then_the_status_says_why_and_where_to_look() {
        servers.reports.remove(3);
        assertEquals("unreachable does not respond", states().get(2));
        assertEquals("Start PostgreSQL on n3 if it is down. " + Errors.RUN_DOCTOR, hint(2));
        failure = new Obstacle("there is no route to the address", "Check the firewall.");
        assertEquals("unreachable does not respond: there is no route to the address", states().get(2));
        assertEquals("Start PostgreSQL on n3 if it is down. Check the firewall.", hint(2));
    }

    @Test
    void when_a_server_supplies_columns_then_its_row_has_them_except_those_of_the_leader() throws PgraftException {
        final ServerStatus server = new ServerStatus(
                2,
                "n2",
                "",
                ServerStatus.Role.UNKNOWN,
                Activity.STREAMING.condition(),
                ServerStatus.UNKNOWN,
                "timeline=3\nlater=a=b\nrole=primary\nname=n9\n",
                0,
                Optional.empty(),
                ServerStatus.UNKNOWN);
        assertEquals(
                List.of(Map.of(
                        "timeline",
                        "3",
                        "later",
                        "a=b",
                        "node_id",
                        "2",
                        "name",
                        "n2",
                        "state",
                        "streaming",
                        "lag_bytes",
                        "0")),
                NamedRow.decodeAll(NamedRow.response(List.of(server.row()))));
    }

    private List<String> states() {
        return ServerStatus.of(servers.decision, servers.state, servers.cluster(), node -> "n" + node, node -> failure)
                .stream()
                .map(server -> server.condition().state().word() + " "
                        + server.condition().obstacle().cause())
                .toList();
    }

    private String hint(int server) {
        return ServerStatus.of(servers.decision, servers.state, servers.cluster(), node -> "n" + node, node -> failure)
                .get(server)
                .condition()
                .obstacle()
                .hint();
    }
}
