package org.pgraft.identity;

import java.nio.ByteBuffer;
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
    /** Length of the encoding, which does not contain the predecessor. */
    public static final int BYTES = 4 * Long.BYTES;

    public PresentedDirectory(UUID directory, long previous, long run) {
        this(directory, previous, run, Optional.empty());
    }

    /** The record that other members keep of it. */
    KnownDirectory known() {
        return new KnownDirectory(directory, run);
    }

    public void encode(ByteBuffer out) {
        out.putLong(directory.getMostSignificantBits()).putLong(directory.getLeastSignificantBits());
        out.putLong(previous).putLong(run);
    }

    public static PresentedDirectory decode(ByteBuffer in) {
        return new PresentedDirectory(new UUID(in.getLong(), in.getLong()), in.getLong(), in.getLong());
    }

    public PresentedDirectory withPredecessor(Optional<UUID> removed) {
        return new PresentedDirectory(directory, previous, run, removed);
    }
}
