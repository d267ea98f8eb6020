package org.pgraft.database.localserver;

import java.util.Optional;

/**
 * The steps in which a primary hands over; see {@code native/failover/restart/hand_over.c}. The server takes them while
 * its action is {@code HAND_OVER} or {@code DRAIN}. When one is done, it begins the next one without waiting for the
 * engine.
 *
 * <p>One thread at a time calls the methods. They do not block. All times are on the boot clock.
 */
public interface HandOverSteps {
    /** In their order. From {@link #POOLERS} on, clients wait. */
    enum Step {
        NONE,
        /** Write the dirty buffers, while sessions continue. */
        CHECKPOINT,
        /** Test whether the server would start again. */
        TRIAL,
        /** Let the poolers finish their transactions. */
        POOLERS,
        /** Refuse new transactions, and wait for the commits in progress. */
        COMMITS,
        /** Wait until their clients have the answers. */
        ANSWERS,
        /** Restart as a standby, or stop if this was requested. An order cannot undo this. */
        RESTART
    }

    /** How far a step is. */
    enum State {
        WAITS,
        DONE,
        /** After {@code pgraft.pooler_timeout}, a pooler that has paused still has open transactions. */
        BLOCKED,
        /** The standbys have not confirmed the latest WAL. */
        UNCONFIRMED,
        /** The server has gone back by itself after its last deadline. It waits for {@link Order#NONE}. */
        OVERDUE
    }

    /**
     * The present step.
     *
     * @param sinceNanos when it has begun. This also names it in an order
     * @param flushedNanos when this server or a standby has last flushed WAL in this step; 0 if none has
     * @param interruptedNanos when blocked commits were first interrupted in this step; 0 if they were not
     * @param seenNanos when the server has found all this
     */
    record Progress(Step step, State state, long sinceNanos, long flushedNanos, long interruptedNanos, long seenNanos) {
        /** How long the step has taken. */
        public long ageNanos() {
            return seenNanos - sinceNanos;
        }
    }

    /**
     * What the server shall do. If a step has ended meanwhile, the parts that name it have no effect.
     *
     * @param last the last step that it may take. From a later one, it goes back and admits clients again
     * @param interrupted the start of a step in which it ends blocked commits; 0 for none
     * @param abandoned the start of a step that counts as done; 0 for none
     */
    record Order(Step last, long interrupted, long abandoned) {
        /** Work as a normal primary. */
        public static final Order NONE = upTo(Step.NONE);

        /** Take the steps up to this one, and wait for each. */
        public static Order upTo(Step last) {
            return new Order(last, 0, 0);
        }
    }

    /** Empty while the server changes it, and before it is a primary. */
    Optional<Progress> progress();

    /** Replaces the last order. Call it before {@link PostgresServer#apply}. */
    void order(Order order);
}
