package org.pgraft.database.rules;

import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.pgraft.database.rules.Promotion.Reason;
import org.pgraft.node.proto.FailoverProtos.CommitQuorumProto;
import org.pgraft.node.proto.FailoverProtos.FailoverStateProto;
import org.pgraft.node.proto.FailoverProtos.OrdersProto;
import org.pgraft.node.proto.FailoverProtos.PromotionProto;
import org.pgraft.node.proto.FailoverProtos.RollingRestartProto;
import org.pgraft.node.proto.FailoverProtos.WalEndProto;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.shared.postgres.WalEnd;

/** Converts the replicated state to and from its messages in {@code failover.proto}. Stateless. */
final class StateCodec {
    private StateCodec() {}

    static FailoverStateProto.Builder write(FailoverState state) {
        final FailoverStateProto.Builder out = FailoverStateProto.newBuilder()
                .setVersion(state.version())
                .setEpoch(state.epoch())
                .setAddress(state.address())
                .setSystemId(state.systemId())
                .setFirstWal(state.firstWal())
                .setStopped(state.stopped())
                .setOrders(write(state.orders()))
                .setLossMax(state.lossMax());
        if (state.origin().cutover() != 0) {
            out.setOrigin(CutoverCodec.write(state.origin()));
        }
        state.electing().ifPresent(reason -> out.setElecting(PromotionProto.Reason.valueOf(reason.name())));
        state.quorums().forEach(quorum -> out.addQuorums(write(quorum)));
        state.promotions().forEach(promotion -> out.addPromotions(write(promotion)));
        return out;
    }

    static FailoverState read(FailoverStateProto in) throws PgraftException {
        final Set<CommitQuorum> quorums = new HashSet<>();
        for (CommitQuorumProto quorum : in.getQuorumsList()) {
            quorums.add(read(quorum));
        }
        return new FailoverState(
                in.getVersion(),
                in.getEpoch(),
                in.hasElecting() ? Optional.of(Reason.valueOf(in.getElecting().name())) : Optional.empty(),
                in.getAddress(),
                quorums,
                in.getPromotionsList().stream().map(StateCodec::read).toList(),
                in.getSystemId(),
                in.getFirstWal(),
                in.getStopped(),
                read(in.getOrders()),
                in.getLossMax(),
                in.hasOrigin() ? CutoverCodec.read(in.getOrigin()) : Origin.NONE);
    }

    private static CommitQuorumProto.Builder write(CommitQuorum quorum) {
        return CommitQuorumProto.newBuilder()
                .addAllServers(sorted(quorum.servers()))
                .setCopies(quorum.copies());
    }

    private static CommitQuorum read(CommitQuorumProto in) throws PgraftException {
        try {
            return new CommitQuorum(Set.copyOf(in.getServersList()), in.getCopies());
        } catch (IllegalArgumentException e) {
            throw PgraftException.malformed("failover state");
        }
    }

    private static PromotionProto.Builder write(Promotion promotion) {
        return PromotionProto.newBuilder()
                .setEpoch(promotion.epoch())
                .setNode(promotion.node())
                .setStart(write(promotion.start()))
                .setAtMillis(promotion.atMillis())
                .setReason(PromotionProto.Reason.valueOf(promotion.reason().name()))
                .setOutageMillis(promotion.outageMillis())
                .setLostCommits(promotion.lostCommits())
                .setNoticed(promotion.noticed());
    }

    private static Promotion read(PromotionProto in) {
        return new Promotion(
                in.getEpoch(),
                in.getNode(),
                read(in.getStart()),
                in.getAtMillis(),
                Reason.valueOf(in.getReason().name()),
                in.getOutageMillis(),
                in.getLostCommits(),
                in.getNoticed());
    }

    private static OrdersProto.Builder write(Orders orders) {
        final OrdersProto.Builder out = OrdersProto.newBuilder()
                .setMode(OrdersProto.Mode.valueOf(orders.mode().name()))
                .setSuccessor(orders.successor())
                .setAcceptLoss(orders.acceptLoss())
                .addAllCopies(sorted(orders.copies()))
                .addAllDeletions(sorted(orders.deletions()));
        if (orders.cutover().id() != 0) {
            out.setCutover(CutoverCodec.write(orders.cutover()));
        }
        if (!orders.sites().equals(Sites.NONE)) {
            out.setSites(SitesCodec.write(orders.sites()));
        }
        if (orders.recovery().epoch() != 0) {
            out.setRecovery(SitesCodec.write(orders.recovery()));
        }
        return orders.restart().id() == 0 ? out : out.setRestart(write(orders.restart()));
    }

    private static Orders read(OrdersProto in) {
        return new Orders(
                Orders.Mode.valueOf(in.getMode().name()),
                in.getSuccessor(),
                in.getAcceptLoss(),
                Set.copyOf(in.getCopiesList()),
                Set.copyOf(in.getDeletionsList()),
                in.hasRestart() ? read(in.getRestart()) : RollingRestart.NONE,
                in.hasCutover() ? CutoverCodec.read(in.getCutover()) : Cutover.NONE,
                SitesCodec.read(in.getSites()),
                SitesCodec.read(in.getRecovery()));
    }

    private static RollingRestartProto.Builder write(RollingRestart restart) {
        return RollingRestartProto.newBuilder()
                .setId(restart.id())
                .setPendingOnly(restart.pendingOnly())
                .setAcceptSlotLoss(restart.acceptSlotLoss())
                .addAllServers(sorted(restart.servers()))
                .setPreparedVersion(restart.prepared().configVersion())
                .setPreparedWal(write(restart.prepared().wal()))
                .setTurnNode(restart.turn().node())
                .setTurnStart(restart.turn().start())
                .setTurnMethod(RollingRestartProto.Method.valueOf(
                        restart.turn().method().name()))
                .addAllRestarted(sorted(restart.result().restarted()))
                .addAllCanceled(sorted(restart.result().canceled()))
                .setFailed(restart.failed());
    }

    private static RollingRestart read(RollingRestartProto in) {
        return new RollingRestart(
                in.getId(),
                in.getPendingOnly(),
                in.getAcceptSlotLoss(),
                Set.copyOf(in.getServersList()),
                new RollingRestart.Prepared(in.getPreparedVersion(), read(in.getPreparedWal())),
                new RollingRestart.Turn(
                        in.getTurnNode(),
                        in.getTurnStart(),
                        RollingRestart.Method.valueOf(in.getTurnMethod().name())),
                new RollingRestart.Result(
                        Set.copyOf(in.getRestartedList()), Set.copyOf(in.getCanceledList()), in.getFailed()));
    }

    static WalEndProto.Builder write(WalEnd end) {
        return WalEndProto.newBuilder().setEpoch(end.epoch()).setPosition(end.position());
    }

    static WalEnd read(WalEndProto in) {
        return new WalEnd(in.getEpoch(), in.getPosition());
    }

    private static List<Integer> sorted(Set<Integer> nodes) {
        return nodes.stream().sorted().toList();
    }
}
