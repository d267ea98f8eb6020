package org.pgraft.consensus.membership;

import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.pgraft.node.runtime.EventKind;
import org.pgraft.node.runtime.EventSink;
import org.pgraft.node.runtime.NodeLabels;

/**
 * Reports added and removed members when this node applies the last configuration of a change. The first configuration
 * of a change contains the previous voters, with which the last one is compared.
 *
 * <p>A change whose entries are inside a snapshot is not reported. A change that was interrupted by a restart is only
 * reported if its first configuration is still in the log.
 *
 * <p>Called on the thread that applies entries.
 */
public final class MembershipEvents {
    private final EventSink eventSink;
    private final NodeLabels labels;

    /** The voters before the current change, or the current voters; null if unknown. */
    private Set<Integer> voters;

    public MembershipEvents(EventSink eventSink, NodeLabels labels) {
        this.eventSink = eventSink;
        this.labels = labels;
    }

    /**
     * Called when a configuration was applied.
     *
     * @param now ids of its voters
     * @param before ids of the previous voters during a change; otherwise empty
     * @param again whether this node had already applied it before it started
     */
    public void applied(Set<Integer> now, Set<Integer> before, boolean again) {
        if (!before.isEmpty()) {
            voters = before;
            return;
        }
        if (voters != null && !again) {
            report(EventKind.MEMBER_ADDED, now, voters, now);
            report(EventKind.MEMBER_REMOVED, voters, now, now);
        }
        voters = now;
    }

    private String list(Set<Integer> nodes) {
        return nodes.stream().sorted().map(labels::inList).collect(Collectors.joining(", "));
    }

    /** Reports all nodes that are in {@code in} but not in {@code other}. */
    private void report(EventKind kind, Set<Integer> in, Set<Integer> other, Set<Integer> now) {
        for (int node : new TreeSet<>(in)) {
            if (!other.contains(node)) {
                eventSink.report(kind, labels.of(node) + "; the members are " + list(now));
            }
        }
    }
}
