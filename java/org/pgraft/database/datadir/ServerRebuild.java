package org.pgraft.database.datadir;

import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Path;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.pgraft.database.datadir.ServerFiles.Kind;
import org.pgraft.database.datadir.SpaceWatch.Work;
import org.pgraft.database.health.Activity;
import org.pgraft.database.health.Condition;
import org.pgraft.database.health.Obstacle;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.Promotion;
import org.pgraft.database.rules.ReplacedFiles;
import org.pgraft.node.runtime.EngineThreads;
import org.pgraft.shared.health.ServerState;
import org.pgraft.shared.postgres.WalEnd;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Rebuilds the data of this server. It prepares everything while the server runs, records a {@link OfflinePlan}, and
 * requests a restart. During the restart, the plan is carried out.
 *
 * <p>Threads: one thread at a time calls the methods. A thread of its own runs one task at a time.
 */
public final class ServerRebuild implements Rebuild, AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ServerRebuild.class);

    /** After so many attempts without success, the server takes a copy. */
    private static final int REWINDS_MAX = 3;

    /** Each attempt burdens the primary, and a cause such as a corrupted page would end all of them. */
    private static final int ABORTED_COPIES_MAX = 3;

    private static final String COPY = "copying the primary";
    private static final String SUPPLY = "fetching the WAL that follows the new copy";
    private static final String CLEAN = "deleting files that are no longer needed";
    private static final String CANCEL = "canceling the change of the data directory";

    private static final String AFTER_STOP =
            "Correct the cause. Then restart PostgreSQL on {server}, which begins another copy.";
    private static final String WITHOUT_ARCHIVE =
            "Increase max_slot_wal_keep_size, if the disks have room for it, or archive the WAL. Then run pgraft"
                    + " reinit {server}.";
    private static final String WITH_ARCHIVE =
            "Correct restore_command or the archive; {server} keeps its copy, and tries again. If the file is lost,"
                    + " run pgraft reinit {server}.";

    private static final long FIRST_PAUSE_MILLIS = 1000;
    private static final long PAUSE_MILLIS_MAX = 60_000;

    /** Detects a lost connection. */
    private static final String CONNECTION =
            " connect_timeout=10 keepalives_idle=10 keepalives_interval=5 keepalives_count=6";

    private final ServerFiles files;
    private final PrimaryCopy copy;
    private final CopyWal wal;
    private final BackupSource backups;
    private final Supplier<Options> options;
    private final int rewinds;
    private final ExecutorService thread = EngineThreads.single("pgraft-rebuild");

    private Future<?> task = CompletableFuture.completedFuture(null);
    private String purpose = "";
    private boolean clean;
    private volatile Optional<WalEnd> replaced = Optional.empty();
    private volatile FailoverState state = FailoverState.INITIAL;
    private volatile boolean planned;
    private volatile boolean copied;
    private volatile boolean backupFailed;

    /** How many copies in a row have led to the present files; 0 if the server has streamed since. */
    private volatile long copies;

    /** Whether only another copy can help this one. */
    private volatile boolean hopeless;

    private volatile WalNeed need = new WalNeed(FailoverState.INITIAL, "", 0, 0);

    /** Whether the thread only deletes files, which may continue while the server is promoted. */
    private volatile boolean deleting;

    private volatile OptionalLong lost = OptionalLong.empty();
    private volatile Optional<Condition> progress = Optional.empty();

    /**
     * The settings that a reload can change.
     *
     * @param rate limit of a copy in bytes per second; 0 for none
     * @param restoreCommand empty if there is no WAL archive
     */
    public record Options(long rate, String restoreCommand) {}

    /**
     * @param data the data directory of the server
     * @param programs directory of PostgreSQL's programs
     * @param tablespaces value of {@code pgraft.tablespace_mapping}
     * @throws IOException if the data directory cannot be read
     */
    public ServerRebuild(Path data, Path programs, String tablespaces, BackupSource backups, Supplier<Options> options)
            throws IOException {
        this.backups = backups;
        this.options = options;
        files = new ServerFiles(data);
        copy = new PrimaryCopy(files, programs, TablespaceMapping.parse(tablespaces));
        wal = new CopyWal(files, programs);
        rewinds = files.names(Kind.REWOUND).size();
        copies = files.copies();
        copied = files.isCopied();
        planned = OfflinePlan.exists(files);
    }

    /** Before the start: gives up a rewind or a copy whose source is no longer the primary of this cluster. */
    public static void forgetSource(Path data) throws IOException {
        final ServerFiles files = new ServerFiles(data);
        OfflinePlan.cancel(files);
        files.forgetCopied();
        files.forgetCopies();
    }

    /** Starts to prepare a restart, unless that is already done or in progress. */
    private void prepare(ServerState as, String what, String primary, Work work) {
        final String wanted = what + " " + primary;
        if (!planned && !isRunning(wanted)) {
            replaceTask(wanted, what, () -> {
                // The previous task can have ended since the check above. A new copy would delete the planned files.
                planned = OfflinePlan.exists(files);
                if (!planned) {
                    progress = progress(as, what);
                    work.run();
                }
            });
        }
    }

    private static Optional<Condition> progress(ServerState state, String text) {
        return Optional.of(new Condition(state, new Obstacle(text, "")));
    }

    private boolean isRunning(String wanted) {
        return purpose.equals(wanted) && !task.isDone();
    }

    private void replaceTask(String wanted, String what, Work work) {
        task.cancel(true);
        purpose = wanted;
        clean = false;
        task = thread.submit(() -> repeat(what, work));
    }

    /** Runs a task until it succeeds, or another one replaces it. */
    private void repeat(String what, Work work) {
        long pause = FIRST_PAUSE_MILLIS;
        int aborted = 0;
        try {
            while (true) {
                LOG.info("{}", what);
                try {
                    work.run();
                    break;
                } catch (IOException | RuntimeException e) {
                    if (e instanceof PrimaryCopy.AbortedException && ++aborted == ABORTED_COPIES_MAX) {
                        stop(what + " has failed " + aborted + " times, and is not repeated: " + e.getMessage());
                    }
                    report(what, e, pause);
                }
                Thread.sleep(pause);
                pause = Math.min(2 * pause, PAUSE_MILLIS_MAX);
            }
        } catch (InterruptedException e) {
            LOG.info("{} was interrupted", what);
        }
        progress = Optional.empty();
    }

    private void report(String what, Exception failure, long pause) {
        // These exceptions have only a path as their message, or none.
        final boolean unclear = failure instanceof RuntimeException || failure instanceof FileSystemException;
        final String text = what + " has failed: " + (unclear ? failure.toString() : failure.getMessage());
        final String hint = !(failure instanceof CopyWal.MissingException)
                ? ""
                : options.get().restoreCommand().isEmpty() ? WITHOUT_ARCHIVE : WITH_ARCHIVE;
        // Replay continues without the following WAL, and can free the space for it.
        final boolean replays = what.equals(SUPPLY) && !(failure instanceof CopyWal.MissingException);
        progress = Optional.of(
                new Condition(replays ? ServerState.STARTING : ServerState.FAILED, new Obstacle(text, hint)));
        LOG.warn("{}; next attempt in {} s", text, TimeUnit.MILLISECONDS.toSeconds(pause));
    }

    /** The task does not end, because the next round would begin it again. */
    private void stop(String cause) throws InterruptedException {
        progress = Optional.of(new Condition(ServerState.FAILED, new Obstacle(cause, AFTER_STOP)));
        LOG.warn("{}", cause);
        Thread.sleep(Long.MAX_VALUE);
    }

    @Override
    public void rewind(String primary, WalEnd end, FailoverState current) {
        if (rewinds >= REWINDS_MAX) {
            copy(primary, Optional.of(end), current);
            return;
        }
        prepare(
                ServerState.REWINDING,
                "preparing the removal of changes that the primary does not have",
                primary,
                () -> {
                    final Optional<String> source = copy.prepareRewind(primary + CONNECTION);
                    if (source.isPresent()) {
                        plan(OfflinePlan.rewind(files.unused(Kind.REWOUND, end), source.get()));
                    } else {
                        replaced = Optional.of(end);
                        state = current;
                        copyNow(primary);
                    }
                });
    }

    @Override
    public void copy(String primary, Optional<WalEnd> end, FailoverState current) {
        replaced = end;
        state = current;
        prepare(ServerState.COPYING, COPY, primary, () -> copyNow(primary));
    }

    @Override
    public void makeRoom(String primary, WalEnd end, FailoverState current) {
        state = current;
        prepare(ServerState.COPYING, "preparing the deletion of the present files", primary, () -> {
            files.delete(Kind.NEW);
            deleteUnneeded();
            copy.checkWithoutFiles(primary + CONNECTION);
            plan(OfflinePlan.makeRoom(files.unused(Kind.OLD, end), files.unused(Kind.EMPTY, WalEnd.EMPTY)));
        });
    }

    @Override
    public boolean isPrepared() {
        return planned;
    }

    @Override
    public boolean keepsCopy() {
        return copies > 0 && !hopeless && !planned;
    }

    @Override
    public void supplyWal(String primary, WalNeed current) {
        need = current;
        if (copies > 0 && !primary.isEmpty()) {
            prepare(ServerState.STARTING, SUPPLY, primary, () -> supplyNow(primary));
        } else if (purpose.startsWith(SUPPLY)) {
            task.cancel(true);
        }
    }

    private void supplyNow(String primary) throws IOException, InterruptedException {
        // This can take long, and an order to copy again must not count as fulfilled meanwhile.
        files.forgetCopied();
        copied = false;
        progress = Optional.of(Activity.REPLAYING.condition());
        final String command = options.get().restoreCommand();
        try {
            wal.supply(primary + CONNECTION, command, () -> need);
        } catch (CopyWal.MissingException e) {
            // The server can have been down. But if the second copy also lacks WAL, so would all others.
            hopeless = command.isEmpty() && copies == 1;
            throw e;
        }
    }

    private void copyNow(String primary) throws IOException, InterruptedException {
        // The state can still name a primary that was lost while this server restarted.
        if (!files.names(Kind.OLD).isEmpty()) {
            copy.requirePrimary(primary + CONNECTION);
        }
        deleteUnneeded();
        final Optional<String> filled = fromBackup(primary);
        final String folder = filled.isPresent() ? filled.get() : fromPrimary(primary);
        final Kind kind = replaced.isPresent() ? Kind.OLD : Kind.EMPTY;
        files.countCopy();
        plan(OfflinePlan.copy(files.unused(kind, replaced.orElse(WalEnd.EMPTY)), folder));
    }

    /** Returns the folder. */
    private String fromPrimary(String primary) throws IOException, InterruptedException {
        final String folder = copy.take(
                primary + CONNECTION,
                options.get().rate(),
                percent -> progress = progress(ServerState.COPYING, COPY + ", " + percent + " %"));
        try {
            wal.keepAfter(folder, primary + CONNECTION, need.slot());
        } catch (IOException e) {
            // The copy is good nevertheless.
            LOG.warn("could not move the replication slot of this server to the end of the copy: {}", e.getMessage());
        }
        return folder;
    }

    /** Returns the folder. If the present files are a copy that has never streamed, the backup can be the reason. */
    private Optional<String> fromBackup(String primary) throws IOException, InterruptedException {
        if (copies > 0 || backupFailed) {
            return Optional.empty();
        }
        final String folder = files.unused(Kind.NEW, WalEnd.EMPTY);
        files.delete(Kind.NEW);
        try {
            return backups.fill(
                            folder, primary + CONNECTION, state, text -> progress = progress(ServerState.COPYING, text))
                    ? Optional.of(folder)
                    : Optional.empty();
        } catch (BackupSource.UnusableException e) {
            LOG.warn("copying the primary, because the base backup cannot be used: {}", e.getMessage());
            backupFailed = true;
            return Optional.empty();
        }
    }

    @Override
    public OptionalLong lostCommits(WalEnd fork, WalEnd end) {
        if (fork.compareTo(end) >= 0) {
            return OptionalLong.of(0);
        }
        if (planned) {
            return OptionalLong.of(Promotion.UNCOUNTABLE);
        }
        if (lost.isEmpty()) {
            prepare(
                    ServerState.REWINDING,
                    "counting the commits that the primary does not have",
                    "",
                    () -> lost = OptionalLong.of(count(fork, end)));
        }
        return lost;
    }

    private long count(WalEnd fork, WalEnd end) throws InterruptedException {
        try {
            return copy.commits(fork, end);
        } catch (IOException e) {
            LOG.warn("could not count the commits that the primary does not have: {}", e.getMessage());
            return Promotion.UNCOUNTABLE;
        }
    }

    private void plan(OfflinePlan plan) throws IOException {
        plan.write(files);
        planned = true;
        LOG.info("restarting the server to change its data directory");
    }

    @Override
    public boolean cancel() {
        if ((task.isDone() || deleting) && !planned && !copied) {
            // Another attempt to delete files would mark the primary as a standby.
            task.cancel(true);
            return true;
        }
        if (!isRunning(CANCEL)) {
            replaceTask(CANCEL, CANCEL, this::forget);
        }
        return false;
    }

    private void forget() throws IOException {
        OfflinePlan.cancel(files);
        planned = false;
        files.forgetCopied();
        copied = false;
    }

    @Override
    public boolean copied() {
        return copied;
    }

    @Override
    public void following(FailoverState current) {
        // An election can have been found to have lost no commits.
        final boolean changed = !current.promotions().equals(state.promotions());
        state = current;
        copies = 0;
        if (!clean || (changed && task.isDone())) {
            replaceTask(CLEAN, CLEAN, this::clean);
            clean = true;
        }
    }

    /** Files that were only changed in part can also have the only copy of a commit. */
    private void deleteUnneeded() throws IOException {
        files.delete(Kind.EMPTY);
        for (Kind kind : new Kind[] {Kind.REWOUND, Kind.OLD}) {
            files.delete(kind, end -> ReplacedFiles.mayDelete(state, end));
        }
    }

    /** The server works, so an unfinished copy is not needed. */
    private void clean() throws IOException {
        OfflinePlan.cancel(files);
        planned = false;
        // First, because the deletion can fail or take minutes, and the server can be promoted meanwhile.
        files.forgetCopied();
        files.forgetCopies();
        files.markStandby();
        copied = false;
        backupFailed = false;
        deleting = true;
        try {
            files.delete(Kind.NEW);
            wal.deleteRemains();
            deleteUnneeded();
        } finally {
            deleting = false;
        }
        if (!files.names(Kind.OLD).isEmpty()) {
            LOG.warn(
                    "the files that a copy has replaced may have commits that the primary lacks. To delete them: rm -r"
                            + " {}/old-* {}/old-*",
                    files.folders(),
                    files.walFolders());
        }
    }

    @Override
    public Optional<Condition> progress() {
        return progress;
    }

    /** Ends a copy in progress. */
    @Override
    public void close() {
        thread.shutdownNow();
    }
}
