package org.pgraft.tool.cli;

/** The exit statuses of all commands. Scripts depend on these numbers. */
public enum ExitStatus {
    SUCCESS(0, "success"),
    FAILED(1, "failure; for doctor: a problem was found"),
    USAGE(2, "invalid command line"),
    NOT_ACCEPTED(3, "nothing was done, because no server responds, there is no leader, or the cluster is not ready"),
    UNKNOWN(4, "the outcome is unknown; repeat the command");

    private final int code;
    private final String meaning;

    ExitStatus(int code, String meaning) {
        this.code = code;
        this.meaning = meaning;
    }

    public int code() {
        return code;
    }

    public String meaning() {
        return meaning;
    }
}
