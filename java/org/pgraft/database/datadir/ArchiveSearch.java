package org.pgraft.database.datadir;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.pgraft.database.rules.ArchivedWal;
import org.pgraft.database.rules.ArchivedWal.Kind;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.Promotion;
import org.pgraft.node.runtime.EngineThreads;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.shared.postgres.WalEnd;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Asks the WAL archive whether it has WAL that a server lacks. {@code restore_command} cannot list the archive, so this
 * class asks it for single files, and discards them. WAL of an abandoned branch does not count.
 *
 * <p>Threads: each search has its own, because the command can hang.
 */
public final class ArchiveSearch {
    /** An archive that needs longer has not answered. */
    public static final Duration LIMIT = Duration.ofSeconds(20);

    private static final Logger LOG = LoggerFactory.getLogger(ArchiveSearch.class);

    /** A command can succeed for every name. */
    private static final int TIMELINES_MAX = 100;

    private static final long DISTANCE_MAX = 1 << 16;
    private static final long NOT_DELIVERED = -2;

    private final ArchiveReader archive;
    private final FailoverState state;
    private final WalEnd end;
    private long segmentBytes;

    /** The latest unknown timeline that leaves the WAL of the server before its end; null if there is none. */
    private History otherBranch;

    /** The answer if the time limit expires now. */
    private volatile ArchivedWal found = ArchivedWal.SILENT;

    private ArchiveSearch(ArchiveReader archive, FailoverState state, WalEnd end) {
        this.archive = archive;
        this.state = state;
        this.end = end;
    }

    /**
     * Blocks until the archive has answered, or the time limit has expired.
     *
     * @param end the end of the server's WAL
     * @param current whether the state is known to have the last election. Otherwise later timelines can count, too
     */
    public static ArchivedWal after(
            WalEnd end, FailoverState state, boolean current, ArchiveReader archive, Duration limit) {
        if (archive.text().isEmpty()) {
            return ArchivedWal.SILENT;
        }
        final ArchiveSearch search = new ArchiveSearch(archive, state, end);
        final Thread thread = EngineThreads.daemon("pgraft-archive-search", () -> search.run(current));
        thread.start();
        try {
            TimeUnit.NANOSECONDS.timedJoin(thread, limit.toNanos());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        final ArchivedWal result = search.found;
        thread.interrupt();
        return result;
    }

    private void run(boolean current) {
        try {
            segmentBytes = segmentBytes();
            search(branch(current));
            if (found.equals(ArchivedWal.NOTHING) && otherBranch != null) {
                found = describe(otherBranch);
            }
        } catch (IOException | RuntimeException e) {
            LOG.warn("could not look for later WAL in the archive: {}", e.toString());
        } catch (InterruptedException e) {
            LOG.warn("stopped looking for later WAL in the archive, because restore_command took too long");
        }
    }

    /** The latest timeline in the archive that continues the last known primary; otherwise that of the server. */
    private History branch(boolean current) throws IOException, InterruptedException {
        final long known = Math.max(state.lastEpoch(), end.epoch());
        // A promotion that has not admitted clients can have failed.
        final long served = state.promotions().stream()
                .filter(Promotion::hasServed)
                .mapToLong(Promotion::epoch)
                .reduce(end.epoch(), Math::max);
        Optional<History> latest = Optional.empty();
        for (long timeline = known + 1; !current && timeline <= known + TIMELINES_MAX; timeline++) {
            final Optional<History> history = history(timeline);
            if (history.isEmpty()) {
                break;
            }
            if (history.get().isPlaceholder() || !history.get().contains(new WalEnd(served, 0))) {
                continue;
            }
            if (history.get().contains(end)) {
                latest = history;
            } else {
                otherBranch = history.get();
            }
        }
        for (long timeline = known; latest.isEmpty() && timeline > end.epoch(); timeline--) {
            if (state.contains(new WalEnd(timeline, 0))) {
                latest = history(timeline).filter(history -> !history.isPlaceholder());
            }
        }
        return latest.orElse(new History(end.epoch(), ""));
    }

    private void search(History history) throws IOException, InterruptedException {
        if (!history.contains(end)) {
            found = has(history, begin(history) / segmentBytes) ? detached(history) : ArchivedWal.NOTHING;
            return;
        }
        // The last record in a file can be incomplete, so the server can have whole files after its end.
        long segment = end.position() / segmentBytes;
        for (; counts(history, segment); segment++) {
            final long difference = compare(name(history, segment));
            if (difference == NOT_DELIVERED) {
                break;
            }
            if (difference >= 0) {
                // Another server can have used the same timeline for other WAL.
                if (Files.exists(own(name(history, segment))) && segment * segmentBytes + difference < end.position()) {
                    found = ArchivedWal.NOTHING;
                } else {
                    count(history, segment);
                }
                return;
            }
        }
        searchAfterGap(history, segment);
    }

    /** Finds the last file on the timeline of the first one. If there is a gap before it, a later search shows that. */
    private void count(History history, long first) throws IOException, InterruptedException {
        final long timeline = history.owner(first * segmentBytes, segmentBytes);
        long last = first;
        boolean growing = true;
        for (long step = 1; step > 0 && step <= DISTANCE_MAX; step = growing ? step * 2 : step / 2) {
            found = files(history, timeline, first, last);
            if (history.owner((last + step) * segmentBytes, segmentBytes) == timeline && has(history, last + step)) {
                last += step;
            } else {
                growing = false;
            }
        }
        found = files(history, timeline, first, last);
    }

    private ArchivedWal files(History history, long timeline, long first, long last) {
        return new ArchivedWal(
                Kind.FILES, timeline == end.epoch() ? 0 : timeline, name(history, first), name(history, last));
    }

    /**
     * An archive that is down, or has deleted old files, answers as if it had no later ones. So it must deliver the
     * previous file, or the history of a timeline that has no file yet.
     */
    private void searchAfterGap(History history, long missing) throws IOException, InterruptedException {
        for (long distance = 1; distance <= DISTANCE_MAX; distance *= 2) {
            if (has(history, missing + distance)) {
                found = detached(history);
                return;
            }
        }
        if (missing > end.position() / segmentBytes
                || history(history.timeline())
                        .filter(own -> begin(own) / segmentBytes >= missing)
                        .isPresent()
                || (missing > 0 && has(history, missing - 1))) {
            found = ArchivedWal.NOTHING;
        }
    }

    /** The position at which a timeline begins. */
    private static long begin(History history) {
        return WalEnd.forks(history.text()).stream()
                .mapToLong(WalEnd::position)
                .max()
                .orElse(0);
    }

    /** This timeline can belong to the lost members, or to a restored copy of the database. */
    private ArchivedWal describe(History other) throws IOException, InterruptedException {
        return has(other, begin(other) / segmentBytes)
                ? new ArchivedWal(Kind.OTHER_BRANCH, other.timeline(), "", "")
                : ArchivedWal.NOTHING;
    }

    private static ArchivedWal detached(History history) {
        return new ArchivedWal(Kind.DETACHED, history.timeline(), "", "");
    }

    /** The archive can lack the history of the next timeline. The WAL after its start is abandoned nevertheless. */
    private boolean counts(History history, long segment) {
        final long next = (segment + 1) * segmentBytes;
        return history.timeline() >= state.lastEpoch()
                || state.contains(new WalEnd(history.owner(next - 1, segmentBytes), next));
    }

    private boolean has(History history, long segment) throws IOException, InterruptedException {
        return counts(history, segment) && archive.ask(name(history, segment)).delivered();
    }

    /**
     * Returns the first offset at which the archived file differs from that of the server, -1 if they are equal, and
     * {@link #NOT_DELIVERED} if the archive does not deliver it.
     */
    private long compare(String name) throws IOException, InterruptedException {
        final Path temporary = ArchiveReader.temporary();
        final Path fetched = archive.data().resolve(temporary);
        try {
            if (!archive.fetch(name, temporary).delivered() || Files.size(fetched) != segmentBytes) {
                return NOT_DELIVERED;
            }
            return Files.exists(own(name)) ? Files.mismatch(fetched, own(name)) : 0;
        } finally {
            Files.deleteIfExists(fetched);
        }
    }

    private Optional<History> history(long timeline) throws IOException, InterruptedException {
        return archive.history(timeline)
                .filter(text -> !WalEnd.forks(text).isEmpty())
                .map(text -> new History(timeline, text));
    }

    private String name(History history, long segment) {
        return history.file(segment * segmentBytes, segmentBytes);
    }

    private Path own(String name) {
        return archive.data().resolve("pg_wal").resolve(name);
    }

    private long segmentBytes() throws IOException {
        for (Path file : DurableFile.list(own(""))) {
            final long size = file.toFile().length();
            if (file.getFileName().toString().matches("\\p{XDigit}{24}") && Long.bitCount(size) == 1) {
                return size;
            }
        }
        throw new IOException("pg_wal has no WAL file");
    }
}
