package org.pgraft.database.restore;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.pgraft.database.datadir.ArchiveReader;
import org.pgraft.database.datadir.ArchiveReader.Answer;
import org.pgraft.database.datadir.History;
import org.pgraft.shared.postgres.WalEnd;

/**
 * Finds out whether a recovery without a target has replayed the whole archive. PostgreSQL takes any file that it does
 * not get for the end. {@code restore_command} cannot list the archive, so this class asks it for later files.
 */
final class ArchiveEnd {
    /** After so many consecutive files, the distances grow. */
    private static final int CONSECUTIVE = 8;

    private static final int DISTANCE_MAX = 1 << 14;
    private static final int LATER_TIMELINES = 8;

    private final RecoveryTarget.Route route;
    private final RecoveryLog.End end;
    private final ArchiveReader archive;
    private final long segmentBytes;

    ArchiveEnd(RestoreServer recovery, RecoveryTarget.Route route, RecoveryLog.End end)
            throws IOException, InterruptedException {
        this.route = route;
        this.end = end;
        archive = new ArchiveReader(recovery.folder(), route.backup().restoreCommand(recovery.folder()));
        segmentBytes = recovery.release().control(recovery.folder()).segmentBytes();
    }

    private String file(History history, long distance) {
        return history.file(end.wal().position() + distance * segmentBytes, segmentBytes);
    }

    /** Whether the archive has delivered the file in which the recovery has ended. */
    private boolean endsWithinFile() {
        return end.lastFile().compareTo(file(route.history(), 0)) >= 0;
    }

    /** The first file that the recovery has not received. The last record can have begun in an earlier one. */
    private String next(History history) {
        long distance = 0;
        while (distance < DISTANCE_MAX && file(route.history(), distance).compareTo(end.lastFile()) <= 0) {
            distance++;
        }
        return file(history, distance);
    }

    /**
     * Returns the evidence that there is more WAL, as a clause.
     *
     * @param known what the cluster has written; {@link WalEnd#EMPTY} if that is unknown
     */
    Optional<String> gap(WalEnd known) throws IOException, InterruptedException {
        if (endsWithinFile() && !end.unreadable().isEmpty()) {
            return Optional.of("WAL file " + end.lastFile() + " is corrupted: " + end.unreadable());
        }
        final String name = next(route.history());
        final String missing = "restore_command has not delivered " + name;
        final Answer answer = archive.ask(name);
        if (answer.delivered()) {
            return Optional.of(missing + ", but does now: it fails at times, or the archive still grows");
        }
        if (hasFailed(answer)) {
            return Optional.of(missing + ": " + answer.describe());
        }
        if (end.wal().compareTo(known) < 0) {
            return Optional.of(missing + ", but the cluster has WAL up to " + WalEnd.lsn(known.position()));
        }
        if (end.wal().epoch() < route.timeline()) {
            return Optional.of(missing + ", but the WAL continues on timeline " + route.timeline());
        }
        // An archive that is down gives the same answer for all files, as if they did not exist.
        if (end.lastFile().isEmpty()) {
            return Optional.of(missing + ", or any other WAL file: " + answer.describe());
        }
        final Answer repeated = archive.ask(end.lastFile());
        if (!repeated.delivered()) {
            return Optional.of(missing + ", and no longer delivers " + end.lastFile() + ": " + repeated.describe());
        }
        return laterFile().map(later -> missing + ", but the archive has the later file " + later);
    }

    /** Whether the answer differs from that for a file that cannot exist, apart from names, times and other numbers. */
    private boolean hasFailed(Answer answer) throws IOException, InterruptedException {
        final Answer absent = archive.ask(route.history().file(Long.MAX_VALUE >> 1, segmentBytes));
        final Answer again = archive.ask(route.history().file(Long.MAX_VALUE >> 2, segmentBytes));
        return answer.status() != absent.status()
                || (wording(absent).equals(wording(again)) && !wording(answer).equals(wording(absent)));
    }

    private static String wording(Answer answer) {
        return answer.lastLine().replaceAll("\\p{XDigit}", "");
    }

    private Optional<String> laterFile() throws IOException, InterruptedException {
        final List<String> names = new ArrayList<>();
        for (long distance = 1; distance < DISTANCE_MAX; distance += 1 + distance / CONSECUTIVE) {
            names.add(file(route.history(), distance));
        }
        names.removeIf(name -> name.compareTo(end.lastFile()) <= 0);
        // The search for the latest timeline has ended at the first history file that was missing.
        for (int i = 1; route.guessed() && i <= LATER_TIMELINES; i++) {
            final long timeline = route.timeline() + i;
            if (route.backup()
                    .timeline(timeline)
                    .filter(history -> !history.isPlaceholder())
                    .isPresent()) {
                return Optional.of(ArchiveReader.historyName(timeline));
            }
            names.add(next(new History(timeline, "")));
        }
        for (String name : names) {
            if (archive.ask(name).delivered()) {
                return Optional.of(name);
            }
        }
        return Optional.empty();
    }
}
