package org.pgraft.failover.rebuild;

import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Path;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.pgraft.common.EngineThreads;
import org.pgraft.failover.FailoverState;
import org.pgraft.failover.Promotion;
import org.pgraft.failover.ReplacedFiles;
import org.pgraft.failover.WalEnd;
import org.pgraft.failover.condition.Condition;
import org.pgraft.failover.condition.Obstacle;
import org.pgraft.failover.condition.ServerState;
import org.pgraft.failover.offline.Plan;
import org.pgraft.failover.offline.ServerFiles;
import org.pgraft.failover.offline.ServerFiles.Kind;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Rebuilds the data of this server. It prepares everything while the server runs, records a {@link Plan}, and requests
 * a restart. During the restart, the plan is carried out.
 *
 * <p>Threads: one thread at a time calls the methods. A thread of its own runs one task at a time.
 */
public final class ServerRebuild implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ServerRebuild.class);

    /** After so many attempts without success, the server takes a copy. */
    private static final int REWINDS_MAX = 3;

    private static final String COPY = "copying the primary";
    private static final String CLEAN = "deleting files that are no longer needed";
    private static final String CANCEL = "canceling the change of the data directory";

    private static final long FIRST_PAUSE_MILLIS = 1000;
    private static final long PAUSE_MILLIS_MAX = 60_000;

    /** Detects a lost connection. */
    private static final String CONNECTION =
            " connect_timeout=10 keepalives_idle=10 keepalives_interval=5 keepalives_count=6";

    private final ServerFiles files;
    private final PrimaryCopy copy;
    private final BackupSource backups;
    private final int rewinds;
    private final ExecutorService thread =
            Executors.newSingleThreadExecutor(work -> EngineThreads.daemon("pgraft-rebuild", work));

    private Future<?> task = CompletableFuture.completedFuture(null);
    private String purpose = "";
    private boolean clean;
    private volatile Optional<WalEnd> replaced = Optional.empty();
    private volatile FailoverState state = FailoverState.INITIAL;
    private volatile boolean planned;
    private volatile boolean copied;
    private volatile boolean backupFailed;

    /** Whether the thread only deletes files, which may continue while the server is promoted. */
    private volatile boolean deleting;

    private volatile OptionalLong lost = OptionalLong.empty();
    private volatile Optional<Condition> progress = Optional.empty();

    /**
     * @param data the data directory of the server
     * @param programs directory of PostgreSQL's programs
     * @param tablespaces value of {@code pgraft.tablespace_mapping}
     * @throws IOException if the data directory cannot be read
     */
    public ServerRebuild(Path data, Path programs, String tablespaces, BackupSource backups) throws IOException {
        this.backups = backups;
        files = new ServerFiles(data);
        copy = new PrimaryCopy(files, programs, TablespaceMapping.parse(tablespaces));
        rewinds = files.names(Kind.REWOUND).size();
        copied = files.isCopied();
        planned = Plan.exists(files);
    }

    /** A task that can fail and is repeated then. */
    private interface Work {
        void run() throws IOException, InterruptedException;
    }

    /** Starts to prepare a restart, unless that is already done or in progress. */
    private void prepare(ServerState as, String what, String primary, Work work) {
        final String wanted = what + " " + primary;
        if (!planned && !isRunning(wanted)) {
            replaceTask(wanted, what, () -> {
                progress = progress(as, what);
                work.run();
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
        try {
            while (!succeeds(what, work, pause)) {
                Thread.sleep(pause);
                pause = Math.min(2 * pause, PAUSE_MILLIS_MAX);
            }
        } catch (InterruptedException e) {
            LOG.info("{} was interrupted", what);
        }
        progress = Optional.empty();
    }

    private boolean succeeds(String what, Work work, long pause) throws InterruptedException {
        LOG.info("{}", what);
        try {
            work.run();
            return true;
        } catch (IOException | RuntimeException e) {
            // These exceptions have only a path as their message, or none.
            final boolean unclear = e instanceof RuntimeException || e instanceof FileSystemException;
            final String text = what + " has failed: " + (unclear ? e.toString() : e.getMessage());
            progress = progress(ServerState.FAILED, text);
            LOG.warn("{}; next attempt in {} s", text, TimeUnit.MILLISECONDS.toSeconds(pause));
            return false;
        }
    }

    /**
     * Prepares the removal of the WAL that the primary does not have. It runs at the next restart. If it has failed
     * before, the server takes a copy instead.
     *
     * @param primary connection string of the primary
     * @param end end of the server's WAL
     * @return true if the server must restart now
     */
    public boolean rewind(String primary, WalEnd end, FailoverState current) {
        if (rewinds >= REWINDS_MAX) {
            return copy(primary, Optional.of(end), current);
        }
        prepare(
                ServerState.REWINDING,
                "preparing the removal of changes that the primary does not have",
                primary,
                () -> {
                    final Optional<String> source = copy.prepareRewind(primary + CONNECTION);
                    if (source.isPresent()) {
                        plan(Plan.rewind(files.unused(Kind.REWOUND, end), source.get()));
                    } else {
                        replaced = Optional.of(end);
                        state = current;
                        copyNow(primary);
                    }
                });
        return planned;
    }

    /**
     * Starts or continues a copy of the primary, while the server runs.
     *
     * @param primary connection string of the primary
     * @param end see {@link ReplacedFiles#end}
     * @return true if the copy is complete and the server must restart now to use it
     */
    public boolean copy(String primary, Optional<WalEnd> end, FailoverState current) {
        replaced = end;
        state = current;
        prepare(ServerState.COPYING, COPY, primary, () -> copyNow(primary));
        return planned;
    }

    private void copyNow(String primary) throws IOException, InterruptedException {
        deleteUnneeded();
        final Optional<String> filled = fromBackup(primary);
        final String folder = filled.isPresent()
                ? filled.get()
                : copy.take(
                        primary + CONNECTION,
                        percent -> progress = progress(ServerState.COPYING, COPY + ", " + percent + " %"));
        final Kind kind = replaced.isPresent() ? Kind.OLD : Kind.EMPTY;
        plan(Plan.copy(files.unused(kind, replaced.orElse(WalEnd.EMPTY)), folder));
    }

    /** Returns the folder. If the present files are a copy that has never streamed, the backup can be the reason. */
    private Optional<String> fromBackup(String primary) throws IOException, InterruptedException {
        if (copied || backupFailed) {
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

    /**
     * Counts the commits that the primary does not have, before they are removed.
     *
     * @param from the position at which the primary's timeline forked
     * @param to end of this server's WAL
     * @return the number, or {@link Promotion#UNCOUNTABLE}; empty until it is known
     */
    public OptionalLong lostCommits(long timeline, long from, long to) {
        if (from >= to) {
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
                    () -> lost = OptionalLong.of(count(timeline, from, to)));
        }
        return lost;
    }

    private long count(long timeline, long from, long to) throws InterruptedException {
        try {
            return copy.commits(timeline, from, to);
        } catch (IOException e) {
            LOG.warn("could not count the commits that the primary does not have: {}", e.getMessage());
            return Promotion.UNCOUNTABLE;
        }
    }

    private void plan(Plan plan) throws IOException {
        plan.write(files);
        planned = true;
        LOG.info("restarting the server to change its data directory");
    }

    /**
     * Ends a rebuild, because this server becomes the primary.
     *
     * @return true if the next start of the server changes no files
     */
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
        Plan.cancel(files);
        planned = false;
        files.forgetCopied();
        copied = false;
    }

    /** Whether the server runs with a new copy and has not yet streamed from the primary. */
    public boolean copied() {
        return copied;
    }

    /**
     * Called when the server streams from the primary. Replaced files are deleted if {@link ReplacedFiles} permits it.
     */
    public void following(FailoverState current) {
        // An election can have been found to have lost no commits.
        final boolean changed = !current.promotions().equals(state.promotions());
        state = current;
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
        Plan.cancel(files);
        planned = false;
        // First, because the deletion can fail or take minutes, and the server can be promoted meanwhile.
        files.forgetCopied();
        files.markStandby();
        copied = false;
        backupFailed = false;
        deleting = true;
        try {
            files.delete(Kind.NEW);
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

    /** What is being done, or has failed; empty if nothing. */
    public Optional<Condition> progress() {
        return progress;
    }

    /** Ends a copy in progress. */
    @Override
    public void close() {
        thread.shutdownNow();
    }
}
