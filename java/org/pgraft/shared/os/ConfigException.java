package org.pgraft.shared.os;

/** A setting is invalid or contradicts another one. */
public final class ConfigException extends Exception {
    private static final long serialVersionUID = 1L;

    private final String hint;

    /**
     * @param message primary message in PostgreSQL's style
     * @param hint how to correct the setting, in full sentences; may be empty
     */
    public ConfigException(String message, String hint) {
        super(message);
        this.hint = hint;
    }

    public String hint() {
        return hint;
    }
}
