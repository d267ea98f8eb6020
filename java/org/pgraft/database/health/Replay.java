package org.pgraft.database.health;

import org.pgraft.shared.postgres.WalEnd;

/**
 * What is known about a standby that has not replayed all of its WAL. Immutable.
 *
 * @param received the server has confirmed no WAL after this end to a primary of an earlier epoch than the promised
 *     one, and never will. {@link WalEnd#EMPTY} if this is not known: after a start, only replay finds the end
 * @param stall why replay makes no progress
 */
public record Replay(WalEnd received, Stall stall) {
    /** Replay works, and the end of the WAL is not known. */
    public static final Replay NONE = new Replay(WalEnd.EMPTY, Stall.NONE);

    /** After so many seconds without progress, replay is stalled. */
    public static final int STALL_SECONDS = 10;

    private static final String NO_PROGRESS = "replay has made no progress for " + STALL_SECONDS + " seconds";

    private static final String RESTART = "stop this standby with pg_ctl stop -m immediate, and start it. If"
            + " replay stops again, restart no other server, and look for a newer minor release of PostgreSQL.";

    /** Why replay makes no progress, although a complete record waits. A pause and a delay do not count. */
    public enum Stall {
        NONE(Obstacle.NONE),
        /** It can wait for a session or for a disk. Any role can cause this, and an election ends such sessions. */
        WAITS(new Obstacle(
                NO_PROGRESS,
                "A query on {server} can block it; see pg_stat_activity and max_standby_streaming_delay. Also check"
                        + " the disk. If neither is the cause, " + RESTART)),
        /** It waits for neither. */
        HANGS(new Obstacle(
                NO_PROGRESS + ", so this server cannot take over",
                "Check whether the startup process of {server} is stopped. If it does not continue, " + RESTART));

        private final Obstacle obstacle;

        Stall(Obstacle obstacle) {
            this.obstacle = obstacle;
        }

        /** The description for operators. */
        public Obstacle obstacle() {
            return obstacle;
        }
    }
}
