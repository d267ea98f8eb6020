package org.pgraft.worker.repair;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.pgraft.consensus.backup.Backups;
import org.pgraft.consensus.group.GroupStorage;
import org.pgraft.node.protocol.AdminRequest;
import org.pgraft.node.protocol.Failure;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Request;
import org.pgraft.node.protocol.Requests;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.runtime.BootClock;
import org.pgraft.node.runtime.DataDirectory;
import org.pgraft.node.runtime.Errors;
import org.pgraft.store.Store;
import org.pgraft.store.files.StoreDirectory;

/**
 * Handles requests on a member that waits for the other members and has not opened its log and store. After the
 * majority is lost, a restarted member may wait forever, and its files may be all that is left. It can verify backups
 * and copy its store for a recovery.
 *
 * <p>Thread-safe. The files are read under the lock that this node also takes to open its log and store.
 */
public final class OfflineNode {
    private final DataDirectory files;
    private final Supplier<GroupStorage> storage;
    private final Store.Limits limits;
    private final Backups backups;
    private final BootClock clock;
    private final Object lock;
    private final BooleanSupplier offline;

    /**
     * @param storage the files of this node's Raft group, if it is a member
     * @param limits how the store is opened
     * @param lock held while this node opens its log and store
     * @param offline whether this node is a member with closed log and store; called under the lock
     */
    public OfflineNode(
            DataDirectory files,
            Supplier<GroupStorage> storage,
            Store.Limits limits,
            Backups backups,
            BootClock clock,
            Object lock,
            BooleanSupplier offline) {
        this.files = files;
        this.storage = storage;
        this.limits = limits;
        this.backups = backups;
        this.clock = clock;
        this.lock = lock;
        this.offline = offline;
    }

    /** The response to a request that needs no other node; empty if the request must wait. */
    public Optional<CompletableFuture<ByteBuffer>> submit(ByteBuffer bytes, long deadlineNanos) {
        final BooleanSupplier expired = () -> clock.nanos() >= deadlineNanos;
        final Request request;
        try {
            request = Requests.decode(bytes.duplicate());
        } catch (PgraftException e) {
            return Optional.of(CompletableFuture.completedFuture(Responses.error(e.failure())));
        }
        if (request instanceof AdminRequest.BackupVerify verify) {
            return Optional.of(backups.verify(verify.path(), expired));
        }
        return Optional.empty();
    }

    private static Failure notOffline() {
        return Errors.wrongState(
                "this node is not a member waiting for its cluster", "Check pgraft_node_status(), and try again.");
    }

    /** Copies the store with all entries of the log, committed or not. */
    public void copyStore(Path directory) throws PgraftException, IOException {
        synchronized (lock) {
            if (!offline.getAsBoolean()) {
                throw new PgraftException(notOffline());
            }
            copy(files, storage.get(), directory);
        }
    }

    /** The same for any files that are not open. */
    public void copy(DataDirectory source, GroupStorage group, Path directory) throws PgraftException, IOException {
        final GroupStorage.Closed closed = group.readClosed().orElseThrow(() -> new PgraftException(notOffline()));
        try (Store store = new StoreDirectory(source.store(), limits).open(closed.snapshot())) {
            closed.tail().copy(store, directory);
        }
    }
}
