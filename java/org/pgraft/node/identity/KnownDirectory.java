package org.pgraft.node.identity;

import java.util.Optional;
import java.util.UUID;
import org.pgraft.node.protocol.Incarnations;

/**
 * A node's directory as recorded by another member.
 *
 * @param directory its id
 * @param run the number of the last run with it, see {@link Incarnations}
 * @param removed whether the node has been removed from the cluster
 */
public record KnownDirectory(UUID directory, long run, boolean removed) {
    KnownDirectory(UUID directory, long run) {
        this(directory, run, false);
    }

    /**
     * Whether a node with the presented directory must not participate. It may if its directory is the recorded one and
     * has taken part in the recorded run or a later one. An old copy has not. Nor has a copy that ran in parallel,
     * because run numbers contain random bits. A run may repeat its handshake. The directory of a removed node must
     * never return; any other may take its place. If the recording member missed the removal, only the directory that
     * was added next may do so.
     */
    public boolean forbids(PresentedDirectory shown) {
        if (!directory.equals(shown.directory())) {
            return !removed && !shown.predecessor().equals(Optional.of(directory));
        }
        return removed
                || (run != shown.run()
                        && run != shown.previous()
                        && Incarnations.start(run) >= Incarnations.start(shown.previous()));
    }
}
