package org.pgraft.worker.engine;

import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import org.pgraft.consensus.group.LogReader;
import org.pgraft.consensus.group.RaftGroup;
import org.pgraft.node.protocol.AdminRequest;
import org.pgraft.node.protocol.Failure;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.runtime.AppliedIndex;
import org.pgraft.node.runtime.ConditionWaiter;
import org.pgraft.node.runtime.EngineThreads;
import org.pgraft.node.runtime.Errors;
import org.pgraft.store.Store;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads this node's log and store for administrators. Thread-safe; does not block the caller.
 *
 * @param slow may block on the disk
 * @param notMember the error while no log or store is open
 */
record LocalReads(
        RaftGroup raft,
        AppliedIndex applied,
        CurrentStore store,
        ConditionWaiter waiter,
        Executor slow,
        Supplier<Failure> notMember) {
    private static final Logger LOG = LoggerFactory.getLogger(LocalReads.class);

    /** Waits until a log index is committed or applied here. */
    CompletableFuture<ByteBuffer> await(AdminRequest.LogWait request, long deadlineNanos) {
        final CompletableFuture<Boolean> outcome = request.applied()
                ? waiter.until(applied.reached(request.index()), deadlineNanos)
                : waiter.until(() -> committed() >= request.index(), deadlineNanos);
        return outcome.thenApply(reached ->
                reached ? Responses.success() : Responses.error(Errors.timedOut("log index " + request.index())));
    }

    private long committed() {
        return raft.log().map(LogReader::committedIndex).orElse(-1L);
    }

    CompletableFuture<ByteBuffer> entries(AdminRequest.LogList request) {
        return respond(() -> raft.log()
                .map(log -> log.entries(request.from(), request.limit(), applied.get()))
                .orElseGet(() -> Responses.error(notMember.get())));
    }

    CompletableFuture<ByteBuffer> hash(AdminRequest.Hash request) {
        return respond(() -> {
            final Optional<Store> open = store.get();
            return open.isPresent() ? open.get().hash(request.revision()) : Responses.error(notMember.get());
        });
    }

    @FunctionalInterface
    private interface Read {
        ByteBuffer run() throws PgraftException;
    }

    private CompletableFuture<ByteBuffer> respond(Read read) {
        return EngineThreads.respond(slow, () -> {
            try {
                return read.run();
            } catch (PgraftException e) {
                return Responses.error(e.failure());
            } catch (RuntimeException e) {
                LOG.error("could not read the log or the store", e);
                return Responses.error(Errors.wrongState(
                        "could not read the log or the store: " + e, "Check the server log for the reason."));
            }
        });
    }
}
