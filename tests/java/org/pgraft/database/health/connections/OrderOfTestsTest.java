package org.pgraft.database.health.connections;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.pgraft.database.health.Obstacle;
import org.pgraft.database.health.connections.ConnectionProbe.Result;

/** In which order the first of six members tests its connections to the others. */
final class OrderOfTestsTest {
    private final Queue<Runnable> running = new ArrayDeque<>();
    private final List<Integer> tested = new ArrayList<>();
    private final MemberConnections connections = new MemberConnections(this::probe, running::add);
    private Result result = Result.WORKS;
    private long seconds = 100;

    @Test
    void when_all_tests_are_due_then_they_run_one_after_the_other() {
        for (int i = 0; i < 5; i++) {
            passSecond("reloaded");
            passSecond("reloaded");
            assertEquals(1, running.size());
            running.remove().run();
        }
        passSecond("reloaded");

        assertEquals(List.of(6, 5, 4, 3, 2), tested);
        assertEquals(Set.of(2, 3, 4, 5, 6), connections.found().keySet());
    }

    @Test
    void when_tests_hang_then_the_others_begin_nevertheless() {
        for (int i = 0; i < 15; i++) {
            passSecond("reloaded");
        }
        assertEquals(5, running.size());
    }

    @Test
    void when_the_servers_reload_all_the_time_then_each_member_has_its_turn() {
        for (int i = 0; i < 7; i++) {
            passSecond("reload " + i);
            running.remove().run();
        }
        assertEquals(List.of(6, 5, 4, 3, 2, 6, 5), tested);
    }

    @Test
    void when_a_failure_was_corrected_by_a_reload_then_its_test_does_not_wait() {
        result = new Result(new Obstacle("the login is refused", "Change pg_hba.conf."), true);
        passSecond("started");
        running.remove().run();

        result = Result.WORKS;
        passSecond("corrected");
        running.forEach(Runnable::run);

        assertEquals(List.of(6, 6, 5), tested);
    }

    private Result probe(OtherMember member, boolean logIn) {
        tested.add(member.node());
        return result;
    }

    private void passSecond(String reloads) {
        connections.round(
                IntStream.rangeClosed(2, 6)
                        .mapToObj(node -> new OtherMember(node, "n" + node, Optional.empty(), reloads))
                        .toList(),
                TimeUnit.SECONDS.toNanos(seconds++));
    }
}
