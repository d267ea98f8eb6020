package org.pgraft.chaos;

/** What the clients of a round did. */
public interface Calls {
    /** Number of calls with an outcome. */
    long count(Operation.Outcome outcome);

    /** The complete history as text. */
    String describe();
}
