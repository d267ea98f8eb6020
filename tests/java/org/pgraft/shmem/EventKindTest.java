package org.pgraft.shmem;

import static org.junit.jupiter.api.Assertions.assertEquals;

import org.junit.jupiter.api.Test;
import org.pgraft.common.EventKind;

/** Event kinds have the same numbers in Java and in C. */
final class EventKindTest {
    private final SharedHeader c = new SharedHeader();

    @Test
    void when_an_event_is_reported_then_the_server_knows_its_number() {
        for (EventKind kind : EventKind.values()) {
            assertEquals(c.constant("PGRAFT_EVENT_" + kind), kind.code(), kind::toString);
        }
    }

    @Test
    void when_an_event_is_laid_out_then_it_has_no_gaps() {
        assertEquals(512, c.size("PgraftEvent"));
        assertEquals(24, c.offset("PgraftEvent.detail"));
    }
}
