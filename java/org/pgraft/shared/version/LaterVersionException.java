package org.pgraft.shared.version;

import java.io.IOException;
import java.util.Optional;

/** A file or a log entry is from a later version of pgraft. It is not corrupted, and must stay as it is. */
public final class LaterVersionException extends IOException {
    /** What an operator can do. */
    public static final String HINT =
            "Install the version of pgraft that the other members run, and restart PostgreSQL. Do not delete files.";

    private static final long serialVersionUID = 1L;

    /** @param problem a clause that says what is not understood */
    public LaterVersionException(String problem) {
        super(problem + ", but this is pgraft " + Version.CURRENT);
    }

    /** Finds this exception among the causes of another one. */
    public static Optional<LaterVersionException> in(Throwable thrown) {
        for (Throwable cause = thrown; cause != null; cause = cause.getCause()) {
            if (cause instanceof LaterVersionException later) {
                return Optional.of(later);
            }
        }
        return Optional.empty();
    }
}
