package org.pgraft.worker.repair;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BiFunction;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.pgraft.consensus.group.GroupStorage;
import org.pgraft.consensus.group.RaftGroup;
import org.pgraft.database.datadir.ArchiveReader;
import org.pgraft.database.datadir.ArchiveSearch;
import org.pgraft.database.localserver.PostgresServer;
import org.pgraft.database.lostmajority.LostMajority;
import org.pgraft.database.rules.ArchivedWal;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.node.identity.IdentityFiles;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.runtime.DataDirectory;
import org.pgraft.node.runtime.Errors;
import org.pgraft.node.settings.Settings;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.shared.postgres.WalEnd;
import org.pgraft.store.DetachedStore;
import org.pgraft.store.Store;
import org.pgraft.store.VersionedRecord;
import org.pgraft.store.files.StoreDirectory;

/**
 * This node as a recovery sees it, whether it participates or waits for a majority. Stateless; any thread.
 *
 * @param storage the files of this node's Raft group
 * @param limits how a closed store is opened
 * @param lock held while this node opens its log and store
 * @param offline whether this node is a member with closed log and store; called under the lock
 * @param groups opens the files of a Raft group in a directory
 * @param replica empty while the node waits
 * @param restoreCommand its present value, which can have changed since the start
 */
public record SurvivingNode(
        Settings settings,
        PostgresServer postgres,
        IdentityFiles identity,
        GroupStorage storage,
        Store.Limits limits,
        Object lock,
        BooleanSupplier offline,
        BiFunction<DataDirectory, UUID, GroupStorage> groups,
        Supplier<Optional<Running>> replica,
        Supplier<String> restoreCommand,
        Runnable restartSoon)
        implements LostMajority.Node {
    /** A report cannot be read while the worker writes it. */
    private static final int REPORT_ATTEMPTS = 100;

    private static final long REPORT_PAUSE_NANOS = 10_000_000;

    /** A node that participates in its Raft group. */
    public interface Running {
        /** Copies the store with all entries of the log. */
        void copyStore(Path directory) throws PgraftException, IOException;

        boolean hasLeader();

        RaftGroup raft();
    }

    /**
     * The founder can fail before this node has its log, or before this server has followed it. The keys, or the data
     * of the server, then belong to the state from before.
     */
    @Override
    public boolean copyStore(Path directory) throws PgraftException, IOException {
        copyCurrent(directory);
        if (describesNode(directory)) {
            return true;
        }
        for (DataDirectory old : new DataDirectory(settings.dataDir()).retired()) {
            for (Path group : DurableFile.list(old.raft())) {
                final UUID id = UUID.fromString(group.getFileName().toString());
                copyClosed(old, groups.apply(old, id), directory);
                if (describesNode(directory)) {
                    return false;
                }
            }
        }
        copyCurrent(directory);
        return true;
    }

    private void copyCurrent(Path directory) throws PgraftException, IOException {
        final Optional<Running> running = replica.get();
        if (running.isPresent()) {
            running.get().copyStore(directory);
            return;
        }
        synchronized (lock) {
            if (!offline.getAsBoolean()) {
                throw notOffline();
            }
            copyClosed(new DataDirectory(settings.dataDir()), storage, directory);
        }
    }

    /** Copies a store that is not open, with all entries of its log, committed or not. */
    private void copyClosed(DataDirectory source, GroupStorage group, Path directory)
            throws PgraftException, IOException {
        final GroupStorage.Closed closed = group.readClosed().orElseThrow(SurvivingNode::notOffline);
        try (Store store = new StoreDirectory(source.store(), limits).open(closed.snapshot())) {
            closed.tail().copy(store, directory);
        }
    }

    private static PgraftException notOffline() {
        return new PgraftException(Errors.wrongState(
                "this node is not a member waiting for its cluster", "Check pgraft_node_status(), and try again."));
    }

    private boolean describesNode(Path directory) throws PgraftException, IOException {
        try (Store store = DetachedStore.open(directory)) {
            if (!settings.failover().enabled()) {
                return !store.members().isEmpty();
            }
            final VersionedRecord record = store.failover();
            return record.version() != 0
                    && !FailoverState.decode(record.state()).orders().recovery().isPending(settings.nodeId());
        }
    }

    @Override
    public boolean hasLeader() {
        return replica.get().filter(Running::hasLeader).isPresent();
    }

    @Override
    public List<Set<Integer>> configurations() {
        return replica.get()
                .map(running -> running.raft().configurations())
                .orElseGet(() -> List.of(identity.identity().members().keySet()));
    }

    @Override
    public Optional<ServerReport> server() throws PgraftException {
        if (!settings.failover().enabled()) {
            return Optional.empty();
        }
        final ServerReport.Member self = new ServerReport.Member(
                settings.nodeId(), "", settings.failover().priority());
        for (int attempt = 0; attempt < REPORT_ATTEMPTS; attempt++) {
            final Optional<ServerReport> report = postgres.report(self);
            if (report.isPresent()) {
                return report;
            }
            LockSupport.parkNanos(REPORT_PAUSE_NANOS);
        }
        throw new PgraftException(Errors.wrongState("the server is still starting", "Repeat the command."));
    }

    @Override
    public boolean hasReplayed() {
        return postgres.hasReplayed() && !postgres.isDelayed();
    }

    @Override
    public ArchivedWal archived(WalEnd end, FailoverState state, long limitNanos) {
        if (!settings.archivesWal()) {
            return ArchivedWal.NOTHING;
        }
        return ArchiveSearch.after(
                end,
                state,
                false,
                new ArchiveReader(settings.pgdata(), restoreCommand.get()),
                Duration.ofNanos(Math.min(limitNanos, ArchiveSearch.LIMIT.toNanos())));
    }

    @Override
    public void restart() {
        restartSoon.run();
    }
}
