package org.pgraft.database.cutover;

import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.pgraft.database.rules.Cutover;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.LeaderView;

/** Measures the times of {@link CutoverDecision.Local}. They begin again when the engine starts. Not thread-safe. */
final class CutoverTimes {
    /** On a busy machine, the planned restart of the primary can take half of this. */
    private static final long LOST_MILLIS = 30_000;

    /** The recovery of a backup can have taken hours, so a slow restart must not discard it. */
    private static final long RESTORE_LOST_MILLIS = 60_000;

    /** When each of the conditions that hold now was first seen. */
    private Map<List<Object>, Long> since = Map.of();

    private Map<List<Object>, Long> before = Map.of();
    private long nowNanos;

    CutoverDecision.Local see(
            FailoverState state, LeaderView seen, Set<Integer> members, int release, boolean cannotLink, long now) {
        final Cutover cutover = state.orders().cutover();
        before = since;
        since = new HashMap<>();
        nowNanos = now;
        final long lostMillis = cutover.kind() == Cutover.Kind.RESTORE ? RESTORE_LOST_MILLIS : LOST_MILLIS;
        final Set<Integer> lost = new HashSet<>();
        for (int node : members) {
            if (!seen.servers().containsKey(node) && millis("silent", node) > lostMillis) {
                lost.add(node);
            }
        }
        final boolean starting = state.awaitsNewData() || cutover.phase() == Cutover.Phase.STARTING;
        return new CutoverDecision.Local(
                release,
                millis(cutover.phase(), cutover.id()),
                cutover.phase().isFrozen() && state.primary() == 0 ? millis("paused", cutover.id()) : 0,
                starting ? -1 : millis("served", state.origin().cutover()),
                lost,
                cannotLink);
    }

    private long millis(Object... condition) {
        final long first = before.getOrDefault(List.of(condition), nowNanos);
        since.put(List.of(condition), first);
        return TimeUnit.NANOSECONDS.toMillis(nowNanos - first);
    }
}
