package org.pgraft.database.upgrade;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import org.junit.jupiter.api.Test;
import org.pgraft.database.cutover.work.Refusal;
import org.pgraft.shared.postgres.DebianCluster;

/** The change of {@code pg_ctl.conf}. */
final class DebianStartTest {
    private static final String OPTION = "-p /etc/postgresql/17/main/pgraft-postgres ";

    private final DebianStart start = new DebianStart(new DebianCluster(17, "main"));

    @Test
    void when_there_are_options_then_the_last_line_gets_the_script_once() throws Exception {
        String text = "pg_ctl_options = ''\npg_ctl_options = '%s-t 90' # it's slow\n#pg_ctl_options = ''\n";
        assertEquals(text.formatted(OPTION), start.withLauncher(start.withLauncher(text.formatted(""))));
    }

    @Test
    void when_there_are_no_options_then_a_line_is_added() throws Exception {
        assertEquals("# none\npg_ctl_options = '" + OPTION + "'\n", start.withLauncher("# none"));
    }

    @Test
    void when_the_operator_has_chosen_a_program_then_the_upgrade_is_refused() {
        assertThrows(Refusal.class, () -> start.withLauncher("pg_ctl_options = '-c -p /opt/postgres'"));
    }
}
