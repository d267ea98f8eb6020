package org.pgraft.node.runtime;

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

    public String hint() {
        return hint;
    }
}
