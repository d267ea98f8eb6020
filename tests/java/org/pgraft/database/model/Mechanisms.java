package org.pgraft.database.model;

import org.pgraft.database.rules.Rules;

/** The rules, and what they need from the code that carries them out. {@link Mutations} breaks each method. */
class Mechanisms extends Rules {
    /** Whether a standby keeps its WAL if it stops while it copies the segment of a fork. PostgreSQL alone does not. */
    boolean keepsForkSegment() {
        return true;
    }

    /** The promise that a server remembers after a restart. It is written to disk before it is reported. */
    int promiseAfterRestart(int promised) {
        return promised;
    }

    /** Whether a quorum is recorded before the primary counts by it. */
    boolean recordsQuorumFirst() {
        return true;
    }
}
