package org.pgraft.consensus.peer;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import org.pgraft.node.proto.PeerProtos.RefusalProto;
import org.pgraft.node.protocol.Messages;
import org.pgraft.node.protocol.PgraftException;

/**
 * The messages between members, except for the log. A request consists of version (1 byte), kind (1 byte), cluster id
 * (16 bytes), node id of the sender (4 bytes) and body. A response consists of version (1 byte), verdict (1 byte) and
 * body. Numbers are big-endian.
 *
 * <p>The header is fixed, so a node rejects messages of other clusters without decoding them, and does not copy
 * batches. {@code FORWARD} and {@code EXECUTE} carry the formats of {@code org.pgraft.node.protocol}.
 * {@code peer.proto} defines the other bodies. {@code LEASE} and {@code SLOW_DISK} have no body yet; the receiver
 * ignores one.
 *
 * @param kind type of the request
 * @param cluster id of the sender's cluster
 * @param from node id of the sender
 * @param body the rest, positioned at its first byte
 */
public record PeerMessage(Kind kind, UUID cluster, int from, ByteBuffer body) {
    static final byte VERSION = 1;
    static final int HEADER_BYTES = 1 + 1 + 16 + 4;

    /** Type of a request. */
    public enum Kind {
        /** Handshake: identifies the receiver, and returns what it knows about the sender. */
        HELLO(1),
        /** Asks the receiver to join the sender's cluster. */
        JOIN(2),
        /** Asks for the receiver's term and directory, to renew the leader lease. */
        LEASE(3),
        /** Proposes a batch to the leader. */
        FORWARD(4),
        /** Sends a read or an administrative request to the leader. */
        EXECUTE(5),
        /**
         * Asks for the list of members. From a leader to a node that does not participate yet, it contains that list.
         */
        MEMBERS(6),
        /** Reports that the disk of the sender is slow. */
        SLOW_DISK(7),
        /** Offers the shared credentials of the sender. */
        CREDENTIALS(8),
        /** Asks the receiver to check a configuration, or for its settings; see {@code config.proto}. */
        CONFIG(9),
        /** Asks for a part of the new catalog of a major upgrade; see {@code failover.proto}. */
        CATALOG(10),
        /** RequestVote in the Raft paper. This and the next two kinds contain the messages of Ratis. */
        VOTE(11),
        /** InstallSnapshot in the Raft paper. */
        SNAPSHOT(12),
        /** Asks the receiver to start an election, for a leadership transfer. */
        START_ELECTION(13),
        /** Asks for the blocks in the shared buffers; see {@code prewarm.proto}. */
        BUFFERS(14),
        /** Tells a member of an earlier generation that the cluster was recovered, or asks whether to believe that. */
        GENERATION(15),
        /** Asks what the receiver has left for a recovery. */
        SURVIVOR(16),
        /** Asks the receiver to found a new generation. */
        RECOVER(17),
        /** Exchanges the addresses of the members that have moved. */
        ADDRESSES(18);

        private final byte code;

        Kind(int code) {
            this.code = (byte) code;
        }

        private static Optional<Kind> of(byte code) {
            for (Kind kind : values()) {
                if (kind.code == code) {
                    return Optional.of(kind);
                }
            }
            return Optional.empty();
        }
    }

    /** Type of a response. */
    public enum Verdict {
        /** The body contains the result. */
        ANSWERED(0),
        /**
         * Rejected without any effect, because the receiver does not have the leader lease. The sender may try another
         * node.
         */
        NOT_LEADER(1),
        /** The request may have been executed, or may still be. To find out, repeat the same batch. */
        UNKNOWN(2),
        /** Permanently rejected. The body is a {@link RefusalProto}. */
        REFUSED(3),
        /** Rejected, because the receiver belongs to a later generation. The body is a {@code GenerationProto}. */
        LATER_GENERATION(4);

        private final byte code;

        Verdict(int code) {
            this.code = (byte) code;
        }

        private static Verdict of(byte code) {
            for (Verdict verdict : values()) {
                if (verdict.code == code) {
                    return verdict;
                }
            }
            return UNKNOWN;
        }
    }

    /**
     * A response.
     *
     * @param verdict type of the response
     * @param body the rest, positioned at its first byte
     */
    public record Answer(Verdict verdict, ByteBuffer body) {
        public byte[] encode() {
            final ByteBuffer out = ByteBuffer.allocate(2 + body.remaining());
            out.put(VERSION).put(verdict.code).put(body.duplicate());
            return out.array();
        }

        public static Answer of(Verdict verdict) {
            return new Answer(verdict, ByteBuffer.allocate(0));
        }

        public static Answer refused(String reason) {
            return new Answer(
                    Verdict.REFUSED, Messages.encode(RefusalProto.newBuilder().setReason(reason)));
        }

        /** @throws PgraftException if the body is not that of a rejection */
        public RefusalProto refusal() throws PgraftException {
            return Messages.decode(body, RefusalProto.parser(), "rejection");
        }

        /** The reason, if the verdict is {@code REFUSED}. {@link #decode} has checked it. */
        public String reason() {
            try {
                return refusal().getReason();
            } catch (PgraftException e) {
                throw new IllegalStateException(e);
            }
        }

        /**
         * Waits for the response to a call, and returns its result.
         *
         * @throws IOException if the call has failed, or was rejected
         */
        public static ByteBuffer await(Future<byte[]> call) throws IOException, InterruptedException {
            try {
                final Answer answer = decode(call.get());
                if (answer.verdict() != Verdict.ANSWERED) {
                    throw new IOException("the member rejected the request"
                            + (answer.verdict() == Verdict.REFUSED ? ": " + answer.reason() : ""));
                }
                return answer.body();
            } catch (ExecutionException | PgraftException e) {
                throw new IOException(e.getMessage(), e);
            }
        }

        /** The body of an encoded response, if its verdict is {@link Verdict#LATER_GENERATION}. */
        static Optional<ByteBuffer> laterGeneration(byte[] bytes) {
            return bytes.length >= 2 && bytes[0] == VERSION && bytes[1] == Verdict.LATER_GENERATION.code
                    ? Optional.of(ByteBuffer.wrap(bytes, 2, bytes.length - 2).slice())
                    : Optional.empty();
        }

        /** @throws PgraftException if the bytes are not a response of this version */
        public static Answer decode(byte[] bytes) throws PgraftException {
            if (bytes.length < 2 || bytes[0] != VERSION) {
                throw PgraftException.malformed("response from a member");
            }
            final Answer answer = new Answer(
                    Verdict.of(bytes[1]),
                    ByteBuffer.wrap(bytes, 2, bytes.length - 2).slice());
            if (answer.verdict() == Verdict.REFUSED) {
                answer.refusal();
            }
            return answer;
        }
    }

    public byte[] encode() {
        final ByteBuffer out = ByteBuffer.allocate(HEADER_BYTES + body.remaining());
        out.put(VERSION).put(kind.code);
        out.putLong(cluster.getMostSignificantBits()).putLong(cluster.getLeastSignificantBits());
        out.putInt(from).put(body.duplicate());
        return out.array();
    }

    /** @throws PgraftException if the bytes are not a request of this version */
    public static PeerMessage decode(byte[] bytes) throws PgraftException {
        if (bytes.length < HEADER_BYTES || bytes[0] != VERSION) {
            throw PgraftException.malformed("message on the peer port");
        }
        final ByteBuffer in = ByteBuffer.wrap(bytes);
        in.get();
        final byte code = in.get();
        final Kind kind = Kind.of(code)
                .orElseThrow(() -> PgraftException.malformed("message of type " + code + " on the peer port"));
        return new PeerMessage(kind, new UUID(in.getLong(), in.getLong()), in.getInt(), in.slice());
    }
}
