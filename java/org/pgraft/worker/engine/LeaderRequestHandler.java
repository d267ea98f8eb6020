package org.pgraft.worker.engine;

import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.pgraft.consensus.membership.Membership;
import org.pgraft.consensus.peer.PeerMessage.Answer;
import org.pgraft.consensus.peer.PeerMessage.Verdict;
import org.pgraft.consensus.proposal.LeaderClient;
import org.pgraft.consensus.proposal.LeaderLog;
import org.pgraft.database.failover.FailoverService;
import org.pgraft.node.protocol.AdminRequest;
import org.pgraft.node.protocol.LeaseRequest;
import org.pgraft.node.protocol.Op;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Request;
import org.pgraft.node.protocol.Requests;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.protocol.StatusReport;
import org.pgraft.node.runtime.AppliedIndex;
import org.pgraft.store.Store;

/**
 * Carries out the requests that only the leader may answer: linearizable reads, requests on TTL leases, and changes of
 * the members and of the PostgreSQL primary. A node without the leader lease answers NOT_LEADER and does nothing. So
 * does a new leader if the request is about the PostgreSQL servers, and they have not reported yet.
 *
 * <p>Thread-safe, stateless. Reads run on the caller's thread, which is never one of Ratis' threads.
 *
 * @param leader knows whether this node holds the leader lease
 */
record LeaderRequestHandler(
        Supplier<Optional<Store>> store,
        AppliedIndex applied,
        MemberView members,
        Membership membership,
        Lessor lessor,
        FailoverService failover,
        OperatorRequestHandler operators,
        LeaderLog leader)
        implements LeaderClient.Here {
    private static final Set<Op> ABOUT_SERVERS = Set.of(
            Op.Leader.FAILOVER_STATUS,
            Op.Membership.FAILOVER_ORDER,
            Op.Membership.CUTOVER_ORDER,
            Op.Membership.REMOVE_NODE,
            Op.Membership.REPLACE_NODE);

    @Override
    public CompletableFuture<Answer> execute(ByteBuffer bytes, long timeoutNanos) {
        final Request request;
        try {
            request = Requests.decode(bytes);
        } catch (PgraftException e) {
            return answered(Responses.error(e.failure()));
        }
        final boolean aboutServers = ABOUT_SERVERS.contains(request.op());
        if (aboutServers && !operators.isReady()) {
            return notLeader();
        }
        if (request.op() instanceof Op.Leader op) {
            return read((open, term) -> read(op, request, open, term));
        }
        if (request.op() instanceof Op.Membership op) {
            return leader.underLease(term -> term).isPresent() ? change(op, request, timeoutNanos) : notLeader();
        }
        return CompletableFuture.completedFuture(
                Answer.refused("the leader does not carry out " + request.type() + " requests for other nodes"));
    }

    private ByteBuffer read(Op.Leader op, Request request, Store open, long term) throws PgraftException {
        return switch (op) {
            case RANGE -> open.range(request);
            case LEASE_KEEP_ALIVE -> lessor.keepAlive(term, open, ((LeaseRequest.KeepAlive) request).lease());
            case LEASE_LIST -> lessor.list(term, open);
            case LEASE_KEYS -> open.leaseKeys(((LeaseRequest.Keys) request).lease());
            case STATUS_REPORT ->
                members.answer(
                        (StatusReport) request, failover.answer(((StatusReport) request).server(), open.failover()));
            case FAILOVER_STATUS -> operators.status(open);
            case FAILOVER_HISTORY -> operators.history(open);
            case CUTOVER_STATUS -> operators.cutover(open);
            case BARRIER -> barrier(open);
        };
    }

    private CompletableFuture<Answer> change(Op.Membership op, Request request, long timeoutNanos) {
        return switch (op) {
            case ADD_NODE -> {
                final AdminRequest.AddNode add = (AdminRequest.AddNode) request;
                yield membership.add(add.node(), add.host(), add.port(), true, timeoutNanos);
            }
            case ADD_LEARNER -> {
                final AdminRequest.AddLearner add = (AdminRequest.AddLearner) request;
                yield membership.add(add.node(), add.host(), add.port(), false, timeoutNanos);
            }
            case REMOVE_NODE -> {
                final AdminRequest.RemoveNode remove = (AdminRequest.RemoveNode) request;
                final Supplier<CompletableFuture<Answer>> change = () -> membership.remove(remove.node(), timeoutNanos);
                yield unlessNeeded(remove.node(), remove.force(), change);
            }
            case REPLACE_NODE -> {
                final AdminRequest.ReplaceNode replace = (AdminRequest.ReplaceNode) request;
                final Supplier<CompletableFuture<Answer>> change = () ->
                        membership.replace(replace.old(), replace.node(), replace.host(), replace.port(), timeoutNanos);
                // A member that is replaced by itself has lost its directory, or nothing changes.
                yield replace.old() == replace.node() ? change.get() : unlessNeeded(replace.old(), false, change);
            }
            case FAILOVER_ORDER, CUTOVER_ORDER -> order(request, timeoutNanos);
            case TRANSFER -> membership.transferLeadership(((AdminRequest.Transfer) request).node(), timeoutNanos);
        };
    }

    /** Carries out a change that removes a member, or refuses it. */
    private CompletableFuture<Answer> unlessNeeded(
            int node, boolean force, Supplier<CompletableFuture<Answer>> change) {
        return store.get()
                .map(open -> operators.unlessNeeded(node, force, open, change))
                .orElseGet(LeaderRequestHandler::notLeader);
    }

    private CompletableFuture<Answer> order(Request order, long timeoutNanos) {
        return store.get()
                .map(open -> operators.order(order, open, timeoutNanos))
                .orElseGet(LeaderRequestHandler::notLeader);
    }

    /**
     * The store's revision and a log index at which it had that revision. The index is read last, so it is never too
     * low.
     */
    private ByteBuffer barrier(Store open) {
        final long revision = open.stats().revision();
        final long index = applied.get();
        return Responses.begin().i64(revision).i64(index).done();
    }

    @FunctionalInterface
    private interface StoreRead {
        ByteBuffer run(Store open, long term) throws PgraftException;
    }

    /** Reads the store under the leader lease. */
    private CompletableFuture<Answer> read(StoreRead read) {
        return store.get()
                .flatMap(open -> leader.underLease(term -> respond(read, open, term)))
                .map(LeaderRequestHandler::answered)
                .orElseGet(LeaderRequestHandler::notLeader);
    }

    private static ByteBuffer respond(StoreRead read, Store open, long term) {
        try {
            return read.run(open, term);
        } catch (PgraftException e) {
            return Responses.error(e.failure());
        }
    }

    private static CompletableFuture<Answer> answered(ByteBuffer response) {
        return CompletableFuture.completedFuture(new Answer(Verdict.ANSWERED, response));
    }

    private static CompletableFuture<Answer> notLeader() {
        return CompletableFuture.completedFuture(Answer.of(Verdict.NOT_LEADER));
    }
}
