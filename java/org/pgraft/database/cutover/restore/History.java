package org.pgraft.database.cutover.restore;

import java.io.IOException;
import java.util.Optional;
import org.pgraft.shared.postgres.WalEnd;

/**
 * A timeline with its ancestors. Immutable.
 *
 * @param text its history file
 */
record History(long timeline, String text) {
    /** Empty if the archive lacks the file. A backup needs none to continue on its own timeline. */
    static Optional<History> of(Backup backup, long timeline) throws IOException, InterruptedException {
        return (timeline == backup.facts().end().epoch() ? Optional.of("") : backup.history(timeline))
                .map(text -> new History(timeline, text));
    }

    /** Whether the WAL up to this end leads to the timeline. */
    boolean contains(WalEnd end) {
        return end.epoch() == timeline
                || WalEnd.forks(text).stream()
                        .anyMatch(fork -> fork.epoch() == end.epoch() && end.position() <= fork.position());
    }

    /** The name of the WAL file with a position. The file in which a timeline begins belongs to that timeline. */
    String file(long position, long segmentBytes) {
        final long owner = WalEnd.forks(text).stream()
                .filter(fork -> position / segmentBytes < fork.position() / segmentBytes)
                .mapToLong(WalEnd::epoch)
                .findFirst()
                .orElse(timeline);
        return "%08X%08X%08X".formatted(owner, position >>> Integer.SIZE, (position & 0xFFFFFFFFL) / segmentBytes);
    }

    /** Whether the file only fills a gap in the numbers; see {@code timeline.c}. */
    boolean isPlaceholder() {
        return text.strip().endsWith("not used by this server");
    }
}
