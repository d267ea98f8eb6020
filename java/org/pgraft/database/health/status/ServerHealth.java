package org.pgraft.database.health.status;

import java.util.Optional;
import org.pgraft.database.localserver.PostgresServer;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.Promotion;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.database.rules.ServerReport.Role;
import org.pgraft.node.settings.FailoverSettings;
import org.pgraft.shared.health.ServerState;

/**
 * What load balancers and metrics need to know about the server of a node. Immutable.
 *
 * @param usable whether clients can connect and run statements, whatever the role of the server is
 * @param state what the server does, as in {@link ServerStatus}
 * @param use for what clients can use the server
 * @param synchronous whether it is a standby for which commits may wait
 * @param epoch the current epoch, 0 before the first primary
 * @param lagBytes how far the server is behind the last known end of the primary's WAL, {@link ServerStatus#UNKNOWN} if
 *     unknown
 * @param copies number of servers that have each acknowledged commit, {@link ServerStatus#UNKNOWN} unless this is the
 *     primary, and its commits wait for standbys
 * @param paused whether an operator has paused failover
 * @param election the last election of a primary; empty if there was none
 */
public record ServerHealth(
        boolean usable,
        ServerState state,
        Use use,
        boolean synchronous,
        long epoch,
        long lagBytes,
        int copies,
        boolean paused,
        Optional<Promotion> election) {
    /** Before the server has reported its state. */
    public static final ServerHealth STARTING = new ServerHealth(
            true,
            ServerState.STARTING,
            Use.NONE,
            false,
            0,
            ServerStatus.UNKNOWN,
            ServerStatus.UNKNOWN,
            false,
            Optional.empty());

    /** For what clients can use a server. */
    public enum Use {
        NONE,
        /** It is the primary, and its sessions work. They can wait for a moment, for example in a switchover. */
        WRITES,
        /** It is a standby. It can also be read during the election of a primary. */
        READS
    }

    /**
     * Returns the health of a server. Load balancers end the sessions of a server that can no longer be used.
     *
     * @param does what the server does, as operators see it
     * @param readable whether it is a standby that clients can read, and that replays WAL
     * @param current see {@link StandbyFreshness#isCurrent}
     * @param written the last known end of the primary's WAL, {@link ServerStatus#UNKNOWN} if unknown
     * @param serves see {@link PostgresServer#serves}
     */
    public static ServerHealth of(
            ServerReport server,
            ServerState does,
            boolean readable,
            boolean current,
            FailoverState state,
            long written,
            boolean serves) {
        final int primary = state.primary();
        final boolean leads = primary == server.node() && server.leads(state.epoch());
        final boolean follows = state.epoch() != 0
                && server.role() == Role.STANDBY
                && !server.member().isWitness()
                && readable;
        final boolean usable = server.serving().fault().allowsReads();
        final boolean reads = usable && follows && primary != server.node();
        final boolean writes = usable && leads && serves && server.serving().admitted();
        final boolean knowsLag = follows && written != ServerStatus.UNKNOWN;
        return new ServerHealth(
                usable,
                does,
                writes ? Use.WRITES : reads ? Use.READS : Use.NONE,
                reads && current && state.isSynchronous(server.node()),
                state.epoch(),
                leads ? 0 : knowsLag ? Math.max(0, written - server.end().position()) : ServerStatus.UNKNOWN,
                writes && state.lossMax() == FailoverSettings.NO_LOSS ? state.copies() : ServerStatus.UNKNOWN,
                state.orders().paused(),
                state.promotions().stream().reduce((earlier, later) -> later));
    }

    /** The node of the primary, if the server of the given node streams from it or is a witness. */
    public Optional<Integer> followed(int self) {
        final boolean follows =
                state == ServerState.STREAMING || state == ServerState.DELAYED || state == ServerState.VOTING;
        return election.map(Promotion::node).filter(node -> follows && node != self);
    }
}
