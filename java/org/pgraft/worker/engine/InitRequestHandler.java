package org.pgraft.worker.engine;

import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Supplier;
import org.pgraft.consensus.backup.ClusterInit;
import org.pgraft.consensus.bootstrap.ExistingCluster;
import org.pgraft.consensus.group.RaftGroup;
import org.pgraft.node.protocol.Failure;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.runtime.ConditionWaiter;
import org.pgraft.node.runtime.EngineThreads;
import org.pgraft.node.runtime.Errors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Creates a cluster for {@code pgraft_init()}, empty or from a backup. Responds when the cluster can be used: when this
 * node holds the leader lease.
 *
 * <p>Thread-safe; does not block.
 *
 * @param slow may block on the disk
 */
record InitRequestHandler(
        RaftGroup raft,
        ClusterInit clusterInit,
        ExistingCluster existing,
        BooleanSupplier holdsLease,
        ConditionWaiter waiter,
        Executor slow) {
    private static final Logger LOG = LoggerFactory.getLogger(InitRequestHandler.class);

    /** Why this node cannot serve requests while it is not a member of a cluster. */
    Failure notMember() {
        final Failure reason = clusterInit.notMember();
        // A member whose directory was lost must be replaced. It must not create a second cluster.
        return existing.objection()
                .filter(objection -> !clusterInit.hasJoined())
                .map(objection ->
                        new Failure(reason.sqlState(), reason.message(), objection.detail(), objection.hint()))
                .orElse(reason);
    }

    /** Creates a cluster. Succeeds without a change if this node is already a member, so the call can be repeated. */
    CompletableFuture<ByteBuffer> init(long deadlineNanos) {
        if (raft.isMember()) {
            return EngineThreads.respond(slow, () -> clusterInit.confirm().orElseGet(Responses::success));
        }
        if (clusterInit.hasJoined()) {
            return Responses.failed(
                    !raft.isOpen()
                            ? clusterInit.notMember()
                            : Errors.wrongState(
                                    "this node was asked to join a cluster but is not a member of it",
                                    "Run pgraft_add_node() on a member. Alternatively, stop the server, delete its"
                                            + " pgraft directory and the file pgraft.identity in its data directory,"
                                            + " and start it again."));
        }
        return unlessClusterExists(deadlineNanos, () -> create(deadlineNanos));
    }

    private CompletableFuture<ByteBuffer> create(long deadlineNanos) {
        return CompletableFuture.supplyAsync(clusterInit::create, slow)
                .thenCompose(Function.identity())
                .thenCompose(created -> waiter.until(holdsLease, deadlineNanos))
                .handle((leads, failure) -> {
                    if (failure != null) {
                        LOG.error("could not create a cluster", failure);
                        return Responses.error(Errors.wrongState(
                                "could not create a cluster: " + failure.getMessage(),
                                "Check the server log for the reason."));
                    }
                    return leads
                            ? Responses.success()
                            : Responses.error(Errors.initializedWithoutLeader("Do not initialize the cluster again."));
                });
    }

    /** Creates a cluster from a backup. */
    CompletableFuture<ByteBuffer> restore(String path, long deadlineNanos) {
        if (clusterInit.hasJoined()) {
            return Responses.failed(ClusterInit.alreadyMember());
        }
        return unlessClusterExists(deadlineNanos, () -> restoreHere(path, deadlineNanos));
    }

    private CompletableFuture<ByteBuffer> restoreHere(String path, long deadlineNanos) {
        return clusterInit
                .restore(path, () -> waiter.isExpired(deadlineNanos))
                .thenCompose(response -> Responses.isOk(response)
                        ? waiter.until(holdsLease, deadlineNanos)
                                .thenApply(leads -> leads
                                        ? response
                                        : Responses.error(Errors.initializedWithoutLeader("The backup is restored.")))
                        : CompletableFuture.completedFuture(response));
    }

    /**
     * Members of a cluster with the same name that list this node contact it soon after it started, so this waits for
     * them.
     */
    private CompletableFuture<ByteBuffer> unlessClusterExists(
            long deadlineNanos, Supplier<CompletableFuture<ByteBuffer>> create) {
        return waiter.until(existing::isDecided, deadlineNanos)
                .thenCompose(decided -> existing.objection()
                        .map(Responses::failed)
                        .orElseGet(() -> decided ? create.get() : Responses.failed(Errors.clusterMayExist())));
    }
}
