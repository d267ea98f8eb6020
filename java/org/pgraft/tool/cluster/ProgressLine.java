package org.pgraft.tool.cluster;

import org.pgraft.shared.health.ServerState;

/**
 * What a server does or waits for, as a line of a command's progress.
 *
 * @param server its name; empty if the line is about all servers
 * @param soundsLikeFailure whether it is a problem if it lasts, but a normal step of a restart or a switchover
 */
public record ProgressLine(String server, String text, boolean soundsLikeFailure) {
    /** The activity of a server, with its name. */
    public static ProgressLine of(String name, MemberStatus server) {
        // The last report of an old primary can arrive after the promotion of its successor.
        final boolean replaced = server.is(ServerState.STOPPING) && !server.isPrimary();
        return new ProgressLine(
                name,
                name + ": " + server.activity(),
                replaced || server.is(ServerState.CONNECTING) || server.is(ServerState.UNREACHABLE));
    }
}
