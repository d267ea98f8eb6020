package org.pgraft.worker.engine;

import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.pgraft.consensus.backup.Backups;
import org.pgraft.consensus.backup.RescueCopy;
import org.pgraft.consensus.group.LogReader;
import org.pgraft.consensus.group.RaftGroup;
import org.pgraft.node.protocol.AdminRequest;
import org.pgraft.node.protocol.Failure;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.runtime.BootClock;
import org.pgraft.node.runtime.Errors;
import org.pgraft.store.Store;

/** Writes and verifies backups, and takes snapshots on request. Thread-safe; does not block. */
final class BackupRequestHandler {
    private final Backups backups;
    private final RaftGroup raft;
    private final CurrentStore store;
    private final ReadBarrier barrier;
    private final BootClock clock;
    private final Supplier<Failure> notMember;

    /** @param notMember the error while no store is open */
    BackupRequestHandler(
            Backups backups,
            RaftGroup raft,
            CurrentStore store,
            ReadBarrier barrier,
            BootClock clock,
            Supplier<Failure> notMember) {
        this.backups = backups;
        this.raft = raft;
        this.store = store;
        this.barrier = barrier;
        this.clock = clock;
        this.notMember = notMember;
    }

    CompletableFuture<ByteBuffer> verify(AdminRequest.BackupVerify request, long deadlineNanos) {
        return backups.verify(request.path(), expired(deadlineNanos));
    }

    CompletableFuture<ByteBuffer> backup(AdminRequest.Backup request, long deadlineNanos) {
        return switch (request.source()) {
            case LOCAL -> write(request.path(), deadlineNanos);
            case LINEARIZABLE ->
                barrier.pass(deadlineNanos)
                        .thenCompose(response -> Responses.isOk(response)
                                ? write(request.path(), deadlineNanos)
                                : Responses.failed(Errors.backupTimedOut()));
            case LOG_TAIL -> {
                final long now = clock.nanos();
                yield barrier.pass(now + Backups.leaderWaitNanos(deadlineNanos - now))
                        .thenCompose(response -> Responses.isOk(response)
                                ? Responses.failed(Errors.rescueNotNeeded())
                                : rescue(request.path(), deadlineNanos));
            }
        };
    }

    private CompletableFuture<ByteBuffer> write(String path, long deadlineNanos) {
        return store.get()
                .map(open -> backups.write(open, path, expired(deadlineNanos)))
                .orElseGet(() -> Responses.failed(notMember.get()));
    }

    private CompletableFuture<ByteBuffer> rescue(String path, long deadlineNanos) {
        final Optional<Store> open = store.get();
        final Optional<LogReader> log = raft.log();
        return open.isEmpty() || log.isEmpty()
                ? Responses.failed(notMember.get())
                : backups.rescue(
                        directory -> RescueCopy.copy(open.get(), log.get(), directory), path, expired(deadlineNanos));
    }

    /** Takes a snapshot of this node's store. The response is its log index. */
    CompletableFuture<ByteBuffer> snapshot() {
        return store.get()
                .map(open -> raft.snapshots()
                        .now(open)
                        .handle((index, failure) -> failure == null
                                ? Responses.number(index)
                                : Responses.error(Errors.wrongState(
                                        "could not take a snapshot: " + failure.getMessage(),
                                        "Check the server log for the reason."))))
                .orElseGet(() -> Responses.failed(notMember.get()));
    }

    private BooleanSupplier expired(long deadlineNanos) {
        return () -> clock.nanos() >= deadlineNanos;
    }
}
