package org.pgraft.database.datadir;

import org.pgraft.shared.postgres.WalEnd;

/**
 * A timeline with its ancestors. Immutable.
 *
 * @param text its history file
 */
public record History(long timeline, String text) {
    /** Whether the WAL up to this end leads to the timeline. */
    public boolean contains(WalEnd end) {
        return end.epoch() == timeline
                || WalEnd.forks(text).stream()
                        .anyMatch(fork -> fork.epoch() == end.epoch() && end.position() <= fork.position());
    }

    /** The name of the WAL file with a position. The file in which a timeline begins belongs to that timeline. */
    public String file(long position, long segmentBytes) {
        final long segment = (position & 0xFFFFFFFFL) / segmentBytes;
        return "%08X%08X%08X".formatted(owner(position, segmentBytes), position >>> Integer.SIZE, segment);
    }

    /** The position at which the WAL file with a name begins. */
    public static long start(String file, long segmentBytes) {
        return (Long.parseLong(file, 8, 16, 16) << Integer.SIZE) + Long.parseLong(file, 16, 24, 16) * segmentBytes;
    }

    /** The timeline in this name. */
    long owner(long position, long segmentBytes) {
        return WalEnd.forks(text).stream()
                .filter(fork -> position / segmentBytes < fork.position() / segmentBytes)
                .mapToLong(WalEnd::epoch)
                .findFirst()
                .orElse(timeline);
    }

    /** Whether the file only fills a gap in the numbers; see {@code timeline.c}. */
    public boolean isPlaceholder() {
        return text.strip().endsWith("not used by this server");
    }
}
