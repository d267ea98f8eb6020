package org.pgraft.scenarios.consensus;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.UUID;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.pgraft.consensus.peer.KnownPeers;
import org.pgraft.harness.Await;
import org.pgraft.harness.IdleConnections;
import org.pgraft.harness.Load;
import org.pgraft.harness.PeerPortAttack;
import org.pgraft.harness.ProcessUsage;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;
import org.pgraft.harness.UnknownClient;
import org.pgraft.scenarios.ClusterTest;

/**
 * Non-members connect to the peer port and send arbitrary bytes while clients write. {@link PeerProtocolTest} tests
 * valid protocol messages.
 */
final class PeerPortTest extends ClusterTest {
    private static final long SEED = 4711;

    /** Upper bound of the worker's file descriptors with all allowed connections. */
    private static final long DESCRIPTORS = 600;

    /** Uses a connection. The node may close it at any time. */
    @FunctionalInterface
    private interface Attack {
        void run(UnknownClient client) throws IOException;
    }

    private static void attack(TestNode node, Attack attack) throws IOException {
        try (UnknownClient client = new UnknownClient(node)) {
            attack.run(client);
        } catch (java.net.ConnectException | java.net.SocketTimeoutException e) {
            throw e;
        } catch (IOException e) {
            assertTrue(String.valueOf(e.getMessage()).matches("(?s).*(reset|roken pipe|closed|abort).*"), e.toString());
        }
    }

    @Test
    @Tag("ci")
    void when_clients_send_random_bytes_then_the_cluster_is_not_affected() throws Exception {
        Random random = new Random(SEED);
        PeerPortAttack.run(cluster(3, PeerPortAttack.SETTINGS), cluster -> {
            for (TestNode node : cluster.nodes()) {
                for (int i = 0; i < 100; i++) {
                    attack(node, client -> client.send(UnknownClient.random(random, 64 << 10)));
                }
                for (int i = 0; i < 50; i++) {
                    attack(node, client -> {
                        client.sendPreface();
                        for (int frame = 0; frame < 50; frame++) {
                            client.send(
                                    random.nextInt(10) == 0
                                            ? UnknownClient.frame(UnknownClient.random(random, 2000))
                                            : UnknownClient.callFrame(UnknownClient.random(random, 2000)));
                        }
                    });
                }
            }
        });
    }

    @Test
    void when_clients_announce_huge_messages_then_memory_stays_bounded() throws Exception {
        PeerPortAttack.run(cluster(3, PeerPortAttack.SETTINGS), cluster -> {
            for (TestNode node : cluster.nodes()) {
                for (int length : new int[] {Integer.MAX_VALUE, -1, Integer.MIN_VALUE, 64 << 20}) {
                    attack(node, client -> {
                        client.sendPreface();
                        client.send(ByteBuffer.allocate(1 << 20).putInt(length).array());
                    });
                }
                // A message with log entries starts with its length.
                attack(
                        node,
                        client -> client.send(ByteBuffer.allocate(1 << 20)
                                .putInt((16 << 20) - 1)
                                .array()));
            }
            // Each unfinished message is within the limit, but together they exceed the memory.
            TestNode target = cluster.leader();
            List<UnknownClient> clients = new ArrayList<>();
            try {
                for (int i = 0; i < 100; i++) {
                    UnknownClient client = new UnknownClient(target);
                    clients.add(client);
                    sendUnfinishedMessage(client);
                }
            } finally {
                for (UnknownClient client : clients) {
                    client.close();
                }
            }
        });
    }

    /** Sends 3.6 MB of a message of 4 MB. */
    private static void sendUnfinishedMessage(UnknownClient client) {
        try {
            client.sendPreface();
            client.send(ByteBuffer.allocate(3_600_000).putInt(4_000_000).array());
        } catch (IOException e) {
            assertTrue(client.isDisconnected(), e.toString());
        }
    }

    @Test
    void when_clients_flood_a_connection_then_the_cluster_continues() throws Exception {
        PeerPortAttack.run(cluster(3, PeerPortAttack.SETTINGS), cluster -> {
            for (TestNode node : cluster.nodes()) {
                attack(node, client -> flood(client, UnknownClient.frame(new byte[0])));
                attack(node, client -> flood(client, UnknownClient.callFrame(new byte[0])));
                attack(
                        node,
                        client -> flood(client, UnknownClient.callFrame(KnownPeers.request(UUID.randomUUID(), 99))));
            }
        });
    }

    private static void flood(UnknownClient client, byte[] frame) throws IOException {
        ByteArrayOutputStream many = new ByteArrayOutputStream();
        for (int i = 0; i < 1000; i++) {
            many.writeBytes(frame);
        }
        client.sendPreface();
        for (int i = 0; i < 200; i++) {
            client.send(many.toByteArray());
        }
    }

    @Test
    void when_clients_hold_thousands_of_connections_then_members_can_still_connect() throws Exception {
        TestCluster cluster = cluster(3, PeerPortAttack.SETTINGS);
        TestNode leader = cluster.leader();
        TestNode follower = cluster.follower();
        TestNode other = cluster.others(leader, follower).get(0);
        long term = leader.number("SELECT pgraft_get_term()");
        long worker = leader.worker();
        try (IdleConnections connections = new IdleConnections(cluster.nodes(), 3000)) {
            connections.awaitOpen();
            for (TestNode node : cluster.nodes()) {
                long open = ProcessUsage.ofWorker(node).descriptors();
                assertTrue(open < DESCRIPTORS, () -> node + "'s worker has " + open + " files open");
            }
            Load load = Load.during(List.of(leader, other), 2, writing -> {
                writing.awaitMore(100);
                // All connections from and to this node are opened again, while the other clients reconnect, too.
                follower.restart();
                follower.awaitState("RUNNING");
                try (Session session = follower.connect()) {
                    session.run("SET pgraft.command_timeout = '60s'");
                    assertTrue(session.truth("SELECT pgraft_log_sync_with_leader()"));
                    assertTrue(session.truth("SELECT pgraft_kv_put('written', 'under attack')"));
                }
                writing.awaitMore(100);
            });
            assertEquals(0, load.errors(), "no write failed");
            load.assertKept(cluster.nodes());
        }
        assertEquals(leader, cluster.leader());
        assertEquals(term, leader.number("SELECT pgraft_get_term()"), "the term");
        assertEquals(worker, leader.worker());
        assertEquals("under attack", leader.get("written"));
        cluster.assertSameStores();
    }

    @Test
    void when_a_client_sends_nothing_or_an_incomplete_request_then_it_is_disconnected() throws Exception {
        TestNode node = cluster(1).node(1);
        List<Attack> attacks =
                List.of(client -> {}, UnknownClient::sendHalfAPreface, UnknownClient::sendPreface, client -> {
                    client.sendPreface();
                    client.send(ByteBuffer.allocate(10).putInt(100).array());
                });
        for (Attack attack : attacks) {
            try (UnknownClient client = new UnknownClient(node)) {
                attack.run(client);
                assertTrue(client.isDisconnected(), "the connection is still open");
            }
        }
    }

    @Test
    void when_a_node_of_another_cluster_lists_the_members_then_it_is_rejected() throws Exception {
        TestCluster cluster = cluster(3, PeerPortAttack.SETTINGS);
        TestNode foreign = cluster.addWaitingNode();
        List<TestNode> members = cluster.others(foreign);
        TestNode leader = TestCluster.leaderAmong(members);
        long term = leader.number("SELECT pgraft_get_term()");
        Load load = Load.during(members, 3, writing -> {
            writing.awaitMore(50);
            foreign.set("pgraft.cluster_id", "another");
            foreign.set("pgraft.name", foreign.name());
            foreign.set(
                    "pgraft.initial_cluster",
                    cluster.nodes().stream().map(TestNode::initialClusterEntry).collect(Collectors.joining(",")));
            foreign.stop("fast");
            foreign.host()
                    .run("rm", "-rf", foreign.engineData(), foreign.data() + "/pgraft.identity")
                    .orFail("rm");
            foreign.start();
            String message = Await.value(
                    "the node reports why its engine does not run",
                    () -> foreign.text("SELECT message FROM pgraft_node_status()"),
                    found -> found.contains("rejected this node"));
            assertTrue(message.contains("pgraft.cluster_id"), message);
            writing.awaitMore(50);
        });
        assertEquals(0, load.errors());
        load.assertKept(members);
        assertEquals(leader, TestCluster.leaderAmong(members));
        assertEquals(term, leader.number("SELECT pgraft_get_term()"));
        assertNotEquals("RUNNING", foreign.text("SELECT pgraft_get_worker_state()"));
    }
}
