package org.pgraft.database.failover;

import org.pgraft.database.leader.PrimaryLease;
import org.pgraft.database.localserver.PostgresServer;
import org.pgraft.database.localserver.SlotName;
import org.pgraft.node.runtime.BootClock;

/** What all phases of a round use. */
record RoundContext(
        FailoverService.Options options,
        MachineAccess machine,
        ClusterAccess group,
        ClusterKnowledge known,
        Rounds rounds,
        BootClock clock) {
    /** The id of this node. */
    int self() {
        return options.self().node();
    }

    PostgresServer server() {
        return machine.postgres();
    }

    /** Name of this server's slot on the other members, and of its connections. */
    String ownSlot() {
        return SlotName.of(self(), group.names().configured(self()));
    }

    PrimaryLease.Timeouts timeouts() {
        return PrimaryLease.Timeouts.ofMillis(
                options.leaseMillis(),
                options.electionMillis(),
                options.settings().fenceWaitMillis());
    }
}
