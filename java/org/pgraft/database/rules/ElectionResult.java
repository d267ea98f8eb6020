package org.pgraft.database.rules;

import java.util.List;
import java.util.Optional;

/**
 * What {@link PrimaryDecision} has decided: a change of the state, or why it elects nobody. Immutable.
 *
 * @param missing the servers whose reports would help, in ascending order
 * @param servers the servers that the cause is about
 */
public record ElectionResult(
        Optional<FailoverState> change, Cause cause, List<Integer> missing, List<ServerReport> servers) {
    /** Why there is no primary. */
    public enum Cause {
        /** There is one, or its lease has not expired yet, or it is being promoted. */
        NONE,
        /** The election needs nothing but time. */
        IN_PROGRESS,
        /** The first election needs all members. */
        MEMBERS_MISSING,
        /** The servers do not know yet whether they have user data. */
        NOT_INSPECTED,
        /** The servers have different user data. */
        DIFFERENT_DATA,
        /** A cutover makes new data from the present data. */
        CUTOVER,
        /** The primary was shut down, and no other server shall take over. */
        SHUT_DOWN,
        /** Only the last primary may win, but it does not take part. */
        PAUSED,
        /** Only the last primary may win, but another server has more data. */
        PAUSED_WITH_LESS_DATA,
        /** The missing servers can have commits that must not be lost. */
        REPORTS_MISSING,
        /** All voters have restarted, and the missing members of another site can have taken over meanwhile. */
        SITE_SILENT,
        /** Only these servers have all data, and they may not become the primary. */
        PRIORITY_ZERO
    }

    static ElectionResult of(FailoverState change) {
        return new ElectionResult(Optional.of(change), Cause.IN_PROGRESS, List.of(), List.of());
    }

    static ElectionResult nobody(Cause cause) {
        return nobody(cause, List.of(), List.of());
    }

    static ElectionResult nobody(Cause cause, List<Integer> missing, List<ServerReport> servers) {
        return new ElectionResult(Optional.empty(), cause, missing, servers);
    }
}
