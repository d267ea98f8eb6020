package org.pgraft.scenarios.sites;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.pgraft.harness.Machines.assertRefused;
import static org.pgraft.harness.Machines.pgraft;
import static org.pgraft.harness.Machines.recover;

import org.junit.jupiter.api.Test;
import org.pgraft.harness.TestNode;

/** The usual work of an operator, before and after a recovery. Each site has one member. */
final class OrdinaryDayTest extends SitesFixture {
    @Test
    void when_a_site_would_miss_a_rotation_then_neither_command_leads_to_two_primaries() throws Exception {
        form(1, 1);
        TestNode n2 = b.get(0);
        n2.kill();
        assertRefused("too few members of site b respond", n1, "rotate", "--yes");

        pgraft(n1, "remove", "n2", "--yes");
        pgraft(n1, "rotate", "--yes");
        n2.startServer();

        awaitRejection(n2);
        assertRefused("\"n1\" runs, but has other credentials", n2, "recover", "--yes");
    }

    @Test
    void when_a_returned_member_keeps_its_commits_then_a_restart_does_not_wait_for_it() throws Exception {
        form(1, 1);
        TestNode n2 = b.get(0);
        assertRefused("first run pgraft switchover --site", n1, "leave", "--yes");
        awaitRows(b, 1);
        disconnectSites();
        n1.rows("INSERT INTO orders VALUES (2)");
        awaitNoLeader(n2);
        recover(n2, "--yes");
        machines.cluster().heal();
        awaitDetail(n2, n1, "has data from before the recovery");

        assertContains(pgraft(n2, "restart"), "n2 has restarted", "the rolling restart has finished");
    }

    @Test
    void when_the_old_primary_is_forced_to_leave_after_a_recovery_then_it_remains_a_standby() throws Exception {
        form(1, 1);
        TestNode n2 = b.get(0);
        awaitRows(b, 1);
        n1.kill();
        awaitNoLeader(n2);
        recover(n2, "--yes");

        assertContains(pgraft(n1, "leave", "--yes", "--force"), "is stopped; its copy of the data stays");

        n1.startServer();
        assertEquals("on", n1.text("SHOW transaction_read_only"));
    }
}
