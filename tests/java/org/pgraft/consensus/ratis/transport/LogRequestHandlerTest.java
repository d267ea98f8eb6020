package org.pgraft.consensus.ratis.transport;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;

import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.RaftGroupIdProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcReplyProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.thirdparty.io.netty.channel.Channel;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.pgraft.consensus.peer.TestPort;
import org.pgraft.node.runtime.Fake;

/** A leader sends messages to a follower's peer port. Each response has the call id of its message. */
final class LogRequestHandlerTest {
    private static final int MESSAGE_BYTES_MAX = 10_000;
    private static final int TIMEOUT_MILLIS = 30_000;
    private static final long TERM = 7;
    private static final RaftPeerId LEADER = RaftPeerId.valueOf("2");

    private final LogTransport transport = new LogTransport(
            Optional.empty(), MESSAGE_BYTES_MAX, System::nanoTime, (member, term, connected, sent) -> {});
    private final BlockingQueue<Long> received = new LinkedBlockingQueue<>();
    private volatile Function<AppendEntriesRequestProto, CompletableFuture<AppendEntriesReplyProto>> ratis =
            message -> CompletableFuture.completedFuture(response(message));
    private volatile long currentTerm = TERM;
    private volatile boolean isFollower = true;
    private volatile boolean isAlive = true;
    private volatile boolean isMember = true;
    private volatile boolean isFollowing = true;
    private final BlockingQueue<String> contacts = new LinkedBlockingQueue<>();
    private TestPort server;
    private Socket leader;

    @BeforeEach
    void connect() throws IOException {
        transport.deliverTo(follower());
        server = TestPort.open(TestPort.ECHO);
        server.port().receiveLog(this::accept);
        leader = new Socket(InetAddress.getLoopbackAddress(), server.number());
        leader.setSoTimeout(TIMEOUT_MILLIS);
    }

    @AfterEach
    void close() throws Exception {
        leader.close();
        transport.close();
        server.close();
    }

    private ChannelFuture accept(Channel accepted) {
        return transport.accept(
                accepted, (message, address) -> isMember, this::recordContact, receivedNanos -> currentTerm);
    }

    private boolean recordContact(RaftServer.Division member, RaftPeerId sender, long term) {
        return isFollowing && contacts.add(sender + " in " + term);
    }

    private RaftServer follower() {
        final DivisionInfo info =
                Fake.of(DivisionInfo.class, (method, arguments) -> method.equals("isAlive") ? isAlive : isFollower);
        final RaftServer.Division member = Fake.of(RaftServer.Division.class, (method, arguments) -> info);
        return Fake.of(RaftServer.class, (method, arguments) -> {
            if (arguments[0] instanceof AppendEntriesRequestProto message) {
                received.add(message.getServerRequest().getCallId());
                return ratis.apply(message);
            }
            return member;
        });
    }

    private static AppendEntriesReplyProto response(AppendEntriesRequestProto message) {
        return AppendEntriesReplyProto.newBuilder()
                .setServerReply(RaftRpcReplyProto.newBuilder()
                        .setRequestorId(LEADER.toByteString())
                        .setCallId(message.getServerRequest().getCallId()))
                .setTerm(TERM)
                .build();
    }

    private void sendShort(long callId) throws IOException {
        send(LogTransport.shortHeartbeat(callId).toByteArray());
    }

    private void send(long callId) throws IOException {
        send(callId, TERM);
    }

    private void send(long callId, long term) throws IOException {
        send(AppendEntriesRequestProto.newBuilder()
                .setLeaderTerm(term)
                .setServerRequest(RaftRpcRequestProto.newBuilder()
                        .setCallId(callId)
                        .setRequestorId(LEADER.toByteString())
                        .setRaftGroupId(RaftGroupIdProto.newBuilder()
                                .setId(RaftGroupId.randomId().toByteString())))
                .build()
                .toByteArray());
    }

    private void send(byte[] message) throws IOException {
        final DataOutputStream out = new DataOutputStream(leader.getOutputStream());
        out.writeInt(message.length);
        out.write(message);
    }

    private AppendEntriesReplyProto receive() throws IOException {
        final DataInputStream in = new DataInputStream(leader.getInputStream());
        return AppendEntriesReplyProto.parseFrom(in.readNBytes(in.readInt()));
    }

    private long receiveCallId() throws IOException {
        return receive().getServerReply().getCallId();
    }

    private void assertDisconnected() throws IOException {
        assertEquals(-1, leader.getInputStream().read());
    }

    @Test
    void when_a_leader_sends_messages_then_it_receives_the_responses() throws Exception {
        send(1);
        send(2);
        assertEquals(1, receiveCallId());
        assertEquals(2, receiveCallId());
    }

    @Test
    void when_a_heartbeat_is_short_then_the_contact_is_recorded_before_the_response() throws Exception {
        send(1);
        receive();
        sendShort(2);
        assertEquals(LogTransport.shortResponse(2, TERM), receive());
        assertEquals(LEADER + " in " + TERM, contacts.poll());
        assertEquals(List.of(1L), List.copyOf(received));
    }

    @Test
    void when_a_short_heartbeat_is_not_from_the_current_leader_then_ratis_responds() throws Exception {
        send(1);
        receive();
        isFollowing = false;
        currentTerm = TERM + 1;
        sendShort(2);
        assertEquals(TERM + 1, receive().getTerm());
        assertEquals(List.of(1L, 2L), List.copyOf(received));
    }

    @Test
    void when_a_member_introduces_a_spare_connection_then_it_is_not_followed() throws Exception {
        send(1, 0);
        sendShort(2);
        send(3);
        assertEquals(3, receiveCallId());
        assertNull(contacts.poll());
        assertEquals(List.of(3L), List.copyOf(received));
    }

    @Test
    void when_the_connection_of_a_leader_ends_then_the_id_of_the_leader_is_known() throws Exception {
        final CompletableFuture<RaftPeerId> disconnected = new CompletableFuture<>();
        transport.onDisconnect(disconnected::complete);
        send(1);
        receive();
        leader.close();
        assertEquals(LEADER, disconnected.get(20, TimeUnit.SECONDS));
    }

    /** The response must not confirm the term of the leader that has sent the message. */
    @Test
    void when_there_is_a_new_term_before_the_response_is_sent_then_the_response_contains_it() throws Exception {
        ratis = message -> {
            final AppendEntriesReplyProto response = response(message);
            currentTerm = TERM + 1;
            return CompletableFuture.completedFuture(response);
        };
        send(1);
        assertEquals(TERM + 1, receive().getTerm());
    }

    @Test
    void when_a_message_is_too_long_then_the_connection_is_closed_before_it_has_arrived() throws Exception {
        new DataOutputStream(leader.getOutputStream()).writeInt(MESSAGE_BYTES_MAX);
        assertDisconnected();
    }

    @Test
    void when_a_message_is_malformed_then_the_connection_is_closed() throws Exception {
        send("no message".getBytes(StandardCharsets.US_ASCII));
        assertDisconnected();
        assertNull(received.poll());
    }

    @Test
    void when_the_sender_is_not_a_member_then_ratis_does_not_receive_the_message() throws Exception {
        isMember = false;
        send(1);
        assertDisconnected();
        assertNull(received.poll());
    }

    @Test
    void when_the_node_is_stopping_then_ratis_does_not_receive_the_message() throws Exception {
        isAlive = false;
        send(1);
        assertDisconnected();
        assertNull(received.poll());
    }

    @Test
    void when_ratis_cannot_handle_a_message_then_the_connection_is_closed() throws Exception {
        ratis = message -> CompletableFuture.failedFuture(new IOException("not ready"));
        send(1);
        assertDisconnected();
    }

    @Test
    void when_ratis_waits_for_the_end_of_an_election_then_the_leader_does_not_wait() throws Exception {
        final CountDownLatch election = new CountDownLatch(1);
        isFollower = false;
        ratis = message -> {
            if (!isFollower) {
                isFollower = true;
                try {
                    election.await();
                } catch (InterruptedException e) {
                    throw new IllegalStateException(e);
                }
            }
            return CompletableFuture.completedFuture(response(message));
        };
        send(1);
        assertEquals(1, receiveCallId());
        election.countDown();
    }

    @Test
    void when_the_follower_is_still_starting_then_the_connection_waits() throws Exception {
        leader.close();
        try (TestPort starting = TestPort.open(TestPort.ECHO)) {
            leader = new Socket(InetAddress.getLoopbackAddress(), starting.number());
            send(1);
            assertNull(received.poll(100, TimeUnit.MILLISECONDS));

            starting.port().receiveLog(this::accept);
            assertEquals(1, receiveCallId());
        }
    }
}
