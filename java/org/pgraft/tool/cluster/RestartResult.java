package org.pgraft.tool.cluster;

import java.util.List;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.ToolException;

/**
 * Finds out what a rolling restart has done. The cluster keeps no result, so this compares the starts of the servers.
 *
 * @param ordered false if the restart was already in progress
 */
record RestartResult(Servers before, boolean ordered, boolean pendingOnly) {
    List<String> restarted(Servers now) {
        return now.names(server -> !server.isInRestart() && !"failed".equals(server.restart()) && hasRestarted(server));
    }

    private boolean hasRestarted(Servers.Server server) {
        final Servers.Server earlier = before.named(server.name());
        if (server.startId() == null || server.is("unreachable")) {
            return false;
        }
        if (earlier.startId() == null) {
            return earlier.isInRestart();
        }
        // A server that had the turn can have started before the first look, unless it has still to hand over.
        return !server.startId().equals(earlier.startId())
                || ("restarting".equals(earlier.restart()) && !mustHandOver(earlier));
    }

    private boolean mustHandOver(Servers.Server server) {
        return before.isPrimary(server.name())
                && before.names(Servers.Server::eligible).size() > 1;
    }

    private boolean isMissing(Servers.Server server) {
        final Servers.Server earlier = before.named(server.name());
        final boolean included =
                ordered ? earlier.state() != null && !earlier.is("unreachable") : earlier.isInRestart();
        return included
                && !hasRestarted(server)
                && (!pendingOnly || server.is("unreachable") || "pending".equals(server.restart()));
    }

    /** Fails unless the restart has done all that the user wanted. */
    void report(Servers after, Output out) {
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
        final List<String> pending = after.withRestart("pending");
        if (!pending.isEmpty()) {
            throw ToolException.failed(
                    "a restart is still pending on " + String.join(", ", pending),
                    "See the settings with pgraft config show, and run pgraft restart --pending.");
        }
        final List<String> down = after.names(server -> server.is("unreachable"));
        down.forEach(name -> out.say(name + " does not respond; it gets the configuration when it returns"));
        out.say(
                ordered && restarted(after).isEmpty()
                        ? "no running server needs a restart"
                        : "the rolling restart has finished"
                                + after.primary()
                                        .map(name -> "; " + name + " is the primary")
                                        .orElse(""));
        out.field("restarted", restarted(after));
        out.field("unreachable", down);
        out.field("primary", after.primary().orElse(null));
    }
}
