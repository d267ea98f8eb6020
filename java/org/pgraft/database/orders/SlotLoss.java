package org.pgraft.database.orders;

import org.pgraft.database.requirements.LogicalSlots;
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
     * Refuses a rolling restart that could not end. The restart itself waits for copies, because the standbys can need
     * their new settings first.
     */
    static void checkRestart(boolean pendingOnly, boolean accepted, FailoverState state, Cluster cluster)
            throws PgraftException {
        final ServerReport primary = cluster.reports().get(state.primary());
        final boolean restarts = !pendingOnly || primary.columns().lines().anyMatch("restart=pending"::equals);
        final boolean replaceable = cluster.reports().values().stream()
                .anyMatch(server ->
                        server.node() != primary.node() && server.member().priority() > 0);
        if (restarts && replaceable) {
            new SlotLoss(primary, pendingOnly ? "pgraft restart --pending" : "pgraft restart", accepted)
                    .requireCopyable();
        }
    }

    private void requireCopyable() throws PgraftException {
        final LogicalSlots slots = primary.slots();
        if (!accepted && slots.local() > 0) {
            throw new PgraftException(
                    SqlState.WRONG_STATE,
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
            throw new PgraftException(
                    SqlState.WRONG_STATE,
                    "server \"" + name + "\" copies no replication slots",
                    "The primary has logical slots with the option failover.",
                    hint("Set wal_level = logical, remove your own values of hot_standby_feedback and"
                            + " sync_replication_slots, and run pgraft restart --pending."));
        }
        throw new PgraftException(
                SqlState.NOT_ACCEPTED,
                "the copies of the replication slots on server \"" + name + "\" are not ready",
                "A copy gets ready when the subscriber has confirmed newer WAL.",
                hint("Start the subscribers, run SELECT pg_log_standby_snapshot() on the primary, and retry."));
    }

    private String hint(String remedy) {
        return remedy + " To synchronize the subscribers again afterwards instead, run " + command
                + " --accept-slot-loss.";
    }
}
