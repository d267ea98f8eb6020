package org.pgraft.failover.condition;

import org.pgraft.command.PgraftException;
import org.pgraft.command.WireReader;
import org.pgraft.command.WireWriter;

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

    /** Returns the condition of a server with this name. */
    public Condition of(String server) {
        return new Condition(state, obstacle.of(server));
    }

    /** Appends the binary format: the word of the state, then the obstacle. */
    public void encode(WireWriter out) {
        obstacle.encode(out.text(state.word()));
    }

    /** Reads what {@link #encode} has written. */
    public static Condition decode(WireReader in) throws PgraftException {
        return new Condition(ServerState.of(in.text()), Obstacle.decode(in));
    }
}
