package org.pgraft.tool.cluster;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.pgraft.tool.cli.ExitStatus;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.sql.Row;

/** What a command shows and concludes while it waits for servers. */
final class ProgressTest {
    private static MemberStatus server(String name, String state, String detail) {
        Map<String, Object> row = new HashMap<>(Map.of("name", name, "role", "standby"));
        row.put("state", state);
        row.put("detail", detail);
        return new MemberStatus(new Row(row));
    }

    private static Members inStates(String... states) {
        return new Members(
                Stream.of(states).map(state -> server("n", state, null)).toList());
    }

    @Test
    void when_a_state_is_unknown_or_expected_then_the_progress_does_not_show_it() {
        Members servers = new Members(List.of(
                server("n1", null, null),
                server("n2", "starting", "replaying its WAL"),
                server("n3", "streaming", null),
                server("n4", "unreachable", null),
                server("n5", "copying", "copied 47 %")));
        assertEquals(
                List.of(
                        new ProgressLine("n2", "n2: replaying its WAL", false),
                        new ProgressLine("n5", "n5: copied 40 %", false)),
                servers.activities("n4"::equals));
    }

    @Test
    void when_a_step_sounds_like_a_failure_then_the_progress_shows_it_only_if_it_lasts() {
        List<ProgressLine> electing = new Members(List.of(
                        server("n1", "starting", "replaying its WAL"),
                        server("n2", "waiting", "no primary: electing a primary"),
                        server("n3", "connecting", "connecting to the primary: the last connection was closed"),
                        server("n4", "unreachable", "does not respond"),
                        server("n5", "stopping", "handing over to another server")))
                .activities(name -> false);
        List<String> harmless = List.of("n1: replaying its WAL");
        ProgressFilter filter = new ProgressFilter();
        assertEquals(harmless, filter.texts(electing, 0));
        assertEquals(harmless, filter.texts(electing, SECONDS.toNanos(9)));
        assertEquals(electing.stream().map(ProgressLine::text).toList(), filter.texts(electing, SECONDS.toNanos(10)));

        filter.texts(List.of(), SECONDS.toNanos(11));
        assertEquals(harmless, filter.texts(electing, SECONDS.toNanos(12)), "the next server of a rolling restart");
    }

    @Test
    void when_the_errors_of_a_server_alternate_then_the_progress_still_shows_them() {
        ProgressFilter filter = new ProgressFilter();
        filter.texts(List.of(new ProgressLine("n1", "refused", true)), 0);
        assertEquals(
                List.of("timeout"),
                filter.texts(List.of(new ProgressLine("n1", "timeout", true)), SECONDS.toNanos(10)));
    }

    /** Before, {@code pgraft_failover()} would be refused. */
    @Test
    void when_there_is_no_primary_then_an_operator_waits_until_the_leader_says_so() {
        assertFalse(inStates(null, "waiting", null).oldLeaseHasExpired(), "there is no leader");
        assertFalse(inStates("unreachable", "connecting", "connecting").oldLeaseHasExpired());
        assertTrue(inStates("unreachable", "waiting", "waiting").oldLeaseHasExpired());
    }

    /** The primary may have changed meanwhile. */
    @Test
    void when_no_server_reaches_the_leader_then_a_switchover_does_not_claim_a_result() {
        assertEquals("the result is unknown, because no server that responds reaches the leader", failure(() -> {
            throw Members.noLeader();
        }));
        assertEquals("n2 has not become the primary yet", failure(() -> inStates("running")));
    }

    private static String failure(Supplier<Members> source) {
        Progress progress = new Progress(new Output(true), source);
        ToolException error = assertThrows(ToolException.class, () -> progress.awaitPrimary("n2", Duration.ZERO, null));
        assertEquals(ExitStatus.UNKNOWN, error.status());
        return error.getMessage();
    }
}
