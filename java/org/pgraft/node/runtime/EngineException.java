package org.pgraft.node.runtime;

import java.util.Optional;
import org.pgraft.shared.version.LaterVersionException;

/** The engine cannot start or continue. */
public class EngineException extends Exception {
    private static final long serialVersionUID = 1L;

    private final String hint;

    /**
     * @param message primary message in PostgreSQL's style
     * @param hint what the administrator can do, in full sentences
     */
    public EngineException(String message, String hint) {
        this(message, hint, null);
    }

    public EngineException(String message, String hint, Throwable cause) {
        super(message, cause);
        this.hint = hint;
    }

    /** The error for data of a later version, if that is the cause. Such data must not be reported as corrupted. */
    public static Optional<EngineException> ofLaterVersion(Throwable thrown) {
        return LaterVersionException.in(thrown)
                .map(later -> new EngineException(later.getMessage(), LaterVersionException.HINT, thrown));
    }

    public String hint() {
        return hint;
    }
}
