package org.pgraft.worker.engine;

import java.io.IOException;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import org.pgraft.consensus.group.Member;
import org.pgraft.consensus.group.RaftEvents;
import org.pgraft.consensus.membership.MembershipEvents;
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

    private final Replica replica;
    private final CurrentStore store;
    private final IdentityFiles identity;
    private final Host host;
    private final MembershipEvents members;

    /** The member table whose removals the identity has. */
    private volatile List<MemberRecord> remembered = List.of();

    EngineEvents(Replica replica) {
        this.replica = replica;
        this.store = replica.store;
        this.identity = replica.parts.run().identity();
        this.host = replica.parts.host();
        this.members = new MembershipEvents(host.eventSink(), replica.labels);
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
        replica.reporter.elected();
        replica.access.lease().ready();
        host.wakeWorker().run();
    }

    @Override
    public void leaderLost() {
        replica.access.lease().lost();
        replica.peerStatus.forget();
        host.wakeWorker().run();
    }

    @Override
    public void leaderElected(int leader) {
        replica.leaders.elected(leader, replica.raft.currentTerm());
        replica.failover.service().leaderChanged();
    }

    @Override
    public void followerResponded(int follower, long term, long connectedNanos, long sentNanos) {
        replica.access.lease().responded(follower, term, connectedNanos, sentNanos);
        replica.failover.service().followerResponded(follower, connectedNanos, sentNanos);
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
            final List<Member> current = replica.raft.voters();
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
        replica.memberRegistration.begin();
        host.wakeWorker().run();
    }

    @Override
    public void applied(long index) {
        host.storeChanged().run();
        replica.lessor.scheduleCheck();
        replica.failover.service().applied();
        replica.config.applied();
        store.get().ifPresent(replica.autoCompactor::consider);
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
        replica.parts.failed().accept(cause);
    }
}
