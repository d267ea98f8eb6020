package org.pgraft.consensus.ratis;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionRequestProto;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;
import org.pgraft.consensus.peer.PeerMessage;
import org.pgraft.consensus.peer.PeerMessage.Answer;
import org.pgraft.consensus.peer.PeerMessage.Verdict;
import org.pgraft.consensus.ratis.storage.DurableVotes;

/**
 * Passes the vote requests, snapshots and leadership transfers of other members to Ratis.
 *
 * <p>Thread-safe. Runs on the handler threads of the peer port, and blocks while Ratis writes to disk.
 */
record RaftCallHandler(RaftServer server, SenderCheck senders, DurableVotes votes, NewMemberVotes newMembers) {
    Answer answer(PeerMessage message) {
        final ByteBuffer body = message.body();
        try {
            final MessageLite response = switch (message.kind()) {
                case VOTE -> vote(checked(RequestVoteRequestProto.parseFrom(body)));
                case SNAPSHOT -> server.installSnapshot(checked(InstallSnapshotRequestProto.parseFrom(body)));
                case START_ELECTION ->
                    server.startLeaderElection(checked(StartLeaderElectionRequestProto.parseFrom(body)));
                default -> throw new IllegalArgumentException("not a message of Ratis: " + message.kind());
            };
            return new Answer(Verdict.ANSWERED, ByteBuffer.wrap(response.toByteArray()));
        } catch (IOException e) {
            return Answer.refused(String.valueOf(e.getMessage()));
        }
    }

    private <T> T checked(T request) throws IOException {
        final Optional<String> rejection = senders.rejection(request);
        if (rejection.isPresent()) {
            throw new IOException(rejection.get());
        }
        return request;
    }

    private RequestVoteReplyProto vote(RequestVoteRequestProto request) throws IOException {
        final RequestVoteReplyProto response = newMembers.vote(server, request);
        votes.beforeResponse(request);
        return response;
    }
}
