package org.pgraft.worker.engine;

import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.pgraft.consensus.backup.Backups;
import org.pgraft.consensus.group.RaftGroup;
import org.pgraft.node.protocol.AdminRequest;
import org.pgraft.node.protocol.Failure;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.runtime.BootClock;
import org.pgraft.node.runtime.Errors;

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
        if (request.local()) {
            return write(request.path(), deadlineNanos);
        }
        return barrier.pass(deadlineNanos)
                .thenCompose(response -> Responses.isOk(response)
                        ? write(request.path(), deadlineNanos)
                        : Responses.failed(Errors.backupTimedOut()));
    }

    private CompletableFuture<ByteBuffer> write(String path, long deadlineNanos) {
        return store.get()
                .map(open -> backups.write(open, path, expired(deadlineNanos)))
                .orElseGet(() -> Responses.failed(notMember.get()));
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
