package org.pgraft.database.model;

/**
 * An event that can happen next, and the state after it.
 *
 * @param node the server that acts, or {@link Cluster#NONE}
 * @param other the server with which it acts, or {@link Cluster#NONE}
 */
record Step(Action action, int node, int other, Cluster next) {
    enum Action {
        OPEN_ELECTION,
        PROMISE_AND_REPORT,
        GRANT,
        PROMOTE,
        RESTART,
        WRITE,
        STREAM,
        CONFIRM,
        ACKNOWLEDGE,
        FOLLOW,
        REWIND,
        BASE_BACKUP,
        RECORD_QUORUM,
        COUNT_BY_OTHER_QUORUM,
        PROPOSE_TO_REMOVE_OTHERS,
        REMOVE_OTHER_QUORUMS,
        CHANGE_PRIORITY,
        RECORD_LOSS,
        GRANT_WITH_LOSS,
        RESTORE
    }

    boolean involves(int server) {
        return server != Cluster.NONE && (node == server || other == server);
    }

    @Override
    public String toString() {
        return action + (node == Cluster.NONE ? "" : " n" + node) + (other == Cluster.NONE ? "" : " n" + other) + "\n  "
                + next;
    }
}
