package org.pgraft.database.rules;

import java.util.HashMap;
import java.util.Map;
import java.util.Set;

/**
 * The last recovery from a lost majority. The previous generation of the cluster can have continued on its own, also on
 * timelines with the same numbers. So the WAL of each other member is pending until it was checked or replaced. Until
 * then, it is compared with no other WAL. Immutable.
 *
 * @param previous the generation that the recovery has ended
 * @param epoch the first epoch of the new generation; 0 if there was no recovery
 * @param pending by node id, the first timeline on which the WAL of this member is not trusted
 */
public record PreviousGeneration(long previous, long epoch, Map<Integer, Long> pending) {
    /** The cluster has its first generation. */
    public static final PreviousGeneration NONE = new PreviousGeneration(0, 0, Map.of());

    public PreviousGeneration {
        pending = Map.copyOf(pending);
    }

    /** Whether the WAL of a member was neither checked nor replaced. */
    public boolean isPending(int node) {
        return pending.containsKey(node);
    }

    /** The WAL of this member belongs to the present generation. */
    public PreviousGeneration without(int node) {
        final Map<Integer, Long> rest = new HashMap<>(pending);
        rest.remove(node);
        return new PreviousGeneration(previous, epoch, rest);
    }

    /** Forgets former members. */
    public PreviousGeneration among(Set<Integer> members) {
        final Map<Integer, Long> rest = new HashMap<>(pending);
        rest.keySet().retainAll(members);
        return new PreviousGeneration(previous, epoch, rest);
    }
}
