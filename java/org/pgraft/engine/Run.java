package org.pgraft.engine;

import org.pgraft.bootstrap.JoinVerifier;
import org.pgraft.identity.IdentityFiles;
import org.pgraft.identity.PresentedDirectory;
import org.pgraft.raft.GroupStorage;

/**
 * A run of this node's engine, which has claimed the data directory.
 *
 * @param storage the files of this node's Raft group
 * @param previous number of the last run in which this node took part
 * @param number number of this run
 */
record Run(IdentityFiles identity, GroupStorage storage, JoinVerifier joinVerifier, long previous, long number) {
    boolean isMember() {
        return identity.identity().member();
    }

    /** What the other members see in a handshake. */
    PresentedDirectory presented() {
        return new PresentedDirectory(identity.identity().directory(), previous, number);
    }
}
