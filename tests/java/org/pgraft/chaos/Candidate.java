package org.pgraft.chaos;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.util.Optional;
import java.util.UUID;
import org.apache.ratis.proto.RaftProtos.RaftGroupIdProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.TermIndexProto;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.pgraft.harness.TestNode;
import org.pgraft.harness.UnknownClient;

/**
 * Requests a vote in the name of another member, with a log that is more up to date than any other. See RequestVote in
 * figure 2 of the Raft paper.
 */
final class Candidate {
    private static final int CONNECT_MILLIS = 2_000;

    private final TestNode candidate;
    private final TestNode voter;

    /**
     * The response of a node.
     *
     * @param granted whether the node voted for the candidate
     * @param term the current term of the node
     */
    record Response(boolean granted, long term) {}

    Candidate(TestNode candidate, TestNode voter) {
        this.candidate = candidate;
        this.voter = voter;
    }

    /** The reason why the test cannot connect to the peer port; empty if it can. */
    static Optional<String> obstacle(TestNode node) {
        try (Socket socket = new Socket()) {
            socket.connect(
                    new InetSocketAddress(node.host().address(), node.host().raftPort()), CONNECT_MILLIS);
            return Optional.empty();
        } catch (IOException e) {
            return Optional.of("cannot connect to the peer port: " + e.getMessage());
        }
    }

    /** Sends one request. Throws an exception if the node does not respond. */
    Response requestVote(long term) {
        try (UnknownClient client = new UnknownClient(voter)) {
            RequestVoteReplyProto reply = client.requestVote(request(term));
            return new Response(reply.getServerReply().getSuccess(), reply.getTerm());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private RequestVoteRequestProto request(long term) {
        return RequestVoteRequestProto.newBuilder()
                .setServerRequest(RaftRpcRequestProto.newBuilder()
                        .setRequestorId(id(candidate))
                        .setReplyId(id(voter))
                        .setRaftGroupId(RaftGroupIdProto.newBuilder().setId(group()))
                        .setCallId(1))
                .setCandidateTerm(term)
                .setCandidateLastEntry(
                        TermIndexProto.newBuilder().setTerm(term - 1).setIndex(Long.MAX_VALUE / 2))
                .build();
    }

    private static ByteString id(TestNode node) {
        return ByteString.copyFromUtf8(Integer.toString(node.number()));
    }

    /** The group id is the name of the directory that contains the log. */
    private ByteString group() {
        String name = voter.host()
                .run("ls", voter.engineData() + "/raft")
                .orFail("ls")
                .text()
                .strip();
        return RaftGroupId.valueOf(UUID.fromString(name)).toByteString();
    }
}
