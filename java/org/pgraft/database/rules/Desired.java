package org.pgraft.database.rules;

import org.pgraft.database.health.Activity;

/**
 * What a server shall do. The server compares it with what it does, and acts.
 *
 * @param promised the epoch to promise
 * @param activity what the server does or waits for
 */
public record Desired(long promised, Action action, Activity activity) {
    /** Whether the server cannot continue without an operator. */
    public boolean needsOperator() {
        return activity == Activity.OTHER_DATA;
    }

    /** The next action of a server. */
    public enum Action {
        /** Continue. */
        NONE,
        /** Wait. Clients may not read, because the server has other data than the primary. */
        WAIT_DIVERGED,
        /** Look for data of users. */
        INSPECT,
        /** Stream from the primary of the promised epoch. */
        FOLLOW,
        /** Become the primary of the promised epoch. */
        PROMOTE,
        /** Restart as a standby. */
        DEMOTE,
        /** Finish the commits in progress, then restart as a standby. */
        HAND_OVER,
        /** Remove the WAL that the primary does not have, then follow it. */
        REWIND,
        /** Replace the data by a copy of the primary. */
        COPY,
        /** Try recovery again after a pause. */
        RECOVER
    }
}
