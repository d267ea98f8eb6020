package org.pgraft.scenarios.failover;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assumptions.assumeTrue;
import static org.pgraft.harness.Machines.assertRefused;
import static org.pgraft.harness.Machines.join;
import static org.pgraft.harness.Machines.pgraft;
import static org.pgraft.harness.Machines.token;

import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.Machines;
import org.pgraft.harness.Output;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.MachinesFixture;

/** Connections between members that only a failover needs, and machines with several networks. */
final class MemberConnectionsTest extends MachinesFixture {
    /** VirtualBox gives this address to each machine. */
    private static final String SAME_ADDRESS = "10.0.2.15";

    @BeforeEach
    void requireSeparateNetworks() {
        assumeTrue(machines.cluster().isolationObstacle().isEmpty(), "the machines share their network");
    }

    @Test
    void when_a_port_is_closed_in_one_direction_then_join_changes_nothing_until_it_is_open() throws Exception {
        String token = init();
        TestNode n2 = joined(token);
        TestNode n3 = machines.add();

        assertJoinNeeds(n2, n3, n3.host().raftPort(), token);
        assertJoinNeeds(n3, n2, n2.host().raftPort(), token);
        assertJoinNeeds(n1, n3, n3.host().serverPort(), token);
        assertJoinNeeds(n3, n2, n2.host().serverPort(), token);
        pgraft(n3, join(n3, n1, token));

        assertFailoverWorks();
        TestNode n4 = machines.add();
        assertContains(pgraft(n4, join(n4, n2, token, "--replace=n1")), "n4 has a vote");
    }

    @Test
    void when_a_witness_cannot_connect_to_a_new_member_then_that_gets_no_vote() throws Exception {
        String token = init();
        TestNode witness = joined(token, "--witness");
        TestNode n3 = machines.add();
        witness.host().closePort(witness.host().serverPort(), n3.host());
        n3.host().closePort(n3.host().raftPort(), witness.host());

        assertContains(Machines.run(n3, join(n3, n1, token)).text(), "n2 cannot connect to n3", "Open TCP port 7001");
        assertEquals("n1", voters(n1));

        n3.host().heal();
        // The leader can give the votes before the command begins, which then does not announce them.
        pgraft(n3, join(n3, n1, token));
        assertEquals("n1 n2 n3", voters(n1));
        assertFailoverWorks();
    }

    @Test
    void when_standbys_can_no_longer_connect_to_each_other_then_status_and_doctor_show_it() throws Exception {
        String token = init();
        TestNode n2 = joined(token);
        TestNode n3 = joined(token);

        n3.host().closePort(n3.host().raftPort(), n2.host());
        n2.host().closePort(n2.host().serverPort(), n3.host());
        assertContains(
                Machines.run(n1, "doctor").text(),
                "n2 cannot connect to the peer port of n3",
                "n2 does not accept replication connections from n3");
        awaitDetail(n2, "cannot connect to the peer port of n3");
        awaitDetail(n3, "cannot connect to PostgreSQL on n2");
        assertContains(pgraft(n1, "status"), "may not survive", "n2 cannot connect to n3");
        assertEquals(0, n1.logged("rejected a connection") + n1.logged("startup packet"));
        machines.cluster().heal();

        n3.rows("ALTER SYSTEM SET ssl = off");
        n3.reload();
        awaitDetail(n1, "cannot log in to n3");
        n3.rows("ALTER SYSTEM RESET ssl");
        n3.reload();

        Await.until("no warning is left", () -> n1.number("SELECT count(hint) FROM pgraft.failover_status") == 0);
        assertContains(pgraft(n1, "doctor"), "no problems found");
        assertFailoverWorks();
    }

    /** The worker of a removed member listens for a moment after each of its starts. A script stands in for it. */
    @Test
    void when_the_worker_of_a_removed_member_closes_its_port_during_the_test_then_it_can_join() throws Exception {
        String token = init();
        joined(token);
        TestNode n3 = joined(token, "--witness");
        n3.stop("fast");
        pgraft(n1, "remove", "n3");
        String listenUntilNoticed = """
                my $port = IO::Socket::INET->new(LocalAddr => $ARGV[0], Listen => 1, ReuseAddr => 1) or die $!;
                exit if fork;
                close STDOUT;
                close STDERR;
                alarm 120;
                1 until $port->accept->peerhost eq $port->sockhost;
                """;
        String peerPort = n3.host().address() + ":" + n3.host().raftPort();
        n3.host()
                .run("perl", "-MIO::Socket::INET", "-e", listenUntilNoticed, peerPort)
                .orFail("perl");

        pgraft(n3, join(n3, n1, token, "--witness"));
        assertEquals(3, n1.number("SELECT count(*) FROM pgraft_get_nodes()"));
    }

    @Test
    void when_all_machines_have_the_same_default_address_then_the_hints_lead_to_the_other_network() throws Exception {
        TestNode n2 = machines.add();
        addDefaultNetwork(n1);
        addDefaultNetwork(n2);
        String address = n1.host().address();

        assertContains(withDetectedAddress(n1, "init", "--yes").text(), "several networks", address, "--address");

        String[] join = join(n2, n1, token(pgraft(n1, "init", "--yes", "--address=" + SAME_ADDRESS)));
        assertRefused("run pgraft leave, and then pgraft init --address " + address, n2, join);
        join[1] = SAME_ADDRESS;
        assertRefused(SAME_ADDRESS + " is an address of this machine", n2, join);

        pgraft(n1, "leave", "--yes");
        String token = token(pgraft(n1, "init", "--yes", "--address=" + address));
        assertRefused("n1 cannot connect to this machine", n2, join(n2, n1, token, "--address=" + SAME_ADDRESS));
        assertContains(withDetectedAddress(n2, join(n2, n1, token)).text(), "n2 streams from the primary");
    }

    @Test
    @Tag("timing") // no client may be refused
    void when_all_servers_reload_and_test_their_connections_again_then_no_client_is_refused() throws Exception {
        String token = init();
        joined(token);
        joined(token);
        FailoverCluster database = machines.database();
        database.awaitRecordedQuorum();
        long epoch = database.epoch();

        for (int round = 0; round < 30; round++) {
            database.nodes().forEach(TestNode::reload);
            for (int client = 0; client < 20; client++) {
                try (Session session = database.connect()) {
                    session.run("SELECT pg_logical_emit_message(true, 'client', 'commit')");
                }
            }
        }
        assertEquals(epoch, database.epoch());
    }

    /** Lets the third machine try to join while a port is closed. */
    private void assertJoinNeeds(TestNode from, TestNode to, int port, String token) {
        TestNode n3 = machines.cluster().node(3);
        to.host().closePort(port, from.host());
        assertRefused(" at " + to.host().address() + ":" + port, n3, join(n3, n1, token));
        to.host().heal();
    }

    private void awaitDetail(TestNode node, String text) throws InterruptedException {
        Await.value(
                "the warning of " + node,
                Await.SLOW_DEADLINE,
                () -> n1.text("SELECT coalesce(detail, '') FROM pgraft.failover_status WHERE name = ?", node.name()),
                detail -> detail.contains(text));
    }

    private void assertFailoverWorks() throws InterruptedException {
        Await.until("n3 counts", () -> n1.truth("SELECT synchronous FROM pgraft.failover_status WHERE name = 'n3'"));
        FailoverCluster database = machines.database();
        database.kill(n1);
        awaitWrite(database.successorOf(n1));
    }

    /** Both ends of this network are on the machine, so no packet leaves it. */
    private static void addDefaultNetwork(TestNode node) {
        node.host().network("sh", "-ec", """
                ip link add nat type veth peer name gateway
                ip addr add "$0/24" dev nat
                ip link set gateway up
                ip link set nat up
                ip route replace default via 10.0.2.2
                """, SAME_ADDRESS).orFail("adding a network");
    }

    private static Output withDetectedAddress(TestNode node, String... arguments) {
        return node.host()
                .run(Machines.command(node, arguments).stream()
                        .filter(argument -> !argument.startsWith("--address="))
                        .toArray(String[]::new));
    }
}
