package org.pgraft.database.orders;

import static org.pgraft.node.protocol.PgraftException.refused;

import java.util.List;
import java.util.Optional;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.PrimaryDecision.Cluster;
import org.pgraft.database.rules.Rules;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.settings.FailoverSettings;
import org.pgraft.shared.postgres.WalEnd;

/**
 * Decides whether the database can do without a member. A removed member is refused when it returns, so its commits are
 * lost for the cluster. Only {@code pgraft_failover()} lets an operator accept such a loss.
 *
 * <p>Immutable; any thread.
 *
 * @param names the names of the nodes
 */
public record MemberRemoval(Rules rules, FailoverState state, Cluster cluster, IntFunction<String> names) {
    /**
     * Checks a removal.
     *
     * @param force whether a primary that responds may be removed, any member before the first primary, or a silent
     *     member of another site while other members are silent
     * @throws PgraftException if it is such a member, is needed for a rollback, or may have the only copy of a commit
     */
    public void check(int node, boolean force) throws PgraftException {
        final String server = "server \"" + names.apply(node) + "\"";
        if (node == state.primary() && hasPrimary() && !force) {
            throw refused(
                    server + " is the primary",
                    "Without it, nobody could write until another server takes over.",
                    "Run SELECT pgraft_switchover() first. If the primary cannot hand over, stop it, or run SELECT"
                            + " pgraft_remove_node(" + node + ", force => true).");
        }
        checkRollback(node);
        if (state.epoch() == 0 && !force && mayHaveOwnData(node)) {
            throw refused(
                    server + " may have data that no other server has",
                    "There has not been a primary yet. The cluster would start without this data.",
                    "Start all members, and wait for a primary. To give up the data, run SELECT pgraft_remove_node("
                            + node + ", force => true).");
        }
        if (mayHaveCommits(node) && !haveAllCommits(copiesExcept(node))) {
            throw refused(
                    server + " may have commits that no other server has",
                    "After its removal, the cluster could not get them back.",
                    remedy(node));
        }
        if (!force && isSilent(node) && mayTakeOver(node)) {
            checkOthersListen(server);
        }
    }

    /**
     * A member that misses the removal would believe a recovery of the removed one, and pass it on. The members of
     * sites that may take over are not required, because they would prevent each other's removal.
     */
    private void checkOthersListen(String server) throws PgraftException {
        final Optional<String> silent = cluster.members().stream()
                .filter(other -> isSilent(other) && !mayTakeOver(other))
                .sorted()
                .findFirst()
                .map(names::apply);
        if (silent.isPresent()) {
            throw refused(
                    "server \"" + silent.get() + "\" does not respond, and would miss the removal of " + server,
                    "It could later follow a recovery of the removed server, and then fence this cluster.",
                    "Start " + silent.get() + ", or remove it first.");
        }
    }

    private boolean isSilent(int node) {
        return cluster.members().contains(node) && !cluster.reports().containsKey(node);
    }

    private boolean mayTakeOver(int node) {
        return state.orders().sites().mayTakeOver(node, state.activeSite());
    }

    /** Fails if the data of a member is needed for the rollback of an upgrade. */
    void checkRollback(int node) throws PgraftException {
        if (node == state.origin().kept() && cluster.members().contains(node)) {
            throw refused(
                    "server \"" + names.apply(node) + "\" keeps the old release",
                    "No other server has the data from before the upgrade.",
                    "To give up the rollback, run pgraft upgrade --finish first.");
        }
    }

    /** Before the first primary, only the server itself knows what it has. */
    private boolean mayHaveOwnData(int node) {
        final ServerReport server = cluster.reports().get(node);
        return server == null
                ? cluster.members().contains(node)
                : !server.member().isWitness() && server.userData() != ServerReport.UserData.NONE;
    }

    private boolean hasPrimary() {
        return !cluster.primaryExpired() && cluster.reports().containsKey(state.primary());
    }

    private boolean mayHaveCommits(int node) {
        final ServerReport server = cluster.reports().get(node);
        return state.epoch() != 0
                && cluster.members().contains(node)
                && (state.quorums().stream().anyMatch(quorum -> quorum.servers().contains(node))
                        || (server != null && isCopy(server)));
    }

    private boolean isCopy(ServerReport server) {
        return !server.member().isWitness() && state.isComparable(server) && server.promotable();
    }

    private List<ServerReport> copiesExcept(int node) {
        return cluster.reports().values().stream()
                .filter(server -> server.node() != node && (isCopy(server) || server.leads(state.epoch())))
                .toList();
    }

    /** If an asynchronous primary is removed by force, they may lack as much as in the election that follows. */
    private boolean haveAllCommits(List<ServerReport> copies) {
        final List<ServerReport> current =
                copies.stream().filter(server -> !server.outdated()).toList();
        if (current.stream().anyMatch(server -> server.node() == state.primary())) {
            return true;
        }
        if (state.lossMax() == FailoverSettings.NO_LOSS || !hasPrimary()) {
            return rules.mayGrant(
                    state.quorums(), current.stream().map(ServerReport::node).collect(Collectors.toSet()));
        }
        final WalEnd written = cluster.written();
        return written.epoch() == state.lastEpoch()
                && current.stream()
                        .anyMatch(server ->
                                rules.mayLose(state.lossMax(), written.position() - state.commonWith(server.end())));
    }

    private String remedy(int node) {
        if (cluster.reports().containsKey(node)) {
            return "Retry when another server is the primary. Run pgraft status to see what is missing.";
        }
        return "Start it, and wait for a primary. "
                + new LeastLoss(rules, state, cluster, names)
                        .advice(best -> "If it is lost for good, first give up these commits: pgraft failover " + best
                                + " --accept-data-loss")
                        .orElse("If it is lost for good, first start another server with data, or restore a backup.");
    }
}
