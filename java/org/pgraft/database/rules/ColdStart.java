package org.pgraft.database.rules;

import java.util.List;
import org.pgraft.database.rules.PrimaryDecision.Cluster;

/**
 * While all voters were down, another site can have taken over. Their power can return before their connection to that
 * site does. So they elect no primary until a majority of each such site has reported. A member of a later generation
 * never reports. It makes the voters leave their generation instead. Stateless.
 */
public final class ColdStart {
    private ColdStart() {}

    /** The members whose report an election still needs, in ascending order. */
    public static List<Integer> awaited(Rules rules, FailoverState state, Cluster cluster) {
        final Orders orders = state.orders();
        final Sites sites = orders.sites();
        // These restarts were ordered moments ago by a primary that served clients, unless the power has failed since.
        final boolean planned =
                state.awaitsNewData() || orders.restart().turn().method() == RollingRestart.Method.IN_PLACE;
        final boolean cold = cluster.reports().values().stream()
                .filter(server -> sites.of(server.node()).equals(state.activeSite()))
                .map(server -> server.member().site())
                .allMatch(voter -> voter.cold() && (voter.rebooted() || !planned));
        // A cutover cannot continue before an election has begun. Until its commit, that election has no winner.
        if (!cold
                || sites.waived()
                || state.isRecovering()
                || orders.cutover().phase().isFrozen()) {
            return List.of();
        }
        return sites.all().stream()
                .filter(site -> !site.equals(state.activeSite()) && !sites.isReadOnly(site))
                // A pending member may not know this generation yet, so it cannot continue it.
                .map(site -> sites.members(site).stream()
                        .filter(node -> !orders.recovery().isPending(node))
                        // The sites forget a removed member only when there is a primary.
                        .filter(cluster.members()::contains)
                        .toList())
                .filter(members -> !members.isEmpty()
                        && !rules.mayElectAfterColdStart(
                                members.size(),
                                members.stream()
                                        .filter(cluster.reports()::containsKey)
                                        .count()))
                .flatMap(List::stream)
                .filter(node -> !cluster.reports().containsKey(node))
                .sorted()
                .toList();
    }
}
