package org.pgraft.database.health.connections;

import org.pgraft.database.health.Obstacle;

/** Tests the connections to another member. Blocks; an interrupt ends the test. */
@FunctionalInterface
public interface ConnectionProbe {
    /**
     * What a test has found.
     *
     * @param refused whether the other member was reached, so that the failure may be in its server log
     */
    record Result(Obstacle obstacle, boolean refused) {
        static final Result WORKS = new Result(Obstacle.NONE, false);
    }

    /** @param logIn whether to use the connections, too. Otherwise they are only opened, which costs much less */
    Result test(OtherMember member, boolean logIn) throws InterruptedException;
}
