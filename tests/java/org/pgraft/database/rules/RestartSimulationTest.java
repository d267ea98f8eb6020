package org.pgraft.database.rules;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.pgraft.database.rules.ReportBuilder.server;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.pgraft.database.health.Obstacle;
import org.pgraft.database.health.requirements.Lacks;
import org.pgraft.database.rules.ServerReport.Role;
import org.pgraft.shared.health.ServerState;

/** Servers take random steps of a rolling restart with delayed copies of the state, while others crash and return. */
final class RestartSimulationTest {
    @Test
    void when_servers_crash_at_random_then_one_restarts_at_a_time_a_majority_remains_and_all_finish() {
        for (int seed = 0; seed < 500; seed++) {
            new Simulation(seed).run();
        }
    }

    @Test
    void when_a_restart_makes_no_progress_for_very_long_then_the_primary_stops_it() {
        Simulation simulation = new Simulation(0);
        simulation.stalled = true;

        simulation.decide(simulation.servers.get(1));

        assertFalse(simulation.state.orders().restart().isActive());
        assertEquals("failed", simulation.state.orders().restart().word(1));
    }

    private static final class Server {
        final int node;
        ServerState state = ServerState.STREAMING;
        long start = 1;
        long replayed = 0;

        /** From its planned restart until it counts again. */
        boolean restarting;

        FailoverState known;

        Server(int node) {
            this.node = node;
        }

        boolean works() {
            return state == ServerState.STREAMING;
        }
    }

    private static final class Simulation {
        private static final long LIMITS_WAL = 100;

        private final String name;
        private final Random random;
        private final Map<Integer, Server> servers = new TreeMap<>();
        private FailoverState state = FailoverState.INITIAL;

        private boolean stalled;

        Simulation(int seed) {
            name = "seed " + seed;
            random = new Random(seed);
            IntStream.rangeClosed(1, 3 + seed % 3).forEach(node -> servers.put(node, new Server(node)));
            state = state.create(report(servers.get(1)), 2, 0)
                    .withOrders(Orders.NONE.withRestart(RollingRestart.begin(1, false, servers.keySet())));
            servers.values().forEach(server -> server.known = state);
        }

        void run() {
            for (int step = 0; state.orders().restart().isActive(); step++) {
                assertTrue(step < 20_000, name + " does not end");
                Server server = servers.get(1 + random.nextInt(servers.size()));
                switch (random.nextInt(8)) {
                    case 0 -> recover(server);
                    case 1 -> failover();
                    case 2, 3 -> server.known = state;
                    case 4 -> {
                        if (step < 600 && random.nextInt(8) == 0) {
                            stop(server);
                        }
                    }
                    default -> decide(server);
                }
            }
            assertEquals(
                    new RollingRestart.Result(servers.keySet(), Set.of(), 0),
                    state.orders().restart().result(),
                    name);
            servers.values().forEach(server -> assertTrue(server.start > 1, name));
        }

        private void stop(Server server) {
            server.state = ServerState.UNREACHABLE;
            server.start++;
            if (state.primary() == server.node) {
                state = state.openElection(Promotion.Reason.LOST, 0);
            }
        }

        private void recover(Server server) {
            server.replayed = server.works() ? LIMITS_WAL : 0;
            server.state = server.state == ServerState.UNREACHABLE ? ServerState.CONNECTING : ServerState.STREAMING;
            server.known = state;
        }

        /** Elects a primary, and lets the standbys count that stream. */
        private void failover() {
            List<Integer> working = working();
            if (working.size() <= servers.size() / 2) {
                return;
            }
            if (state.primary() == 0) {
                state = state.grant(report(servers.get(working.get(random.nextInt(working.size())))), 0);
            }
            Set<CommitQuorum> quorums = Set.of(new CommitQuorum(Set.copyOf(working), 1));
            state = quorums.equals(state.quorums()) ? state : state.withQuorums(quorums);
        }

        private void decide(Server server) {
            if (server.state == ServerState.UNREACHABLE) {
                return;
            }
            server.restarting &= !(server.works() && state.isSynchronous(server.node));
            RestartDecision.Step step = new RestartDecision(
                            server.known,
                            view(),
                            servers.keySet(),
                            servers.keySet(),
                            report(server),
                            new RestartDecision.Local(server.start, 1, true, false, false, false, stalled, LIMITS_WAL))
                    .next();
            boolean current = server.known.version() == state.version();
            if (step.change().isPresent()) {
                state = current ? state.withOrders(step.change().get()) : state;
            } else if (step.restart()) {
                assertNotEquals(state.primary(), server.node, name);
                assertEquals(LIMITS_WAL, server.replayed, name);
                restart(server);
            } else if (current
                    && state.primary() == server.node
                    && state.orders().successor() != 0) {
                assertEquals(Set.of(server.node), state.orders().restart().servers(), name);
                restart(server);
            }
        }

        private void restart(Server server) {
            assertTrue(servers.values().stream().noneMatch(other -> other.restarting), name);
            stop(server);
            server.restarting = true;
            assertTrue(
                    servers.values().stream()
                                    .filter(other -> other.state != ServerState.UNREACHABLE)
                                    .count()
                            > servers.size() / 2,
                    name);
        }

        private List<Integer> working() {
            return servers.values().stream()
                    .filter(Server::works)
                    .map(server -> server.node)
                    .toList();
        }

        private LeaderView view() {
            Map<Integer, LeaderView.Server> responding = new HashMap<>();
            Map<Integer, LeaderView.LastingState> states = new HashMap<>();
            servers.forEach((node, server) -> {
                states.put(node, new LeaderView.LastingState(server.state, 0, ServerState.UNKNOWN));
                if (server.state != ServerState.UNREACHABLE) {
                    responding.put(
                            node, new LeaderView.Server(server.replayed, true, false, false, 100, Lacks.NONE, ""));
                }
            });
            return new LeaderView(
                    0,
                    state.version(),
                    state.primary() != 0,
                    0,
                    0,
                    Obstacle.NONE,
                    true,
                    responding,
                    states,
                    FlushedWal.NONE);
        }

        private ServerReport report(Server server) {
            return server(server.node, state.primary() == server.node ? Role.PRIMARY : Role.STANDBY)
                    .promised(state.epoch())
                    .end(state.epoch(), server.replayed)
                    .upstream(new ServerReport.Upstream(server.works(), 0))
                    .build();
        }
    }
}
