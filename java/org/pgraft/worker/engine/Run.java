package org.pgraft.worker.engine;

import java.util.UUID;
import org.pgraft.consensus.bootstrap.JoinVerifier;
import org.pgraft.consensus.group.GroupStorage;
import org.pgraft.node.identity.IdentityFiles;
import org.pgraft.node.identity.PresentedDirectory;
import org.pgraft.worker.repair.RepairMessages;

/**
 * A run of this node's engine, which has claimed the data directory.
 *
 * @param storage the files of this node's Raft group
 * @param previous number of the last run in which this node took part
 * @param number number of this run
 */
record Run(
        IdentityFiles identity,
        GroupStorage storage,
        JoinVerifier joinVerifier,
        RepairMessages repair,
        long previous,
        long number) {
    /** The id of the Raft group in the generation of this node. */
    UUID cluster() {
        return repair.cluster();
    }

    boolean isMember() {
        return identity.identity().member();
    }

    /** What the other members see in a handshake. */
    PresentedDirectory presented() {
        return new PresentedDirectory(identity.identity().directory(), previous, number);
    }
}
