package org.pgraft.database.failover;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;

/** When {@code pgraft.role_command} runs. */
final class RoleCallTest {
    private static final RoleCall PRIMARY = new RoleCall("move", true, "n1");

    private static RoleCall standbyOf(String primary) {
        return new RoleCall("move", false, primary);
    }

    @Test
    void when_the_worker_has_started_then_the_command_runs_in_each_role() {
        assertTrue(standbyOf("").isDueAfter(RoleCall.NONE));
        assertTrue(PRIMARY.isDueAfter(RoleCall.NONE));
    }

    @Test
    void when_the_role_changes_then_the_command_runs_once() {
        assertTrue(PRIMARY.isDueAfter(standbyOf("n2")));
        assertFalse(PRIMARY.isDueAfter(PRIMARY));
        assertTrue(standbyOf("").isDueAfter(PRIMARY));
        assertFalse(standbyOf("").isDueAfter(standbyOf("")));
    }

    @Test
    void when_a_standby_follows_another_primary_then_the_command_runs() {
        assertTrue(standbyOf("n2").isDueAfter(standbyOf("")));
        assertTrue(standbyOf("n3").isDueAfter(standbyOf("n2")));
    }

    @Test
    void when_a_standby_loses_contact_with_the_primary_then_the_command_does_not_run() {
        assertFalse(standbyOf("").isDueAfter(standbyOf("n2")));
        assertFalse(standbyOf("n2").isDueAfter(standbyOf("n2")));
    }

    @Test
    void when_the_setting_changes_then_only_a_new_command_runs() {
        assertTrue(new RoleCall("other", true, "n1").isDueAfter(PRIMARY));
        assertFalse(new RoleCall("", true, "n1").isDueAfter(PRIMARY));
    }
}
