package org.pgraft.database.health;

import org.pgraft.shared.health.ServerState;

/**
 * What a server does or waits for. Immutable.
 *
 * @param state the word for programs
 * @param obstacle the explanation for people, and what they can do; {@link Obstacle#NONE} if the server works normally
 */
public record Condition(ServerState state, Obstacle obstacle) {
    /** Whether the server works normally. */
    public boolean isNormal() {
        return obstacle.hint().isEmpty();
    }

    /** Returns the same state with a further obstacle. */
    public Condition and(Obstacle other) {
        return new Condition(state, obstacle.and(other));
    }

    /** Returns the condition of a server with this name. */
    public Condition of(String server) {
        return new Condition(state, obstacle.of(server));
    }
}
