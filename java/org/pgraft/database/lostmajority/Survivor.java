package org.pgraft.database.lostmajority;

import java.nio.ByteBuffer;
import java.util.List;
import java.util.Set;
import org.pgraft.database.rules.ArchivedWal;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.Orders;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.node.proto.PeerProtos.MemberIdsProto;
import org.pgraft.node.proto.PeerProtos.SurvivorProto;
import org.pgraft.node.protocol.Messages;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.shared.postgres.WalEnd;
import org.pgraft.store.LogPosition;

/**
 * What a member has left for a recovery. Immutable.
 *
 * @param hasLeader whether it knows a leader
 * @param members the ids of all members that it knows
 * @param configurations its voters: two sets during a change of the members, otherwise one
 * @param log the end of its Raft log
 * @param revision the revision of its keys at this end
 * @param wal the end of its WAL; {@link WalEnd#EMPTY} if it has no data of the cluster, or no failover
 * @param epoch the latest epoch that it knows
 * @param obstacle why its server cannot become the primary, as a clause; empty if it can
 * @param recovered whether its WAL continues the last recovery
 * @param replayed whether it has replayed its WAL. Otherwise it can have more
 * @param archived what the WAL archive has after its WAL
 */
public record Survivor(
        int node,
        boolean hasLeader,
        Set<Integer> members,
        List<Set<Integer>> configurations,
        LogPosition log,
        long revision,
        WalEnd wal,
        long epoch,
        String obstacle,
        boolean recovered,
        boolean replayed,
        ArchivedWal archived) {
    /** The WAL that a server has. A standby may not have replayed all of it. */
    public static WalEnd walOf(ServerReport server, FailoverState state) {
        return state.epoch() == 0 || server.member().isWitness() || !state.isComparable(server)
                ? WalEnd.EMPTY
                : server.knownEnd();
    }

    /**
     * See {@link #recovered}.
     *
     * @param current whether the state belongs to the present generation
     */
    public static boolean isRecovered(ServerReport server, FailoverState state, boolean current) {
        final long first = state.orders().recovery().epoch();
        return current && first != 0 && walOf(server, state).epoch() >= first;
    }

    /** See {@link #obstacle}. */
    public static String obstacleOf(ServerReport server, FailoverState state) {
        if (server.member().isWitness()) {
            return "is a witness";
        }
        final boolean complete = server.role() == ServerReport.Role.PRIMARY || server.promotable();
        if (walOf(server, state).equals(WalEnd.EMPTY) || server.role() == ServerReport.Role.FAILED || !complete) {
            return "has no complete copy of the data";
        }
        return server.member().priority() == 0 ? "has pgraft.failover_priority 0" : "";
    }

    /**
     * The {@link #obstacle} of a member without failover. It would keep the state of failover, which can be outdated.
     * So no other member may still elect primaries by that state.
     */
    static String obstacleWithoutFailover(FailoverState state) {
        return state.epoch() == 0 || state.orders().mode() == Orders.Mode.DISABLED
                ? ""
                : "has pgraft.failover = off, but the cluster uses failover";
    }

    /** The binary format. */
    public ByteBuffer encode() {
        final SurvivorProto.Builder out = SurvivorProto.newBuilder()
                .setNode(node)
                .setHasLeader(hasLeader)
                .addAllMembers(members)
                .setLogTerm(log.term())
                .setLogIndex(log.index())
                .setRevision(revision)
                .setTimeline(wal.epoch())
                .setPosition(wal.position())
                .setEpoch(epoch)
                .setObstacle(obstacle)
                .setRecovered(recovered)
                .setReplayed(replayed)
                .setArchived(archived.write());
        configurations.forEach(
                voters -> out.addConfigurations(MemberIdsProto.newBuilder().addAllNodes(voters)));
        return Messages.encode(out);
    }

    /** @throws PgraftException if the bytes are malformed */
    public static Survivor decode(ByteBuffer bytes) throws PgraftException {
        final SurvivorProto in = Messages.decode(bytes, SurvivorProto.parser(), "answer of a survivor");
        return new Survivor(
                in.getNode(),
                in.getHasLeader(),
                Set.copyOf(in.getMembersList()),
                in.getConfigurationsList().stream()
                        .map(voters -> Set.copyOf(voters.getNodesList()))
                        .toList(),
                new LogPosition(in.getLogTerm(), in.getLogIndex()),
                in.getRevision(),
                new WalEnd(in.getTimeline(), in.getPosition()),
                in.getEpoch(),
                in.getObstacle(),
                in.getRecovered(),
                in.getReplayed(),
                ArchivedWal.read(in.getArchived()));
    }
}
