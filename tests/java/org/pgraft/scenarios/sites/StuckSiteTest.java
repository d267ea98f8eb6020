package org.pgraft.scenarios.sites;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.pgraft.harness.Machines.assertRefused;
import static org.pgraft.harness.Machines.recover;

import java.sql.SQLException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.pgraft.faults.FaultyDisk;
import org.pgraft.harness.Await;
import org.pgraft.harness.Session;
import org.pgraft.harness.TableLoad;
import org.pgraft.harness.TestNode;

/** A member, a disk or a connection is stuck, but not dead. */
final class StuckSiteTest extends SitesFixture {
    @Test
    void when_the_new_site_freezes_during_a_switch_then_the_primary_continues_until_it_returns() throws Exception {
        form(3, 1);
        TestNode n4 = b.get(0);
        String started = n1.text("SELECT pg_postmaster_start_time()");
        // A prepared shell sends the signal before the transfer of the leadership.
        Process freezer = new ProcessBuilder("sh", "-c", "read line; kill -STOP " + n4.worker()).start();
        TableLoad.during(machines.database(), 2, 20, load -> {
                    try (Session session = n1.connect()) {
                        Await.accepted("the switch begins", () -> session.rows("SELECT pgraft_switch_site('b')"));
                        while (session.number("SELECT count(*) FROM pgraft_members() WHERE is_voter") < 4) {
                            Thread.sleep(2);
                        }
                    } finally {
                        freezer.getOutputStream().close();
                    }
                    try {
                        // longer than a switchover waits for members that restart
                        load.awaitMore(600);
                        assertEquals(started, n1.text("SELECT pg_postmaster_start_time()"));
                        assertEquals(List.of(), load.errors());
                    } finally {
                        n4.signalAll("CONT");
                    }
                    Await.value("site b takes over", () -> voters(n4), "n4"::equals);
                })
                .assertKept();
    }

    @Test
    void when_the_disk_of_the_old_primary_hangs_then_the_first_contact_still_fences_it() throws Exception {
        form(1, 1);
        TestNode n2 = b.get(0);
        FaultyDisk.installForServer(n1);
        FaultyDisk disk = FaultyDisk.of(n1);
        n1.stop("fast");
        n1.startServer();
        awaitWrite(n1);
        awaitState(n1, n2, "streaming");
        disconnectSites();
        awaitNoLeader(n2);
        recover(n2, "--yes");

        disk.stall("s", n1.engineData());
        try {
            machines.cluster().heal();
            Await.until("n1 waits for its disk", () -> !disk.affectedCalls().isEmpty());
            Await.until("n1 is fenced", () -> !acceptsWrites(n1));
        } finally {
            disk.repair();
        }
    }

    private static boolean acceptsWrites(TestNode node) {
        try {
            node.rows("INSERT INTO orders VALUES (2)");
            return true;
        } catch (SQLException fenced) {
            return false;
        }
    }

    @Test
    void when_a_survivor_still_hears_the_leader_or_wakes_up_too_late_then_it_does_not_take_over() throws Exception {
        form(1, 1);
        TestNode n2 = b.get(0);
        String port = Integer.toString(n1.host().raftPort());
        n1.host()
                .firewall("-A", "INPUT", "-s", n2.host().address(), "-p", "tcp", "--dport", port, "-j", "DROP")
                .orFail("iptables");
        awaitState(n1, n2, "unreachable");
        assertRefused("majority of the members responds", n2, "recover", "--yes");

        long worker = n2.worker();
        disconnectSites();
        awaitNoLeader(n2);
        CompletableFuture<SQLException> call = CompletableFuture.supplyAsync(
                () -> assertThrows(SQLException.class, () -> n2.rows("SELECT pgraft_recover('n2')")));
        // The worker waits three seconds for n1.
        Thread.sleep(1500);
        n2.signal(worker, "STOP");
        call.get();
        n2.signal(worker, "CONT");

        Await.until("n2 drops the order", () -> n2.log().contains("because the order has timed out"));
        machines.cluster().heal();
        awaitState(n1, n2, "streaming");
        awaitWrite(n1);
    }
}
