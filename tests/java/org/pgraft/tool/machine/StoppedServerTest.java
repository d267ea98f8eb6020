package org.pgraft.tool.machine;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;

import org.junit.jupiter.api.Test;

/** Which line of its log explains why a server does not run. */
final class StoppedServerTest {
    private static final String SWITCHOVER = """
            [12] FATAL:  could not send end-of-streaming message to primary
            [10] LOG:  database system is ready to accept connections
            """;

    @Test
    void when_the_server_has_worked_after_an_error_then_only_a_later_one_is_the_cause() {
        assertNull(StoppedServer.lastError(SWITCHOVER));
        assertEquals("disk full", StoppedServer.lastError(SWITCHOVER + "[11] PANIC:  disk full"));
    }
}
