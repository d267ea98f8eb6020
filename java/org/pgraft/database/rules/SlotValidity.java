package org.pgraft.database.rules;

import java.util.List;
import java.util.Optional;
import org.pgraft.database.rules.Promotion.Reason;

/**
 * Decides which logical slots a primary must invalidate. After a promotion that can lose commits, a subscriber can ask
 * for a position on the lost branch, and would skip the new commits before it. That position is unknown, so all earlier
 * slots end. The rule also holds for later primaries, whose copies can still be valid.
 *
 * <p>The loss of an outdated winner is found later, when the slots have moved on. So all slots are invalid until a
 * primary has recorded how far its WAL has come. Stateless.
 */
public final class SlotValidity {
    private SlotValidity() {}

    /** Returns the position before which no valid slot begins; 0 if all are valid. */
    public static long firstValid(FailoverState state) {
        final List<Promotion> losses = losses(state);
        if (losses.stream().anyMatch(SlotValidity::isUnnoticed)) {
            return Long.MAX_VALUE;
        }
        if (losses.isEmpty()) {
            return 0;
        }
        // A later loss can end the WAL before the position of an earlier one, so only the last counts.
        final Promotion last = losses.getLast();
        return Math.max(last.start().position(), last.noticed()) + 1;
    }

    /**
     * As {@link #firstValid}, for the slots that standbys do not copy. Those of a former primary are left over. Their
     * subscriber can have continued with another slot of the same name, which sends commits before a standby has them.
     */
    public static long firstValidLocal(FailoverState state, int node) {
        long left = 0;
        int previous = 0;
        for (Promotion next : promotions(state)) {
            // No subscriber has used a server whose promotion has failed.
            if (next.node() != node && !next.hasServed()) {
                continue;
            }
            final long start = next.start().position() + 1;
            // A later loss can end the WAL before that position.
            left = previous == node && next.node() != node ? start : Math.min(left, start);
            previous = next.node();
        }
        return Math.max(left, firstValid(state));
    }

    /** Returns the change with which the primary ends the time in which all slots are invalid. */
    public static Optional<FailoverState> notice(FailoverState state, ServerReport own) {
        if (!own.leads(state.epoch())) {
            return Optional.empty();
        }
        return losses(state).stream()
                .filter(SlotValidity::isUnnoticed)
                .findFirst()
                .map(loss -> state.with(loss.noticedAt(own.end().position())));
    }

    private static boolean isUnnoticed(Promotion loss) {
        return loss.reason() == Reason.OUTDATED && loss.noticed() == 0;
    }

    private static List<Promotion> losses(FailoverState state) {
        return promotions(state).stream()
                .filter(promotion -> promotion.mayLackCommits() || promotion.lostCommits() != 0)
                .toList();
    }

    private static List<Promotion> promotions(FailoverState state) {
        return state.promotions().stream()
                .filter(promotion -> promotion.epoch() >= state.origin().epoch())
                .toList();
    }
}
