package org.pgraft.database.health.connections;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.pgraft.database.health.Obstacle;
import org.pgraft.database.health.connections.ConnectionProbe.Result;

/** When the connections to a member are tested, and when a failure is reported. */
final class MemberConnectionTest {
    private static final Obstacle FAILURE = new Obstacle("it fails", "Correct it.");

    /** For each test, whether it has logged in. */
    private final List<Boolean> tests = new ArrayList<>();

    private OtherMember member = new OtherMember(2, "n2", Optional.empty(), "first");
    private Result next = Result.WORKS;
    private MemberConnections connections = new MemberConnections(this::probe, Runnable::run);
    private long seconds;

    @Test
    void when_the_connections_work_then_logins_are_rare_until_a_reload() {
        pass(15 * 60);
        assertEquals(15, tests.size());
        assertEquals(2, Collections.frequency(tests, true));

        member = new OtherMember(2, "n2", Optional.empty(), "second");
        pass(1);
        assertEquals(3, Collections.frequency(tests, true));
    }

    @Test
    void when_a_port_is_closed_then_the_second_failure_counts_until_it_is_open() {
        next = new Result(FAILURE, false);
        pass(2);
        assertEquals(Map.of(), connections.found());
        pass(6);
        assertEquals(Map.of(2, FAILURE), connections.found());

        next = Result.WORKS;
        pass(6);
        assertEquals(Map.of(2, Obstacle.NONE), connections.found());
    }

    @Test
    void when_a_login_is_refused_then_it_is_repeated_only_once_per_minute() {
        next = new Result(FAILURE, true);
        pass(120);
        assertEquals(List.of(true, true, true), tests);
    }

    @Test
    void when_the_tests_hang_then_they_are_ended_and_reported() {
        List<Future<?>> started = new ArrayList<>();
        connections = new MemberConnections(this::probe, test -> started.add((Future<?>) test));
        pass(150);
        assertEquals(
                List.of(true, true), started.stream().map(Future::isCancelled).toList());
        assertTrue(connections.found().get(2).cause().contains("did not end in time"));
    }

    @Test
    void when_a_member_is_down_or_never_the_primary_then_less_is_tested() {
        List<Map<String, String>> servers = List.of(
                server(1, "primary", "running", 100),
                server(2, "standby", "unreachable", 100),
                server(3, "standby", "streaming", 0),
                server(4, "standby", "streaming", 0),
                server(5, "witness", "voting", -1));

        assertEquals(Map.of(3, false, 4, true, 5, false), needsServer(1, servers));
        assertEquals(Map.of(), needsServer(2, servers));
        assertEquals(Map.of(1, false, 3, false, 4, false), needsServer(5, servers));
    }

    @Test
    void when_a_host_name_cannot_be_resolved_then_the_hint_says_so() throws InterruptedException {
        // Java rejects this name without asking a name server.
        InetSocketAddress unknown = InetSocketAddress.createUnresolved("[n2", 7001);
        ConnectionProbe probe = new NewConnections(null, () -> Map.of(2, unknown), null, null, null);

        String text = probe.test(member, true).obstacle().of("n1").text();

        assertTrue(text.endsWith("Correct the name resolution on n1."), text);
    }

    /** Node 4 is a learner. */
    private static Map<Integer, Boolean> needsServer(int self, List<Map<String, String>> servers) {
        return OtherMember.of(self, servers, node -> node == 4).stream()
                .collect(Collectors.toMap(
                        OtherMember::node, other -> other.server().isPresent()));
    }

    private static Map<String, String> server(int node, String role, String state, int priority) {
        return Map.of(
                "node_id", "" + node, "role", role, "state", state, "priority", "" + priority, "address", "db:5432");
    }

    private Result probe(OtherMember other, boolean logIn) {
        assertEquals(member, other);
        tests.add(logIn);
        return next;
    }

    private void pass(int duration) {
        for (int i = 0; i < duration; i++) {
            connections.round(List.of(member), TimeUnit.SECONDS.toNanos(seconds++));
        }
    }
}
