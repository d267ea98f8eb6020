package org.pgraft.database.rules;

import java.util.HashMap;
import java.util.Map;
import org.pgraft.database.health.Condition;
import org.pgraft.database.health.Obstacle;
import org.pgraft.database.health.Replay;
import org.pgraft.database.health.Replay.Stall;
import org.pgraft.database.health.requirements.Lacks;
import org.pgraft.database.health.requirements.LogicalSlots;
import org.pgraft.database.rules.LeaderView.LastingState;
import org.pgraft.database.rules.LeaderView.Server;
import org.pgraft.database.rules.ServerReport.Candidacy;
import org.pgraft.database.rules.ServerReport.Data;
import org.pgraft.database.rules.ServerReport.Fault;
import org.pgraft.database.rules.ServerReport.Flushed;
import org.pgraft.database.rules.ServerReport.Member;
import org.pgraft.database.rules.ServerReport.Role;
import org.pgraft.database.rules.ServerReport.Serving;
import org.pgraft.database.rules.ServerReport.Standby;
import org.pgraft.database.rules.ServerReport.Upstream;
import org.pgraft.database.rules.ServerReport.UserData;
import org.pgraft.node.proto.FailoverProtos.FailoverReportProto;
import org.pgraft.node.proto.FailoverProtos.FlushedEndProto;
import org.pgraft.node.proto.FailoverProtos.FlushedWalProto;
import org.pgraft.node.proto.FailoverProtos.LacksProto;
import org.pgraft.node.proto.FailoverProtos.LastingStateProto;
import org.pgraft.node.proto.FailoverProtos.LeaderViewProto;
import org.pgraft.node.proto.FailoverProtos.LogicalSlotsProto;
import org.pgraft.node.proto.FailoverProtos.ObstacleProto;
import org.pgraft.node.proto.FailoverProtos.RespondingServerProto;
import org.pgraft.node.proto.FailoverProtos.ServerReportProto;
import org.pgraft.node.proto.FailoverProtos.ServingProto;
import org.pgraft.node.proto.FailoverProtos.SiteReportProto;
import org.pgraft.node.proto.FailoverProtos.StandbyProto;
import org.pgraft.shared.health.ServerState;
import org.pgraft.shared.postgres.Preloads;
import org.pgraft.shared.postgres.WalEnd;

/** Converts reports and the leader's answers to and from their messages in {@code failover.proto}. Stateless. */
final class ReportCodec {
    /** An obstacle can quote the output of a program. That must not make the message too long for the receiver. */
    private static final int CHARACTERS_MAX = 4096;

    private ReportCodec() {}

    static FailoverReportProto.Builder write(FailoverReport report) {
        return FailoverReportProto.newBuilder()
                .setServer(write(report.server()))
                .setNeedsRestart(report.needsRestart())
                .setArchivedTimeline(report.archivedTimeline())
                .setFlushed(write(report.flushed()));
    }

    static FailoverReport read(FailoverReportProto in) {
        return new FailoverReport(
                read(in.getServer()), in.getNeedsRestart(), in.getArchivedTimeline(), read(in.getFlushed()));
    }

    private static ServerReportProto.Builder write(ServerReport server) {
        return ServerReportProto.newBuilder()
                .setNode(server.node())
                .setAddress(server.member().address())
                .setPriority(server.member().priority())
                .setSite(write(server.member().site()))
                .setSystemId(server.systemId())
                .setOwnWal(server.ownWal())
                .setUserData(
                        ServerReportProto.UserData.valueOf(server.userData().name()))
                .setRole(ServerReportProto.Role.valueOf(server.role().name()))
                .setPromised(server.promised())
                .setReady(server.ready())
                .setPromotable(server.promotable())
                .setEnd(StateCodec.write(server.end()))
                .setUpstreamReceiving(server.upstream().receiving())
                .setUpstreamEnded(server.upstream().ended())
                .setServing(write(server.serving()))
                .setState(server.condition().state().word())
                .setObstacle(write(server.condition().obstacle()))
                .setPromoting(server.promoting())
                .setFlushed(server.flushed().position())
                .setOutdated(server.outdated())
                .setReceived(StateCodec.write(server.replay().received()))
                .setStall(write(server.replay().stall()))
                .setArchived(server.flushed().archived().write())
                .setColumns(server.columns());
    }

    private static ServerReport read(ServerReportProto in) {
        return new ServerReport(
                new Member(
                        in.getNode(),
                        in.getAddress(),
                        in.getPriority(),
                        in.hasSite() ? read(in.getSite()) : SiteReport.DEFAULT),
                new Data(
                        in.getSystemId(),
                        in.getOwnWal(),
                        UserData.valueOf(in.getUserData().name())),
                Role.valueOf(in.getRole().name()),
                new Candidacy(
                        in.getPromised(),
                        in.getReady(),
                        in.getPromotable(),
                        in.getPromoting(),
                        new Replay(
                                in.hasReceived() ? StateCodec.read(in.getReceived()) : WalEnd.EMPTY,
                                read(in.getStall()))),
                StateCodec.read(in.getEnd()),
                new Upstream(in.getUpstreamReceiving(), in.getUpstreamEnded()),
                read(in.getServing()),
                new Condition(ServerState.of(in.getState()), read(in.getObstacle())),
                new Flushed(in.getFlushed(), in.getOutdated(), ArchivedWal.read(in.getArchived())),
                in.getColumns());
    }

    /** The constants of all enums in a message need different names. */
    private static ServerReportProto.Stall write(Stall stall) {
        return stall == Stall.NONE ? ServerReportProto.Stall.NO_STALL : ServerReportProto.Stall.valueOf(stall.name());
    }

    private static Stall read(ServerReportProto.Stall in) {
        return in == ServerReportProto.Stall.NO_STALL ? Stall.NONE : Stall.valueOf(in.name());
    }

    private static SiteReportProto.Builder write(SiteReport site) {
        return SiteReportProto.newBuilder()
                .setName(site.name())
                .setReadOnly(site.readOnly())
                .setMayLead(site.mayLead())
                .setRoundTripMillis(site.roundTripMillis())
                .setWarmingUp(site.warmingUp())
                .setCold(site.cold())
                .setRebooted(site.rebooted())
                .setConfigured(site.configured())
                .putAllConnections(site.connections());
    }

    private static SiteReport read(SiteReportProto in) {
        return new SiteReport(
                in.getName(),
                in.getReadOnly(),
                in.getMayLead(),
                in.getCold(),
                in.getRebooted(),
                in.getConfigured(),
                in.getRoundTripMillis(),
                in.getWarmingUp(),
                in.getConnectionsMap());
    }

    private static ServingProto.Builder write(Serving serving) {
        final ServingProto.Builder out = ServingProto.newBuilder()
                .setFirstRecord(serving.firstRecord())
                .setOldest(serving.oldest())
                .setUnarchived(serving.unarchived())
                .setAdmitted(serving.admitted())
                .setFault(ServingProto.Fault.valueOf(serving.fault().name()))
                .setLacks(write(serving.lacks()));
        serving.standbys()
                .forEach((node, standby) -> out.addStandbys(StandbyProto.newBuilder()
                        .setNode(node)
                        .setFlushed(standby.flushed())
                        .setHeardNanos(standby.heardNanos())));
        return out;
    }

    private static Serving read(ServingProto in) {
        final Map<Integer, Standby> standbys = new HashMap<>();
        for (StandbyProto standby : in.getStandbysList()) {
            standbys.put(standby.getNode(), new Standby(standby.getFlushed(), standby.getHeardNanos()));
        }
        return new Serving(
                in.getFirstRecord(),
                in.getOldest(),
                in.getUnarchived(),
                in.getAdmitted(),
                standbys,
                Fault.valueOf(in.getFault().name()),
                read(in.getLacks()));
    }

    private static LacksProto.Builder write(Lacks lacks) {
        return LacksProto.newBuilder()
                .addAllEssential(lacks.essential())
                .setOthers(lacks.others())
                .addAllPreloads(lacks.preloads().names())
                .setSlots(write(lacks.slots()));
    }

    private static Lacks read(LacksProto in) {
        return new Lacks(
                in.getEssentialList(), in.getOthers(), new Preloads(in.getPreloadsList()), read(in.getSlots()));
    }

    private static LogicalSlotsProto.Builder write(LogicalSlots slots) {
        return LogicalSlotsProto.newBuilder()
                .setFailover(slots.failover())
                .setDigest(slots.digest())
                .setLocal(slots.local())
                .setFirstLocal(slots.firstLocal())
                .setCopying(slots.copying());
    }

    private static LogicalSlots read(LogicalSlotsProto in) {
        return new LogicalSlots(in.getFailover(), in.getDigest(), in.getLocal(), in.getFirstLocal(), in.getCopying());
    }

    static LeaderViewProto.Builder write(LeaderView view) {
        final LeaderViewProto.Builder out = LeaderViewProto.newBuilder()
                .setLeaseNanos(view.leaseNanos())
                .setVersion(view.version())
                .setServed(view.served())
                .setOldest(view.oldest())
                .setUnarchived(view.unarchived())
                .setObstacle(write(view.obstacle()))
                .setMayRestart(view.mayRestart())
                .setFlushed(write(view.flushed()));
        view.servers().forEach((node, server) -> out.addServers(write(server).setNode(node)));
        view.states().forEach((node, state) -> out.addStates(write(state).setNode(node)));
        return out;
    }

    static LeaderView read(LeaderViewProto in) {
        final Map<Integer, Server> servers = new HashMap<>();
        in.getServersList().forEach(server -> servers.put(server.getNode(), read(server)));
        final Map<Integer, LastingState> states = new HashMap<>();
        in.getStatesList().forEach(state -> states.put(state.getNode(), read(state)));
        return new LeaderView(
                in.getLeaseNanos(),
                in.getVersion(),
                in.getServed(),
                in.getOldest(),
                in.getUnarchived(),
                read(in.getObstacle()),
                in.getMayRestart(),
                servers,
                states,
                read(in.getFlushed()));
    }

    private static RespondingServerProto.Builder write(Server server) {
        return RespondingServerProto.newBuilder()
                .setEnd(server.end())
                .setPromotable(server.promotable())
                .setDiverged(server.diverged())
                .setFaulty(server.faulty())
                .setPriority(server.priority())
                .setAddress(server.address())
                .setLacks(write(server.lacks()));
    }

    private static Server read(RespondingServerProto in) {
        return new Server(
                in.getEnd(),
                in.getPromotable(),
                in.getDiverged(),
                in.getFaulty(),
                in.getPriority(),
                read(in.getLacks()),
                in.getAddress());
    }

    private static LastingStateProto.Builder write(LastingState lasting) {
        return LastingStateProto.newBuilder()
                .setState(lasting.state().word())
                .setSinceMillis(lasting.sinceMillis())
                .setBefore(lasting.before().word());
    }

    private static LastingState read(LastingStateProto in) {
        return new LastingState(ServerState.of(in.getState()), in.getSinceMillis(), ServerState.of(in.getBefore()));
    }

    static FlushedWalProto.Builder write(FlushedWal flushed) {
        final FlushedWalProto.Builder out = FlushedWalProto.newBuilder();
        flushed.ends()
                .forEach((node, end) ->
                        out.addEnds(FlushedEndProto.newBuilder().setNode(node).setEnd(StateCodec.write(end))));
        return out;
    }

    static FlushedWal read(FlushedWalProto in) {
        final Map<Integer, WalEnd> ends = new HashMap<>();
        in.getEndsList().forEach(each -> ends.put(each.getNode(), StateCodec.read(each.getEnd())));
        return new FlushedWal(ends);
    }

    private static ObstacleProto.Builder write(Obstacle obstacle) {
        return ObstacleProto.newBuilder().setCause(shorten(obstacle.cause())).setHint(shorten(obstacle.hint()));
    }

    private static Obstacle read(ObstacleProto in) {
        return new Obstacle(in.getCause(), in.getHint());
    }

    private static String shorten(String text) {
        final boolean fits = text.codePointCount(0, text.length()) <= CHARACTERS_MAX;
        return fits ? text : text.substring(0, text.offsetByCodePoints(0, CHARACTERS_MAX));
    }
}
