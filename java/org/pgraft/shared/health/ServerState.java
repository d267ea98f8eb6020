package org.pgraft.shared.health;

import java.util.Locale;
import java.util.stream.Stream;

/**
 * What a PostgreSQL server does, in one word for scripts, metrics and alerts. {@code docs/reference/sql.md} describes
 * the words. People also see a detail and a hint.
 */
public enum ServerState {
    /** A primary that clients can use. */
    RUNNING,
    /** A standby that follows the primary. */
    STREAMING,
    /** A delayed standby that connects to the primary after it has replayed its WAL. */
    DELAYED,
    /** A witness. */
    VOTING,
    /** The server starts, and replays the WAL that it has. */
    STARTING,
    /** A standby that does not reach the primary. */
    CONNECTING,
    /** The server waits for other servers. */
    WAITING,
    /** The server becomes the primary. */
    PROMOTING,
    /** A primary that restarts as a standby. */
    STOPPING,
    /** The server removes changes that the primary does not have. */
    REWINDING,
    /** The server copies the primary. */
    COPYING,
    /** Something must be corrected before the server can work. */
    FAILED,
    /** The server does not respond to the leader. */
    UNREACHABLE,
    /** A member with a later version has sent another word. */
    UNKNOWN;

    /** The word that operators and programs see; empty if it is unknown. */
    public String word() {
        return this == UNKNOWN ? "" : name().toLowerCase(Locale.ROOT);
    }

    /** Whether the server restarts after this state. */
    public boolean endsWithRestart() {
        return this == STOPPING || this == REWINDING || this == COPYING;
    }

    /** Returns the state with a word. */
    public static ServerState of(String word) {
        return Stream.of(values())
                .filter(state -> state.word().equals(word))
                .findFirst()
                .orElse(UNKNOWN);
    }

    /** Whether the server does what its role requires. */
    public boolean works() {
        return this == RUNNING || this == STREAMING || this == DELAYED || this == VOTING;
    }
}
