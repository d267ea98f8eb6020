package org.pgraft.tool.pooler;

import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;
import org.pgraft.tool.cli.ToolException;

/** The hints for a server that does not admit the pooler. */
final class PoolerRoleTest {
    @Test
    void when_no_rule_matches_then_the_hint_has_a_line_that_does() {
        assertHint("pgraft config set --append pg_hba.conf='hostssl all all 10.0.0.9/32 ", "10.0.0.9", "SSL");
        assertHint("pgraft config set --append pg_hba.conf='host all all fd00::9/128 ", "fd00::9", "no");
    }

    private static void assertHint(String expected, String host, String encryption) {
        final String message = "FATAL:  no pg_hba.conf entry for host \"%s\", user \"u\", database \"d\", %s encryption"
                .formatted(host, encryption);
        final String hint =
                PoolerRole.withRemedy(ToolException.failed(message, null)).hint();
        assertTrue(hint.contains(expected), hint);
    }
}
