package org.pgraft.database.model;

import org.pgraft.database.rules.CommitQuorum;

/** One PostgreSQL server. */
final class Server implements Cloneable {
    int wal;

    /** 0: the server never becomes the primary. */
    int priority = 1;

    /** Whether commits do not wait for standbys while this server is the primary. */
    boolean asynchronous;

    /** On a primary: whether an election of the next one may lose commits, as it is recorded. */
    boolean lossAllowed;

    /** Latest epoch that this server has promised or followed. On disk. */
    int promised;

    /** Epoch in which this server is the primary, 0 on a standby. */
    int leads;

    /** Epoch of the primary from which this standby streams, or 0. */
    int follows;

    /** WAL of the source when this copy was rewound or replaced. The copy is consistent when it has all of it. */
    int copied;

    /**
     * The latest WAL that this server had before a restore. Its pgraft directory or another member remembers the end.
     */
    int beforeRestore;

    /** WAL reported to the current election, or {@link Cluster#NONE}. */
    int report = Cluster.NONE;

    /**
     * On a primary: its quorum, the length of its WAL when it started to count by it, and what each server has
     * confirmed.
     */
    CommitQuorum quorum;

    int lengthAtSwitch;
    int[] confirmed;

    Server(int nodes) {
        confirmed = new int[nodes];
    }

    boolean isConsistent() {
        return Wal.startsWith(wal, copied);
    }

    /** The part of the primary's WAL that enough standbys of its quorum have confirmed. */
    int flushedByQuorum(int self) {
        for (int length = Wal.length(wal); length > 0; length--) {
            int copies = 0;
            for (int node = 0; node < confirmed.length; node++) {
                if (node != self
                        && confirmed[node] >= length
                        && quorum.servers().contains(node)) {
                    copies++;
                }
            }
            if (copies >= quorum.copies()) {
                return Wal.truncate(wal, length);
            }
        }
        return Wal.EMPTY;
    }

    Server copy() {
        try {
            Server copy = (Server) clone();
            copy.confirmed = confirmed.clone();
            return copy;
        } catch (CloneNotSupportedException e) {
            throw new AssertionError(e);
        }
    }

    @Override
    public String toString() {
        return (leads > 0 ? "primary of " + leads : follows > 0 ? "follows " + follows : "standby") + " wal "
                + Wal.toString(wal)
                + " promised " + promised + (priority > 0 ? "" : " priority 0")
                + (isConsistent() ? "" : " inconsistent")
                + (beforeRestore == Wal.EMPTY ? "" : " once had " + Wal.toString(beforeRestore))
                + (report == Cluster.NONE ? "" : " reported " + Wal.toString(report));
    }
}
