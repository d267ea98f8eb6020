package org.pgraft.chaos.database;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import org.pgraft.harness.FailoverCluster;

/**
 * What happens in a round.
 *
 * @param lasting begins before the fault, and ends when clients commit again
 */
record RoundFaults(DatabaseFault fault, Optional<LastingFault> lasting) {
    /** Returns a round for each fault with one of the given names; for all if there are none. */
    static List<RoundFaults> named(List<String> names, Random random) {
        List<RoundFaults> rounds = new ArrayList<>();
        List<String> others = new ArrayList<>(names);
        for (LastingFault lasting : LastingFault.values()) {
            if (names.isEmpty() || others.removeIf(lasting.toString()::equals)) {
                rounds.add(new RoundFaults(LastingFault.crash(random), Optional.of(lasting)));
            }
        }
        if (names.isEmpty() || !others.isEmpty()) {
            DatabaseFault.named(others).forEach(fault -> rounds.add(new RoundFaults(fault, Optional.empty())));
        }
        return rounds;
    }

    /** See {@link LastingFault#needsRelays}. */
    boolean needsRelays() {
        return lasting.filter(LastingFault::needsRelays).isPresent();
    }

    /** False if the steps of the round rely on the other servers to keep running in their roles. */
    boolean allowsRestarts() {
        return switch (fault) {
            case JOIN,
                    REPLACE,
                    ROTATE,
                    TWO_FAILOVERS,
                    KILL_NEW_PRIMARY,
                    KILL_RESTARTED_PRIMARY,
                    DELAY_REPLAY,
                    RESTORE_BACKUP,
                    RESTORE_SNAPSHOT -> false;
            default -> lasting.isEmpty();
        };
    }

    /** Why the round is not possible on this cluster; empty if it is. */
    Optional<String> obstacle(FailoverCluster cluster) {
        return fault.cutsNetwork()
                ? cluster.cluster().isolationObstacle()
                : lasting.flatMap(slow -> slow.obstacle(cluster.nodes().get(0).host()));
    }

    @Override
    public String toString() {
        return lasting.map(LastingFault::toString).orElse(fault.toString());
    }
}
