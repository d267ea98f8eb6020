package org.pgraft.database.model;

import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.pgraft.database.health.Obstacle;
import org.pgraft.database.orders.OperatorRequests;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.PrimaryDecision;
import org.pgraft.database.rules.Rules;
import org.pgraft.node.protocol.FailoverRequest.Kind;
import org.pgraft.node.protocol.FailoverRequest.Order;
import org.pgraft.node.protocol.PgraftException;

/**
 * Asks for each server of a {@link SiteSimulation} whether an operator could accept a loss with it now, and compares
 * the answer with the records that the servers really have. It changes nothing.
 *
 * @param connected the machines that report to the leader
 * @param last the machine of the last primary. Its WAL is the branch that counts
 */
record ForcedFailovers(Rules rules, PrimaryDecision.Cluster cluster, List<SiteMachine> connected, SiteMachine last) {
    /** Returns the guarantee that an answer violates. */
    Optional<String> check(SiteMachine.Generation generation, Set<String> events) {
        final FailoverState state = generation.state;
        if (state.isRecovering() || last.generation != generation) {
            return Optional.empty();
        }
        final int most = connected.stream()
                .filter(machine -> !state.orders().recovery().isPending(machine.node()))
                .mapToInt(this::records)
                .max()
                .orElse(0);
        final OperatorRequests requests = new OperatorRequests(rules, String::valueOf, (known, seen) -> Obstacle.NONE);
        for (SiteMachine target : connected) {
            try {
                requests.check(new Order(Kind.FAILOVER, "" + target.node(), true), state, cluster, generation.voters);
                if (records(target) < most) {
                    return Optional.of("a forced failover loses commits that a member has reported");
                }
            } catch (PgraftException refused) {
                if (refused.getMessage().endsWith("can still be saved")) {
                    events.add("loss refused");
                    if (records(target) == most) {
                        return Optional.of("an abandoned branch prevents a forced failover");
                    }
                }
            }
        }
        return Optional.empty();
    }

    private int records(SiteMachine machine) {
        final List<Long> branch = last.server.wal;
        final List<Long> wal = machine.server.wal;
        int common = 0;
        while (common < Math.min(branch.size(), wal.size())
                && branch.get(common).equals(wal.get(common))) {
            common++;
        }
        return common;
    }
}
