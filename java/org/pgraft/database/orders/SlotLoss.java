package org.pgraft.database.orders;

import static org.pgraft.node.protocol.PgraftException.refused;

import java.util.List;
import java.util.Set;
import org.pgraft.database.health.requirements.LogicalSlots;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.PrimaryDecision.Cluster;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.SqlState;

/**
 * Refuses a planned change of the primary that would end a subscription. A shutdown and a failover do not ask.
 * Immutable.
 *
 * @param command the command with which an operator repeats the order
 * @param accepted whether the operator has accepted the loss
 */
public record SlotLoss(ServerReport primary, String command, boolean accepted) {
    /**
     * Refuses a rolling restart that could not end. The restart itself waits for copies. A standby with a pending
     * change may copy slots after its own restart.
     */
    static void checkRestart(
            boolean pendingOnly, boolean accepted, FailoverState state, Cluster cluster, Set<Integer> voters)
            throws PgraftException {
        final ServerReport primary = cluster.reports().get(state.primary());
        final List<ServerReport> successors = cluster.reports().values().stream()
                .filter(server -> server.node() != primary.node() && voters.contains(server.node()))
                .filter(server -> server.member().priority() > 0)
                .toList();
        if (accepted || successors.isEmpty() || (pendingOnly && !isPending(primary))) {
            return;
        }
        final SlotLoss loss = new SlotLoss(primary, pendingOnly ? "pgraft restart --pending" : "pgraft restart", false);
        loss.requireCopyable();
        if (successors.stream()
                .noneMatch(next -> isPending(next) || next.slots().canReplace(primary.slots()))) {
            throw loss.notCopied("the standbys copy no replication slots");
        }
    }

    private static boolean isPending(ServerReport server) {
        return server.columns().lines().anyMatch("restart=pending"::equals);
    }

    private void requireCopyable() throws PgraftException {
        final LogicalSlots slots = primary.slots();
        if (!accepted && slots.local() > 0) {
            throw refused(
                    "the next primary would lack replication slot \"" + slots.firstLocal() + "\""
                            + (slots.local() > 1 ? " and " + (slots.local() - 1) + " more" : ""),
                    "Standbys copy only logical slots with the option failover, on PostgreSQL 17 and newer.",
                    hint("Set this option, or drop the slot if nobody needs it."));
        }
    }

    /**
     * Checks that a standby has all slots.
     *
     * @throws PgraftException with {@link SqlState#NOT_ACCEPTED} if its copies are not ready yet
     */
    public void requireCopies(ServerReport standby, String name) throws PgraftException {
        requireCopyable();
        final LogicalSlots copies = standby.slots();
        if (accepted || copies.hasCopiesOf(primary.slots())) {
            return;
        }
        if (!copies.copying()) {
            throw notCopied("server \"" + name + "\" copies no replication slots");
        }
        throw new PgraftException(
                SqlState.NOT_ACCEPTED,
                "the copies of the replication slots on server \"" + name + "\" are not ready",
                "A copy gets ready when the subscriber has copied its tables, and has confirmed newer WAL.",
                hint("Start the subscribers, run SELECT pg_log_standby_snapshot() on the primary, and retry."));
    }

    private PgraftException notCopied(String message) {
        return refused(
                message,
                "The primary has logical slots with the option failover.",
                hint("Set wal_level = logical, remove your own values of hot_standby_feedback and"
                        + " sync_replication_slots, and run pgraft restart --pending."));
    }

    private String hint(String remedy) {
        return remedy + " To synchronize the subscribers again afterwards instead, run " + command
                + " --accept-slot-loss.";
    }
}
