package org.pgraft.worker.shmem;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.pgraft.node.runtime.EventKind;
import org.pgraft.worker.shmem.Headers.PgraftEventKind;

/** The engine reports only some kinds of events, so the compiler does not compare the two enums. */
final class EventKindTest {
    @Test
    void when_the_engine_reports_an_event_then_the_server_knows_its_name() {
        final List<String> known =
                Arrays.stream(PgraftEventKind.values()).map(Enum::name).toList();

        for (EventKind kind : EventKind.values()) {
            assertTrue(known.contains(kind.name()), kind + " is missing in native/shmem/events.h");
        }
    }
}
