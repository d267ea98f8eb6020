package org.pgraft.database.rules;

import java.util.Set;

/**
 * The last {@link Cutover} that was committed. A member that was down needs this, also after later attempts. Immutable.
 *
 * @param cutover its id; 0 if the cluster still has the data of its first primary
 * @param epoch the first epoch with the new data. WAL of earlier epochs cannot be compared with it
 * @param programs the directory with the programs of the release; empty for the usual one
 * @param kept the standby that keeps the old release; 0 for none
 * @param formerIds the system identifiers that the cluster has had before
 */
public record Origin(
        long cutover,
        Cutover.Kind kind,
        long epoch,
        NewData data,
        String programs,
        int source,
        int kept,
        Set<Long> formerIds) {
    public static final Origin NONE = new Origin(0, Cutover.Kind.UPGRADE, 0, NewData.NONE, "", 0, 0, Set.of());

    public Origin {
        formerIds = Set.copyOf(formerIds);
    }

    /**
     * Whether a server has data of this cluster from before a cutover. A restore keeps the system identifier, but ends
     * on a later timeline than all others.
     */
    public boolean supersedes(ServerReport server) {
        // After a rollback, the others can still have the old data, but also the plan to upgrade it.
        final long first = kind == Cutover.Kind.ROLLBACK && server.node() != source ? epoch : data.timeline();
        return formerIds.contains(server.systemId())
                && (server.systemId() != data.systemId() || server.end().epoch() < first);
    }

    public Origin withoutKept() {
        return new Origin(cutover, kind, epoch, data, programs, source, 0, formerIds);
    }
}
