package org.pgraft.database.failover;

import java.util.List;

/**
 * A call of {@code pgraft.role_command}. Immutable.
 *
 * @param command the shell command; empty if there is none
 * @param isPrimary whether this server is the primary, and its sessions work or wait for its lease
 * @param primary name of the primary; empty if this server does not know it
 */
public record RoleCall(String command, boolean isPrimary, String primary) {
    /** The last call after a start, and while there is no command. So the next call is due, whatever the role is. */
    public static final RoleCall NONE = new RoleCall("", false, "");

    /**
     * Whether the command must run after another call. A standby that only loses contact with the primary has nothing
     * new to report.
     */
    public boolean isDueAfter(RoleCall last) {
        final boolean otherPrimary = !primary.isEmpty() && !primary.equals(last.primary);
        return !command.isEmpty() && (!command.equals(last.command) || isPrimary != last.isPrimary || otherPrimary);
    }

    /** The arguments of the command. */
    public List<String> arguments() {
        return List.of(isPrimary ? "primary" : "standby", primary);
    }
}
