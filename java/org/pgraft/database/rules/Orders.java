package org.pgraft.database.rules;

import java.util.HashSet;
import java.util.Set;

/**
 * What operators have requested. Immutable.
 *
 * @param mode whether another server may be promoted
 * @param successor node id of the server that shall become the primary, 0 for none
 * @param acceptLoss whether the successor may lack acknowledged commits
 * @param copies node ids of the servers that shall replace their data by a copy of the primary
 * @param deletions those of them that shall delete their files before the copy
 */
public record Orders(
        Mode mode,
        int successor,
        boolean acceptLoss,
        Set<Integer> copies,
        Set<Integer> deletions,
        RollingRestart restart,
        Cutover cutover,
        Sites sites,
        PreviousGeneration recovery) {
    /** Whether another server may be promoted if the primary fails. */
    public enum Mode {
        ACTIVE,
        /** No other server is promoted. */
        PAUSED,
        /** As {@link #PAUSED}, and the servers may start without pgraft. */
        DISABLED,
        /**
         * As {@link #PAUSED}, until the primary does not start without pgraft any more. Otherwise there could be two
         * primaries.
         */
        RESUMING
    }

    /** No requests. */
    public static final Orders NONE = new Orders(
            Mode.ACTIVE,
            0,
            false,
            Set.of(),
            Set.of(),
            RollingRestart.NONE,
            Cutover.NONE,
            Sites.NONE,
            PreviousGeneration.NONE);

    public Orders {
        copies = Set.copyOf(copies);
        deletions = Set.copyOf(deletions);
    }

    /** Whether other servers may not be promoted. */
    public boolean paused() {
        return mode != Mode.ACTIVE;
    }

    public Orders withMode(Mode wanted) {
        return new Orders(wanted, successor, acceptLoss, copies, deletions, restart, cutover, sites, recovery);
    }

    public Orders withSuccessor(int node, boolean mayLose) {
        return new Orders(mode, node, mayLose, copies, deletions, restart, cutover, sites.withWaived(false), recovery);
    }

    public Orders withRestart(RollingRestart wanted) {
        return new Orders(mode, successor, acceptLoss, copies, deletions, wanted, cutover, sites, recovery);
    }

    public Orders with(Cutover wanted) {
        return new Orders(mode, successor, acceptLoss, copies, deletions, restart, wanted, sites, recovery);
    }

    public Orders with(Sites changed) {
        return new Orders(mode, successor, acceptLoss, copies, deletions, restart, cutover, changed, recovery);
    }

    public Orders with(PreviousGeneration changed) {
        return new Orders(mode, successor, acceptLoss, copies, deletions, restart, cutover, sites, changed);
    }

    /** Orders a copy for which the server keeps its files, or removes any order for a copy. */
    public Orders withCopy(int node, boolean wanted) {
        return withCopy(node, wanted, false);
    }

    /** Orders a copy before which the server deletes its files. */
    public Orders withDeletion(int node) {
        return withCopy(node, true, true);
    }

    private Orders withCopy(int node, boolean copy, boolean delete) {
        final Set<Integer> copying = changed(copies, node, copy);
        final Set<Integer> deleting = changed(deletions, node, delete);
        return new Orders(mode, successor, acceptLoss, copying, deleting, restart, cutover, sites, recovery);
    }

    private static Set<Integer> changed(Set<Integer> nodes, int node, boolean wanted) {
        final Set<Integer> changed = new HashSet<>(nodes);
        if (wanted) {
            changed.add(node);
        } else {
            changed.remove(node);
        }
        return changed;
    }
}
