package org.pgraft.consensus.lease;

import org.pgraft.node.runtime.EventKind;
import org.pgraft.node.runtime.EventSink;

/** Reports when this node acquires and loses the leader lease. Callers hold the monitor of {@link LeaderLease}. */
final class LeaseEvents {
    private final EventSink eventSink;

    /** Term of the lease that was reported as acquired, 0 if there is none. */
    private long term;

    LeaseEvents(EventSink eventSink) {
        this.eventSink = eventSink;
    }

    /** Called when the lease of a term is acquired or renewed. */
    void renewed(long ofTerm) {
        if (term != ofTerm) {
            term = ofTerm;
            eventSink.report(EventKind.LEADER_LEASE_ACQUIRED, "in term " + ofTerm);
        }
    }

    /** Called when the lease has expired. May be called repeatedly. */
    void expired() {
        lost("it expired, because a majority of the voters did not renew it in time");
    }

    /** Called when the lease is revoked before it expires. */
    void lost(String why) {
        if (term != 0) {
            eventSink.report(EventKind.LEADER_LEASE_LOST, "in term " + term + ": " + why);
            term = 0;
        }
    }

    /** Called when the lease is released. */
    void released() {
        if (term != 0) {
            eventSink.report(EventKind.LEADER_LEASE_RELEASED, "in term " + term);
            term = 0;
        }
    }
}
