package org.pgraft.consensus.peer;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.net.InetSocketAddress;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.Test;
import org.pgraft.consensus.group.RaftGroup;
import org.pgraft.consensus.peer.PeerMessage.Answer;
import org.pgraft.consensus.peer.PeerMessage.Verdict;
import org.pgraft.node.tls.TestAuthority;
import org.pgraft.worker.engine.TestEngine;

/** This node is 1. Member 2 is down at first. */
final class KnownPeersTest {
    @Test
    void when_a_member_responds_after_failed_attempts_then_the_failure_is_forgotten() throws Exception {
        int port = TestEngine.freePorts(1)[0];
        InetSocketAddress address = new InetSocketAddress("127.0.0.1", port);
        try (PeerClients clients = new PeerClients(Optional.empty())) {
            KnownPeers peers =
                    new KnownPeers(1, RaftGroup.idOf("pgraft"), () -> Map.of(2, address), clients, System::nanoTime);
            peers.contactMembers();
            clients.call(address, new byte[0], Long.MAX_VALUE / 2)
                    .handle((response, failure) -> failure)
                    .join();
            assertEquals(
                    "pgraft does not listen there (connection refused)",
                    peers.failure(2).orElseThrow().reason());

            byte[] members = new Answer(Verdict.ANSWERED, KnownPeers.encode(Set.of(1, 2))).encode();
            try (TestPort member = TestPort.open(
                    port, TestAuthority.none(), (request, timeout) -> CompletableFuture.completedFuture(members))) {
                TestEngine.await("a response from " + member.address(), () -> {
                    peers.contactMembers();
                    return peers.failure(2).isEmpty();
                });
                TestEngine.await(
                        "the member is not silent", () -> peers.silent().isEmpty());
            }
        }
    }

    @Test
    void when_a_member_does_not_respond_then_it_is_silent_until_there_is_a_leader_or_it_is_removed() throws Exception {
        Map<Integer, InetSocketAddress> members =
                new ConcurrentHashMap<>(Map.of(2, new InetSocketAddress("127.0.0.1", TestEngine.freePorts(1)[0])));
        try (PeerClients clients = new PeerClients(Optional.empty())) {
            KnownPeers peers = new KnownPeers(1, RaftGroup.idOf("pgraft"), () -> members, clients, System::nanoTime);
            for (int request = 1; request <= 3; request++) {
                peers.contactMembers();
                assertEquals(Set.of(), peers.silent());
            }
            peers.contactMembers();
            assertEquals(Set.of(2), peers.silent());
            peers.endContact();
            peers.contactMembers();
            assertEquals(Set.of(), peers.silent());
            for (int request = 1; request <= 3; request++) {
                peers.contactMembers();
            }
            assertEquals(Set.of(2), peers.silent());
            members.remove(2);
            assertEquals(Set.of(), peers.silent());
        }
    }
}
