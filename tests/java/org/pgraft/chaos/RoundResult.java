package org.pgraft.chaos;

import java.util.List;
import java.util.OptionalDouble;

/**
 * The result of a round.
 *
 * @param effective whether the fault had an effect
 * @param evidence description of the effect, or why there was none
 * @param recovery seconds from the end of the fault until a majority accepted writes; empty after a timeout
 */
public record RoundResult(
        int number,
        String fault,
        boolean effective,
        String evidence,
        OptionalDouble recovery,
        List<Violation> violations,
        Calls history) {
    public boolean failed() {
        return !effective || !violations.isEmpty();
    }

    @Override
    public String toString() {
        return String.format(
                "round %d, %s: %s (%s), recovery %s, %d ok, %d failed, %d unknown, %d violations",
                number,
                fault,
                effective ? "effective" : "NO EFFECT",
                evidence,
                recovery.isPresent() ? String.format("%.1f s", recovery.getAsDouble()) : "none",
                history.count(Operation.Outcome.OK),
                history.count(Operation.Outcome.FAILED),
                history.count(Operation.Outcome.UNKNOWN),
                violations.size());
    }
}
