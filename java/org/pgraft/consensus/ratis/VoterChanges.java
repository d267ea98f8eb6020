package org.pgraft.consensus.ratis;

import java.util.List;
import java.util.Set;
import org.pgraft.node.runtime.BootClock;

/**
 * Records when the voters last changed, as far as this node knows. Majorities before and after a single change overlap,
 * but majorities that are two changes apart may not. So conclusions from overlapping majorities are only valid for the
 * time since the last change.
 *
 * <p>Works around Ratis 3.3.1: a new leader appends the current configuration without the previous voters, which hides
 * an incomplete change. Observed in the source of {@code LeaderStateImpl.StartupLogEntry}. Remove {@link #applied} when
 * that entry contains the previous voters; {@link RatisGroup#configurations} is then sufficient.
 *
 * <p>This class therefore checks each configuration when it is applied. A new leader has applied all configurations
 * before its own.
 *
 * <p>Thread-safe.
 */
final class VoterChanges {
    private final BootClock clock;
    private Set<Integer> voters = Set.of();
    private long changedNanos;

    /** Changes before the start are unknown, so the time of the start counts as the last one. */
    VoterChanges(BootClock clock) {
        this.clock = clock;
        this.changedNanos = clock.nanos();
    }

    /** Sets the configurations after this node has read its log, before it applies new entries. */
    synchronized void begun(List<Set<Integer>> configurations) {
        if (voters.isEmpty() && configurations.size() == 1) {
            voters = configurations.get(0);
        }
    }

    /**
     * Called when a configuration was applied.
     *
     * @param now ids of its voters
     * @param before ids of the previous voters during a change; otherwise empty
     */
    synchronized void applied(Set<Integer> now, Set<Integer> before) {
        if (!before.isEmpty() || !now.equals(voters)) {
            changedNanos = clock.nanos();
        }
        voters = now;
    }

    /** Called when a snapshot has replaced log entries, which may have contained changes. */
    synchronized void skipped() {
        changedNanos = clock.nanos();
    }

    /** A time since which the voters have not changed. */
    synchronized long changedNanos() {
        return changedNanos;
    }
}
