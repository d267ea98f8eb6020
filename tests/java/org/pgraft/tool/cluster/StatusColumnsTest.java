package org.pgraft.tool.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;

import java.util.HashMap;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.pgraft.tool.sql.Row;

/** The columns that {@code pgraft status} derives from a row. */
final class StatusColumnsTest {
    private static String synchronous(String role, Boolean counts) {
        Map<String, Object> row = new HashMap<>();
        row.put("role", role);
        row.put("synchronous", counts);
        return StatusCommand.synchronous(new MemberStatus(new Row(row)));
    }

    @Test
    void when_a_standby_does_not_count_for_commits_then_the_status_says_so() {
        assertEquals("yes", synchronous("standby", true));
        assertEquals("no", synchronous("standby", false));
        assertEquals("", synchronous("primary", null));
        assertNull(synchronous(null, true), "the server does not respond");
    }
}
