package org.pgraft.scenarios.failover;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.pgraft.harness.Machines.assertRefused;
import static org.pgraft.harness.Machines.join;
import static org.pgraft.harness.Machines.pgraft;
import static org.pgraft.harness.Machines.recover;

import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.MachinesFixture;

/** One server has the only copy of some commits. No command and no hint gives it up silently. */
final class LastCopyTest extends MachinesFixture {
    private static final String REFUSAL = "server \"n1\" may have commits that no other server has";

    @Test
    void when_an_election_waits_for_a_server_then_it_is_removed_only_after_the_loss_was_accepted() throws Exception {
        String token = init();
        TestNode n2 = joined(token);
        joined(token, "--witness");

        commitOnlyOnFirstServer(n2, "CREATE TABLE kept AS SELECT 1 AS id");
        assertRefused(REFUSAL, n2, "remove", "n1");
        assertContains(pgraft(n1, "leave", "--force", "--dry-run"), "commits that no other member has");
        n1.startServer();
        Await.until("nothing is lost", () -> n2.number("TABLE kept") == 1);

        commitOnlyOnFirstServer(n2, "CREATE TABLE lost ()");
        assertRefused("pgraft failover n2 --accept-data-loss", n2, "remove", "n1");
        pgraft(n2, "failover", "n2", "--accept-data-loss");
        pgraft(n2, "remove", "n1");
        n1.startServer();
        pgraft(n1, join(n1, n2, token));
        assertEquals(1, n1.number("TABLE kept"));
    }

    /** Afterwards, the first server is down, and the election waits for it. */
    private void commitOnlyOnFirstServer(TestNode standby, String statement) throws Exception {
        machines.database().awaitQuorumOf(n1, standby);
        standby.stop("fast");
        machines.database().awaitQuorumOf(n1);
        n1.rows(statement);
        n1.kill();
        standby.startServer();
        Await.until(
                "the election waits", () -> standby.text("SHOW pgraft.problem").contains("waiting for n1"));
    }

    @Test
    void when_a_member_is_slow_to_start_or_survives_a_power_failure_then_it_keeps_its_data() throws Exception {
        String token = init();
        TestNode n2 = joined(token);
        joined(token, "--witness").kill();
        n1.rows("CREATE TABLE kept AS SELECT 1 AS id");
        n1.put("key", "kept");
        Await.until("n2 has caught up", () -> n2.number("TABLE kept") == 1 && "kept".equals(n2.localGet("key")));
        String mark = n2.engineData() + "/store/mark";

        // A pipe blocks the start like a slow disk.
        n2.stop("fast");
        n2.host().run("sh", "-c", "rm $0 && mkfifo $0", mark).orFail("mkfifo");
        n1.stop("fast");
        n2.startServer();
        Await.until("n2 waits for n1", () -> n2.text("SHOW pgraft.problem").contains("waits for"));
        n1.startServer();
        String problem = Await.value(
                "n1 has accepted n2",
                () -> n2.text("SHOW pgraft.problem"),
                shown -> shown.contains("is still starting"));
        assertEquals("the node is still starting\nWait. This can take minutes on a slow disk.", problem.strip());

        // The operator waits, and the disk responds.
        n2.host().run("sh", "-c", "exec 3<>$0 && rm $0", mark).orFail("ending the delay");
        Await.until("n2 has started", () -> "kept".equals(n2.get("key")) && n2.number("TABLE kept") == 1);

        // Without the mark, the store is rebuilt as after a power failure.
        n1.kill();
        n2.kill();
        n2.host().run("rm", "-f", mark).orFail("rm");
        n2.startServer();
        Await.until("n2 waits for n1", () -> n2.text("SHOW pgraft.problem").contains("waits for"));
        recover(n2, "--yes");
        awaitWrite(n2);
        assertEquals(1, n2.number("TABLE kept"));
        assertEquals("kept", n2.get("key"));
    }
}
