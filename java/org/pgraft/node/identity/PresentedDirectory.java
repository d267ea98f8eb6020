package org.pgraft.node.identity;

import java.util.Optional;
import java.util.UUID;

/**
 * The directory that a node presents in a handshake.
 *
 * @param directory its id
 * @param previous the number of the last run that took part with it, 0 if there was none; see {@code Incarnations}
 * @param run the number of the run that is about to participate
 * @param predecessor the node's previous directory, which was removed from the cluster; see {@link Identity}
 */
public record PresentedDirectory(UUID directory, long previous, long run, Optional<UUID> predecessor) {
    public PresentedDirectory(UUID directory, long previous, long run) {
        this(directory, previous, run, Optional.empty());
    }

    /** The record that other members keep of it. */
    KnownDirectory known() {
        return new KnownDirectory(directory, run);
    }
}
