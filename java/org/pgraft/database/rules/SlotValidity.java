package org.pgraft.database.rules;

import java.util.Optional;

/**
 * Decides which logical slots a primary must invalidate. After a promotion that can lose commits, a subscriber can ask
 * for a position on the lost branch, and would skip the new commits before it. Nobody knows that position, so all
 * earlier slots end. The rule also holds for later primaries, whose copies can still be valid.
 *
 * <p>Not thread-safe.
 */
public final class SlotValidity {
    /** The version of the state in the last call, and the epoch of its last loss; 0 for none. */
    private long version;

    private long lossEpoch;
    private long firstValid;

    /** Returns the position before which no valid slot of this server begins; 0 if all are valid. */
    public long firstValid(FailoverState state, ServerReport own) {
        if (state.version() == version) {
            return firstValid;
        }
        final Optional<Promotion> loss = state.promotions().stream()
                .filter(promotion -> promotion.epoch() >= state.origin().epoch())
                .filter(promotion -> promotion.mayLackCommits() || promotion.lostCommits() != 0)
                .reduce((earlier, later) -> later);
        final long epoch = loss.map(Promotion::epoch).orElse(0L);
        if (epoch != lossEpoch) {
            // The loss of an outdated winner is found later. Meanwhile, the slots have moved on.
            final boolean late = version != 0 && epoch > lossEpoch && own.leads(state.epoch());
            firstValid = late
                    ? own.end().position()
                    : loss.map(promotion -> promotion.start().position() + 1).orElse(0L);
        }
        version = state.version();
        lossEpoch = epoch;
        return firstValid;
    }
}
