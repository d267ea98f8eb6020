package org.pgraft.worker.engine;

import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.pgraft.consensus.group.RaftGroup;
import org.pgraft.consensus.peer.ClusterStatus;
import org.pgraft.consensus.peer.PeerStatusTable;
import org.pgraft.database.failover.FailoverService;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.protocol.StatusReport;
import org.pgraft.node.runtime.AppliedIndex;
import org.pgraft.node.runtime.BootClock;
import org.pgraft.node.runtime.EngineStatus.Health;
import org.pgraft.node.runtime.EngineStatus.MemberStatus;
import org.pgraft.node.runtime.EngineStatus.Role;
import org.pgraft.store.MemberRecord;
import org.pgraft.store.Store;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The status of the members, as far as this node knows. Each node reports its own status to the leader, and gets that
 * of all members in return. Thread-safe; does not block.
 */
final class MemberView {
    private static final Logger LOG = LoggerFactory.getLogger(MemberView.class);

    private final int self;
    private final RaftGroup raft;
    private final Supplier<Optional<Store>> store;
    private final AppliedIndex applied;
    private final PeerStatusTable peerStatus;
    private final BootClock clock;
    private final long startedNanos;
    private final long reachableNanos;

    MemberView(
            int self,
            RaftGroup raft,
            Supplier<Optional<Store>> store,
            AppliedIndex applied,
            PeerStatusTable peerStatus,
            BootClock clock,
            long electionTimeoutMillis) {
        this.self = self;
        this.raft = raft;
        this.store = store;
        this.applied = applied;
        this.peerStatus = peerStatus;
        this.clock = clock;
        this.startedNanos = clock.nanos();
        this.reachableNanos = TimeUnit.MILLISECONDS.toNanos(electionTimeoutMillis);
    }

    private long uptimeMillis() {
        return (clock.nanos() - startedNanos) / 1_000_000;
    }

    private long storeBytes() {
        return store.get().map(Store::fileBytes).orElse(-1L);
    }

    /** The report of this node to the leader. */
    StatusReport report(ByteBuffer server) {
        return new StatusReport(self, raft.currentTerm(), applied.get(), storeBytes(), uptimeMillis(), server);
    }

    /**
     * As the leader: receives a report, and returns the response with the status of all members.
     *
     * @param servers the second part of the response, about the PostgreSQL servers
     */
    ByteBuffer answer(StatusReport report, ByteBuffer servers) {
        peerStatus.reported(
                report.node(),
                new PeerStatusTable.Report(
                        report.term(),
                        report.appliedIndex(),
                        report.storeBytes(),
                        report.uptimeMillis(),
                        clock.nanos()));
        return Responses.ok(new ClusterStatus(asLeader(), servers).encode());
    }

    /**
     * Receives the leader's response to the report, and returns its second part; empty if the leader has not answered.
     */
    ByteBuffer answered(ByteBuffer response) {
        if (Responses.isOk(response)) {
            try {
                final ClusterStatus status = ClusterStatus.decode(Responses.body(response));
                peerStatus.received(status.members(), clock.nanos());
                return status.servers();
            } catch (PgraftException e) {
                LOG.warn("could not decode the answer of the leader to a report", e);
            }
        }
        return ByteBuffer.allocate(0);
    }

    /**
     * The member list: the leader's own view, or on a follower the last one received from the leader, while it is
     * recent.
     */
    PeerStatusTable.View latest() {
        final long now = clock.nanos();
        if (raft.role() == Role.LEADER) {
            return new PeerStatusTable.View(asLeader(), now);
        }
        final PeerStatusTable.View heard = peerStatus.received();
        final boolean fresh = heard.asOfNanos() != 0
                && now - heard.asOfNanos() <= FailoverService.REPORT_INTERVAL_NANOS_MAX + 2 * reachableNanos;
        final List<MemberStatus> configured = PeerStatusTable.configured(raft, names());
        return fresh && raft.leader() != 0 ? heard.forMembers(configured) : new PeerStatusTable.View(configured, 0);
    }

    /** The status of all members as the leader sees it. */
    List<MemberStatus> asLeader() {
        final Map<Integer, String> names = names();
        return raft.log()
                .flatMap(log -> raft.addressOf(self).map(address -> own(address, log.lastIndex(), names)))
                .map(own -> peerStatus.leaderView(raft, own, names, clock.nanos(), reachableNanos))
                .orElse(List.of());
    }

    private MemberStatus own(InetSocketAddress address, long last, Map<Integer, String> names) {
        return new MemberStatus(
                self,
                names.getOrDefault(self, ""),
                address.getHostString(),
                address.getPort(),
                true,
                true,
                last,
                last + 1,
                0,
                applied.get(),
                storeBytes(),
                raft.currentTerm(),
                uptimeMillis(),
                Health.HEALTHY);
    }

    private Map<Integer, String> names() {
        final Map<Integer, String> names = new HashMap<>();
        for (MemberRecord member : store.get().map(Store::members).orElse(List.of())) {
            if (!member.removed()) {
                names.put(member.node(), member.name());
            }
        }
        return names;
    }
}
