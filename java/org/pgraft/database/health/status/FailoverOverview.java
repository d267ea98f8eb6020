package org.pgraft.database.health.status;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.IntFunction;
import org.pgraft.database.health.Obstacle;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.LeaderView;
import org.pgraft.database.rules.Promotion;
import org.pgraft.node.protocol.NamedRow;
import org.pgraft.shared.postgres.WalEnd;

/**
 * What people need to know about the primary, as one node knows it. Immutable.
 *
 * @param now the current situation; empty if the node does not reach a leader or has not caught up with it
 * @param unknown why the situation is not known; {@link Obstacle#NONE} if it is
 * @param elections the latest elections of a primary that this node knows, oldest first
 */
public record FailoverOverview(Optional<Now> now, Obstacle unknown, List<Election> elections) {
    /** Before the node knows anything. */
    public static final FailoverOverview UNKNOWN = new FailoverOverview(Optional.empty(), Obstacle.NONE, List.of());

    private static final Obstacle CATCHING_UP =
            new Obstacle("this member has not caught up with the leader yet", "Wait a few seconds.");

    /**
     * The current situation.
     *
     * @param servers the {@link ServerStatus#row} of each server, as the leader knows it
     * @param serving whether the primary has a valid lease and admits clients
     * @param obstacle why there is no primary; {@link Obstacle#NONE} if there is one
     * @param timeline the timeline of the last primary, 0 if there was none
     * @param copies number of servers that have each acknowledged commit, including the primary; 0 before the first
     *     primary
     * @param paused whether an operator has paused failover
     */
    public record Now(
            List<Map<String, String>> servers,
            boolean serving,
            Obstacle obstacle,
            long timeline,
            int copies,
            boolean paused) {}

    /**
     * An election of a primary.
     *
     * @param previous name of the primary before it, empty for the first one
     * @param elected name of the new primary
     */
    public record Election(Promotion promotion, String previous, String elected) {
        private static final double MILLIS = 1e3;

        /** The row of {@code pgraft.failover_history}. The timeline has the number of the epoch. */
        public NamedRow row() {
            return new NamedRow()
                    .value("epoch", promotion.epoch())
                    .time("happened_at", promotion.atMillis())
                    .text("old_primary", previous)
                    .value("new_primary", elected)
                    .value("reason", promotion.reason().text())
                    .value("timeline", promotion.epoch())
                    .value("fork_lsn", WalEnd.lsn(promotion.start().position()))
                    .value("outage_seconds", promotion.outageMillis() < 0 ? null : promotion.outageMillis() / MILLIS)
                    .count("lost_commits", promotion.lostCommits());
        }
    }

    /**
     * Returns what a node knows.
     *
     * @param state the replicated state that the node has applied
     * @param view the leader's last answer to the node
     * @param servers the leader's list of the servers, just received; empty if no leader has answered
     * @param withoutLeader why no leader has answered, if that is so
     * @param names the names of the nodes
     */
    public static FailoverOverview of(
            FailoverState state,
            LeaderView view,
            Optional<List<Map<String, String>>> servers,
            Obstacle withoutLeader,
            IntFunction<String> names) {
        final List<Election> elections = elections(state, names);
        if (servers.isEmpty()) {
            return new FailoverOverview(Optional.empty(), withoutLeader, elections);
        }
        return view.version() > state.version()
                ? new FailoverOverview(Optional.empty(), CATCHING_UP, elections)
                : new FailoverOverview(
                        servers.map(all -> new Now(
                                all,
                                view.served(),
                                view.obstacle(),
                                state.lastEpoch(),
                                state.copies(),
                                state.orders().paused())),
                        Obstacle.NONE,
                        elections);
    }

    /** The recorded elections, oldest first. */
    public static List<Election> elections(FailoverState state, IntFunction<String> names) {
        final List<Election> elections = new ArrayList<>();
        String previous = "";
        for (Promotion promotion : state.promotions()) {
            final String elected = names.apply(promotion.node());
            elections.add(new Election(promotion, previous, elected));
            previous = elected;
        }
        return elections;
    }
}
