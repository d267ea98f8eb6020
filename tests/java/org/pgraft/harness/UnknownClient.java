package org.pgraft.harness;

import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.pgraft.consensus.peer.PeerMessage;
import org.pgraft.consensus.peer.PeerMessage.Answer;
import org.pgraft.consensus.peer.PeerMessage.Verdict;
import org.pgraft.node.proto.PeerProtos.CallProto;
import org.pgraft.node.protocol.PgraftException;

/** A client at the peer port that is not a member. It sends raw bytes or messages. Not thread-safe. */
public final class UnknownClient implements AutoCloseable {
    private static final byte[] PREFACE = "pgraft1\n".getBytes(StandardCharsets.US_ASCII);
    private static final int TIMEOUT_MILLIS = 30_000;

    private final Socket socket;

    public UnknownClient(TestNode node) throws IOException {
        this(node.host().address(), node.host().raftPort());
    }

    public UnknownClient(String host, int port) throws IOException {
        this(new Socket());
        socket.connect(new InetSocketAddress(host, port), TIMEOUT_MILLIS);
    }

    public UnknownClient(Socket socket) throws IOException {
        this.socket = socket;
        socket.setSoTimeout(TIMEOUT_MILLIS);
    }

    public void send(byte[] bytes) throws IOException {
        socket.getOutputStream().write(bytes);
    }

    /** Sends the preface of a connection for calls. */
    public void sendPreface() throws IOException {
        send(PREFACE);
    }

    public void sendHalfAPreface() throws IOException {
        send(java.util.Arrays.copyOf(PREFACE, PREFACE.length / 2));
    }

    /** Sends the preface, and waits for that of the other side. */
    public void openCalls() throws IOException {
        sendPreface();
        new DataInputStream(socket.getInputStream()).readFully(new byte[PREFACE.length]);
    }

    /** Waits for the next message. */
    public byte[] receive() throws IOException {
        DataInputStream in = new DataInputStream(socket.getInputStream());
        return in.readNBytes(in.readInt());
    }

    /** Sends a request after {@link #openCalls}, and waits for the response. */
    public Answer call(byte[] request) throws IOException {
        send(callFrame(request));
        CallProto response = CallProto.parseFrom(receive());
        try {
            return Answer.decode(response.getMessage().toByteArray());
        } catch (PgraftException e) {
            throw new IOException("the call has failed: " + response.getError(), e);
        }
    }

    /** Requests a vote on a new connection. */
    public RequestVoteReplyProto requestVote(RequestVoteRequestProto request) throws IOException {
        openCalls();
        RaftRpcRequestProto header = request.getServerRequest();
        Answer answer = call(new PeerMessage(
                        PeerMessage.Kind.VOTE,
                        RaftGroupId.valueOf(header.getRaftGroupId().getId()).getUuid(),
                        Integer.parseInt(header.getRequestorId().toStringUtf8()),
                        ByteBuffer.wrap(request.toByteArray()))
                .encode());
        if (answer.verdict() != Verdict.ANSWERED) {
            throw new IOException(answer.reason());
        }
        return RequestVoteReplyProto.parseFrom(answer.body());
    }

    /** Waits until the server closes the connection. Returns false after a timeout. */
    public boolean isDisconnected() {
        try {
            byte[] buffer = new byte[4096];
            int read;
            do {
                read = socket.getInputStream().read(buffer);
            } while (read >= 0);
            return true;
        } catch (java.net.SocketTimeoutException e) {
            return false;
        } catch (IOException e) {
            return true;
        }
    }

    @Override
    public void close() throws IOException {
        socket.close();
    }

    /** Puts the length before a message. */
    public static byte[] frame(byte[] message) {
        return ByteBuffer.allocate(4 + message.length)
                .putInt(message.length)
                .put(message)
                .array();
    }

    public static byte[] callFrame(byte[] request) {
        return frame(CallProto.newBuilder()
                .setId(1)
                .setTimeoutNanos(TimeUnit.MILLISECONDS.toNanos(TIMEOUT_MILLIS))
                .setMessage(ByteString.copyFrom(request))
                .build()
                .toByteArray());
    }

    public static byte[] random(Random random, int most) {
        byte[] bytes = new byte[1 + random.nextInt(most)];
        random.nextBytes(bytes);
        return bytes;
    }
}
