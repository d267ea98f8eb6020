package org.pgraft.consensus.bootstrap;

import java.net.BindException;
import java.nio.file.Path;
import java.util.Optional;
import org.pgraft.node.runtime.DiskError;
import org.pgraft.node.runtime.EngineException;
import org.pgraft.node.runtime.StoreFailedException;
import org.pgraft.node.settings.Settings;
import org.pgraft.shared.os.CorruptFileException;
import org.pgraft.shared.os.HostPort;

/** Converts the exception of a failed start into an error message. Stateless. */
public final class StartFailure {
    /** The hint for corrupted or lost files. */
    public static final String CORRUPTED =
            "Check the disk for errors. If files are corrupted, remove this node from the cluster on another member,"
                    + " and add it again with an empty directory.";

    private StartFailure() {}

    /** The error message for an exception, taken from the first known cause. */
    public static EngineException of(Exception e, Settings settings, Path root) {
        final Optional<EngineException> found =
                EngineException.ofLaterVersion(e).or(() -> DiskError.of(e, root));
        if (found.isPresent()) {
            return found.get();
        }
        for (Throwable cause = e; cause != null; cause = cause.getCause()) {
            if (cause instanceof EngineException known) {
                return known;
            }
            if (cause instanceof StoreFailedException || cause instanceof CorruptFileException) {
                return new EngineException(cause.getMessage(), CORRUPTED, e);
            }
            if (cause instanceof BindException) {
                final String reason = String.valueOf(innermost(e).getMessage());
                if (reason.contains("Cannot assign requested address")) {
                    return new EngineException(
                            settings.listenHost() + " is not an address of this machine",
                            "If the address of the machine has changed, run pgraft move. Otherwise correct"
                                    + " pgraft.listen_address.",
                            e);
                }
                return new EngineException(
                        "could not listen on " + HostPort.format(settings.listenHost(), settings.port()) + ": "
                                + reason,
                        "Stop the program that uses the port. To find it, run as root: ss -ltnp 'sport = :"
                                + settings.port() + "'",
                        e);
            }
        }
        return new EngineException(
                "the pgraft engine could not start with the files in \"" + root + "\": " + innermost(e), CORRUPTED, e);
    }

    private static Throwable innermost(Throwable thrown) {
        Throwable cause = thrown;
        while (cause.getCause() != null) {
            cause = cause.getCause();
        }
        return cause;
    }
}
