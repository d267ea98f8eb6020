package org.pgraft.tool.cluster;

import org.pgraft.shared.health.ServerState;

/**
 * What a server does or waits for, as a line of a command's progress.
 *
 * @param soundsLikeFailure whether it is a problem if it lasts, but a normal step of a restart or a switchover
 */
public record Activity(String line, boolean soundsLikeFailure) {
    /** The activity of a server, with its name. */
    public static Activity of(String name, MemberStatus server) {
        return new Activity(
                name + ": " + server.activity(),
                server.is(ServerState.CONNECTING) || server.is(ServerState.UNREACHABLE));
    }
}
