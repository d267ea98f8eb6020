package org.pgraft.tool.cluster;

import java.util.List;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.cluster.Member.Restart;
import org.pgraft.tool.cluster.Member.State;

/**
 * Finds out what a rolling restart has done. The cluster keeps no result, so this compares the starts of the servers.
 *
 * @param ordered false if the restart was already in progress
 */
record RestartResult(Members before, boolean ordered, boolean pendingOnly) {
    List<String> restarted(Members now) {
        return now.names(server -> !server.isInRestart() && !server.is(Restart.FAILED) && hasRestarted(server));
    }

    private boolean hasRestarted(Member server) {
        final Member earlier = before.named(server.name());
        if (server.row().text("start_id") == null || server.is(State.UNREACHABLE)) {
            return false;
        }
        if (earlier.row().text("start_id") == null) {
            return earlier.isInRestart();
        }
        // A server that had the turn can have started before the first look, unless it has still to hand over.
        return !server.row().text("start_id").equals(earlier.row().text("start_id"))
                || (earlier.is(Restart.RESTARTING) && !mustHandOver(earlier));
    }

    private boolean mustHandOver(Member server) {
        return before.isPrimary(server.name()) && before.names(Member::eligible).size() > 1;
    }

    private boolean isMissing(Member server) {
        final Member earlier = before.named(server.name());
        final boolean included =
                ordered ? !earlier.is(State.UNKNOWN) && !earlier.is(State.UNREACHABLE) : earlier.isInRestart();
        return included
                && !hasRestarted(server)
                && (!pendingOnly || server.is(State.UNREACHABLE) || server.is(Restart.PENDING));
    }

    /** Fails unless the restart has done all that the user wanted. */
    void report(Members after, Output out) {
        final List<String> missing = after.names(this::isMissing);
        if (!missing.isEmpty()) {
            throw ToolException.failed(
                            "the rolling restart has ended without " + String.join(", ", missing),
                            "Check the servers with pgraft status, and repeat the command.")
                    .withDetail(
                            pendingOnly || !ordered
                                    ? "It was canceled, failover was paused, or these servers needed no restart"
                                            + " at that time."
                                    : "It was canceled, or failover was paused.");
        }
        final List<String> pending = after.withRestart(Restart.PENDING);
        if (!pending.isEmpty()) {
            throw ToolException.failed(
                    "a restart is still pending on " + String.join(", ", pending),
                    "See the settings with pgraft config show, and run pgraft restart --pending.");
        }
        final List<String> down = after.names(server -> server.is(State.UNREACHABLE));
        down.forEach(name -> out.say(name + " does not respond; it gets the configuration when it returns"));
        out.say(
                ordered && restarted(after).isEmpty()
                        ? "no running server needs a restart"
                        : "the rolling restart has finished"
                                + after.primary()
                                        .map(Member::name)
                                        .map(name -> "; " + name + " is the primary")
                                        .orElse(""));
        out.field("restarted", restarted(after));
        out.field("unreachable", down);
        out.field("primary", after.primary().map(Member::name).orElse(null));
    }
}
