package org.pgraft.worker.engine;

import java.nio.ByteBuffer;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntFunction;
import java.util.function.Supplier;
import org.pgraft.consensus.lease.ChangeResult;
import org.pgraft.consensus.peer.PeerMessage.Answer;
import org.pgraft.consensus.peer.PeerMessage.Verdict;
import org.pgraft.database.cutover.CutoverOrders;
import org.pgraft.database.cutover.CutoverView;
import org.pgraft.database.failover.FailoverService;
import org.pgraft.database.health.Obstacle;
import org.pgraft.database.health.status.FailoverOverview;
import org.pgraft.database.health.status.FailoverOverview.Election;
import org.pgraft.database.health.status.ServerStatus;
import org.pgraft.database.orders.MemberRemoval;
import org.pgraft.database.orders.OperatorRequests;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.Rules;
import org.pgraft.database.sites.SiteSwitch;
import org.pgraft.node.protocol.FailoverRequest;
import org.pgraft.node.protocol.NamedRow;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Request;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.protocol.SqlState;
import org.pgraft.node.runtime.Errors;
import org.pgraft.node.settings.Settings;
import org.pgraft.store.Store;

/**
 * Answers the requests of operators about failover. An order is recorded in the replicated state. The servers carry it
 * out afterwards. Only {@link #explained} is called on a node that is not the leader.
 *
 * <p>Thread-safe, stateless, does not block.
 */
final class OperatorRequestHandler {
    private final boolean enabled;
    private final SiteSwitch.Limits limits;
    private final FailoverService failover;
    private final IntFunction<String> names;
    private final OperatorRequests requests;
    private final Supplier<Set<Integer>> voters;

    /** @param names the names of the nodes */
    OperatorRequestHandler(
            Settings settings, FailoverService failover, IntFunction<String> names, Supplier<Set<Integer>> voters) {
        this.voters = voters;
        this.enabled = settings.failover().enabled();
        this.limits = new SiteSwitch.Limits(
                settings.leaseMillis(),
                settings.electionTimeoutMillis(),
                settings.failover().strict());
        this.failover = failover;
        this.names = names;
        requests = new OperatorRequests(new Rules(), names, failover::withoutPrimary);
    }

    /** The {@link ServerStatus#row} of each server. Empty if failover is turned off. */
    ByteBuffer status(Store open) throws PgraftException {
        final FailoverState state = failover.stateOf(open.failover());
        final List<ServerStatus> servers = enabled ? failover.servers(state) : List.of();
        return NamedRow.response(servers.stream().map(ServerStatus::row).toList());
    }

    /** The {@link Election#row} of the latest promotions, oldest first. */
    ByteBuffer history(Store open) throws PgraftException {
        final List<Election> elections = FailoverOverview.elections(failover.stateOf(open.failover()), names);
        return NamedRow.response(elections.stream().map(Election::row).toList());
    }

    ByteBuffer cutover(Store open) throws PgraftException {
        return NamedRow.response(CutoverView.rows(failover.stateOf(open.failover()), names));
    }

    /** Whether requests about the servers can be answered. Otherwise the sender repeats them. */
    boolean isReady() {
        return !enabled || failover.knowsServers();
    }

    /** Carries out a change that removes a member, unless {@link MemberRemoval} refuses it. */
    CompletableFuture<Answer> unlessNeeded(
            int node, boolean force, Store open, Supplier<CompletableFuture<Answer>> change) {
        try {
            if (enabled) {
                final FailoverState state = failover.stateOf(open.failover());
                new MemberRemoval(new Rules(), state, failover.cluster(state), names).check(node, force);
            }
            return change.get();
        } catch (PgraftException e) {
            return CompletableFuture.completedFuture(ChangeResult.failed(e.failure()));
        }
    }

    /** On any node: the response of the leader, or an error that says why no leader has answered. */
    ByteBuffer explained(ByteBuffer response) {
        if (!Responses.isError(response, SqlState.NOT_ACCEPTED)) {
            return response;
        }
        final Obstacle obstacle = failover.withoutLeader();
        return Responses.error(Errors.failoverStatusTimedOut(obstacle.cause(), obstacle.hint()));
    }

    /** Checks and records an order. */
    CompletableFuture<Answer> order(Request order, Store open, long timeoutNanos) {
        if (!enabled) {
            return CompletableFuture.completedFuture(ChangeResult.failed(Errors.wrongState(
                    "failover is turned off",
                    "Set pgraft.failover = on in postgresql.conf on all members, and restart the servers.")));
        }
        try {
            final FailoverState state = failover.stateOf(open.failover());
            if (order instanceof FailoverRequest.CutoverOrder cutover) {
                final FailoverState next =
                        new CutoverOrders(new Rules(), state, failover.cluster(state), names).next(cutover);
                final NamedRow id =
                        new NamedRow().value("id", next.orders().cutover().id());
                return record(next, new Answer(Verdict.ANSWERED, NamedRow.response(List.of(id))), open, timeoutNanos);
            }
            final OperatorRequests.Accepted accepted = check((FailoverRequest.Order) order, state);
            final boolean changes = !accepted.orders().equals(state.orders());
            final Answer done = new Answer(
                    Verdict.ANSWERED,
                    Responses.begin()
                            .u8(changes ? 1 : 0)
                            .text(accepted.node() == 0 ? "" : names.apply(accepted.node()))
                            .text(accepted.warning())
                            .done());
            return changes
                    ? record(state.withOrders(accepted.orders()), done, open, timeoutNanos)
                    : CompletableFuture.completedFuture(done);
        } catch (PgraftException e) {
            return CompletableFuture.completedFuture(ChangeResult.failed(e.failure()));
        }
    }

    private OperatorRequests.Accepted check(FailoverRequest.Order order, FailoverState state) throws PgraftException {
        return order.kind() == FailoverRequest.Kind.SWITCH_SITE
                ? new OperatorRequests.Accepted(
                        new SiteSwitch(state, failover.cluster(state), voters.get(), limits, names)
                                .to(order.server(), order.acceptLoss()),
                        0)
                : requests.check(order, state, failover.cluster(state), voters.get());
    }

    /**
     * If another change of the state is recorded first, the sender repeats the order, and the leader checks it again.
     */
    private CompletableFuture<Answer> record(FailoverState next, Answer done, Store open, long timeoutNanos) {
        return failover.record(next, timeoutNanos).thenApply(response -> {
            if (Responses.isOk(response)) {
                return done;
            }
            final boolean outdated = Responses.isError(response, SqlState.WRONG_STATE)
                    && open.failover().version() >= next.version();
            return outdated ? ChangeResult.retry() : new Answer(Verdict.ANSWERED, response);
        });
    }
}
