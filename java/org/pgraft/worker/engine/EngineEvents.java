package org.pgraft.worker.engine;

import java.io.IOException;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.pgraft.consensus.group.Member;
import org.pgraft.consensus.group.RaftEvents;
import org.pgraft.consensus.group.RaftGroup;
import org.pgraft.consensus.lease.LeaderEvents;
import org.pgraft.consensus.lease.LeaderLease;
import org.pgraft.consensus.membership.MemberRegistration;
import org.pgraft.consensus.membership.MembershipEvents;
import org.pgraft.consensus.peer.PeerStatusTable;
import org.pgraft.database.config.ConfigKeeper;
import org.pgraft.database.failover.FailoverService;
import org.pgraft.node.identity.IdentityFiles;
import org.pgraft.node.runtime.EventKind;
import org.pgraft.store.LogPosition;
import org.pgraft.store.MemberRecord;
import org.pgraft.store.Store;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Forwards events of the Raft group to the components that depend on them, to the event journal and to the worker.
 *
 * <p>Called on the threads of the Raft group.
 */
final class EngineEvents implements RaftEvents {
    private static final Logger LOG = LoggerFactory.getLogger(EngineEvents.class);

    private final RaftGroup raft;
    private final CurrentStore store;
    private final IdentityFiles identity;
    private final Host host;
    private final Consumer<Throwable> failed;
    private final LeaderEvents leaders;
    private final MembershipEvents members;
    private final LeaderLease lease;
    private final PeerStatusTable peerStatus;
    private final StatusReporter reporter;
    private final MemberRegistration memberRegistration;
    private final AutoCompactor autoCompactor;
    private final Lessor lessor;
    private final FailoverService failover;
    private final ConfigKeeper config;

    /** The member table whose removals the identity has. */
    private volatile List<MemberRecord> remembered = List.of();

    EngineEvents(
            Replica.Parts parts,
            RaftGroup raft,
            CurrentStore store,
            LeaderEvents leaders,
            MembershipEvents members,
            LeaderLease lease,
            PeerStatusTable peerStatus,
            StatusReporter reporter,
            MemberRegistration memberRegistration,
            AutoCompactor autoCompactor,
            Lessor lessor,
            FailoverService failover,
            ConfigKeeper config) {
        this.raft = raft;
        this.store = store;
        this.identity = parts.run().identity();
        this.host = parts.host();
        this.failed = parts.failed();
        this.leaders = leaders;
        this.members = members;
        this.lease = lease;
        this.peerStatus = peerStatus;
        this.reporter = reporter;
        this.memberRegistration = memberRegistration;
        this.autoCompactor = autoCompactor;
        this.lessor = lessor;
        this.failover = failover;
        this.config = config;
    }

    /** Hides the rebuilt store of a member, which may lack entries. The store of a new cluster is complete. */
    @Override
    public void storeRebuilt() {
        if (identity.identity().member()) {
            store.hide();
            host.eventSink().report(EventKind.STORE_REBUILT, "from its last snapshot, if it has one, and the log");
        }
    }

    @Override
    public void storeOpened(Store opened) {
        store.switchTo(opened);
        rememberRemoved(opened);
    }

    @Override
    public void storeClosed() {
        store.switchTo(null);
    }

    @Override
    public void leaderReady() {
        reporter.elected();
        lease.ready();
        host.wakeWorker().run();
    }

    @Override
    public void leaderLost() {
        lease.lost();
        peerStatus.forget();
        host.wakeWorker().run();
    }

    @Override
    public void leaderElected(int leader) {
        leaders.elected(leader, raft.currentTerm());
        failover.leaderChanged();
    }

    @Override
    public void followerResponded(int follower, long term, long connectedNanos, long sentNanos) {
        lease.responded(follower, term, connectedNanos, sentNanos);
        failover.followerResponded(follower, connectedNanos, sentNanos);
    }

    @Override
    public void snapshotOpened(LogPosition position) {
        host.eventSink()
                .report(
                        EventKind.SNAPSHOT_INSTALLED,
                        "the leader's, up to entry " + position.index() + " of term " + position.term());
    }

    @Override
    public void configurationChanged(Set<Integer> voters, Set<Integer> before, boolean again) {
        members.applied(voters, before, again);
        try {
            final List<Member> current = raft.voters();
            // While the group closes, its members are unknown, and have not changed.
            if (!current.isEmpty()) {
                // While the member table is being rebuilt, it may be older than the identity file.
                identity.rememberMembers(
                        current.stream().collect(Collectors.toMap(Member::node, Member::address)),
                        id -> store.complete().flatMap(open -> open.member(id)).map(PeerRequestHandler::known));
            }
        } catch (IOException e) {
            LOG.warn("could not write the members to the identity file: {}", e.toString());
        }
        memberRegistration.begin();
        host.wakeWorker().run();
    }

    @Override
    public void applied(long index) {
        host.storeChanged().run();
        lessor.scheduleCheck();
        failover.applied();
        config.applied();
        store.get().ifPresent(autoCompactor::consider);
        store.get().ifPresent(this::rememberRemoved);
    }

    private void rememberRemoved(Store open) {
        final List<MemberRecord> table = open.members();
        if (table.equals(remembered)) {
            return;
        }
        remembered = table;
        try {
            identity.rememberRemoved(table.stream()
                    .filter(MemberRecord::removed)
                    .collect(Collectors.toMap(MemberRecord::node, MemberRecord::directory)));
        } catch (IOException e) {
            LOG.warn("could not write the removed members to the identity file: {}", e.toString());
        }
    }

    @Override
    public void failed(Throwable cause) {
        failed.accept(cause);
    }
}
