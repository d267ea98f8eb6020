package org.pgraft.chaos;

import java.util.List;

/** A fault that is in effect. */
interface Injection {
    /** Ends the fault. Called once. The cluster may need time to recover. */
    void heal() throws Exception;

    /**
     * Checks that the fault had an effect, and describes it. Called after the cluster has recovered.
     *
     * @throws NoEffect if it had none
     */
    String verify() throws Exception;

    /** Violations that only the fault itself can detect. Called after {@link #verify}. */
    default List<Violation> violations() {
        return List.of();
    }

    /** Describes the random choices, in case the round fails before {@link #verify} is called. */
    default String description() {
        return "not verified";
    }

    /** The fault had no effect, so the round tested nothing. */
    final class NoEffect extends Exception {
        private static final long serialVersionUID = 1L;

        NoEffect(String reason) {
            super("the fault had no effect: " + reason);
        }
    }

    /** Throws {@link NoEffect} if the fault had no effect. */
    static void require(boolean effect, String reason) throws NoEffect {
        if (!effect) {
            throw new NoEffect(reason);
        }
    }
}
