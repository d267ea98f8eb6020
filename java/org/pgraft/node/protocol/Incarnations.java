package org.pgraft.node.protocol;

import java.util.random.RandomGenerator;

/**
 * The number of a run of the engine: the count of starts with its directory, followed by random bits. The number grows
 * with each run. The random bits distinguish two copies of a directory, so that neither receives the results of the
 * other. Stateless.
 */
public final class Incarnations {
    public static final int RANDOM_BITS = 20;

    private Incarnations() {}

    /** A number for the run after the given one (0 if there was none). */
    public static long after(long run, RandomGenerator random) {
        return (start(run) + 1) << RANDOM_BITS | random.nextInt(1 << RANDOM_BITS);
    }

    /** The count of starts in a run's number. */
    public static long start(long incarnation) {
        return incarnation >>> RANDOM_BITS;
    }
}
