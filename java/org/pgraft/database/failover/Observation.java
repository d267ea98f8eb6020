package org.pgraft.database.failover;

import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.LeaderView;
import org.pgraft.database.rules.ServerReport;

/**
 * What a round has found at its start. All its phases use these values. Immutable.
 *
 * @param own the server of this node
 * @param state the replicated state that this node has applied
 * @param view the last answer of the leader
 */
record Observation(ServerReport own, FailoverState state, LeaderView view, Standing standing) {
    /** Whether this node may act on its copy of the state. */
    enum Standing {
        CURRENT,
        /**
         * After a restart, the node may not have applied the latest epoch, which it may already have promised. While a
         * snapshot is being installed, the names of the standbys are unknown.
         */
        OUTDATED,
        /** The node is no longer a member. */
        REMOVED
    }
}
