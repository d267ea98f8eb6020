package org.pgraft.consensus.ratis.transport;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.Socket;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.protocol.RaftClientReply;
import org.apache.ratis.protocol.RaftGroup;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.pgraft.consensus.peer.TestPort;
import org.pgraft.consensus.ratis.LeaderContact;
import org.pgraft.consensus.ratis.RatisPeers;
import org.pgraft.harness.Await;
import org.pgraft.harness.Ports;
import org.pgraft.node.settings.TlsMode;
import org.pgraft.node.tls.Credentials;
import org.pgraft.node.tls.TestAuthority;
import org.pgraft.shared.os.HostPort;

/** Ratis servers that replicate texts. The members connect to each other through relays. */
@Tag("slow")
final class NettyLogAppenderTest {
    private static final int ENTRIES = 1000;
    private static final int ENTRIES_PER_CONNECTION = 20;

    @TempDir
    private Path directory;

    private final List<Relay> relays = new ArrayList<>();
    private final List<RaftMember> members = new ArrayList<>();
    private final List<Integer> ports = new ArrayList<>();
    private RaftGroup group;

    @AfterEach
    void close() throws Exception {
        for (RaftMember member : members) {
            member.close();
        }
        for (Relay relay : relays) {
            relay.close();
        }
    }

    private void start(int size, Credentials credentials) throws Exception {
        final List<RaftPeer> peers = new ArrayList<>();
        for (int node = 1; node <= size; node++) {
            ports.add(Ports.take());
            relays.add(new Relay(ports.get(node - 1)));
            peers.add(RatisPeers.peer(node, "127.0.0.1:" + relays.get(node - 1).port()));
        }
        group = RaftGroup.valueOf(RaftGroupId.valueOf(TestPort.CLUSTER), peers);
        // Node 1 starts the first election, so the others are there before.
        for (int node = size; node >= 1; node--) {
            members.add(0, member(node, credentials));
        }
    }

    private RaftMember member(int node, Credentials credentials) throws IOException {
        return new RaftMember(node, group, directory.resolve("n" + node), ports.get(node - 1), credentials);
    }

    private RaftMember leader() throws Exception {
        return Await.value(
                "a leader",
                () -> {
                    for (RaftMember member : members) {
                        if (member.isLeader()) {
                            return member;
                        }
                    }
                    return null;
                },
                member -> member != null);
    }

    private void append(String text) throws Exception {
        assertTrue(leader().append(text).join().isSuccess());
    }

    private void awaitEverywhere(List<String> texts) throws Exception {
        for (RaftMember member : members) {
            Await.until("all entries", () -> member.applied().containsAll(texts));
        }
    }

    @Test
    void when_the_leader_appends_entries_then_the_followers_receive_them() throws Exception {
        start(3, TestAuthority.none());
        append("first");
        append("second");
        awaitEverywhere(List.of("first", "second"));
    }

    @Test
    void when_the_members_use_tls_then_the_log_is_encrypted_too() throws Exception {
        final TestAuthority authority = new TestAuthority(directory.resolve("ca"));
        start(2, Credentials.load(authority.settings(TlsMode.ON, authority.sign("n", "IP:127.0.0.1")), "127.0.0.1"));
        append("secret");
        awaitEverywhere(List.of("secret"));
    }

    @Test
    void when_connections_fail_while_entries_are_in_flight_then_all_members_get_all_entries_in_order()
            throws Exception {
        start(2, TestAuthority.none());
        final RaftMember leader = leader();
        final List<String> texts =
                IntStream.range(0, ENTRIES).mapToObj(i -> "entry " + i).toList();
        for (int i = 0; i < ENTRIES; i++) {
            final CompletableFuture<RaftClientReply> reply = leader.append(texts.get(i));
            if (i % ENTRIES_PER_CONNECTION == ENTRIES_PER_CONNECTION - 1) {
                for (Relay relay : relays) {
                    relay.cut();
                }
                Await.until(
                        texts.get(i) + " is committed", () -> reply.getNow(null).isSuccess());
            }
        }
        awaitEverywhere(texts);
        members.forEach(member -> assertEquals(texts, member.applied()));
    }

    /** The follower would close connections on which it receives nothing. */
    @Test
    void when_there_is_nothing_to_send_then_all_connections_are_used_nevertheless() throws Exception {
        start(2, TestAuthority.none());
        append("last");
        awaitEverywhere(List.of("last"));
        final int follower = members.get(0) == leader() ? 1 : 0;
        final int used = members.get(follower).connections();
        final int accepted = relays.get(follower).accepted();
        relays.get(follower).cut();
        Await.until(
                "messages on two new connections", () -> members.get(follower).connections() >= used + 2);
        assertEquals(accepted + 2, relays.get(follower).accepted());
    }

    @Test
    void when_a_follower_has_everything_then_short_heartbeats_keep_it_from_voting() throws Exception {
        start(2, TestAuthority.none());
        append("last");
        final RaftMember leader = leader();
        final RaftMember follower = members.get(1 - members.indexOf(leader));
        awaitShortHeartbeat(leader, follower);
        assertEquals(List.of("last"), Await.value("the commit", follower::applied, texts -> !texts.isEmpty()));

        final RaftServer.Division member = follower.division();
        final RaftPeerId sender = leader.division().getId();
        final long term = member.getInfo().getCurrentTerm();
        Await.until("the last message is old", () -> silenceMillis(member) > 500);
        final long silence = silenceMillis(member);
        assertFalse(LeaderContact.record(member, sender, term - 1));
        assertFalse(LeaderContact.record(member, RatisPeers.id(3), term));
        assertFalse(LeaderContact.record(leader.division(), sender, term));
        Await.until(
                "the contact is recorded",
                () -> LeaderContact.record(member, sender, term) && silenceMillis(member) < silence);
    }

    private static void awaitShortHeartbeat(RaftMember leader, RaftMember follower) throws Exception {
        Await.until("a short heartbeat", () -> {
            leader.transport().sendHeartbeats();
            return follower.shortHeartbeats() > 0;
        });
    }

    private static long silenceMillis(RaftServer.Division follower) {
        return follower.getInfo()
                .getRoleInfoProto()
                .getFollowerInfo()
                .getLeaderInfo()
                .getLastRpcElapsedTimeMs();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void when_the_leader_has_a_spare_connection_then_it_opens_a_new_one_only_if_that_is_dead(boolean dead)
            throws Exception {
        start(2, TestAuthority.none());
        append("first");
        final RaftMember leader = leader();
        final int follower = 1 - members.indexOf(leader);
        final Relay relay = relays.get(follower);
        final RaftPeerId id = RatisPeers.id(follower + 1);
        final int used = Await.value("connections", members.get(follower)::connections, count -> count >= 2);
        final List<Socket> inUse = relay.sockets();
        leader.transport()
                .spares()
                .keep(
                        Map.of(id, HostPort.parse(group.getPeer(id).getAddress())),
                        member -> RaftRpcRequestProto.newBuilder()
                                .setRequestorId(RatisPeers.id(1).toByteString())
                                .build());
        Await.until("the spare one is introduced", () -> members.get(follower).connections() == used + 2);
        final int accepted = relay.accepted();
        if (dead) {
            relay.silence();
        }
        for (Socket socket : inUse) {
            socket.close();
        }
        append("second");
        assertEquals(dead ? accepted + 2 : accepted, relay.accepted());
    }
}
