package org.pgraft.pooler;

import java.util.Arrays;

/**
 * What the agent knows about a server.
 *
 * @param timeline 0 if the server has not answered
 * @param lsn the WAL position that a primary has flushed, or a standby has replayed
 */
record ServerView(State state, long timeline, long lsn) {
    /** The states of {@code pgraft_pooler_poll()}, and those without an answer. */
    enum State {
        PRIMARY,
        STANDBY,
        CLOSING,
        UNAVAILABLE,
        /** The agent has just started. */
        NOT_ASKED,
        /** The connection has failed, or the server is ignored. */
        UNREACHABLE,
        /** The server runs, but does not let the agent ask, for example because somebody has dropped the extension. */
        DENIED;

        /** A later version of pgraft can have more states. */
        static State of(String word) {
            return Arrays.stream(values())
                    .filter(state -> state.name().equalsIgnoreCase(word))
                    .findAny()
                    .orElse(UNAVAILABLE);
        }
    }

    static ServerView withoutAnswer(State state) {
        return new ServerView(state, 0, 0);
    }

    boolean hasAnswered() {
        return timeline != 0;
    }
}
