package org.pgraft.consensus.lease;

import java.util.function.IntSupplier;
import org.pgraft.node.runtime.EventKind;
import org.pgraft.node.runtime.EventSink;
import org.pgraft.node.runtime.NodeLabels;

/**
 * Reports changes of the Raft leader. Ratis notifies the engine of a new leader, but not of its loss. The engine
 * detects that when it regularly calls {@link #check}. A shorter time without a leader is not reported.
 *
 * <p>Thread-safe. The leader is read while the monitor is held, so that the last event shows the latest state.
 */
public final class LeaderEvents {
    private final EventSink eventSink;
    private final NodeLabels labels;
    private int reported;
    private long term;

    public LeaderEvents(EventSink eventSink, NodeLabels labels) {
        this.eventSink = eventSink;
        this.labels = labels;
    }

    /** Called when Ratis has reported a leader. */
    public synchronized void elected(int node, long ofTerm) {
        if (node == reported && ofTerm == term) {
            return;
        }
        reported = node;
        term = ofTerm;
        eventSink.report(EventKind.LEADER_CHANGED, labels.of(node) + " leads in term " + ofTerm);
    }

    /** Checks whether there still is a leader. */
    public synchronized void check(IntSupplier leader) {
        if (reported != 0 && leader.getAsInt() == 0) {
            eventSink.report(
                    EventKind.LEADER_CHANGED,
                    "there is no leader; the last one was " + labels.of(reported) + " in term " + term);
            reported = 0;
        }
    }
}
