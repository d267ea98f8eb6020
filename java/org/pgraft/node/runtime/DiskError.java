package org.pgraft.node.runtime;

import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

/**
 * Recognizes errors whose cause is the operating system: a full or failing disk, or a resource limit
 * ({@link ProcessLimits}). {@code native/worker/data_directory.c} reports the same errors before the engine starts.
 */
public final class DiskError {
    private static final List<String> FULL = List.of("no space left on device", "disk quota exceeded");
    private static final List<String> FAILING = List.of("input/output error", "read-only file system");

    private DiskError() {}

    /**
     * Returns an error with a hint if the operating system caused the exception.
     *
     * @param directory the engine's directory
     */
    public static Optional<EngineException> of(Throwable thrown, Path directory) {
        for (Throwable cause = thrown; cause != null; cause = cause.getCause()) {
            final String text = String.valueOf(cause.getMessage()).toLowerCase(Locale.ROOT);
            if (FULL.stream().anyMatch(text::contains)) {
                return Optional.of(new EngineException(
                        "the file system of directory \"" + directory + "\" is full: " + cause.getMessage(),
                        "Free some space. The node restarts automatically. No acknowledged write is lost.",
                        thrown));
            }
            if (FAILING.stream().anyMatch(text::contains)) {
                return Optional.of(new EngineException(
                        "the disk of directory \"" + directory + "\" fails: " + cause.getMessage(),
                        "Check the free space of the file system, and look for disk errors in the kernel log. The node"
                                + " restarts automatically when the disk works again. If the disk is broken, replace"
                                + " the node with pgraft join --replace or pgraft_replace_node().",
                        thrown));
            }
        }
        return ProcessLimits.of(thrown);
    }
}
