package org.pgraft.database.rules;

import java.nio.ByteBuffer;
import java.util.Map;
import org.pgraft.database.health.Obstacle;
import org.pgraft.database.health.requirements.Lacks;
import org.pgraft.node.proto.FailoverProtos.LeaderViewProto;
import org.pgraft.node.protocol.Messages;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.shared.health.ServerState;

/**
 * The leader's answer to a {@link FailoverReport}. Immutable.
 *
 * @param leaseNanos duration of the primary lease, counted from the time when the report was sent; 0 if the sender is
 *     not the primary of the current epoch
 * @param version version of the replicated state. A server acts only on this version or a later one
 * @param served whether there is a primary that serves clients
 * @param oldest start of the oldest WAL that the primary still has; 0 if unknown
 * @param unarchived start of the WAL that the primary has not archived yet; 0 if unknown
 * @param obstacle why there is no primary; {@link Obstacle#NONE} if there is one
 * @param mayRestart whether the server may restart to use its new data
 * @param servers the servers that respond
 * @param states what each server does, see {@code ServerStatus}
 * @param flushed how much WAL the servers have flushed, also those that do not respond
 */
public record LeaderView(
        long leaseNanos,
        long version,
        boolean served,
        long oldest,
        long unarchived,
        Obstacle obstacle,
        boolean mayRestart,
        Map<Integer, Server> servers,
        Map<Integer, LastingState> states,
        FlushedWal flushed) {
    /** The leader has not answered. */
    public static final LeaderView NONE =
            new LeaderView(0, Long.MAX_VALUE, false, 0, 0, Obstacle.NONE, false, Map.of(), Map.of(), FlushedWal.NONE);

    /**
     * A server.
     *
     * @param end the position of the end of its WAL
     * @param promotable see {@link ServerReport}; false while it is outdated
     * @param diverged whether it needs other files before it can follow the primary
     * @param faulty whether it has a {@link ServerReport.Fault} or its replay hangs, so that its promotion could fail
     */
    public record Server(
            long end,
            boolean promotable,
            boolean diverged,
            boolean faulty,
            int priority,
            Lacks lacks,
            String address) {}

    /**
     * What a server does.
     *
     * @param sinceMillis since when, in milliseconds since 1970, by the clock of the leader at that time;
     *     {@link #UNKNOWN} if unknown
     * @param before the state before that; {@link ServerState#UNKNOWN} if unknown
     */
    public record LastingState(ServerState state, long sinceMillis, ServerState before) {
        /** The time is not known. */
        public static final long UNKNOWN = -1;
    }

    public LeaderView {
        servers = Map.copyOf(servers);
        states = Map.copyOf(states);
    }

    /** Whether a server lacks something that can prevent a switchover to it. */
    public boolean hasLackingServer() {
        return servers.values().stream()
                .anyMatch(server -> !server.lacks().essential().isEmpty());
    }

    /** Whether the servers and their states are those of another answer. */
    public boolean hasSameServers(LeaderView other) {
        return servers.equals(other.servers) && states.equals(other.states);
    }

    /** The binary format of the answer. */
    public ByteBuffer encode() {
        return Messages.encode(ReportCodec.write(this));
    }

    /**
     * Decodes an answer.
     *
     * @throws PgraftException if the bytes are malformed
     */
    public static LeaderView decode(ByteBuffer bytes) throws PgraftException {
        return ReportCodec.read(Messages.decode(bytes, LeaderViewProto.parser(), "answer of the leader"));
    }
}
