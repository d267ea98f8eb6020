package org.pgraft.database.rules;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** What the cluster remembers of a rolling restart. */
final class RestartResultTest {
    private final RollingRestart begun = RollingRestart.begin(1, true, Set.of(1, 2, 3));

    private static List<String> results(RollingRestart restart) {
        return Stream.of(1, 2, 3).map(restart::resultWord).toList();
    }

    @Test
    void when_a_restart_is_canceled_then_each_server_keeps_its_result() {
        RollingRestart canceled = begun.finishedBy(3).without(2).canceled();
        assertEquals(List.of("canceled", "", "restarted"), results(canceled));
        assertEquals(canceled, canceled.canceled());
    }

    @Test
    void when_a_restart_has_finished_then_there_is_nothing_to_cancel() {
        RollingRestart finished = begun.finishedBy(3).finishedBy(2).finishedBy(1);
        assertEquals(finished, finished.canceled());
        assertEquals(RollingRestart.NONE, RollingRestart.NONE.canceled());
    }

    @Test
    void when_a_server_must_restart_again_then_its_first_restart_does_not_count() {
        RollingRestart again = begun.finishedBy(3).with(3);
        assertEquals("", again.resultWord(3));
        assertEquals("canceled", again.stoppedAt(2).resultWord(3));
    }
}
