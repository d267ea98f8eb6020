package org.pgraft.shared.postgres;

import java.util.List;
import java.util.regex.Pattern;

/**
 * The end of a server's write-ahead log. Each epoch has one primary, which writes on its own timeline, and the number
 * of the timeline is the epoch. So epoch and position together identify a record, and two servers with the same end
 * have the same log.
 *
 * @param epoch timeline of the last record, 0 for an empty log
 * @param position the position after the last record (an LSN)
 */
public record WalEnd(long epoch, long position) implements Comparable<WalEnd> {
    /** The end of an empty log. */
    public static final WalEnd EMPTY = new WalEnd(0, 0);

    private static final Pattern FORK = Pattern.compile("(?m)^\\s*(\\d+)\\s+(\\p{XDigit}+/\\p{XDigit}+)");

    /** Returns a position in PostgreSQL's format. */
    public static String lsn(long position) {
        return String.format("%X/%X", position >>> Integer.SIZE, position & 0xFFFFFFFFL);
    }

    /** The reverse of {@link #lsn}. */
    public static long parseLsn(String lsn) {
        final String[] parts = lsn.split("/", 2);
        return Long.parseLong(parts[0], 16) << Integer.SIZE | Long.parseLong(parts[1], 16);
    }

    /** Reads a timeline's history file. Returns where each of its ancestors ends, oldest first. */
    public static List<WalEnd> forks(String history) {
        return FORK.matcher(history)
                .results()
                .map(fork -> new WalEnd(Long.parseLong(fork.group(1)), parseLsn(fork.group(2))))
                .toList();
    }

    /** Orders logs as Raft does (Raft paper, section 5.4.1): the later last epoch wins, then the longer log. */
    @Override
    public int compareTo(WalEnd other) {
        final int byEpoch = Long.compare(epoch, other.epoch);
        return byEpoch != 0 ? byEpoch : Long.compare(position, other.position);
    }
}
