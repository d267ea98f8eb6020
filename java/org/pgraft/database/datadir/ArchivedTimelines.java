package org.pgraft.database.datadir;

import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.pgraft.database.rules.ArchivedWal;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.node.runtime.EngineThreads;
import org.pgraft.shared.postgres.WalEnd;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds the latest timeline in the WAL archive. A restored copy of the database can have archived it there. A new
 * primary with the same timeline could not archive its WAL.
 *
 * <p>Like PostgreSQL at the end of a recovery, it asks {@code restore_command} for history files until one is missing.
 * The command can fail or hang, so this happens regularly, and no election waits for it.
 *
 * <p>While there is no primary, it also looks for WAL that this server lacks; see {@link #ahead}.
 *
 * <p>Threads: one thread at a time calls {@link #round}, {@link #report} and {@link #ahead}, any thread the other
 * methods. One thread runs the searches for timelines. The lock of this object protects their start.
 */
public final class ArchivedTimelines implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ArchivedTimelines.class);
    private static final long INTERVAL_NANOS = TimeUnit.MINUTES.toNanos(1);

    /** Most elections end earlier, and need no answer of the archive. */
    private static final long AHEAD_DELAY_NANOS = TimeUnit.SECONDS.toNanos(3);

    /** A primary that is cut off can still archive. The previous search has ended after this time. */
    private static final long AHEAD_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(30);

    /** A search that finds more ends, and the next one continues. A command can succeed for every name. */
    private static final int FOUND_MAX = 100;

    private final Path data;
    private final boolean archives;
    private final ExecutorService thread = EngineThreads.single("pgraft-archive");
    private volatile String command;
    private volatile long latest;

    /** The archive has all timelines after this one up to the latest. */
    private volatile long start;

    private volatile boolean searched;
    private volatile Future<?> search = CompletableFuture.completedFuture(null);
    private long dueNanos;
    private long reported;

    /** The last answer in this outage. Each outage has a new one, so that a late answer has no effect. */
    private AtomicReference<ArchivedWal> ahead = new AtomicReference<>(ArchivedWal.ASKING);

    private long aheadEpoch = -1;
    private long aheadDueNanos;

    /**
     * @param data the data directory of the server
     * @param archives whether there is a WAL archive
     * @param command {@code restore_command}; empty if there is none
     */
    public ArchivedTimelines(Path data, boolean archives, String command) {
        this.data = data;
        this.archives = archives;
        this.command = command;
    }

    /** Uses this {@code restore_command} from now on, and searches again, unless a search with it is running. */
    public synchronized void setCommand(String reloaded) {
        if (search.isDone() || !reloaded.equals(command)) {
            command = reloaded;
            dueNanos = 0;
        }
    }

    /** The latest timeline that was found; 0 if there is none, or if it is not known. */
    public long latest() {
        return latest;
    }

    /** As above; also 0 if the archive may lack one of the timelines after the given one. */
    public long latestAfter(long timeline) {
        return timeline >= start ? latest : 0;
    }

    /** Whether a search has ended since the start, also without a result. True if there is no command. */
    public boolean hasSearched() {
        return searched || command.isEmpty();
    }

    /**
     * Logs a later timeline than those that the cluster has used.
     *
     * @param epoch the current epoch of the cluster; 0 before there is a primary
     */
    public void report(long epoch) {
        if (epoch > 0 && latest > epoch && latest > reported) {
            reported = latest;
            LOG.warn(
                    "the WAL archive has timeline {}, which this cluster has not used; the next primary uses a later"
                            + " one. Another server may archive its WAL there, for example a restored copy",
                    latest);
        }
    }

    /**
     * Starts a search if it is time.
     *
     * @param known a timeline that is in use. Only later ones are searched
     */
    public synchronized void round(long known, long nowNanos) {
        if (command.isEmpty() || (dueNanos != 0 && nowNanos - dueNanos < 0)) {
            return;
        }
        dueNanos = nowNanos + INTERVAL_NANOS;
        // If the last search has not ended, its command hangs.
        search.cancel(true);
        final String used = command;
        search = thread.submit(() -> search(Math.max(known, latest), used));
    }

    private void search(long known, String used) {
        if (known > latest) {
            start = known;
        }
        try {
            for (long next = known + 1; next <= known + FOUND_MAX && exists(next, used); next++) {
                latest = next;
            }
        } catch (IOException e) {
            LOG.warn("could not look for timelines in the WAL archive: {}", e.toString());
        } catch (InterruptedException e) {
            if (used.equals(command)) {
                LOG.warn("stopped looking for timelines in the WAL archive, because restore_command did not end");
            }
        } finally {
            // After a change of the command, the first election waits for the search with the new one.
            if (used.equals(command)) {
                searched = true;
            }
        }
    }

    private boolean exists(long timeline, String used) throws IOException, InterruptedException {
        return new ArchiveReader(data, used)
                .history(timeline)
                .filter(text -> !WalEnd.forks(text).isEmpty())
                .isPresent();
    }

    /**
     * What the archive has after the WAL of this server. Until it has answered, the leader accepts no loss. Starts a
     * search if it is time, and does not block.
     *
     * @param served whether a primary serves clients
     */
    public ArchivedWal ahead(ServerReport own, FailoverState state, boolean served, long nowNanos) {
        if (!archives || state.epoch() == 0 || own.member().isWitness()) {
            return ArchivedWal.NOTHING;
        }
        if (command.isEmpty()) {
            return ArchivedWal.SILENT;
        }
        if (served || state.orders().cutover().phase().isFrozen() || aheadEpoch != state.lastEpoch()) {
            ahead = new AtomicReference<>(ArchivedWal.ASKING);
            aheadEpoch = state.lastEpoch();
            aheadDueNanos = nowNanos + AHEAD_DELAY_NANOS;
        } else if (nowNanos - aheadDueNanos >= 0) {
            final ArchiveReader reader = new ArchiveReader(data, command);
            final AtomicReference<ArchivedWal> answer = ahead;
            aheadDueNanos = nowNanos + AHEAD_INTERVAL_NANOS;
            EngineThreads.blocking("pgraft-archive-end")
                    .execute(() ->
                            answer.set(ArchiveSearch.after(own.knownEnd(), state, true, reader, ArchiveSearch.LIMIT)));
        }
        return ahead.get();
    }

    /** Ends a search. */
    @Override
    public void close() {
        search.cancel(true);
        thread.shutdown();
    }
}
