package org.pgraft.tool.cli;

/** Ends a command with an error in the style of PostgreSQL. Detail, hint and SQLSTATE can be null. Immutable. */
public final class ToolException extends RuntimeException {
    private static final long serialVersionUID = 1;

    private final ExitStatus status;
    private final String detail;
    private final String hint;
    private final String sqlState;

    public ToolException(ExitStatus status, String message, String detail, String hint, String sqlState) {
        super(message);
        this.status = status;
        this.detail = detail;
        this.hint = hint;
        this.sqlState = sqlState;
    }

    public static ToolException failed(String message, String hint) {
        return new ToolException(ExitStatus.FAILED, message, null, hint, null);
    }

    public static ToolException usage(String message, String hint) {
        return new ToolException(ExitStatus.USAGE, message, null, hint, null);
    }

    public static ToolException notAccepted(String message, String hint) {
        return new ToolException(ExitStatus.NOT_ACCEPTED, message, null, hint, null);
    }

    public static ToolException unknown(String message, String hint) {
        return new ToolException(ExitStatus.UNKNOWN, message, null, hint, null);
    }

    public ToolException withDetail(String other) {
        return new ToolException(status, getMessage(), other, hint, sqlState);
    }

    public ToolException withHint(String other) {
        return new ToolException(status, getMessage(), detail, other, sqlState);
    }

    /** Whether a repetition can succeed, for example after a restart or an election. */
    public boolean isTemporary() {
        return status == ExitStatus.NOT_ACCEPTED || status == ExitStatus.UNKNOWN;
    }

    public ExitStatus status() {
        return status;
    }

    public String detail() {
        return detail;
    }

    public String hint() {
        return hint;
    }

    public String sqlState() {
        return sqlState;
    }
}
