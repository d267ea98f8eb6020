package org.pgraft.node.protocol;

/** A request is rejected, with the error for its sender. */
public final class PgraftException extends Exception {
    private static final long serialVersionUID = 1L;

    private final transient Failure failure;

    public PgraftException(Failure failure) {
        super(failure.message());
        this.failure = failure;
    }

    /** See {@link Failure}. */
    public PgraftException(String sqlState, String message, String detail, String hint) {
        this(new Failure(sqlState, message, detail, hint));
    }

    public PgraftException(String sqlState, String message) {
        this(sqlState, message, "", "");
    }

    /** The error. */
    public Failure failure() {
        return failure;
    }

    /** The state of the node or of the cluster does not allow the request. */
    public static PgraftException refused(String message, String detail, String hint) {
        return new PgraftException(SqlState.WRONG_STATE, message, detail, hint);
    }

    /** The error for bytes that cannot be decoded. */
    public static PgraftException malformed(String what) {
        return notUnderstood(SqlState.PROTOCOL_VIOLATION, "malformed " + what);
    }

    static PgraftException notUnderstood(String sqlState, String message) {
        return new PgraftException(
                sqlState, message, "", "The sender and this node may run different versions of pgraft.");
    }
}
