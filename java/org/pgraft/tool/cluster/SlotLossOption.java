package org.pgraft.tool.cluster;

import picocli.CommandLine.Option;

/** The option of commands that make another server the primary. */
final class SlotLossOption {
    @Option(
            names = "--accept-slot-loss",
            description = "Continue if the next primary lacks logical replication slots. Their subscribers must then be"
                    + " synchronized again.")
    private boolean accepted;

    boolean isAccepted() {
        return accepted;
    }
}
