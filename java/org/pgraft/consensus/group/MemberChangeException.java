package org.pgraft.consensus.group;

/** A change of the members was not completed. */
public final class MemberChangeException extends Exception {
    private static final long serialVersionUID = 1L;

    /** Why the change was not completed. */
    public enum Reason {
        /** Another change is in progress, or was made since the voters were read. Nothing was changed. */
        CONFLICT,
        /** This node is no longer the leader. The change may be completed by the next one. */
        LEADER_LOST,
        /** The new member has stopped responding before it had caught up. Nothing was changed. */
        MEMBER_SILENT
    }

    private final Reason reason;

    public MemberChangeException(Reason reason, Throwable cause) {
        super(cause);
        this.reason = reason;
    }

    /** Only the cause, for the log. */
    @Override
    @SuppressWarnings("OverrideThrowableToString")
    public String toString() {
        return getMessage();
    }

    public Reason reason() {
        return reason;
    }
}
